"""Apply the policy to values that a pod gets without setting the option, such as a timeout from its grace period.

Each value is checked in addition to the option's own value. It can therefore violate a rule, but never satisfy one.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import Ring
from webhook.common.objects.raw import mapping
from webhook.inject import files, lifecycle, membership
from webhook.inject.annotations.binds import BINDS_VARIABLE
from webhook.inject.annotations.container import DISCOVERY_BY_FLAG, ContainerSettings
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.demands import NOT_IN_POD, Action, Demand, Violation, quote_option_value
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import Gateway, SupervisorSpec
from webhook.inject.annotations.variables import is_unresolved
from webhook.inject.shell import Shell
from webhook.inject.target import Target

_UPDATE_PERIOD_VARIABLE = "HAB_UPDATE_STRATEGY_PERIOD_MS"
"""It overrides --service-update-period (habitat, components/sup, package_update_worker.rs)."""


@dataclass(frozen=True, slots=True)
class IndirectValue:
    """A value of an option, the field of the pod that it follows from, and how a user avoids it."""

    option: str
    value: Any
    where: str
    cause: str
    advice: str = "remove that"


def find(
    pod: Mapping[str, Any],
    target: Target,
    own: ContainerSettings,
    spec: SupervisorSpec,
    shell: Shell,
    namespace: str,
) -> Iterator[IndirectValue]:
    """Yield the values that take effect although no annotation, default, or flag of their option states them."""
    pod_spec, options, command = mapping(pod, "spec"), spec.options, spec.command
    if shell.path and (grace := lifecycle.requested_timeout(target, pod_spec, options)):
        advice = f"set {PREFIX}shutdown-timeout"
        yield IndirectValue("shutdown-timeout", grace, "spec.terminationGracePeriodSeconds", "the grace period", advice)
    if spec.gateway is Gateway.OWN_TOKEN and options.gateway_auth == "managed":
        yield IndirectValue("gateway-auth", "none", PREFIX + "gateway-auth", "the pod's own token")
    has_file = options.config_secret or options.config_map
    if has_file and options.config_update == "rollout" and not files.copies_once(spec, shell, own.mounts):
        advice = f"set {PREFIX}config-update: rollout if the image has one"
        yield IndirectValue("config-update", "live", f"{own.field}.command", "a command without a shell", advice)
    for flag in sorted(command.flags.keys() & UNPROBED_FLAGS):
        yield IndirectValue("probes", (), own.args_field, flag)
    for flag in sorted(command.wrapper_flags.intersection(DISCOVERY_BY_FLAG).difference(command.flags)):
        yield IndirectValue("discovery", DISCOVERY_BY_FLAG[flag], f"{own.field}.command", flag)
    if own.env.get(_UPDATE_PERIOD_VARIABLE, "") != "":
        yield IndirectValue("service-update-period", NOT_IN_POD, f"{own.field}.env", _UPDATE_PERIOD_VARIABLE)
    # The controller reads this variable from the pod, and does not expand it.
    if (binds := own.env.get(BINDS_VARIABLE)) and binds != ",".join(map(str, spec.service_binds)):
        value = NOT_IN_POD if is_unresolved(binds) else tuple(binds.split(","))
        yield IndirectValue("bind", value, f"{own.field}.env", BINDS_VARIABLE)
    yield from _from_labels(mapping(mapping(pod, "metadata"), "labels"), spec, namespace)


def _from_labels(labels: Mapping[str, Any], spec: SupervisorSpec, namespace: str) -> Iterator[IndirectValue]:
    """Yield the ring that the controller adds a pod to because of a label that the webhook would not set."""
    desired = membership.desired_labels(spec)
    for label in (membership.RING_LABEL, membership.JOINS_LABEL):
        if label in desired or BY_NAME["ring"].kind.describe_problem(labels.get(label) or ""):
            continue
        where = f"metadata.labels[{label}]"
        yield IndirectValue("ring", Ring.from_label(labels[label], namespace).label_in(namespace), where, "the label")
        if not spec.in_ring:
            yield IndirectValue("discovery", "managed", where, "the label")


def check(values: Iterable[IndirectValue], context: InjectionContext, collector: ProblemCollector) -> None:
    """Report each value that a rule does not allow, or that differs from a forced one."""
    for indirect in values:
        name = indirect.option
        for demand in context.rules.demands:
            for violation in demand.violations({name: indirect.value}):
                if violation.option == name:
                    _report(demand, violation, indirect, collector)
        for layer in context.rules.forced:
            if name in layer.values and not _is_forced_value(indirect, layer.values[name], context.namespace):
                forced = quote_option_value(layer.values[name])
                what = f"{indirect.cause} changes {name}, but {layer.source} forces {forced}"
                collector.add_problem(indirect.where, what, indirect.advice, rule=layer.source)
                collector.unmet.append((layer.source, Action.ENFORCE.value))


def _is_forced_value(indirect: IndirectValue, text: str, namespace: str) -> bool:
    if indirect.option == "ring":
        return bool(Ring.from_label(text, namespace).label_in(namespace) == indirect.value)
    return bool(BY_NAME[indirect.option].kind.parse(text) == indirect.value)


def _report(demand: Demand, violation: Violation, indirect: IndirectValue, collector: ProblemCollector) -> None:
    allowed = violation.allowed if violation.value else ""  # Setting a required option does not help here.
    advice = "; ".join(filter(None, (allowed, f"{indirect.cause} sets {indirect.option}, so {indirect.advice}")))
    demand.report(replace(violation, allowed=advice, is_indirect=True), indirect.where, collector)
