"""Say when the pods of a generated manifest will lose their data, or will not share it."""

from collections.abc import Iterator

from webhook.common.commands import command
from webhook.common.findings.links import DOCS_URL, MOVE_TO_VOLUME
from webhook.common.names.keys import STATELESS
from webhook.common.plans.members import MEMBERS_VARIABLE
from webhook.common.plans.model import UNKNOWN_PLAN
from webhook.common.text import escape_controls
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions, bind_names
from webhook.packages.generator.setting_paths import config_flag, flatten, toml_key
from webhook.packages.images.habitat.data_hints import may_list_members
from webhook.packages.images.habitat.description import Description

_PAGE = f"{DOCS_URL}/clustered-services.md"
_OWN_PACKAGE = f"{_PAGE}#a-package-of-your-own"
_STORAGE_WITH_VAR = "--storage SIZE --keep-var"
_DATA_LOSS_WARNING = (
    "A rollout or a drain can lose all data of this group: a new pod is Ready before it has copied the data.",
    "Add --ready-command with a command that succeeds only when the pod has caught up with the leader.",
    'If its health-check hook already does that, set the annotation habitat.sh/checks-replication: "true".',
    'If the group keeps no data, set habitat.sh/stateless: "true", which turns off the protection of data.',
)
"""The warning for a leader group that has no readiness command."""

_STATELESS_WARNING = (
    "With --storage none, this group counts as stateless, so a pod without data can become its leader.",
    "If it has data, add --ready-command with a command that succeeds only when the pod has caught up.",
)


def data_warning(description: Description, workload: WorkloadOptions) -> tuple[str, ...]:
    """Return the sentences that say how a leader group can lose its data, or ()."""
    if workload.defect and workload.database:
        return (f"{description.package} does not work as a leader group: {workload.defect}.", workload.database.remedy)
    if STATELESS in workload.plan_annotations:
        return _STATELESS_WARNING
    return _DATA_LOSS_WARNING if workload.risks_data else ()


def data_notes(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    if warning := data_warning(description, workload):
        yield " ".join(warning)
    if workload.leader:
        return
    package, is_certain = description.package, workload.keeps_data
    has_data = is_certain or (workload.plan is UNKNOWN_PLAN and description.template_with_data_in_var)
    if workload.is_in_development_mode(description):
        yield f"{development_problem(description)}: {development_cure(workload)}"
    elif has_data and not (workload.storage or workload.declines_storage):
        evidence = "" if is_certain else f". Its {description.template_with_data_in_var} seems to put that data in var"
        is_in_var = workload.plan.data_in_var or (description.template_with_data_in_var and not description.keeps_data)
        flags = _STORAGE_WITH_VAR if is_in_var else "--storage SIZE"
        step = f"to add {flags}, follow {MOVE_TO_VOLUME}" if running else f"add {flags}"
        yield escape_controls(f"{package} keeps data, which is lost when a pod is replaced: {step}{evidence}")
    if workload.cluster:
        yield from _cluster_notes(description, workload)
    elif workload.plan.cluster and workload.plan.cluster.defect:
        return  # `clustered` names the defect.
    elif workload.replicas > 1 and (has_data or workload.storage):
        way = _way_to_other_members(description, workload)
        condition = f", unless they share it through {escape_controls(way)}" if way else ""
        merge = ". Merge their data first, because only one copy stays" if running and running.replicas > 1 else ""
        yield (
            f"the {workload.replicas} pods will be separate servers, each with a part of the data{condition}. "
            f"If clients write to them, use {better_shape(description, workload)} ({_PAGE}#choose-a-shape){merge}"
        )


def joins_group(workload: WorkloadOptions, running: StoredWorkload) -> bool:
    """Return whether the new pods copy their data from the running ones."""
    return workload.leader and running.is_leader_group and running.option("group") == workload.group


def leftover_warnings(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Warn that a StatefulSet does not replace the Deployment of the same name."""
    if not (workload.has_claims and existing.deployment):
        return
    name, deployment = workload.name, existing.deployment
    delete = command("kubectl -n {} delete deployment {}", existing.namespace, name)
    stays = f"the Deployment {name} stays beside this StatefulSet"
    if joins_group(workload, deployment):
        yield f"{stays}, whose pods join its group. When all of them are Ready, and not before, run: {delete}"
    else:
        yield (
            f"{stays}, and the Service sends clients to both. The StatefulSet gets none of its data by itself: to keep "
            f"that, stop the service and copy its files first ({MOVE_TO_VOLUME}). Then, or if it has no data, run: "
            f"{delete}"
        )


def development_problem(description: Description) -> str:
    return f"{description.package} runs in its development mode, which keeps all data in memory, even with a volume"


def development_cure(workload: WorkloadOptions) -> str:
    return f"to keep the data, add {config_flag(workload.plan.development_mode, value=False)}"


def _cluster_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if workload.database:
        yield f"{description.package} does not cluster itself, so each pod has other data: remove --clustered ({_PAGE})"
    elif workload.is_known_cluster:
        return
    elif (way := _way_to_other_members(description, workload)) or description.hooks is None or workload.replicas == 1:
        hint = f", and may do so through {escape_controls(way)}" if way else ""
        yield (
            f"the service has to find the other members by their names, which are in ${MEMBERS_VARIABLE}{hint}. Its "
            f"health-check hook or --ready-command has to fail until it has joined them ({_OWN_PACKAGE})"
        )
    else:
        yield (
            f"the pods will be separate servers, each with a part of the data: {description.package} is not seen to "
            f"read ${MEMBERS_VARIABLE}, svc.members, or a setting that lists its members. Unless you join them in "
            f"another way, change the package, or use --storage with {better_shape(description, workload)} "
            f"({_OWN_PACKAGE})"
        )


def _way_to_other_members(description: Description, workload: WorkloadOptions) -> str:
    """Return the file, the setting, or the bind through which the members may find each other, or ""."""
    if workload.database:
        return ""
    if description.template_with_peers:
        return description.template_with_peers
    settings = flatten(workload.effective_config(description))
    for path in (*settings, *sorted(description.used_settings or ())):
        if may_list_members(toml_key(path)) or MEMBERS_VARIABLE in str(settings.get(path)):
            return f"the setting {toml_key(path)}"
    to_itself = {description.package.name}.intersection(description.optional_binds or ())
    binds = sorted(to_itself or {*(description.binds or ()), *bind_names(workload.binds)})
    return f"the bind {binds[0]}" if binds else ""


def better_shape(description: Description, workload: WorkloadOptions) -> str:
    if workload.plan.cluster:
        return "--clustered"
    if workload.plan.leader.hooks or workload.plan.leader.ready_command:
        return "--topology leader"
    if description.follows_leader and not workload.database:
        return "--replicas 1, or --topology leader if its followers copy all data from svc.leader"
    return "--replicas 1"
