"""A round reads only the reports that it needs, and sends only what is safe."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.binds.conditions.members import (
    BIND,
    WEB,
    entry,
    group_consumer,
    member,
    rumor,
    service,
    service_consumer,
    unprobed,
    with_digest,
    with_report,
)
from webhook.rings.binds.deliverer import Deliverer
from webhook.rings.binds.first import GRACE_SECONDS
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.binds.problems import BindCause
from webhook.rings.gossip.reported import Age
from webhook.rings.gossip.rumors import Health
from webhook.rings.messages import SETTLE_SECONDS, MessageKind
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.container_state import ROUTINE_CHECK_SECONDS
from webhook.rings.observation.supervisors import LastKnown

OTHER = member(5, "other.default")


class Ring:
    """A deliverer, and a registry in which these Supervisors answer. The pods of `others` do not."""

    def __init__(self, *supervisors, others=()):
        self.pods, self.asked = [s.pod for s in (*supervisors, *others)], []
        self.responses = {s.pod.uid: s.reported for s in supervisors}
        self.registry = Mock(supervisors=list(supervisors), unreachable={}, fetch_states=self._fetch_states)
        self.registry.client.key_of = lambda pod: pod.key.secret
        self.deliverer = Deliverer(self.registry, Neighbors(lambda *_: service()))
        self._observed = supervisors

    def _fetch_states(self, pods):
        self.asked += [pod.name for pod in pods]
        return {pod.uid: self.responses[pod.uid] for pod in pods}

    def plan(self, seconds=0, *, probed=True, hurried=False):
        """Run a round, which has `probed` all Supervisors or none."""
        supervisors = [s if probed else unprobed(s) for s in self._observed]
        return self.deliverer.plan(Mock(pods=self.pods, supervisors=supervisors), NOW + seconds, hurried=hurried)

    def kinds(self, **options):
        return [repair.kind for repair in self.plan(**options)]

    def causes(self):
        self.plan()
        return {uid: [problem.cause for problem in found] for uid, found in self.deliverer.problems.items()}


def old(supervisor):
    return with_report(supervisor, age=Age(members=100))


def test_young_ring_without_binds_costs_no_request_and_keeps_no_state():
    ring = Ring(member(1), member(2))
    ring.plan(probed=False)
    ring.plan(ROUTINE_CHECK_SECONDS, probed=False)
    assert (ring.asked, ring.registry.verify.called, ring.deliverer.poller.next_due(NOW)) == ([], False, None)


def test_young_ring_without_binds_still_gets_the_rumors_that_its_probes_show_as_lost():
    assert Ring(member(1), member(2, members=entry(1))).kinds() == [MessageKind.COPY]


def test_groups_without_a_live_member_do_not_age_a_ring_that_has_no_former_member():
    ring = Ring(with_report(member(1), age=Age(groups=3)), OTHER)
    ring.plan()
    assert ring.deliverer.poller.age == Age()


def test_old_ring_stays_old_between_probes_and_has_all_of_its_members_read():
    ring = Ring(old(member(1)), OTHER)
    ring.plan()
    ring.deliverer.forget()
    ring.plan(probed=False)
    assert (sorted(ring.asked), ring.deliverer.poller.age.members) == (["web-1", "web-5"], 100)


@pytest.mark.parametrize("consumer", [group_consumer(), service_consumer()], ids=["group", "Service"])
def test_young_ring_has_only_consumers_and_their_providers_read_and_only_once(consumer):
    ring = Ring(member(1), OTHER, consumer, replace(member(6), service=None))
    ring.plan(probed=False)
    ring.plan(1, probed=False)
    assert sorted(ring.asked) == ["web-1", "web-9"]


def test_supervisor_without_a_service_is_never_asked_even_in_an_old_ring():
    ring = Ring(old(member(1)), replace(member(2), service=None))
    ring.plan()
    assert not ring.asked


def test_consumer_whose_report_fails_is_marked_and_asked_again_soon():
    ring = Ring(service_consumer())
    ring.responses = {pod.uid: ProbeError.CLOSED for pod in ring.pods}
    assert not ring.plan(probed=False)
    assert (ring.registry.mark_unreachable.call_count, ring.deliverer.poller.next_due(NOW)) == (1, 0.25)


@pytest.mark.parametrize(("seconds", "hurried", "checks"), [(1, False, 0), (15, True, 0), (15, False, 1)])
def test_services_are_checked_for_changes_when_due_but_not_during_a_failover(seconds, hurried, checks):
    ring = Ring(service_consumer())
    ring.plan()
    ring.plan(seconds, hurried=hurried)
    assert ring.registry.verify.call_count == checks


def test_check_that_finds_a_change_has_the_report_read_again():
    ring = Ring(service_consumer())
    ring.plan()
    ring.registry.supervisors = [with_digest(service_consumer(), 1)]
    ring.plan(ROUTINE_CHECK_SECONDS, probed=False)
    assert ring.deliverer.poller.next_due(NOW + ROUTINE_CHECK_SECONDS) == SETTLE_SECONDS


@pytest.mark.parametrize("found", [[], [replace(service_consumer(), service=None)]], ids=["gone", "no service"])
def test_consumer_that_a_check_no_longer_finds_is_left_out(found):
    ring = Ring(service_consumer())
    ring.plan()
    ring.registry.supervisors = found
    assert (ring.plan(ROUTINE_CHECK_SECONDS), ring.asked) == ([], [])


def test_nothing_is_planned_for_a_pod_whose_key_is_unknown():
    ring = Ring(service_consumer())
    ring.registry.client.can_send.return_value = False
    assert not ring.plan()


def test_provider_with_another_key_is_neither_read_out_nor_waited_for():
    (repair,) = Ring(member(1, exports={"password": "secret"}, key_secret="other"), service_consumer()).plan()
    assert (repair.rumor.exports, repair.grace_period) == (b'{"port":80}', 0)


def test_consumer_that_needs_nothing_gets_nothing_and_its_first_is_watched():
    ring = Ring(member(1), group_consumer(knows=[rumor(1)]))
    assert (ring.plan(), ring.causes(), ring.deliverer.first_pods) == ([], {}, [member(1).pod])


def test_consumer_that_has_its_bind_to_a_service_gets_no_second_message():
    ring = Ring(service_consumer())
    ring.deliverer.record_sent(ring.plan(), NOW)
    assert not ring.plan(1)


@pytest.mark.parametrize(
    ("fields", "causes"),
    [
        ({}, [BindCause.FIRST_DEAD]),
        ({"group": "other.default"}, []),
        ({"gossips": False}, [BindCause.GROUP_WITHOUT_PEERS]),
        ({"gossips": False, "terminating_or_finished": True}, []),
    ],
)
def test_bind_to_a_group_is_judged_by_the_live_pods_of_that_group(fields, causes):
    consumer = group_consumer(knows=[rumor(1)])
    assert Ring(consumer, others=[member(2, **fields)]).causes().get(consumer.pod.uid, []) == causes


def test_pod_without_peers_at_the_address_of_a_dead_first_is_not_taken_for_it():
    ring = Ring(member(2), group_consumer(knows=[rumor(1), rumor(2)]), others=[member(1, gossips=False)])
    assert ring.kinds() == [MessageKind.FIRST]


@pytest.mark.parametrize(
    ("error", "since", "kinds"),
    [
        (ProbeError.UNREACHABLE, NOW - GRACE_SECONDS, [MessageKind.FIRST]),
        (ProbeError.UNREACHABLE, NOW - 1, []),
        (ProbeError.UNREACHABLE, None, []),
        (ProbeError.TOKEN, NOW - GRACE_SECONDS, []),
    ],
)
def test_first_leaves_a_ready_pod_only_when_its_connections_have_timed_out_for_a_while(error, since, kinds):
    ring = Ring(member(2), group_consumer(knows=[rumor(1, WEB), rumor(2, WEB)]), others=[member(1)])
    ring.registry.unreachable = {member(1).pod.uid: error}
    ring.registry.last_known.return_value = LastKnown(unreachable_since=since)
    assert ring.kinds() == kinds


@pytest.mark.parametrize(("members", "count"), [({}, 0), (entry(9, Health.DEPARTED), 0), (entry(9), 1)])
def test_member_of_a_leader_group_is_not_told_of_itself_because_it_could_elect_itself(members, count):
    assert len(Ring(service_consumer(has_leader_topology=True, members=members)).plan()) == count


@pytest.mark.parametrize(
    ("others", "options", "seconds"),
    [
        ([], {}, 2 * SETTLE_SECONDS),
        ([], {"peers": ()}, 0),
        ([], {"members": entry(9, Health.DEPARTED)}, 0),
        ([OTHER], {}, 0),
    ],
)
def test_bind_is_delayed_only_while_the_peers_file_is_the_only_way_into_the_ring(others, options, seconds):
    ring = Ring(*others, service_consumer(**{"peers": ("10.0.0.1",)} | options))
    assert [(repair.rumor.group, repair.grace_period) for repair in ring.plan()] == [(BIND.group, seconds)]
