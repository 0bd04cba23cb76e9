"""Recognize a leader that has failed, and replace it as far as the rules allow."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.changes import appointment
from webhook.rings.leaders.data import comparison, in_sync, losses, order, replication
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import NO_RECORD, Obstacle, Record
from webhook.rings.leaders.state import ChangeReason, Failure, GroupState
from webhook.rings.messages import MessageKind


def with_failure(group: Group, state: GroupState) -> GroupState:
    """Return the state with the failure of its leader, if there is one. Another reason is another failure."""
    reason = None if state.record is NO_RECORD else _failure_of_leader(group, state)
    if reason is (state.failure and state.failure.reason):
        return state
    return replace(state, failure=Failure(reason, group.now) if reason else None)


def _failure_of_leader(group: Group, state: GroupState) -> ChangeReason | None:
    """Return why the recorded leader cannot continue, or None if it can."""
    record, leader = state.record, group.running(state.record.leader)
    if leader is None:
        return appointment.what_became_of_leader(group, record)
    if leader.unreachable_since is not None:
        # As long as its group reaches it, only the controller is cut off.
        is_lost = state.suspected_since is not None or (not group.reporting and leader.is_node_lost)
        return ChangeReason.UNREACHABLE if is_lost or rules.is_fenced(group, record, leader) else None
    if leader.has_just_crashed(record.leader, group.now):
        return ChangeReason.CRASH_LOOP if leader.crash_looping else ChangeReason.SERVICE_CRASHED
    can_continue = not _is_cut_off(group, state, leader) and _has_data(group, record, leader)
    return None if can_continue else ChangeReason.QUORUM_LOST


def _is_cut_off(group: Group, state: GroupState, leader: Member) -> bool:
    """Return whether a leader that answers the controller has lost most of its group.

    The larger its ring, the later it notices that. The verdict of the others therefore counts, too. It comes before
    the controller introduces them to the leader again, which would hide the partition. A leader that is just back from
    a cut has had no chance to refute it.
    """
    is_suspected = state.suspected_since is not None and group.now - state.suspected_since >= timings.REFUTATION
    if not is_suspected or leader.report is None or not group.has_majority_of_followers:
        return False
    if replication.of(state.record).keeps_acknowledging(group, leader) and group.forced is None:
        return False
    return not leader.has_quorum or (group.is_confirmed_dead(leader) and not leader.is_back_from_cut(group.now))


def _has_data(group: Group, record: Record, leader: Member) -> bool:
    """Return whether the recorded leader has every write, or can still fetch those that it lacks."""
    has_last_writes = not record.is_fetching or rules.has_every_acknowledged_write(group, record, leader)
    return has_last_writes and rules.has_the_data(group, record, leader)


def separated_members(group: Group, state: GroupState) -> frozenset[str]:
    """Return the ids of a leader that has just lost most members, and of those it suspects, if it could be replaced.

    Members that are just back from a cut have lost it long ago, and need only an introduction. So do the first
    followers of a leader, which would otherwise join it `timings.ISOLATION` later.
    """
    record, since, leader = state.record, state.suspected_since, group.running(state.record.leader)
    if leader is None or since is None or group.now - since >= timings.ISOLATION:
        return frozenset()
    has_cut_ended = any(member.is_back_from_cut(group.now) for member in group.members)
    has_only_copy = len(record.in_sync) == 1 and in_sync.keeps_data(group, record)
    has_one_follower = len(group.members) <= 2  # That is no majority.
    if has_cut_ended or has_only_copy or has_one_follower:
        return frozenset()
    return frozenset(member.member_id for member in group.members if member is leader or leader.suspects(member))


def replace_leader(group: Group, state: GroupState, failure: Failure) -> tuple[GroupState, Obstacle]:
    """Return the state with the best member that may lead, or else the obstacle."""
    former = group.running(state.record.leader)
    if former and rules.time_to_step_down(group, state, former):
        hangs = rules.must_end(group, state.record, former)
        return state, Obstacle.LEADER_HANGS if hangs else Obstacle.LEADER_UNREACHABLE
    if forced := _forced_successor(group, state.record, former):
        return appointment.with_leader(group, state, forced, ChangeReason.FORCED), Obstacle.NONE

    state = replace(state, record=_with_remaining_copies(group, state.record))
    with_data = _candidates_with_data(group, state.record)
    if not with_data:
        return state, Obstacle.NO_DATA

    with_majority = _candidates_with_majority(group, state, with_data, failure.reason)
    if not with_majority:
        return state, Obstacle.NO_MAJORITY

    state = comparison.with_comparison(group, state, with_majority)
    if comparison.is_comparing(group, state, failure.since):
        return state, Obstacle.COMPARING

    complete = [member for member in with_majority if rules.has_every_acknowledged_write(group, state.record, member)]
    successor = choose_successor(group, state, complete, failure.reason)
    if successor is None:
        return state, Obstacle.LAST_WRITE_UNKNOWN
    return _with_successor(group, state, successor, failure.reason), Obstacle.NONE


def _forced_successor(group: Group, record: Record, former: Member | None) -> Member | None:
    """Return the member that a person has forced to lead. Forcing the last leader matters only if it lacks data."""
    forced = group.forced
    if forced and forced.report and (forced is not former or not _has_data(group, record, forced)):
        return forced
    return None


def _with_remaining_copies(group: Group, record: Record) -> Record:
    """Return the record without the copies that have ended, and with those that turn out to be as good."""
    record = losses.with_next_best_copies(group, record)
    record = losses.without_last_writes(group, record)
    return in_sync.with_advanced_copies(group, record)


def _candidates_with_data(group: Group, record: Record) -> list[Member]:
    """Return the members that have the data (rule 1), or none while the last leader's volume is about to be back."""
    with_data = [m for m in group.candidates if rules.has_the_data(group, record, m)]
    return [] if _last_leader_is_starting(group, record, with_data) else with_data


def _candidates_with_majority(
    group: Group, state: GroupState, with_data: Sequence[Member], reason: ChangeReason
) -> list[Member]:
    """Return the members beside which no other can lead (rule 3), or none while a better one is about to join them."""
    former = group.running(state.record.leader)
    allowed = [m for m in with_data if m is former or rules.rules_out_another_majority(group, state.record, m)]
    best = choose_successor(group, state, allowed, reason)
    if best is None or _better_copy_is_joining(group, state, best, [m for m in with_data if m not in allowed]):
        return []
    return allowed


def _with_successor(group: Group, state: GroupState, successor: Member, reason: ChangeReason) -> GroupState:
    record = state.record
    if successor is group.running(record.leader):  # Its crash no longer counts.
        return replace(state, record=replace(record, leader=successor.copy(group.now, record.epoch)))
    return appointment.with_leader(group, state, successor, reason)


def choose_successor(group: Group, state: GroupState, allowed: Sequence[Member], reason: ChangeReason) -> Member | None:
    """Return the member that leads after a failure. After a crash, that is the same one if no other is better."""
    former = group.running(state.record.leader)
    others = [member for member in allowed if member is not former]
    if reason.kind is not MessageKind.REPLACE_UNHEALTHY:
        return order.best_successor(group, state, others)
    if in_sync.keeps_data(group, state.record):
        return order.best_successor(group, state, allowed)
    untried = (m for m in others if m.member_id not in state.replaced_at and not m.crash_looping)
    return order.best_successor(group, state, untried) or (former if former in allowed else None)


def _last_leader_is_starting(group: Group, record: Record, with_data: Iterable[Member]) -> bool:
    """Return whether all of these members have restarted, and the volume with the last writes is about to be back."""
    last = group.holder(record.leader) if record.leader and record.leader.on_volume else None
    if last is None or last.report or not last.is_starting(group.now) or not in_sync.keeps_data(group, record):
        return False
    return not any(group.running(in_sync.copy_of(group, record.in_sync, member)) for member in with_data)


def _better_copy_is_joining(group: Group, state: GroupState, best: Member, others: Iterable[Member]) -> bool:
    """Return whether one of these others may have better data than a member, and is about to see its group again.

    The result of a `suitability` hook is unknown until the member has taken part in a comparison.
    """
    rank = order.rank_of_data(group, state, best)

    def may_be_better(member: Member) -> bool:
        its_rank = order.rank_of_data(group, state, member)
        return its_rank < rank or (its_rank == rank and member.has_suitability_hook)

    def is_joining(member: Member) -> bool:
        return best.sees(member) or best.is_back_from_cut(group.now) or member.is_back_from_cut(group.now)

    return in_sync.keeps_data(group, state.record) and any(
        is_joining(member) and may_be_better(member) for member in others
    )
