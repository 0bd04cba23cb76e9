"""The rules about leader groups: whether each has a leader, and which pods have its data."""

from collections.abc import Iterator, Sequence

from webhook.admission.protection import ReplicationCheck
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.formatting import format_epoch
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.health import decide_health
from webhook.diagnosis.status.leader_group import groups_of
from webhook.diagnosis.status.report import PodState, RingStatus
from webhook.diagnosis.status.reported import read_records
from webhook.rings.core.pods import full_name
from webhook.rings.core.service import LEADER_RECORDS_LENGTH
from webhook.rings.leaders.record import MAX_RECORD_LENGTH, NO_RECORD, Copy, Followers, Obstacle, Phase, to_text

DATA_LOST_SECONDS = 24 * 3600.0
"""A loss of data is shown for this long. Its Event expires after an hour."""

_ASYNCHRONOUS = "asynchronous, so a new leader may lack the last writes"
_COPY_LABELS = {
    ReplicationCheck.CHECKED: "in sync",
    ReplicationCheck.UNKNOWN: "unknown, because no check of replication is declared; presumed to have it",
    ReplicationCheck.UNCHECKED: "unknown, because nothing checks replication; presumed to have it",
    ReplicationCheck.BROKEN: "unknown, because the package fails as a leader group; presumed to have it",
}
"""What to call the copies that the controller would appoint. It takes every Ready follower to have the data."""


def pods_held_by_controller(facts: RingFacts) -> set[str]:
    """Return the full names of the pods whose election is held open for a reason other than a broken network.

    That includes an election that has just ended, because their logs may not say so yet.
    """
    held = (group for group in groups_of(facts) if group.record.phase in (Phase.HELD, Phase.WAITING))
    explained = (group for group in held if group.has_failed_node or group.record.obstacle is not Obstacle.NO_MAJORITY)
    just_ended = (group for group in groups_of(facts) if group.has_new_leader)
    return {full_name(pod) for group in (*explained, *just_ended) for pod in group.active}


def check_leaders(facts: RingFacts) -> Iterator[Finding]:
    """Report the groups that have no leader, a service in the wrong role, or no record, or have lost data."""
    yield from _check_room_for_records(facts)
    problems = decide_health(facts).problems
    for group in groups_of(facts):
        if problem := problems.get(group.name):
            yield problem
        if wrong := [pod for pod in group.active if pod.uid in group.record.wrong_roles]:
            message = f"the service of {join_names([pod.name for pod in wrong])} has the wrong role in {group.name}"
            yield Finding(RingCode.WRONG_ROLE, message, tuple(map(full_name, wrong)))
        if facts.cluster.is_recent(lost_at := group.record.data_lost_at, DATA_LOST_SECONDS):
            yield Finding(
                RingCode.DATA_LOST, f"{group.name} continued without its latest data at {format_epoch(lost_at)}"
            )
        elif facts.cluster.is_recent(found_at := group.record.unverified_at, DATA_LOST_SECONDS):
            message = f"at {format_epoch(found_at)}, the controller could not tell whether {group.name} had lost data"
            yield Finding(RingCode.DATA_NOT_VERIFIED, message)


def _check_room_for_records(facts: RingFacts) -> Iterator[Finding]:
    unrecorded = [group.name for group in groups_of(facts) if group.leader and group.record is NO_RECORD]
    if unrecorded and len(to_text(read_records(facts.service))) > LEADER_RECORDS_LENGTH - MAX_RECORD_LENGTH:
        yield Finding(
            RingCode.TOO_MANY_GROUPS, f"the ring's Service has no room for the records of {join_names(unrecorded)}"
        )


def describe_copies(status: RingStatus) -> Iterator[tuple[str, str]]:
    """Yield each group that keeps data, with a text such as "in sync: redis-0 and redis-1; behind: redis-2"."""
    states = {pod.pod.uid: pod.state for pod in status.pods}
    unready = {pod.pod.uid for pod in status.pods if not pod.pod.ready}
    keeping_data = {pod.pod.service_group for pod in status.pods if not pod.pod.stateless}

    def describe(copy: Copy) -> str:
        name = copy.pod if copy.namespace == status.ring.namespace else f"{copy.namespace}/{copy.pod}"
        if copy.uid not in states:
            return f"volume {copy.claim}" if copy.claim else f"{name} (deleted)"
        if states[copy.uid] is PodState.NODE_LOST:
            return f"{name} (node lost)"
        return f"{name} (not Ready)" if copy.uid in unready else name

    def describe_all(label: str, copies: Sequence[Copy]) -> list[str]:
        return [f"{label}: {join_names(sorted(map(describe, copies)))}"] if copies else []

    for group, record in sorted(status.groups.items()):
        behind = [copy for copy in record.behind if copy.claim or copy.uid in states]
        if group in keeping_data and record.in_sync:
            label = _COPY_LABELS[status.replication[group]]
            parts = [*describe_all(label, record.in_sync), *describe_all("behind", behind)]
            is_asynchronous = record.followers is Followers.REPLICAS and not record.synchronous
            yield group, "; ".join([*parts, _ASYNCHRONOUS] if is_asynchronous else parts)
