"""Decide what a controller without the Lease does for a group. It sends only messages that choose no leader."""

from webhook.rings.leaders import rules
from webhook.rings.leaders.data import in_sync
from webhook.rings.leaders.effects import keep_running, messages, suspicion
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import NO_RECORD, Obstacle, Record
from webhook.rings.leaders.state import Leadership
from webhook.rings.messages import Message


def stand_by(group: Group, record: Record) -> Leadership:
    """Return the messages that a group needs, and whether it is safe without another round."""
    if group.members_elect or (record is NO_RECORD and not rules.has_data_in_old_pods(group)):
        return Leadership(settled=True)
    holds = _needed_holds(group, record)
    is_safe = _is_held(group) or (_is_led(group, record) and not holds)
    sent = [*keep_running.renewals(group), *suspicion.about_lost_leader(group, record), *holds]
    is_leader_deleted = any(m.pod.leader_label and m.pod.terminating_or_finished for m in group.members)
    is_changing = _has_starting_member(group) or is_leader_deleted or keep_running.waiting(group)
    return Leadership(messages=sent, settled=is_safe and not is_changing)


def _needed_holds(group: Group, record: Record) -> list[Message]:
    candidates = _compared_pods(group, record)
    return [hold for hold in messages.hold_unled_members(group, record) if hold.recipient.pod.uid not in candidates]


def _compared_pods(group: Group, record: Record) -> set[str]:
    """Return the uids of the pods that the active controller lets stand for election, to compare their copies."""
    if record.obstacle is not Obstacle.COMPARING:
        return set()
    return {m.pod.uid for m in group.reporting if m.has_suitability_hook and in_sync.copy_of(group, record.in_sync, m)}


def _is_held(group: Group) -> bool:
    """Return whether the election of every member is known to be held open."""
    return not group.is_partly_probed and all(member.election.held for member in group.members if member.election)


def _is_led(group: Group, record: Record) -> bool:
    leader = group.running(record.leader)
    return leader is not None and leader.claims_to_lead and leader.has_quorum


def _has_starting_member(group: Group) -> bool:
    """Return whether a member is about to respond. It would elect with the other new ones."""
    return any(m.may_run and not m.supervisor and m.is_starting(group.now) for m in group.members)
