"""Describe a Kubernetes Service to a Supervisor, as a service group whose only member has the Service's address.

That member never changes, so a rollout of the provider renders no file again. A rumor cannot be withdrawn, and is
replaced only by a complete one. So nothing that happens to the Service or to its pods stops a running consumer.
"""

import orjson

from webhook.rings.binds.offers import Offer
from webhook.rings.binds.views import View
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.gossip.rumors import ElectionRumor, Health, MemberRumor, Rumor, ServiceRumor
from webhook.rings.messages import Message, MessageKind
from webhook.rings.observation.supervisors import LiveSupervisor

SERVICE_PACKAGE = "kubernetes/service/1/19700101000000"
"""Templates read this as the member's package. The provider's own would change with each release."""

PROVIDER_WAIT_SECONDS = 20.0
"""A new consumer with all required exports waits this long for a provider that starts, as it may read others, too."""


def plan_service_bind(consumer: LiveSupervisor, view: View, bind: Bind, offer: Offer) -> Message | None:
    """Return the message that a consumer needs for one bind. One that has loaded a saved rumor counts as running."""
    current, election = view.group(bind.group).own, view.elections.get(bind.group)
    is_leader = view.lists_itself and election is not None and election.leader == consumer.member_id
    if current is None:
        if offer.fault:
            return None
        system, exports, incarnation = offer.system, offer.exports, 1
    else:
        before = orjson.loads(current.exports or b"{}")
        system, exports = (current.sys, before) if offer.fault else (offer.system, offer.update(before))
        if is_leader and (current.sys, before) == (system, exports):
            return None
        incarnation = current.incarnation + 1
    if not exports.keys() >= set(bind.required):
        return None
    return Message(
        MessageKind.SERVICE_BIND,
        consumer,
        ServiceRumor(consumer.member_id, bind.group, incarnation, SERVICE_PACKAGE, system, orjson.dumps(exports)),
        grace_period=PROVIDER_WAIT_SECONDS if current is None and offer.is_starting else 0.0,
        preceded_by=() if is_leader else _make_leader(consumer, view, bind.group),
    )


def _make_leader(consumer: LiveSupervisor, view: View, group: str) -> tuple[Rumor, ...]:
    """Return the rumors that make a consumer the leader of its own group, if they precede the Service rumor.

    It must be alive in its own member list, where SIGTERM leaves it as departed (testbed/supervisor.md#saved-state).
    The term outranks that of an earlier container in the same pod. A member of the group keeps its term, because a
    higher one can make it panic (testbed/supervisor.md#gossip).
    """
    election, term = view.elections.get(group), int(consumer.pod.running_since or 0)
    if election:
        term = election.term if view.group(group).own else max(term, election.term + 1)
    entry = view.own_entry
    incarnation = entry.incarnation + 1 if entry and not entry.is_alive else 0
    alive = MemberRumor(consumer.member_id, consumer.pod.address, incarnation, Health.ALIVE)
    return alive, ElectionRumor(consumer.member_id, group, term)
