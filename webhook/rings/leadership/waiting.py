"""Explain why a group waits, and what a person can do. The controller's Event and `status` have the same text."""

from __future__ import annotations

from collections.abc import Sequence

from webhook.rings.finding_codes import RingCode
from webhook.rings.leadership.record import Obstacle, Record
from webhook.rings.pods import RingPod, full_name
from webhook.runtime.findings import Finding, join_names


def describe_wait(name: str, record: Record, pods: Sequence[RingPod], reachable: Sequence[RingPod]) -> Finding:
    """Return the finding about a group in the phase Waiting. `reachable` are those of its pods that could lead."""
    affected = tuple(full_name(pod) for pod in pods)
    if record.obstacle is Obstacle.NO_DATA:
        kind = RingCode.WAITING_FOR_DATA
        places = join_names([copy.describe() for copy in record.in_sync]) if record.in_sync else "no running pod"
        message = f"{name} has no leader. It waits for its data, which is in {places}"
    else:
        kind = RingCode.WAITING_FOR_MAJORITY
        message = f"{name} cannot elect a leader, because half or more of its members do not reach the others"
    if serving := next((pod for pod in reachable if pod.leader_label and pod.ready), None):
        return Finding(kind, f"{message}. {serving.name} still leads", affected)
    if not reachable:
        return Finding(kind, message, affected)
    newest_first = [copy.claim or copy.uid for copy in (*record.in_sync, *record.behind)]

    def age_of_data(pod: RingPod) -> tuple[int, str]:
        place = pod.data_volume.claim if pod.data_volume and pod.data_volume.claim else pod.uid
        return newest_first.index(place) if place in newest_first else len(newest_first), pod.name

    command = force_command(min(reachable, key=age_of_data))
    advice = f"{kind.advice} To continue without them, and lose what only they have, run: {command}"
    return Finding(kind, message, affected, advice=advice)


def force_command(pod: RingPod) -> str:
    """Return the command that makes a pod the leader, whatever data it has."""
    namespace, kind, name = pod.workload
    workload = "deployment" if kind == "ReplicaSet" and name != pod.owner.name else kind.lower()
    return f"habitat-webhook switchover {workload}/{name} -n {namespace} --to {pod.name} --force"
