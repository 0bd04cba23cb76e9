"""Record another member as the leader, whether the controller has chosen it or the members have."""

from dataclasses import replace

from webhook.rings.leaders import rules
from webhook.rings.leaders.data import first_record, in_sync, losses, replication
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Record
from webhook.rings.leaders.state import Change, ChangeReason, GroupState
from webhook.rings.leaders.terms import Term
from webhook.rings.messages import MessageKind


def with_leader(group: Group, state: GroupState, successor: Member, reason: ChangeReason) -> GroupState:
    """Return the state in which a member is the recorded leader. The state machine then sends that to the group."""
    now, former = group.now, group.running(state.record.leader)
    record = replace(state.record, epoch=state.record.epoch + 1, voters=group.count_voters(successor), moved_from=None)
    record = losses.after_lagging_successor(group, losses.after_restart_of_leader(group, record), successor)
    must_fetch = replication.of(record).must_fetch(group, record, successor)
    record = replace(record, wrong_roles=wrong_roles(group, successor), is_fetching=must_fetch)
    record = replication.of(record).with_min_position(record, successor)
    former_writes_on = former is not None and rules.cannot_step_down(state.record, former)
    may_lack_writes = former_writes_on or not rules.has_every_acknowledged_write(group, state.record, successor)
    # After an edit, its claim lacks what the old pods have accepted since.
    if rules.has_data_in_old_pods(group) or (reason is ChangeReason.FORCED and may_lack_writes):
        record = losses.only(group, record, successor)
    elif not rules.has_the_data(group, record, successor):
        is_ready = successor.is_ready and reason is not ChangeReason.FORCED
        record = (in_sync.with_member if is_ready else losses.only)(group, record, successor)
    replaced_at = dict(state.replaced_at)
    change = Change(former=record.leader, reason=reason, decided_at=now, is_handover=state.handover is not None)
    if former:
        request = None if former.pod.switchover is None else (former.pod.uid, former.pod.switchover)
        change = replace(change, unreachable_since=former.unreachable_since, request=request)
        if reason.kind is MessageKind.REPLACE_UNHEALTHY:
            replaced_at[former.member_id] = now
    # Members that are notified first need a term of their own. In that of a hold, they would tell the others.
    must_step_down = former is not None and former.report is not None and not state.handover
    return GroupState(
        record=replace(record, leader=successor.copy(now, record.epoch)),
        change=change,
        term=Term() if must_step_down or former_writes_on else state.term,
        readiness=state.readiness,
        replaced_at=replaced_at,
    )


def with_elected_leader(group: Group, state: GroupState, elected: Member) -> GroupState:
    """Return the state in which the winner of the members' own election is the recorded leader."""
    record = state.record
    # The label of another pod than the recorded one is from a controller that has kept no record.
    if not elected.pod.leader_label or (record.leader and record.leader.uid == elected.pod.uid):
        record = losses.after_unappointed_leader(group, record, elected)
    if not rules.has_the_data(group, record, elected):  # The record is out of date.
        record = replace(record, in_sync=first_record.from_pods(group, elected).in_sync, behind=())
    state = with_leader(group, replace(state, record=record), elected, what_became_of_leader(group, record))
    return replace(state, change=state.change and replace(state.change, confirmed=True, is_handover=False), term=Term())


def what_became_of_leader(group: Group, record: Record) -> ChangeReason:
    """Return why the recorded leader no longer leads."""
    member = group.by_uid.get(record.leader.uid) if record.leader else None
    if member is None or member.pod.is_deleted:
        return ChangeReason.POD_DELETED
    if member.pod.finished or member is not group.running(record.leader):
        return ChangeReason.CONTAINER_ENDED
    return ChangeReason.QUORUM_LOST if member.supervisor else ChangeReason.UNREACHABLE


def former_leader(group: Group, state: GroupState) -> Member | None:
    """Return the member that has just been replaced, while the reports may be older than that."""
    return group.running(state.change.former) if state.change and state.is_changing(group.now) else None


def wrong_roles(group: Group, appointed: Member | None) -> tuple[str, ...]:
    """Return the uids of the pods whose service has missed a result, or is about to miss an appointment."""
    return tuple(m.pod.uid for m in group.members if m.has_wrong_role or (appointed and m.misses(appointed)))
