"""Complete the workload of a service that clusters itself, and suggest that shape for packages that seem to need it.

Such a service keeps its own consensus. It gets names that last, volumes, and a safe pace, but no hooks.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.plans.members import MEMBERS_VARIABLE, SIZE_VARIABLE, cluster_size
from webhook.common.plans.model import Variable
from webhook.common.runtime.errors import CommandError
from webhook.common.text import escape_controls
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.flags import MAJORITY_REPLICAS
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import parse_settings, split_path
from webhook.packages.images.habitat.description import Description

DEFAULT_STORAGE = "10Gi"
_PAGE = f"{DOCS_URL}/clustered-services.md"


def check_shape(flags: WorkloadOptions, existing: Existing) -> None:
    """Raise CommandError if the command would make a cluster of a running workload, or take one apart."""
    running = existing.workload
    if running.is_clustered and not flags.cluster:
        raise CommandError(
            f"{flags.name} runs as a cluster, and the manifest would remove the names by which its members know each "
            "other. Add --clustered, or create another workload with --name"
        )
    if running and flags.cluster and not running.is_clustered:
        raise CommandError(
            f"{flags.name} runs without --clustered, and its pods cannot become a cluster with the data that they "
            f"have. Create the cluster with another --name, and copy the data ({_PAGE}#what-stays-your-work)"
        )
    if flags.cluster and existing.orphaned_claim and (flags.has_default_replicas or not flags.storage):
        raise CommandError(
            f"claims of {flags.name} exist without their StatefulSet. If they are from a cluster, give --replicas and "
            "--storage the values that it had. Otherwise, choose another --name"
        )
    size = cluster_size(running.container)
    if flags.cluster and not flags.has_default_replicas and 0 < flags.replicas <= size // 2:
        raise CommandError(
            f"{flags.name} has {size} members, and would lose its majority with --replicas {flags.replicas}. Remove "
            f"one member at a time ({_PAGE}#what-stays-your-work)"
        )


def check_secrets(workload: WorkloadOptions, existing: Existing) -> None:
    """Raise CommandError if new members would get another password or cookie than the running ones have."""
    running = existing.workload
    if not (workload.cluster and running and running.replicas) or workload.has_unknown_settings:
        return
    before = parse_settings(running.option("config")) | parse_settings(existing.config.values.get(USER_TOML, ""))
    for name in workload.password_settings:
        path = split_path(name)
        if path in before and workload.own_settings.get(path) != before[path]:
            raise CommandError(
                f"the manifest would change {name}, which the running members of {workload.name} keep using. Give it "
                f"the same value, or scale to 0 first ({_PAGE}#what-stays-your-work)"
            )


def with_members(workload: WorkloadOptions, running: StoredWorkload) -> WorkloadOptions:
    """Return a cluster with its size, its volumes, and its variables. One that is scaled to 0 keeps its members."""
    cluster = workload.cluster
    if cluster is None:
        return workload
    current_size = cluster_size(running.container) or MAJORITY_REPLICAS
    replicas = workload.replicas
    if running and workload.has_default_replicas:
        replicas = max(running.replicas, current_size)
    size = replicas or current_size
    members = cluster.separator.join(cluster.member.format(f"{workload.name}-{ordinal}") for ordinal in range(size))
    return replace(
        workload,
        replicas=replicas,
        cluster_size=size,
        storage=workload.storage or DEFAULT_STORAGE,
        variables=(Variable(name=SIZE_VARIABLE, value=str(size)), Variable(name=MEMBERS_VARIABLE, value=members)),
    )


def shape_annotations(
    description: Description, workload: WorkloadOptions, running: StoredWorkload
) -> Mapping[str, str]:
    """Return the annotations of a known plan, or those that give the members of an unknown cluster their peers."""
    reads_members = description.template_with_own_members or description.template_with_host_names
    is_unknown_cluster = workload.cluster and not workload.is_known_cluster
    if is_unknown_cluster and reads_members and running.option("discovery") in ("", "managed"):
        return {"habitat.sh/discovery": "managed", "habitat.sh/wait-for-ring": "true"}
    return workload.setup.annotations


def cluster_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield what a cluster still needs, or why a workload should be one."""
    for setting in workload.setup.settings:
        if setting.is_essential and workload.own_settings.get(split_path(setting.path)) != setting.value:
            yield f"your value of {setting.path} replaces the one with which {setting.reason}: remove it ({_PAGE})"
    if workload.cluster is None:
        yield from _suggestions(description, workload)
        return
    if workload.replicas == MAJORITY_REPLICAS - 1:
        yield "a cluster of two has no majority while one pod is replaced: use --replicas 3"
    for name in () if workload.has_unknown_settings or workload.database else workload.password_settings:
        if split_path(name) not in workload.own_settings:
            yield f"the cluster needs the setting {name}: add it to {USER_TOML} in {workload.secret_name}"


def _suggestions(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    package = description.plan_name
    if known := workload.plan.cluster:
        if workload.replicas <= 1 and not workload.leader:
            yield f"this is a single member, which cannot be scaled up: for a cluster, add --clustered ({_PAGE})"
        elif known.defect:
            yield f"{package} does not work in this shape: {known.defect}. Use --clustered instead ({_PAGE})"
    elif not workload.database and (
        path := description.template_with_host_names or description.template_with_own_members
    ):
        yield escape_controls(
            f"{path} of the package reads the members of its own group: if the service clusters itself, it needs "
            f"the names and volumes of --clustered ({_PAGE})"
        )
