"""Find the members that have the data of a group without a record, or with one that is out of date."""

from webhook.rings.leaders import timings
from webhook.rings.leaders.data.in_sync import current_copies
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import NO_RECORD, Followers, Record


def find(group: Group) -> Record:
    """Return the record of a group that has none, or NO_RECORD while no member can have data that others lack."""
    elected = group.by_uid.get(group.votes.leader)
    leader = elected or next((m for m in group.members if m.pod.leader_label and m.may_run), None)
    if leader or (group.reporting and not group.followed and any(m.has_been_ready for m in group.members)):
        return from_pods(group, leader)
    used = [member for member in group.members if _has_used_claim(group, member)]
    if 0 < len(used) < len(group.members) and not group.members_elect:
        return Record(in_sync=current_copies(group, used))
    return NO_RECORD


def _has_used_claim(group: Group, member: Member) -> bool:
    """Return whether a claim was restored, or is older than its pod, as that of a former standalone pod is."""
    is_older = 0 < group.data_created(member) < member.pod.created - timings.CREATED_TOGETHER
    return is_older or (member.pod.namespace, member.claim) in group.restored_claims


def from_pods(group: Group, leader: Member | None) -> Record:
    """Return the record of a group that has had a leader, maybe for a long time under an earlier version."""
    running = [member for member in group.members if member.may_run]
    ready = [m for m in running if m.is_ready] or [m for m in running if m.has_been_ready]
    if leader and ready:
        ready = [leader, *(member for member in ready if member is not leader)]
    copies = current_copies(group, ready)
    followers = Followers.REPLICAS if sum(member.is_ready for member in running) > 1 else Followers.UNKNOWN
    return Record(leader=leader.copy(group.now) if leader else None, in_sync=copies, followers=followers)
