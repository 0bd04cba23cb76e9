"""Decide what a controller without the Lease does for a group. It only holds elections open."""

from __future__ import annotations

from webhook.rings.leaders import rules
from webhook.rings.leaders.data import in_sync
from webhook.rings.leaders.effects import messages
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import NO_RECORD, Obstacle, Record
from webhook.rings.leaders.state import Leadership


def stand_by(group: Group, record: Record) -> Leadership:
    """Return the holds that a group needs, and whether it is safe without another round."""
    if group.members_elect or (record is NO_RECORD and not rules.has_data_in_old_pods(group)):
        return Leadership(settled=True)
    holds = list(messages.hold_unled_members(group, record))
    if record.obstacle is Obstacle.COMPARING:  # The active controller lets these members stand for election.
        standing = {
            m.pod.uid for m in group.reporting if m.has_suitability_hook and in_sync.copy_of(group, record.in_sync, m)
        }
        holds = [hold for hold in holds if hold.recipient.pod.uid not in standing]
    leader = group.running(record.leader)
    is_led = leader is not None and leader.claims_to_lead and leader.has_quorum and not holds
    is_held = not group.is_partly_probed and all(e.held for m in group.members if (e := m.election))
    # A member that has just started would elect with the other new ones.
    is_starting = any(m.may_run and not m.supervisor and m.is_starting(group.now) for m in group.members)
    return Leadership(messages=holds, settled=not is_starting and (is_held or is_led))
