"""Read whether pods have the names and volumes that their service needs, and warn about workloads that lack them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.protection import Protection
from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, mapping, objects, string
from webhook.common.objects.volumes import outlives_pod
from webhook.common.plans.members import MEMBERS_VARIABLE, cluster_size
from webhook.common.plans.model import Cluster
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.member_dns import searches_of
from webhook.inject.record import InjectionRecord
from webhook.inject.volumes import mounts_by_path


@dataclass(frozen=True, slots=True)
class Clustering:
    """What the manifest of a pod says about the needs of a service that clusters itself."""

    members_service: str = ""
    """The Service on which habitat.sh/resolve-members depends, or "" without that option."""
    size: int = 0
    """The number of members that the pod's variables list, or 0 if they list none."""
    defect: str = ""
    """What is known to go wrong in several pods like this one, as a clause."""
    lost_folder: str = ""
    """The folder in which a known plan keeps its data, if that is not its data folder, and ends with the pod."""

    def describe_defect(self, package: str) -> str:
        return f"{package} does not work in this shape: {self.defect}" if self.defect else ""


def read_clustering(
    pod: Mapping[str, Any], container: Mapping[str, Any], injection: InjectionRecord, protection: Protection
) -> Clustering:
    """Return the facts about an injected pod, whose Supervisor runs in `container`."""
    spec = mapping(pod, "spec")
    subdomain = string(spec, "subdomain")
    has_option = "searches" in injection.added or annotations_of(pod).get(PREFIX + "resolve-members") == "true"
    members_service = subdomain if has_option else ""
    size, plan = cluster_size(container) if has_option else 0, protection.plan
    if not (plan.cluster or plan.data_in_var) or protection.has_own_hooks or protection.stateless:
        return Clustering(members_service, size)

    service = protection.package.partition("/")[2]
    folder = f"/hab/svc/{service}/{plan.data_in_var or 'data'}"
    moved_to = _variables(container).get(plan.data_variable) if plan.data_variable else None
    has_volume = any(outlives_pod(pod, container, path) for path in (folder, moved_to) if path)
    has_names = any(str(domain).startswith(f"{subdomain}.") for domain in searches_of(spec))
    cluster, has_our_shape = plan.cluster or Cluster(), has_names and not protection.elects_leader
    can_cluster = has_volume and (has_our_shape or _may_name_members_itself(spec, container, service, cluster))
    return Clustering(
        members_service,
        size,
        defect="" if can_cluster else cluster.defect,
        lost_folder=folder if plan.data_in_var and not has_volume else "",
    )


def _variables(container: Mapping[str, Any]) -> dict[str, str]:
    return {string(variable, "name"): string(variable, "value") for variable in objects(container, "env")}


def _may_name_members_itself(
    spec: Mapping[str, Any], container: Mapping[str, Any], service: str, cluster: Cluster
) -> bool:
    """Return whether a pod may give its members lasting addresses in another way than `new --clustered` does."""
    variables = _variables(container)
    members, config = variables.get(MEMBERS_VARIABLE), variables.get(config_variable(service))
    if members and "." not in members:
        return False  # These are the short names, which need habitat.sh/resolve-members.
    if spec.get("hostNetwork") or not variables.keys().isdisjoint(cluster.member_variables):
        return True
    if container.get("envFrom") and cluster.member_variables:
        return True
    has_unseen_config = config == "" or any(path.startswith("/hab/user") for path in mounts_by_path(container))
    words = set(re.findall(r"\w[\w-]*", config or ""))
    return any(has_unseen_config or name in words for name in cluster.member_settings)


def clustering_of(reviewed: ReviewedWorkload) -> Clustering:
    """Return the facts about the pods of a workload."""
    record, protection = reviewed.outcome.record, reviewed.protection
    if record is None or protection is None:
        return Clustering()
    return read_clustering(reviewed.injected, reviewed.injected_container, record, protection)


def _has_fixed_members(reviewed: ReviewedWorkload) -> bool:
    """Return whether the service expects a certain list of members. Other services may only need their names."""
    spec = reviewed.outcome.spec
    if spec is None or spec.options.resolve_members != "true" or reviewed.workload.kind != "StatefulSet":
        return False
    cluster = reviewed.protection.plan.cluster if reviewed.protection else None
    return bool(cluster and cluster.defect) or MEMBERS_VARIABLE in _variables(reviewed.container)


def _check_data_in_var(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    protection = reviewed.protection
    if protection and protection.data.is_persistent and clustering_of(reviewed).lost_folder:
        yield {"package": protection.package}


def _check_shape(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if reviewed.protection and (reviewed.replicas or 0) > 1 and clustering_of(reviewed).defect:
        yield {"package": reviewed.protection.package}


def _check_start_order(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    is_ordered = reviewed.spec.get("podManagementPolicy") != "Parallel"
    if _has_fixed_members(reviewed) and is_ordered and (reviewed.replicas or 0) > 1:
        yield {}


def _check_size(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a new number of members. Scaling to 0 and back changes none."""
    before = reviewed.before
    if before is None or not _has_fixed_members(before) or before.has_leader_topology:
        return
    if before.replicas and reviewed.replicas and before.replicas != reviewed.replicas:
        yield {"old": before.replicas, "new": reviewed.replicas}


CLUSTER_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.DATA_IN_VAR: _check_data_in_var,
    ApplyWarning.CLUSTER_PLAN_FAILS: _check_shape,
    ApplyWarning.MEMBERS_START_IN_ORDER: _check_start_order,
    ApplyWarning.EDIT_RESIZES_CLUSTER: _check_size,
}
