"""Keep the newest data of a group whose volumes were restored from a backup.

A restored claim is a new object with old data, or with none: Velero also restores and labels the claims whose volumes
were not saved. So only the claim of the last leader counts, which the record names if it was restored, too. Otherwise
the group waits for a person. Its members get no peer lists until they have a leader, so they meet only if the
controller introduces them, which it can do exactly if it can hold their election.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.data.edits import was_copy_of
from webhook.rings.leaders.data.in_sync import is_intact
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import Copy, Obstacle, Record

ClaimKey = tuple[str, str]


class Claim(NamedTuple):
    """What the API server says about a PersistentVolumeClaim."""

    created: float | None = 0.0
    """This is None if the claim was deleted, and 0 if it could not be read."""
    is_restored: bool = False
    """Whether it has Velero's label, which stays for the life of the claim."""

    def is_restored_after(self, served_at: float) -> bool:
        return self.is_restored and (self.created or 0.0) > served_at


def claims_to_read(pods: Sequence[RingPod]) -> list[ClaimKey]:
    """Return the claims of a group that may just have been restored, because none of its containers has served."""
    has_served = any(pod.leader_label or status.has_served(pod) for pod in pods)
    if has_served or all(pod.stateless for pod in pods) or not all(pod.controller_picks_leader for pod in pods):
        return []
    return [(pod.namespace, claim) for pod in pods if (claim := status.claim_of(pod))]


def last_served(pods: Sequence[RingPod], records: Iterable[Record]) -> float:
    """Return when a copy of these pods' data last came in sync. Any restore before that time is complete."""
    copies = (copy for record in records for copy in record.in_sync)
    return max((copy.since for copy in copies if any(was_copy_of(pod, copy) for pod in pods)), default=0.0)


def creation_times(claims: Mapping[ClaimKey, Claim], record: Record, stored_at: float) -> dict[ClaimKey, float | None]:
    """Return when each claim was created. If the leader's was restored with the record, it is as old as its copies.

    `stored_at` is when the ring's Service was created. A copy that is older than that has come from a backup.
    """
    times = {key: claim.created for key, claim in claims.items()}
    if leader := record.leader:
        key = leader.namespace, leader.claim
        since = min(copy.since for copy in (leader, *record.in_sync) if copy.has_place_of(leader))
        if since < stored_at and claims.get(key, Claim()).is_restored_after(since):
            times[key] = since
    return times


def in_namespace(record: Record, namespace: str, now: float, read_claim: Callable[[str, str], Claim]) -> Record:
    """Return the record of a ring that was restored into a namespace of another name.

    If the tool has labeled no claim, that name is the only sign of the restore, and the leader's claim counts from now.
    """
    if record.leader is None or record.leader.namespace == namespace:
        return record
    is_labeled = any(read_claim(namespace, copy.claim).is_restored for copy in record.in_sync if copy.claim)

    def moved(copy: Copy) -> Copy:
        counts_from_now = copy.has_place_of(record.leader) and not is_labeled
        return replace(copy, namespace=namespace, since=now // 1 if counts_from_now else copy.since)

    return replace(record, leader=moved(record.leader), in_sync=tuple(map(moved, record.in_sync)), behind=())


def obstacle(group: Group, record: Record) -> Obstacle:
    """Return what keeps a restored group from choosing its first leader."""
    restored = group.restored_claims
    mounted = restored and frozenset(claims_to_read([member.pod for member in group.staying]))
    if not mounted or group.running(record.leader) or group.predecessor:
        return Obstacle.NONE
    have_met = any(
        member.sees(other) for member in group.reporting for other in group.by_id.values() if other != member
    )
    if not group.has_key or (group.size > 1 and not have_met):
        return Obstacle.RESTORED_APART
    is_known = any(is_intact(group, copy) for copy in (*record.in_sync, *record.behind))
    # Only a first record prefers a restored claim to new ones. A group that has lost its copies takes any member.
    is_only_choice = len(restored) == 1 and (record.leader is None or restored == mounted)
    return Obstacle.NONE if is_known or is_only_choice or group.forced else Obstacle.RESTORED_UNRANKED
