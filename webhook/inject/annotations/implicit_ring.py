"""Choose the ring of a pod that names none, and refuse what cannot work in that ring.

The members of a ring trust each other completely, so each service group gets its own. A namespace whose workloads
already share the ring `default` keeps it, because a member that moves to another ring is cut off from its data.
"""

from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import DEFAULT_RING, Ring, is_shared, own_ring_name, own_ring_of
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector

_KEY = PREFIX + "ring"


def implicit_ring(
    service: str, options: Options, context: InjectionContext, container: ContainerSettings, collector: ProblemCollector
) -> str:
    """Return the name of the ring for a pod whose `options` name none."""
    if context.implicit_rings is None:
        what = f"it is not set, and it is not known which rings namespace {context.namespace} uses"
        advice = "the webhook soon knows that; for `inject`, add the Service of the workload's ring to the input"
        collector.add_problem(_KEY, what, advice)
        return DEFAULT_RING
    own = own_ring_name(service, options.group, options.org)
    if DEFAULT_RING in context.implicit_rings and own not in context.implicit_rings:
        return DEFAULT_RING
    if is_shared(context.settings.shared_rings or (), Ring(context.namespace, own)):
        what = f"it is not set, and the ring {own} of the pod's service group is shared with other namespaces"
        collector.add_problem(_KEY, what, f"add `{_KEY}: {own}` to share its secrets with them, or name another ring")
    _check_binds(own, options, container, collector)
    if options.discovery == "dns":
        what = "it is not set, so the pod has a ring of its own, in which discovery dns finds no member to join"
        collector.add_problem(
            _KEY, what, f"name a ring that has pods with discovery managed, or remove {PREFIX}discovery"
        )
    return own


def _check_binds(own: str, options: Options, container: ContainerSettings, collector: ProblemCollector) -> None:
    """Report the binds to other service groups, whose members gossip only within their ring."""
    binds = [bind for bind in options.bind if not ServiceBind.parse(bind) and _ring_for(bind) != own]
    if not binds:
        return
    name, _, group = binds[0].partition(":")
    line = f"`{_KEY}: {_ring_for(binds[0])}`"
    if binds[0] in container.command.flags.get("--bind", ()):  # It may have the value of a variable.
        name, group, line = (
            "NAME",
            "that --bind names",
            f"{_KEY} with the ring of that group, such as web for web.default,",
        )
    has_several = len(set(map(_ring_for, binds))) > 1
    what = f"it is not set, but a bind needs the ring of the service group {group}"
    where = "here and to the other groups that it binds to" if has_several else "to share that ring and its secrets"
    collector.add_problem(_KEY, what, f"add {line} {where}, or bind to a Service instead: {name}:service/SERVICE")


def _ring_for(bind: str) -> str:
    return own_ring_of(bind.partition(":")[2])
