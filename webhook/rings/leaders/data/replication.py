"""Define what the controller may conclude from the way in which a service replicates.

A package vouches for its kind of replication in the output of its `health-check` hook, and the record remembers that.
Each kind promises more than the one from which it inherits. Other modules ask `of(record)`, and never test the kind.
"""

from collections.abc import Sequence
from dataclasses import replace

from webhook.rings.gossip.reported import Position
from webhook.rings.leaders import timings
from webhook.rings.leaders.data.in_sync import is_intact
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Copy, Record


class Replication:
    """Asynchronous replication, which promises nothing. The last writes can end with the leader."""

    drains_before_handover = True
    """Whether a leader must leave its Service some time before it steps down, so that its last writes are copied."""

    awaits_ended_copies = False
    """Whether a copy whose service has ended stays in sync for as long as one that only lags."""

    fences_former_leader = False
    """Whether a successor accepts writes only when its predecessor cannot, even if that one keeps its role."""

    majority_lag_seconds = timings.ISOLATION
    """How long most members stay in sync if they lag together, because the leader may be cut off from them."""

    def has_every_write(self, _group: Group, _record: Record, _member: Member, /) -> bool:
        """Return whether a member in sync has all writes that the service has promised to keep."""
        return True

    def had_last_write(self, _record: Record, _copies: Sequence[Copy], /) -> bool:
        """Return whether such a write may have been in these copies only."""
        return False

    def lacks_known_writes(self, record: Record, successor: Member, /) -> bool:
        """Return whether appointing a member gives up writes that the last leader is known to have had."""
        return successor.position is not None and successor.position.value < record.min_position

    def has_won_too_early(self, _group: Group, _record: Record, _member: Member, /) -> bool:
        """Return whether a member claims to lead, although it may lack such a write of the recorded leader."""
        return False

    def may_drop_copies(self, _leader: Member, /) -> bool:
        """Return whether enough is known about a leader to take followers out of sync."""
        return True

    def with_min_position(self, record: Record, leader: Member, /) -> Record:
        """Return the record after a leader was appointed, or has lost a follower."""
        return replace(record, min_position=leader.position.value if leader.position else 0)

    def confirms_writes(self, _record: Record, _copy: Copy, _holder: Member, /) -> bool:
        """Return whether a follower is known to receive the leader's writes, even if it is not Ready."""
        return False

    def missed_leaders(self, _record: Record, _copy: Copy, /) -> int:
        """Return how many leaders a copy has missed, if that outweighs all else in the order of successors."""
        return 0

    def fetches_from_all(self, _group: Group, _record: Record, _successor: Member, /) -> bool:
        """Return whether a member would fetch from every copy in sync, so that a handover needs no positions."""
        return False

    def must_fetch(self, _group: Group, _record: Record, _successor: Member, /) -> bool:
        """Return whether a member that is being appointed relies on its followers for the last writes."""
        return False

    def keeps_acknowledging(self, _group: Group, _leader: Member, /) -> bool:
        """Return whether a leader without a majority still accepts writes that the service promises to keep."""
        return False

    def is_fenced(self, _group: Group, _leader: Member, /) -> bool:
        """Return whether an unreachable leader may be replaced although it has not stepped down."""
        return False


class Synchronous(Replication):
    """The leader acknowledges a write only when one of its followers has it."""

    drains_before_handover = False
    awaits_ended_copies = True  # The leader's position must include the writes that only such a copy had.
    majority_lag_seconds = timings.MAX_STEP_DOWN  # A large ring needs that, and the positions protect every write.

    def has_every_write(self, group: Group, record: Record, member: Member, /) -> bool:
        """Return whether a member is the last leader, or is known to be the most advanced follower.

        A follower that restarts during a hold has no position, because its Supervisor starts no service.
        """
        if member is group.holder(record.leader):
            return True
        position = member.position.value if member.position else 0
        others = self._witnesses(group, record, member)
        return position >= record.min_position and all(
            m and m.position and m.position.value <= position for m in others
        )

    def _witnesses(self, group: Group, record: Record, member: Member) -> list[Member | None]:
        """Return the other members that may have the last write, and None for each such copy without a pod.

        These are the followers that may return. If the copy of one is gone, only the last leader may have its writes.
        """
        followers = [copy for copy in record.in_sync if not copy.has_place_of(record.leader)]
        copies = followers if all(is_intact(group, copy) for copy in followers) else record.in_sync
        return [holder for copy in copies if is_intact(group, copy) and (holder := group.holder(copy)) is not member]

    def had_last_write(self, record: Record, copies: Sequence[Copy], /) -> bool:
        return len(copies) > 1 and any(copy.has_place_of(record.leader) for copy in copies)

    def lacks_known_writes(self, _record: Record, _successor: Member, /) -> bool:
        """Return False, because `has_every_write` makes the group wait for such writes."""
        return False

    def has_won_too_early(self, group: Group, record: Record, member: Member, /) -> bool:
        leader = group.running(record.leader)
        if not member.claims_to_lead or leader is None:
            return False
        return bool(member.position and leader.position and member.position.value < leader.position.value)

    def keeps_acknowledging(self, group: Group, leader: Member, /) -> bool:
        return leader.serves and any(m.sees(leader) and leader.sees(m) for m in group.ready if m is not leader)

    def may_drop_copies(self, leader: Member, /) -> bool:
        return leader.position is not None and not leader.position.detached

    def with_min_position(self, record: Record, leader: Member, /) -> Record:
        return replace(record, min_position=leader.position.value) if leader.position else record


class Fencing(Synchronous):
    """A new leader accepts writes only after the others have left the former one, and it has fetched their writes.

    The former leader then gets no write confirmed, as in Raft. But a new leader waits only for the members that its
    ring takes for alive. So until it is promoted, its election is held whenever it lacks one that it needs.
    """

    fences_former_leader = True

    def has_every_write(self, group: Group, record: Record, member: Member, /) -> bool:
        """Return whether a member has every write, or reaches members that have them together."""
        reached = self._sources(group, member)
        absent = [copy for copy in record.in_sync if group.holder(copy) not in reached]
        if len(absent) > 1:  # Each acknowledged write is in two copies.
            return self._is_proven(group, record, member)
        # A member that has restarted during the hold has no position. Only a copy that is behind can have more then.
        unknown = record.min_position if all(group.holder(copy) in reached for copy in record.behind) else 0
        best = max((other.position.value if other.position else unknown for other in reached), default=0)
        return record.is_fetching or best >= record.min_position or self._is_proven(group, record, member)

    def _sources(self, group: Group, member: Member) -> list[Member]:
        """Return the members from which one can fetch. A terminating one may depart before a hold can arrive."""
        return [other for other in group.staying if other.supervisor and member.sees(other)]

    def _is_proven(self, group: Group, record: Record, member: Member) -> bool:
        return not record.is_fetching and super().has_every_write(group, record, member)

    def had_last_write(self, record: Record, copies: Sequence[Copy], /) -> bool:
        return len(copies) > 1 if record.is_fetching else super().had_last_write(record, copies)

    def confirms_writes(self, record: Record, copy: Copy, holder: Member, /) -> bool:
        """Return whether it streams from this leader. A reader that blocks its replay does not stop that."""
        return copy.epoch == record.epoch and holder.position is not None and not holder.position.detached

    def missed_leaders(self, record: Record, copy: Copy, /) -> int:
        """Count them, because a leader that was replaced behind a cut keeps its role, and would fetch nothing."""
        return record.epoch - copy.epoch

    def fetches_from_all(self, group: Group, record: Record, successor: Member, /) -> bool:
        sources = self._sources(group, successor)
        return all(group.holder(copy) in sources for copy in record.in_sync)

    def must_fetch(self, group: Group, record: Record, successor: Member, /) -> bool:
        """Return whether the positions are no proof. They never are if the former leader may still be writing."""
        former = group.running(record.leader)
        if former and (self.is_fenced(group, former) or self.fetches_from_all(group, record, successor)):
            return True
        return not self._is_proven(group, record, successor)

    def is_fenced(self, group: Group, leader: Member, /) -> bool:
        """Return whether all followers have lost it. Unlike the ring's suspicion, that is as fast in a large ring."""
        positions = [member.position for member in group.members if member.may_run and member is not leader]
        return leader.supervisor is None and bool(positions) and all(p and p.fencing and p.detached for p in positions)


_ASYNCHRONOUS, _SYNCHRONOUS, _FENCING = Replication(), Synchronous(), Fencing()


def of(record: Record) -> Replication:
    """Return the kind of replication that the members of a group have vouched for."""
    if record.fencing or record.is_fetching:
        return _FENCING
    return _SYNCHRONOUS if record.synchronous else _ASYNCHRONOUS


def with_promises(group: Group, record: Record) -> Record:
    """Return the record with what the members state now. While one reports no position, its last promise stands."""
    positions: dict[Member | None, Position] = {m: m.position for m in group.reporting if m.position}
    if not positions:
        return record

    def with_promise(copy: Copy) -> Copy:
        return replace(copy, fencing=positions.get(group.holder(copy), copy).fencing)

    synchronous = any(position.synchronous for position in positions.values())
    # An asynchronous service may count from zero after a restart, as Redis does without a saved offset.
    of_leader = positions.get(group.running(record.leader), Position(record.min_position))
    return replace(
        record,
        synchronous=synchronous,
        min_position=record.min_position if synchronous else min(record.min_position, of_leader.value),
        in_sync=tuple(map(with_promise, record.in_sync)),
        is_fetching=record.is_fetching and not _is_promoted(group, record),
    )


def _is_promoted(group: Group, record: Record) -> bool:
    """Return whether the leader accepts writes. At first, its health check can be from its time as a follower."""
    leader = group.running(record.leader)
    if leader is None or leader.position is None:
        return False
    return leader.serves and not leader.position.detached and group.now - record.led_since >= timings.LAG
