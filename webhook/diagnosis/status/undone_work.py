"""Find work in a ring that every working controller does within seconds, and that is still not done.

A team sees that in its own namespace, although it may not read the Lease. Each time here is the latest at which the
work can have arisen, so that no controller is blamed for a change that has only just happened.
"""

from collections.abc import Iterator
from typing import NamedTuple

from webhook.diagnosis.status.facts import RingFacts
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.record import Copy, Phase, Record


class _Work(NamedTuple):
    since: float
    pod: RingPod
    text: str


def undone_work(facts: RingFacts) -> Iterator[_Work]:
    """Yield that work, unless the API server is known to refuse the controller's writes."""
    if not any(pod.owner.uid in facts.cluster.evidence.refused_writes for pod in facts.pods):
        yield from _unnoticed_failures(facts)
        yield from _missing_peers(facts)


def _unnoticed_failures(facts: RingFacts) -> Iterator[_Work]:
    """Yield the leaders that have ended, while the record of their group still says that they lead."""
    health = facts.reported_health
    if health is None or health.unreachable or health.refused_token:  # The controller may not have seen the leader.
        return
    for group, record in facts.records.items():
        leader, pods = record.leader, facts.groups[group]
        if leader is None or record.phase is not Phase.LEADING or not all(p.controller_picks_leader for p in pods):
            continue
        if any(pod.leader_label and pod.uid != leader.uid for pod in pods):  # A controller has moved the label since.
            continue
        for pod in facts.pods:  # These include the finished ones.
            if (pod.namespace, pod.name) == (leader.namespace, leader.pod):
                since, event = _end_of(pod, leader, record, facts)
                if since:
                    text = f"{pod.name} {event}, but is still recorded as the leader of {group}"
                    yield _Work(max(since, pod.created, leader.since), pod, text)


def _end_of(pod: RingPod, leader: Copy, record: Record, facts: RingFacts) -> tuple[float | None, str]:
    """Return when and how a recorded leader has ended, or None if no time is known. `pod` has its name."""
    # The controller notes a leader that is not Ready. If it has not, the pod shows since when it has missed the end.
    unnoticed_since = None if record.changing_since else pod.unready_since
    if pod.uid != leader.uid:
        return pod.created, "was replaced"
    if pod.running_since is None:
        return pod.finished_at or unnoticed_since, "has stopped"
    if pod.running_since // 1 > leader.started_at > 0:
        return min(pod.running_since, unnoticed_since or pod.running_since), "has restarted"
    is_lost = pod.node_lost and pod.node in facts.lost_nodes
    return unnoticed_since if is_lost else None, "is on a lost node"


def _missing_peers(facts: RingFacts) -> Iterator[_Work]:
    """Yield the running pods that have never got a peer list, although another one runs."""
    # A pod of another namespace gets peers only if the ring is shared, and a restored group gets none on purpose.
    restored = {name for name, pods in facts.groups.items() if restores.claims_to_read(pods)}
    starts = [
        (max(pod.running_since, pod.created), pod)
        for pod in facts.graph.nodes
        if pod.running_since and pod.namespace == facts.ring.namespace and pod.service_group not in restored
    ]
    starts.sort(key=lambda entry: entry[0])
    for start, pod in starts:
        if pod.peers is None and (first := next((time for time, other in starts if other.address != pod.address), 0)):
            yield _Work(max(start, first), pod, f"{pod.name} has got no peers")
