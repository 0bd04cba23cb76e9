"""A consumer gets the rumors that it lacks for its bind to a Service, and no others."""

from dataclasses import replace

import pytest

from tests.rings.binds.conditions.members import (
    BIND,
    CLUSTER_IP,
    TARGET,
    entry,
    rumor,
    service,
    service_consumer,
    view_of,
)
from webhook.rings.binds.backends import Backend
from webhook.rings.binds.offers import Offer
from webhook.rings.binds.service_binds import PROVIDER_WAIT_SECONDS, plan_service_bind
from webhook.rings.gossip.reported import Election
from webhook.rings.gossip.rumors import Health, SysInfo

SERVING, STARTING, MISSING = Backend(service()), Backend(service(), is_starting=True), Backend(None)
DELIVERED = rumor(9, BIND.group, {"port": 80}, sys=SysInfo(CLUSTER_IP, "web.shop.svc.cluster.local"))
WON = Election(BIND.group, 7, "id9", finished=True)
RUNNING = {"knows": [DELIVERED], "members": entry(9), "elections": [WON]}


def plan(backend=SERVING, required=("port",), **options):
    consumer, bind = service_consumer(**options), replace(BIND, required=required)
    return plan_service_bind(consumer, view_of(consumer), bind, Offer(consumer.pod, TARGET, bind, b"{}", backend))


def test_new_consumer_is_made_the_leader_of_its_group_at_once():
    repair = plan(running_since=100.0)
    alive, election = repair.preceded_by
    assert (alive.incarnation, election.term, repair.rumor.incarnation, repair.grace_period) == (0, 100, 1, 0)


@pytest.mark.parametrize(("backend", "required"), [(MISSING, ()), (SERVING, ("password",))], ids=["address", "export"])
def test_new_consumer_gets_nothing_while_something_is_missing(backend, required):
    assert plan(backend, required) is None


def test_only_a_new_consumer_waits_for_a_provider_that_starts_and_only_for_a_while():
    assert (plan(STARTING).grace_period, plan(STARTING, knows=[DELIVERED]).grace_period) == (PROVIDER_WAIT_SECONDS, 0)


@pytest.mark.parametrize("backend", [SERVING, MISSING])
def test_running_consumer_is_left_alone(backend):
    assert plan(backend, **RUNNING) is None


def test_new_address_needs_a_higher_incarnation_and_no_election():
    repair = plan(Backend(service(clusterIP="10.96.0.81")), **RUNNING)
    assert (repair.rumor.sys.ip, repair.rumor.incarnation, repair.preceded_by) == ("10.96.0.81", 2, ())


def test_rumor_whose_exports_were_too_large_to_keep_is_replaced():
    assert plan(**RUNNING | {"knows": [replace(DELIVERED, exports=b"")]}).rumor.exports == DELIVERED.exports


@pytest.mark.parametrize("backend", [SERVING, MISSING])
def test_consumer_that_has_saved_its_departure_is_revived_with_the_bind_that_it_had(backend):
    repair = plan(backend, **RUNNING | {"members": entry(9, Health.DEPARTED, 3)})
    alive, _ = repair.preceded_by
    assert (alive.incarnation, repair.rumor.sys, repair.rumor.exports) == (4, DELIVERED.sys, DELIVERED.exports)


def test_election_that_a_consumer_has_reopened_is_finished_in_its_term():
    alive, election = plan(**RUNNING | {"elections": [replace(WON, finished=False)]}).preceded_by
    assert (alive.incarnation, election.term) == (0, WON.term)


def test_consumer_that_has_got_back_its_rumor_but_not_its_election_is_made_the_leader_again():
    assert plan(**RUNNING | {"elections": []}).preceded_by


@pytest.mark.parametrize(("running_since", "term"), [(100.0, 100), (None, WON.term + 1)])
def test_term_outranks_that_of_an_earlier_container(running_since, term):
    earlier = {"knows": [replace(DELIVERED, member="id1")], "elections": [replace(WON, candidate="id1")]}
    _, election = plan(**earlier, running_since=running_since).preceded_by
    assert election.term == term
