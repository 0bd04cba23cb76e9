"""Record the members that have the data of a group. Kafka calls them the in-sync replicas.

The controller knows nothing about a service's replication, so it relies on readiness. A follower is in sync from the
time when it is Ready, if that status can be trusted. A pod that is Ready for less than two seconds can be missed.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.evidence.readiness import Readiness, has_passive_followers
from webhook.rings.leaders.record import MAX_COPIES, NO_RECORD, Copy, Followers, Phase, Record


def keeps_data(group: Group, record: Record) -> bool:
    """Return whether some members of a group have data that others lack."""
    return bool(record.in_sync) and not group.stateless and record.followers is not Followers.PASSIVE


def is_known_to_replicate(group: Group, record: Record) -> bool:
    """Return whether the manifest or the package declares replication. No timer overrules that."""
    return record.has_positions or record.synchronous or any(member.pod.replicates for member in group.members)


def with_declared_replication(group: Group, record: Record) -> Record:
    """Return the record without passive followers if the group is known to replicate. An older one may name them."""
    if record is NO_RECORD or record.followers is Followers.REPLICAS:
        return record
    if not record.has_positions and any(member.position for member in group.reporting):
        record = replace(record, has_positions=True)
    is_wrong = record.followers is Followers.PASSIVE and is_known_to_replicate(group, record)
    return replace(record, followers=Followers.UNKNOWN) if is_wrong else record


def copy_of(group: Group, copies: Iterable[Copy], member: Member) -> Copy | None:
    """Return the one of these copies that a member has."""
    return next((copy for copy in copies if group.holder(copy) is member), None)


def is_intact(group: Group, copy: Copy) -> bool:
    """Return whether a copy may still have what it had when it was recorded."""
    return group.may_return(copy) and not may_be_empty(group, copy)


def may_be_empty(group: Group, copy: Copy) -> bool:
    """Return whether the service of a copy without a volume has crashed."""
    member = group.by_uid.get(copy.uid)
    return not copy.on_volume and member is not None and member.has_crashed_since(copy)


def claims_to_read(group: Group, record: Record) -> list[tuple[str, str]]:
    """Return the claims on whose creation or deletion a decision may depend. A quiet group needs none."""
    if record is NO_RECORD:
        return [(member.pod.namespace, member.claim) for member in group.members if member.claim]
    namespaces = {member.pod.namespace for member in group.members}  # Anyone who may change Services writes records.
    copies = [*record.in_sync, *record.behind]
    leader = group.running(record.leader)
    if record.phase is Phase.LEADING and leader and leader.supervisor and not group.forced:
        has_unready = record.followers is Followers.UNKNOWN and not all(m.is_ready for m in group.members)
        # A new pod may have a new claim of the same name, and must not take over as if it were in sync.
        replaced = [copy for copy in record.in_sync if copy.uid not in group.by_uid]
        copies = replaced + [copy for copy in copies if has_unready and copy.uid == leader.pod.uid]
    else:
        copies = [copy for copy in copies if not ((member := group.by_uid.get(copy.uid)) and member.supervisor)]
    return [(copy.namespace, copy.claim) for copy in copies if copy.claim and copy.namespace in namespaces]


def without(copies: Iterable[Copy], removed: Collection[Copy | None]) -> tuple[Copy, ...]:
    """Return the other copies, in the same order."""
    return tuple(copy for copy in copies if copy not in removed)


def current_copies(group: Group, members: Iterable[Member]) -> tuple[Copy, ...]:
    """Return what these members have now, as far as a record can name it."""
    return tuple(member.copy(group.now) for member in members)[:MAX_COPIES]


def with_member(group: Group, record: Record, member: Member) -> Record:
    """Return the record with a member that has the data, although the record does not name it."""
    behind = tuple(copy for copy in record.behind if group.holder(copy) is not member)
    in_sync = (*record.in_sync[: MAX_COPIES - 1], member.copy(group.now, record.epoch))
    return replace(record, in_sync=in_sync, behind=behind)


def with_ready_members(group: Group, record: Record, leader: Member, readiness: Readiness) -> Record:
    """Return the record with the leader and the followers that are Ready. The leader must not have crashed."""
    followers = (m for m in group.candidates if m is not leader and _needs_copy(group, record, m))
    ready = [member for member in followers if readiness.trusts(group, record, member)]
    # Kubernetes may report a follower as Ready before its leader.
    if (leader.is_ready or ready) and _needs_copy(group, record, leader):
        record = _with_new_copy(group, record, leader)
    for member in ready:
        if len(record.in_sync) < MAX_COPIES:
            record = _with_new_copy(group, record, member)
    return _with_kind_of_followers(group, record, leader)


def _needs_copy(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member has no copy in sync, or is Ready again after a restart."""
    recorded = _last_copy_of(group, record.in_sync, member)
    return recorded is None or (member.is_ready and member.has_restarted_since(recorded))


def _with_new_copy(group: Group, record: Record, member: Member) -> Record:
    earlier = _last_copy_of(group, record.in_sync, member) or _last_copy_of(group, record.behind, member)
    record = replace(record, in_sync=without(record.in_sync, [earlier]), behind=without(record.behind, [earlier]))
    return with_member(group, record, member)


def _last_copy_of(group: Group, copies: Sequence[Copy], member: Member) -> Copy | None:
    """Return the copy that a member has, or else one that nobody has, and that was in its pod or on its claim."""
    orphans = (copy for copy in copies if group.holder(copy) is None and copy.has_place_of(member.copy(group.now)))
    return copy_of(group, copies, member) or next(orphans, None)


def _with_kind_of_followers(group: Group, record: Record, leader: Member) -> Record:
    if record.followers is Followers.REPLICAS or not leader.is_ready:
        return record
    if len(record.in_sync) > 1 and any(member.is_ready and member is not leader for member in group.candidates):
        return replace(record, followers=Followers.REPLICAS, has_positions=False)
    are_passive = not is_known_to_replicate(group, record) and has_passive_followers(group, leader)
    return replace(record, followers=Followers.PASSIVE) if are_passive else record


def has_unrecorded_followers(group: Group, record: Record) -> bool:
    """Return whether a Ready member answers that the record could name, and does not."""
    recorded = {group.running(copy) for copy in record.in_sync}
    return len(record.in_sync) < MAX_COPIES and not recorded.issuperset(group.ready)


def with_advanced_copies(group: Group, record: Record) -> Record:
    """Return the record with the members that are ahead of all copies in sync, although they have not been Ready."""
    known = [m.position.value for m in group.reporting if m.position and copy_of(group, record.in_sync, m)]
    for member in group.candidates if known else ():
        if member.position and member.position.value > max(known):
            record = with_member(group, record, member)
    return record


def with_epochs(group: Group, record: Record, readiness: Readiness) -> Record:
    """Return the record in which the copies whose members have followed the last leader have its epoch.

    A member that has lost that leader is one term ahead of it, until the controller holds its election. One that has
    joined the leader late may not have copied it yet, so it counts only once its status is current.
    """

    def has_followed(copy: Copy) -> bool:
        member = group.running(copy)
        if member is None or member.election is None or record.leader is None:
            return False
        if readiness.has_joined_late(record, member):
            return False
        has_lost_it = record.phase is Phase.LEADING and member.election.term == record.term + 1
        return (member.election.leader == record.leader.member_id or has_lost_it) and member.adoption is None

    in_sync = tuple(replace(copy, epoch=record.epoch) if has_followed(copy) else copy for copy in record.in_sync)
    return replace(record, in_sync=in_sync)
