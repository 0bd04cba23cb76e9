"""Write the notes on the other members and services that a generated workload depends on."""

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.plans.catalog import PLANS
from webhook.common.text import escape_controls, list_names
from webhook.inject.annotations.binds import EXPORTS_TABLE, ServiceBind
from webhook.packages.generator.existing import StoredWorkload
from webhook.packages.generator.model import (
    WorkloadOptions,
    bind_placeholders,
    default_name,
    leader_service_name,
)
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.reloading import BindUse

_BINDS_PAGE = f"{DOCS_URL}/binds.md"
_MAX_LISTED_BINDS = 10


def bind_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the notes on the services that the workload uses, and on the members of its own group."""
    if description.binds and not workload.binds:
        yield f"the pods start only with the services that they use: add --bind {bind_placeholders(description.binds)}"
    yield from _export_notes(description, workload)
    yield from _rollout_note(description, workload)
    if (hook := description.hook_with_own_members) and not workload.plan.cluster:
        yield (
            f"{hook} of the package lists svc.members, so all pods restart the service at once whenever one of them is "
            f"added or replaced: move that list into a file in config, and add a reconfigure hook ({_BINDS_PAGE})"
        )


def discovery_notes(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    """Yield a note if the service needs the other members of its group, and a default could take them away."""
    if workload.cluster:  # Its manifest sets the discovery.
        return
    stays_member = workload.leader or not all(map(ServiceBind.parse, workload.binds))
    if description.template_with_own_members and not stays_member and running.option("discovery") in ("", "services"):
        yield escape_controls(
            f"{description.template_with_own_members} of the package lists svc.members, which has only the pod itself "
            "with discovery services. If the pod or the default of its namespace sets that, set "
            f"habitat.sh/discovery: managed on the pod template ({DOCS_URL}/rings.md#services)"
        )


def _export_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note for each bind that needs an export which our hooks for the other service leave empty."""
    declared = {**(description.binds or {}), **(description.optional_binds or {})}
    for bind in workload.binds:
        name, _, target = bind.partition(":")
        service = ServiceBind.parse(bind)
        provider = (
            service.service.removesuffix("-leader").removesuffix("-followers") if service else target.partition(".")[0]
        )
        plans = [plan for plan in PLANS if provider in plan.names]
        for export, section in (entry for plan in plans for entry in plan.leader.missing_exports.items()):
            if export not in declared.get(name, "").split():
                continue
            if service is None:
                yield (
                    f"the service starts only if {target} exports {export}, which a leader group from `new` does not "
                    f"by default: {DOCS_URL}/{section}"
                )
            elif (EXPORTS_TABLE, name, export) not in workload.own_settings and not workload.has_unknown_settings:
                flag = f"--config-from-secret {EXPORTS_TABLE}.{name}.{export}={provider}-passwords/password"
                condition = f"if {provider} is a leader group, " if service.service == provider else ""
                yield (
                    f"the service needs the export {export}, which a single server has, but a leader group from `new` "
                    f"does not: {condition}add {flag} ({_BINDS_PAGE})"
                )


def _rollout_note(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield one note for all binds to service groups whose pods cannot be replaced without harm to this service."""
    given = {bind.partition(":")[0]: bind for bind in workload.binds}
    uses = {
        name: use
        for name, use in description.fragile_binds.items()
        if (not ServiceBind.parse(given[name]) if name in given else name in (description.binds or {}))
    }
    if not uses:
        return
    effects = []
    if restarting := [name for name, use in uses.items() if use.restarts]:
        effects.append(f"restarts in all pods at once when a pod behind the bind {list_names(restarting)} is replaced")
    if stale := [name for name, use in uses.items() if not use.restarts]:
        effects.append(
            f"may keep the addresses of replaced pods behind the bind {list_names(stale)}, because its reconfigure "
            "hook does not seem to reload it"
        )
    files = list_names(list(dict.fromkeys(use.path for use in uses.values())))
    flags = " ".join(_cure(name, given.get(name, ""), use) for name, use in list(uses.items())[:_MAX_LISTED_BINDS])
    # In a leader group, `first` is the leader, and the Service of all members would send writes to followers.
    may_need_leader = any("first" in use.fields and "leader" not in use.fields for use in uses.values())
    advice = ", with -leader after the name of a Service whose group has a leader" if may_need_leader else ""
    yield escape_controls(
        f"the service {', and '.join(effects)} (see {files}). Bind to a Kubernetes Service instead: {flags}{advice} "
        f"({_BINDS_PAGE})"
    )


def _cure(name: str, bind: str, use: BindUse) -> str:
    """Return the flag that binds to the Service which `new` prints for the provider."""
    service = default_name(bind.partition(":")[2].partition(".")[0]) or "SERVICE"
    return f"--bind {ServiceBind(name, leader_service_name(service) if 'leader' in use.fields else service)}"
