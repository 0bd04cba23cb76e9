"""Say what is known about the replication in a leader group, for `status`, `doctor` and `switchover`."""

from collections.abc import Iterable, Mapping
from typing import Any

from webhook.admission.protection import Protection, ReplicationCheck, read_injected
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import CHECKS_REPLICATION
from webhook.rings.core.pod_parser import reduce_pod
from webhook.rings.gossip.reported import HEALTH_HOOK
from webhook.rings.reporting.service_state import ServiceState


def has_health_hook(state: ServiceState, group: str) -> bool | None:
    """Return whether a group has a health-check hook, or None if the controller has not reported its hooks."""
    return HEALTH_HOOK in state[group].hooks if group in state else None


def group_replication(protections: Iterable[Protection], *, has_health_hook: bool | None) -> ReplicationCheck:
    """Return the worst level among the pods of a group, which can differ during a rollout."""
    levels = (protection.replication(has_health_hook=has_health_hook) for protection in protections)
    return max(levels, key=list(ReplicationCheck).index, default=ReplicationCheck.UNKNOWN)


def describe_risk(group: str, protection: Protection, *, has_health_hook: bool | None) -> Finding | None:
    """Return why a change of leader can damage a group with data, or None if its readiness checks replication."""
    replication = protection.replication(has_health_hook=has_health_hook)
    if replication is ReplicationCheck.BROKEN:
        message = f"{protection.package} does not work as a leader group: {protection.plan.defect}"
        return Finding(RingCode.PLAN_FAILS, message, advice=protection.plan.remedy)
    if replication is ReplicationCheck.UNCHECKED:
        message = f"a rollout can lose all data of {group}, because a new pod is Ready before it has copied the data"
        return Finding(RingCode.DATA_AT_RISK, message)
    if replication is ReplicationCheck.UNKNOWN:
        message = f"it is unknown whether a Ready follower of {group} has the data, so a new leader may be empty"
        advice = (
            "If the health-check hook or your readiness probe fails until a follower has caught up, set "
            f'{CHECKS_REPLICATION}: "true". Otherwise: {RingCode.DATA_AT_RISK.advice}'
        )
        return Finding(RingCode.DATA_AT_RISK, message, advice=advice)
    return None


def replication_risk(pod: Mapping[str, Any]) -> Finding | None:
    """Return why a change of leader can damage the group of a pod, as the API server sends it, or None."""
    injected = read_injected(pod)
    if injected is None or not injected.protection.data.declaration.is_replicated:
        return None
    return describe_risk(reduce_pod(pod, injected).service_group, injected.protection, has_health_hook=None)
