"""Find the members that their group has lost, although their pods still look like followers."""

from webhook.rings.gossip.rumors import Health
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member


def dead_members(group: Group, leader_uid: str | None) -> frozenset[str]:
    """Return the uids of their pods. The leader's report decides, or else the majority of all reports."""
    witnesses = [m for m in group.reporting if m.pod.uid == leader_uid] or group.reporting

    def is_dead(member: Member) -> bool:
        # A suspicion is enough if the controller does not reach the member either.
        limit = Health.CONFIRMED if member.supervisor else Health.SUSPECT
        healths = (witness.health_of(member) for witness in witnesses if witness is not member)
        is_lost = 2 * sum(health is not None and health >= limit for health in healths) > len(witnesses)
        return is_lost or member.has_wrong_role

    return frozenset(m.pod.uid for m in group.members if (m.is_ready or m.pod.follower_label) and is_dead(m))
