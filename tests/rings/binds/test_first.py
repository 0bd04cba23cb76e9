"""`first` of a bind to a service group stays at a pod that serves."""

import pytest

from tests.rings.binds.application import Application
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.gossip.rumors import STAND_IN
from webhook.rings.messages import MessageKind
from webhook.rings.observation.client import Disconnect

LOWEST, LOW, HIGH = "1" * 32, "2" * 32, "e" * 32


def started(providers=2, seed=1):
    """Return an application, the provider with the lowest id, and a consumer."""
    application = Application(seed)
    first = application.provider(identity=LOW)
    for number in range(1, providers):
        application.provider(identity=f"{number}".rjust(32, "d"))
    application.run(10)
    consumer = application.consumer()
    application.run(15)
    assert application.first(consumer) == (first, {"port": 8080})
    return application, first, consumer


def stand_ins(application):
    return [repair for repair in application.sent if repair.kind is MessageKind.FIRST]


def test_first_is_dead_after_a_rollout_without_the_controller():
    application, first, consumer = started()
    application.stop_controller()
    application.delete(first)
    application.run(60)
    assert application.first(consumer)[0] == first
    assert first not in application.members(consumer)


@pytest.mark.parametrize("providers", [1, 3])
@pytest.mark.parametrize("seed", range(3))
def test_first_moves_once_in_each_rollout_and_before_its_pod_ends(providers, seed):
    application, _, consumer = started(providers, seed)
    for _ in range(4):
        moves = len(application.firsts(consumer))
        for old in application.providers():
            application.provider()
            application.run(8)
            application.delete(old)
            assert application.first(consumer)[0] in application.providers()
        assert len(application.firsts(consumer)) == moves + 1
    assert STAND_IN not in [member.member for member in application.bind(consumer).members]


def test_first_follows_a_single_pod_that_is_replaced_after_it_has_ended():
    application, first, consumer = started(providers=1)
    application.delete(first)
    application.run(5)
    new = application.provider(identity=HIGH)
    assert application.seconds_until(lambda: application.first(consumer) == (new, {"port": 8080})) <= 7


def test_new_controller_repairs_a_broken_consumer_and_leaves_a_working_one_alone():
    application, first, broken = started(providers=3)
    application.stop_controller()
    application.delete(first)
    application.run(20)
    working = application.consumer()
    application.run(20)
    for _ in range(2):
        application.start_controller()
        application.run(30)
    assert application.first(broken)[0] in application.providers()
    assert (len(application.firsts(broken)), len(application.firsts(working))) == (2, 1)
    assert {repair.recipient.pod.address for repair in stand_ins(application)} == {broken}


def test_stand_in_reaches_no_other_member_so_a_new_pod_is_right_without_the_controller():
    application, _, consumer = started()
    application.roll_out()
    application.stop_controller()
    application.roll_out()
    application.run(20)
    new = application.consumer()
    application.run(20)
    assert application.first(consumer)[0] not in application.providers()
    assert application.first(new)[0] in application.providers()


def test_first_leaves_a_pod_on_a_dead_node_before_kubernetes_notices():
    application, first, consumer = started()
    application.power_off(first)
    assert application.seconds_until(lambda: application.first(consumer)[0] != first) <= 10


def test_first_stays_if_the_controller_misses_its_pod_for_a_moment():
    application, first, _ = started()
    application.network.silent.add(first)
    application._round({application.pods[first].uid: Disconnect(0, by_peer=False)})
    application.run(2)
    application.network.silent.clear()
    application.run(30)
    assert not stand_ins(application)


def test_first_never_moves_to_a_release_that_does_not_become_ready():
    application, first, consumer = started()
    application.provider(identity=LOWEST, ready_after=None)
    application.run(60)
    assert application.firsts(consumer) == [(first, {"port": 8080})]


@pytest.mark.parametrize("stop", ["kill", "terminate"])
@pytest.mark.parametrize("member_id", [HIGH, ""], ids=["new member", "saved state"])
def test_first_stays_when_its_container_restarts_in_time(member_id, stop):
    application, first, consumer = started(providers=1)
    application.restart_container(first, member_id, stop)
    application.run(30)
    assert application.first(consumer)[0] == first
    assert not stand_ins(application)


@pytest.mark.parametrize("uptime", [0, 30], ids=["nothing saved", "saved"])
def test_first_follows_a_member_to_its_address_after_a_reboot(uptime):
    application, first, consumer = started(providers=1)
    application.run(uptime)
    application.restart_container(first, new_address="10.9.0.1")
    assert application.seconds_until(lambda: application.first(consumer) == ("10.9.0.1", {"port": 8080})) <= 15


@pytest.mark.parametrize("stop", ["kill", "terminate"])
def test_first_that_a_restarted_consumer_has_saved_is_replaced_if_its_pod_is_gone(stop):
    application, _, consumer = started(providers=1)
    application.roll_out()
    application.stop_controller()
    application.roll_out()
    application.restart_container(consumer, stop=stop)
    application.start_controller()
    application.run(15)
    assert [application.first(consumer)[0]] == list(application.members(consumer)) == application.providers()


def test_first_moves_once_in_a_rollout_of_pods_whose_templates_read_an_ipv6_address():
    application = Application()
    old = [application.provider(identity=member_id, sys_ip=f"fd00::{member_id[0]}") for member_id in (LOW, HIGH)]
    consumer = application.consumer()
    application.run(15)
    for number, address in enumerate(old):
        application.provider(identity=f"{number}".rjust(32, "d"), sys_ip=f"fd00::1:{number}")
        application.run(8)
        application.delete(address)
    application.run(15)
    assert [ip for ip, _ in application.firsts(consumer)] == ["fd00::2", "fd00::1:0"]
    assert (len(stand_ins(application)), application.problems(consumer)) == (1, [])


def test_stand_in_follows_the_exports_of_its_pod():
    application, _, consumer = started()
    application.roll_out()
    for address in application.providers():
        application.configs[address] = 'port = 8080\npassword = "new"'
    assert application.seconds_until(lambda: "password" in application.first(consumer)[1]) <= 25


def test_first_stays_at_a_member_outside_the_cluster():
    application, first, consumer = started()
    del application.pods[first]  # Its Supervisor keeps running.
    application.start_controller()
    application.run(30)
    assert application.firsts(consumer) == [(first, {"port": 8080})]


def test_group_with_a_leader_gets_no_stand_in():
    application = Application()
    for _ in range(3):
        application.provider(has_leader_topology=True)
    application.consumer()
    application.run(30)
    application.roll_out(has_leader_topology=True)
    assert not stand_ins(application)


def test_dead_first_is_reported_if_the_controller_cannot_replace_it():
    application, first, consumer = started()
    application.network.unknown_keys.add(application.pods[consumer].uid)
    application.delete(first)
    application.run(20)
    assert application.problems(consumer) == [BindProblem("backend", BindCause.FIRST_DEAD, "web.default")]
    application.network.unknown_keys.clear()
    application.run(30)
    assert not application.problems(consumer)
