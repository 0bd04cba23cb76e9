"""Pods with discovery services get their binds, and stay unknown to the members of their ring."""

import pytest

from tests.rings.binds.application import CLUSTER_IP, Application
from webhook.common.names.rings import Ring
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import RingHealth, assess_health
from webhook.rings.reporting.health_nodes import NodeHealth, assess_nodes

BIND, CONFIG = "backend:service/web", 'port = 8080\npassword = "secret"'


def known_to(application, address):
    """Return the addresses of the other Supervisors of which one has a Member or a Service rumor."""
    supervisor = application.lab.listening[address]
    state = supervisor.butterfly()
    ids = {*state["membership"], *(member for group in state["service"]["list"].values() for member in group)}
    return {a for a, other in application.lab.listening.items() if other.identity in ids and other is not supervisor}


def health(application):
    ring, pods, now = Ring("shop", "default"), list(application.pods.values()), application.now
    nodes = assess_nodes(pods, application.result, NodeHealth(), now)
    return assess_health(ring, pods, application.result, lambda _: set(), now, nodes)


@pytest.mark.parametrize("former_members", [0, 50])
def test_exports_pass_in_both_directions_and_no_member_learns_of_a_pod_without_peers(former_members):
    application = Application()
    application.service()
    members = [application.provider(CONFIG), application.consumer(BIND, ("password",))]
    application.run(10)
    application.make_old(former_members)
    peerless = [application.consumer(BIND, ("password",), gossips=False)]
    application.run(10)
    assert application.first(peerless[0]) == (CLUSTER_IP, {"port": 80, "password": "secret"})

    peerless += [application.provider(CONFIG.replace("secret", "new"), gossips=False) for _ in range(2)]
    application.run(6)
    application.delete(members[0])
    application.run(20)
    assert [application.first(consumer)[1]["password"] for consumer in (members[1], peerless[0])] == ["new"] * 2
    assert known_to(application, members[1]) == {members[0]}
    assert not any(known_to(application, address) for address in peerless)


@pytest.mark.parametrize(("port", "is_pulled_in"), [("", True), (":9639", False)])
def test_only_the_port_keeps_a_pod_at_a_former_members_address_out_of_the_ring(port, is_pulled_in):
    application = Application()
    former, *others = [application.provider() for _ in range(3)]
    application.run(15)
    application.lab.listening[former].kill()
    del application.pods[former]
    pod = application.provider(gossips=False, address=former + port)
    application.run(10)
    application.delete(others[0])
    application.run(10)
    assert (pod in known_to(application, others[1]) and bool(known_to(application, pod))) is is_pulled_in


@pytest.mark.parametrize("members", [0, 1, 2])
def test_ring_is_healthy_and_quiet_however_many_pods_have_no_peers(members):
    application = Application()
    application.service()
    for gossips in [True] * members + [False]:
        application.provider(gossips=gossips)
    for _ in range(9):
        application.consumer(BIND, gossips=False)
    application.run(30)
    application.client.reset_mock()
    for _ in range(3):
        application.run(15)
        assert health(application) == RingHealth(members=members, without_peers=10)
    assert not application.client.send.called
    assert application.client.fetch_state.call_count <= 2 * 3


def test_bind_to_the_group_of_pods_without_peers_is_a_problem():
    application = Application()
    application.provider(gossips=False)
    consumer = application.consumer()
    application.run(15)
    assert application.problems(consumer) == [BindProblem("backend", BindCause.GROUP_WITHOUT_PEERS, "web.default")]
    assert application.first(consumer) is None


def test_network_policy_that_admits_only_the_members_port_is_reported():
    application = Application()
    application.service()
    application.provider()
    application.client.send.side_effect = lambda *_: ProbeError.UNREACHABLE
    application.consumer(BIND, gossips=False, ready_after=None)
    application.run(35)
    assert health(application).unreachable[ProbeError.UNREACHABLE].count == 1


@pytest.mark.parametrize("answers", [True, False])
def test_marked_node_with_only_such_pods_is_judged_in_every_round(answers):
    application = Application()
    marked, *_ = [application.provider(gossips=False, node=f"node-{number}") for number in range(4)]
    application.run(15)
    if not answers:
        application.power_off(marked)
    application.change(marked, ready=False, node_lost=True)
    for _ in range(3):
        application.run(15)
        found = health(application)
        assert (found.hanging_nodes.count, found.lost_nodes.count) == (answers, not answers)
