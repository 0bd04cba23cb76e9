"""Copy the Service rumors of members to the rest of their group, and to the members that bind to it.

A round of gossip takes a second for every five members that a ring has ever had (testbed/supervisor.md#age). So an old
ring gets copies at once. A young ring gets one only if gossip has failed: a rumor is sent to each member just twice,
so it is lost for a Supervisor that restarts as the same member before it has saved the rumor.
"""

from collections.abc import Iterator

from webhook.rings.binds.providers import Providers
from webhook.rings.binds.views import View
from webhook.rings.messages import SETTLE_SECONDS, Message, service_copy
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_FORMER_MEMBERS_OF_YOUNG_RING = 16
_MAX_FORMER_MEMBERS_PER_LIVE_MEMBER = 2
"""Every live member passes rumors on, so a large ring is slow only if most of its members are former ones."""

_MAX_COPIES_PER_GROUP = 32
"""Only the newest members of a larger group are copied, so that the cost is not the square of its size."""


def is_old(former_members: int, live_members: int) -> bool:
    """Return whether gossip takes more than a few seconds in a ring."""
    return former_members > max(_MAX_FORMER_MEMBERS_OF_YOUNG_RING, _MAX_FORMER_MEMBERS_PER_LIVE_MEMBER * live_members)


def plan_copies(recipient: LiveSupervisor, view: View, providers: Providers, *, ring_is_old: bool) -> Iterator[Message]:
    """Yield the copies that one Supervisor lacks."""
    if recipient.service is None or not recipient.pod.gossips or not (ring_is_old or recipient.reported):
        return
    for group in recipient.service.groups:
        known = view.group(group).incarnations
        # The members of a new leader group must not meet before the controller holds their election.
        is_own = group == recipient.service.group
        elects = is_own and recipient.pod.has_leader_topology
        grace_period = (SETTLE_SECONDS if elects else 0.0) if ring_is_old else 2 * SETTLE_SECONDS
        for subject, rumor in providers.get(group, ())[:_MAX_COPIES_PER_GROUP]:
            is_missing = subject is not recipient and known.get(rumor.member, -1) < rumor.incarnation
            has_met = recipient.reported and recipient.reported.is_alive(rumor.member)
            if is_missing and (ring_is_old or has_met or not is_own):
                yield service_copy(recipient, subject, rumor, grace_period)
