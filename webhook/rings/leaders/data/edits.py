"""Find the data of a workload whose pods an edit has moved to another ring, group, service, or topology.

The new group inherits the record of the old one. Rule 6 holds its first election while the old pods run. Afterwards,
rule 1 lets only a pod lead that has one of the old claims, or rule 5 reports that the data is gone.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from webhook.common.names.rings import Ring
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group, Predecessor
from webhook.rings.leaders.record import MAX_COPIES, Copy, Followers, Origin, Phase, Record

Records = Mapping[tuple[Ring, str], Record]
"""The stored records of other groups, by ring and service group."""


def may_have_predecessor(group: Group, record: Record) -> bool:
    """Return whether a group may lack its workload's data. One that has a running copy has a history of its own."""
    has_copy = any(map(group.running, (record.leader, *record.in_sync)))
    return not (has_copy or group.stateless or any(member.pod.leader_label for member in group.members))


def find_predecessor(group: Group, record: Record, others: Sequence[RingPod], records: Records) -> Predecessor | None:
    """Return the group that has the data of this group's workloads, or had it after this one did.

    `others` are the pods of the same workloads in other groups, or without an election.
    """
    by_group: dict[tuple[Ring, str], list[RingPod]] = {}
    for pod in others:
        if pod.ring and pod.has_leader_topology and not pod.finished:
            by_group.setdefault((pod.ring, pod.service_group), []).append(pod)
    found = [
        Predecessor(_inherited(other, Origin(str(key[0]), key[1], _names(pods))), pods)
        for key, other in records.items()
        if _has_data(group, record, other, pods := by_group.get(key, []))
    ]
    newest = max(found, key=lambda predecessor: (bool(predecessor.pods), predecessor.record.led_since), default=None)
    return newest or _known_predecessor(record, by_group) or _standalone_predecessor(group, record, others)


def _known_predecessor(record: Record, by_group: Mapping[tuple[Ring, str], Sequence[RingPod]]) -> Predecessor | None:
    """Return the group that this one already waits for. Its pods count even while its record shows no data."""
    if (origin := record.moved_from) is None or origin.standalone:
        return None
    for (ring, name), pods in by_group.items():
        if (str(ring), name) == (origin.ring, origin.group) and any(pod.keeps_data for pod in pods):
            return Predecessor(_inherited(record, Origin(origin.ring, name, _names(pods))), pods)
    return None


def _has_data(group: Group, own: Record, other: Record, pods: Sequence[RingPod]) -> bool:
    """Return whether there is evidence that another leader group has the data, or is starting anew after its loss."""
    if other.moved_from or not (other.in_sync or other.data_lost_at) or other.followers is Followers.PASSIVE:
        return False
    is_later = own.moved_from is not None or other.led_since > own.led_since
    if any(pod.keeps_data for pod in pods) and (is_later or any(pod.leader_label for pod in pods)):
        return True
    return is_later and any(was_copy_of(member.pod, copy) for member in group.members for copy in other.in_sync)


def was_copy_of(pod: RingPod, copy: Copy) -> bool:
    """Return whether a copy is on the claim of a pod that keeps data, or was in an earlier pod of its workload."""
    is_mounted = bool(copy.claim) and status.claim_of(pod) == copy.claim
    is_sibling = pod.workload.may_have_created(copy.pod)
    return pod.keeps_data and copy.namespace == pod.namespace and (is_mounted or is_sibling)


def _inherited(record: Record, origin: Origin) -> Record:
    return replace(
        record, moved_from=origin, term=0, phase=Phase.HELD, data_lost_at=0.0, unverified_at=0.0, wrong_roles=()
    )


def _standalone_predecessor(group: Group, record: Record, others: Sequence[RingPod]) -> Predecessor | None:
    """Return the pods that had no election before the edit. Each has its own data, and that of the first one counts."""
    has_led = record.leader is not None and record.moved_from is None
    first_created = min(member.pod.created for member in group.members)
    standalone = (pod for pod in others if status.has_standalone_data(pod) and not pod.finished)
    pods = [pod for pod in standalone if not (has_led and pod.created > first_created)]
    if not pods:
        return None
    copies = [Copy.of(pod, "", 0.0, status.container_changed_at(pod)) for pod in pods]
    if record.leader and record.moved_from and record.moved_from.standalone:
        copies.append(record.leader)  # The first pod may be the first to stop.
    first = min(copies, key=lambda copy: copy.pod)
    origin = Origin(str(pods[0].ring or ""), pods[0].service_group, _names(pods), standalone=True)
    return Predecessor(_inherited(Record(leader=first, in_sync=(first,)), origin), pods)


def _names(pods: Iterable[RingPod]) -> tuple[str, ...]:
    return tuple(sorted(pod.name for pod in pods)[:MAX_COPIES])
