"""Test how a Ready pod that listens on none of its ports is noticed and reported."""

import contextlib
import socket
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from testbed.rings.model.client import ScriptedClient, pod, reported
from testbed.rings.model.pods import NOW, RING
from testbed.samples.ring_pods import injected_pod, stored
from webhook.controller.rounds.client import HttpGossipClient
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.report import Scope
from webhook.inject.startup import script
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import Owner
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.ports import PortChecker, PortSampler
from webhook.rings.rounds.runner import RoundRunner


def ready_after(seconds, number, **fields):
    fields = {"has_leader_topology": False, "optional_ports": (80,), "has_peers_file": False} | fields
    return pod(number, running_since=NOW - 100, ready=True, ready_since=NOW - 100 + seconds, **fields)


class Client(ScriptedClient):
    def __init__(self, *refusing):
        super().__init__(reported(1, 2, 3))
        self.refusing, self.connections = {member.uid for member in refusing}, 0

    def identify(self, target):
        return replace(super().identify(target), hooks=frozenset())

    def refuses_ports(self, target, ports):
        self.connections += 1
        return super().refuses_ports(target, ports)


def check(checker, pods, *times):
    return [checker.check(pods, pods, NOW + seconds) for seconds in times]


def test_release_that_stops_listening_is_an_error_an_event_and_a_reason_to_roll_back(harness, clock):
    old, new = ready_after(2, 1), ready_after(31, 2)
    runner = RoundRunner(Client(new))
    harness.api.add_service(RING)
    for pods in [old], [old, new], [new], [new], [new]:
        harness.watch(*pods)
        harness.rings.rounds.on_round(RING, runner.run(pods, clock.now))
        harness.reconcile(*pods)
        clock.now += 15
    assert harness.rings.healing.not_listening() == [new]
    assert [event.reason for event in harness.service_events()].count("PortsClosed") == 1
    report = build_report([new], harness.api.objects["services"].values(), {}, Scope())
    assert ("PortsClosed", ("shop/web-2",)) in [(finding.kind.code, finding.pods) for finding in report.all_findings]


def test_pod_is_contacted_only_if_it_became_ready_late_and_only_until_it_listens():
    client = Client()
    assert check(PortChecker(client, map), [ready_after(2, 1), ready_after(31, 2)], 0, 100, 1000) == [{}] * 3
    assert client.connections == 1


def test_ports_that_may_be_optional_are_reported_after_a_grace_period_until_one_opens():
    late = ready_after(31, 1)
    checker = PortChecker(client := Client(late), map)
    assert check(checker, [late], 0, 10, 20) == [{}, {}, {late.uid: False}]
    client.refusing.clear()
    assert check(checker, [late], 40) == [{}]


def test_one_pod_of_a_template_is_sampled_until_each_of_its_ports_has_accepted():
    pods = [ready_after(2, number, declared_ports=(80, 81)) for number in (1, 2, 3)]
    sampler = PortSampler(client := Client(*pods), map)
    (uid, ports), *others = check(sampler, pods, 0, 1, 20, 21)[-1].items()
    assert (uid in client.refusing, ports, others, client.connections) == (True, [80, 81], [], 4)
    client.refusing.clear()
    assert (check(sampler, pods, 40, 41, 1000, 2000)[1:], client.connections) == ([{}] * 3, 6)


def test_port_that_has_accepted_is_not_sampled_again_if_pods_crash():
    pods = [ready_after(2, number, declared_ports=(80,), owner=Owner("v1", "Set", "web", "1")) for number in (1, 2)]
    sampler = PortSampler(client := Client(), map)
    for now, ready in enumerate([(1, 1), (0, 1), (0, 0), (1, 0), (1, 1)]):
        check(sampler, [replace(pod, ready=bool(is_ready)) for pod, is_ready in zip(pods, ready, strict=True)], now)
    assert client.connections == 1


@pytest.mark.parametrize(("ready_port", "expected"), [("auto", (80,)), ("80", (80,)), ("none", ())])
def test_declared_port_is_not_sampled_with_ready_port_none(ready_port, expected):
    raw = stored(injected_pod("web", ready_port=ready_port))
    raw["spec"]["containers"][0]["ports"] = [{"containerPort": 80}]
    assert ring_pod(raw).declared_ports == expected


def test_follower_is_not_sampled_because_only_its_leader_may_listen():
    follower = ready_after(2, 1, declared_ports=(80,), has_leader_topology=True)
    assert check(PortSampler(Client(follower), map), [follower], 0, 20, 40) == [{}] * 3


def test_standby_of_a_leader_that_listens_is_not_reported():
    leader = ready_after(2, 1, has_leader_topology=True, leader_label="true")
    standby = ready_after(31, 2, has_leader_topology=True)
    checker = PortChecker(Client(standby), map)
    assert check(checker, [leader], 0) + check(checker, [leader, standby], 1, 20, 40) == [{}] * 4


@pytest.mark.parametrize(
    ("ports", "spec", "expected"),
    [([80, 81], {}, (80, 81)), ([80], {"hostNetwork": True}, ()), (range(80, 89), {}, ()), ([99999], {}, ())],
)
def test_tenant_can_name_only_a_few_ports_of_its_own_pod(ports, spec, expected):
    raw = stored(injected_pod("web"))
    raw["spec"] |= spec
    raw["spec"]["containers"][0]["startupProbe"] = {"exec": {"command": ["/bin/sh", "-c", script("web", ports)]}}
    assert ring_pod(raw).optional_ports == expected


def test_only_a_refusal_on_every_port_counts(monkeypatch):
    def refuses(*sockets):
        ports = tuple(bound.getsockname()[1] for bound in sockets)
        return HttpGossipClient(lambda _: None).refuses_ports(pod(1, address="127.0.0.1"), ports)

    def time_out(*_):
        raise TimeoutError

    with socket.socket() as closed, socket.create_server(("127.0.0.1", 0)) as listening:
        closed.bind(("127.0.0.1", 0))
        assert (refuses(closed), refuses(closed, listening)) == (True, False)
        monkeypatch.setattr(socket.socket, "connect", time_out)
        assert not refuses(closed)


def test_service_sees_no_connection_of_a_check():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)

        def is_seen():
            assert not HttpGossipClient(lambda _: None).refuses_ports(pod(1, address="127.0.0.1"), ports)
            with contextlib.suppress(BlockingIOError), server.accept()[0]:
                return True
            return False

        ports = server.getsockname()[1:]
        # The handshake completes if this process gets no CPU time for 200 ms.
        assert sum(is_seen() for _ in range(50)) < 10


def test_any_response_to_a_ping_counts():
    def ping(bound):
        return HttpGossipClient(lambda _: None).ping_redis(pod(1, address="127.0.0.1"), bound.getsockname()[1])

    with socket.socket() as closed, socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        closed.bind(("127.0.0.1", 0))
        with pytest.MonkeyPatch.context() as patient:
            patient.setattr("webhook.controller.rounds.client.PING_SECONDS", 60)
            answered = pool.submit(ping, server)
            with server.accept()[0] as connection:
                connection.sendall(b"-NOAUTH Authentication required.\r\n")
                assert (connection.recv(64), answered.result()) == (b"PING\r\n", None)
        assert (ping(server), ping(closed)) == (ProbeError.SLOW, ProbeError.UNREACHABLE)
