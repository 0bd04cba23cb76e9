"""Connections that tell of the end of a leader."""

from __future__ import annotations

import resource
import socket
import threading
from collections.abc import Iterator
from dataclasses import replace

import pytest

from tests.controller.rings.gossip.supervisors import pod
from tests.controller.rings.members import RING
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.lifelines import Lifelines
from webhook.controller.rings.leaders import LEADS

SECONDS = 60.0
READY = b"\x04\x1a\x05READY\x0bSocket-Type\x00\x00\x00\x04PULL"


class Port:
    """Stands for the gossip port of a Supervisor: greets whoever connects."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"

    def accept(self) -> socket.socket:
        self.listener.settimeout(SECONDS)
        connection, _ = self.listener.accept()
        connection.sendall(b"\xff" + bytes(63) + READY)
        return connection


@pytest.fixture
def port() -> Iterator[Port]:
    made = Port()
    yield made
    made.listener.close()


@pytest.fixture
def ended() -> threading.Event:
    return threading.Event()


@pytest.fixture
def lifelines(ended: threading.Event) -> Iterator[Lifelines]:
    def note(ring: Ring) -> None:
        assert ring == RING
        ended.set()

    made = Lifelines(note)
    made.start()
    yield made
    made.stop()


def test_end_of_a_leader_is_noticed_at_once_also_while_its_pod_is_deleted(
    port: Port, lifelines: Lifelines, ended: threading.Event
) -> None:
    leader, other = pod(1, mark=LEADS, address=port.address), pod(2, address=port.address)
    holding = threading.Thread(target=lifelines.hold, args=(RING, [leader, other]))
    holding.start()
    supervisor = port.accept()
    holding.join()
    lifelines.hold(RING, [replace(leader, mark="", gone=True), other])
    assert lifelines.take(RING) == ({leader.uid}, set())
    assert not ended.is_set()
    supervisor.close()
    assert ended.wait(SECONDS)
    assert lifelines.take(RING) == (set(), {leader.uid})
    assert lifelines.take(RING) == (set(), set())


def test_former_leader_has_no_connection(port: Port, lifelines: Lifelines, ended: threading.Event) -> None:
    leader = pod(1, mark=LEADS, address=port.address)
    holding = threading.Thread(target=lifelines.hold, args=(RING, [leader]))
    holding.start()
    supervisor = port.accept()
    holding.join()
    lifelines.hold(RING, [replace(leader, mark="")])
    supervisor.settimeout(SECONDS)
    while supervisor.recv(4096):  # its greeting; then the connection is closed
        pass
    supervisor.close()
    assert lifelines.take(RING) == (set(), set())
    assert not ended.is_set()


def test_pod_that_cannot_be_reached_has_no_connection(port: Port, lifelines: Lifelines) -> None:
    port.listener.close()
    lifelines.hold(RING, [pod(1, mark=LEADS, address=port.address)])
    assert lifelines.take(RING) == (set(), set())


def test_connections_leave_half_of_the_files_to_others(port: Port, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _what: (4, 4096))
    lifelines = Lifelines(lambda _ring: None)
    lifelines.start()
    kept = list[socket.socket]()
    accepting = threading.Thread(target=lambda: kept.extend(port.accept() for _ in range(2)))
    accepting.start()
    leaders = [pod(n, mark=LEADS, address=port.address) for n in range(1, 5)]
    lifelines.hold(RING, leaders[:3])
    lifelines.hold(RING, leaders)
    accepting.join()
    assert len(lifelines.take(RING)[0]) == 2
    lifelines.stop()
    for supervisor in kept:
        supervisor.close()
