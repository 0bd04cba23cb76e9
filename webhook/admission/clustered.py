"""Read whether pods have the names and volumes that their service needs, and warn about workloads that lack them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.protection import Protection
from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, mapping, string
from webhook.common.objects.volumes import outlives_pod
from webhook.common.plans.catalog import CLUSTER_PLANS, DATA_IN_VAR
from webhook.inject.member_dns import searches_of
from webhook.inject.record import InjectionRecord


@dataclass(frozen=True, slots=True)
class Clustering:
    """What the manifest of a pod says about the needs of a service that clusters itself."""

    members_service: str = ""
    """The Service on which habitat.sh/resolve-members depends, or "" without that option."""
    defect: str = ""
    """What is known to go wrong in several pods like this one, as a clause."""
    lost_folder: str = ""
    """The folder in which a known plan keeps its data, if that is not its data folder, and ends with the pod."""


def read_clustering(
    pod: Mapping[str, Any], container: Mapping[str, Any], injection: InjectionRecord, protection: Protection
) -> Clustering:
    """Return the facts about an injected pod, whose Supervisor runs in `container`."""
    spec, package = mapping(pod, "spec"), protection.package
    subdomain = string(spec, "subdomain")
    has_option = "searches" in injection.added or annotations_of(pod).get(PREFIX + "resolve-members") == "true"
    members_service = subdomain if has_option else ""
    is_known = package in CLUSTER_PLANS or package in DATA_IN_VAR
    if not is_known or protection.has_own_hooks or protection.stateless:
        return Clustering(members_service)

    folder = f"/hab/svc/{package.partition('/')[2]}/{DATA_IN_VAR.get(package, 'data')}"
    has_volume = outlives_pod(pod, container, folder)
    has_names = any(str(domain).startswith(f"{subdomain}.") for domain in searches_of(spec))
    can_cluster = has_names and has_volume and not protection.elects_leader
    return Clustering(
        members_service,
        defect=CLUSTER_PLANS[package].defect if package in CLUSTER_PLANS and not can_cluster else "",
        lost_folder=folder if package in DATA_IN_VAR and not has_volume else "",
    )


def clustering_of(reviewed: ReviewedWorkload) -> Clustering:
    """Return the facts about the pods of a workload."""
    record, protection = reviewed.outcome.record, reviewed.protection
    if record is None or protection is None:
        return Clustering()
    return read_clustering(reviewed.injected, reviewed.injected_container, record, protection)


def _resolves_members(reviewed: ReviewedWorkload) -> bool:
    spec = reviewed.outcome.spec
    return spec is not None and spec.options.resolve_members == "true" and reviewed.workload.kind == "StatefulSet"


def _check_data_in_var(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    protection = reviewed.protection
    if protection and protection.has_persistent_data and clustering_of(reviewed).lost_folder:
        yield {"package": protection.package}


def _check_shape(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if reviewed.protection and (reviewed.replicas or 0) > 1 and clustering_of(reviewed).defect:
        yield {"package": reviewed.protection.package}


def _check_start_order(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    is_ordered = reviewed.spec.get("podManagementPolicy") != "Parallel"
    if _resolves_members(reviewed) and is_ordered and (reviewed.replicas or 0) > 1:
        yield {}


def _check_size(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a new number of members. Scaling to 0 and back changes none."""
    before = reviewed.before
    if before is None or not _resolves_members(before) or before.has_leader_topology:
        return
    if before.replicas and reviewed.replicas and before.replicas != reviewed.replicas:
        yield {"old": before.replicas, "new": reviewed.replicas}


CLUSTER_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.DATA_IN_VAR: _check_data_in_var,
    ApplyWarning.CLUSTER_PLAN_FAILS: _check_shape,
    ApplyWarning.MEMBERS_START_IN_ORDER: _check_start_order,
    ApplyWarning.EDIT_RESIZES_CLUSTER: _check_size,
}
