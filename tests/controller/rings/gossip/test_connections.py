"""Test the connections through which the controller notices at once that a member has ended."""

import contextlib
import queue
import socket
import struct
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from unittest.mock import patch

import pytest

from testbed.rings.model.client import pod
from testbed.rings.model.pods import RING
from tests.support.platforms import needs_linux
from webhook.common.names.rings import Ring
from webhook.controller.rounds.connections import IdleConnections
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.rounds.observer import SILENCE_SECONDS

TIMEOUT_SECONDS = 60.0
READY = b"\x04\x1a\x05READY\x0bSocket-Type\x00\x00\x00\x04PULL"


class LeaderServer:
    """Four leaders behind one gossip port, and a controller that may open four files."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack, self.ended = stack, queue.Queue[Ring]()
        self.listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(TIMEOUT_SECONDS)
        self.leaders = [
            pod(n, leader_label=LEADS, address=f"127.0.0.1:{self.listener.getsockname()[1]}") for n in range(4)
        ]
        with patch("resource.getrlimit", return_value=(4, 4096)):
            self.connections = IdleConnections(self.ended.put)
        self.connections.start()
        stack.callback(self.connections.stop)

    def update(self, *pods: RingPod, accept: int = 0) -> list[socket.socket]:
        """Pass the pods to the connections, and return the Supervisors' ends of `accept` new connections."""
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.connections.update, RING, pods)
            return [self._greet() for _ in range(accept)]

    def _greet(self) -> socket.socket:
        connection = self.stack.enter_context(self.listener.accept()[0])
        connection.settimeout(TIMEOUT_SECONDS)
        connection.sendall(b"\xff" + bytes(63) + READY)
        return connection


@pytest.fixture
def server() -> Iterator[LeaderServer]:
    with contextlib.ExitStack() as stack:
        yield LeaderServer(stack)


def test_end_of_a_member_is_noticed_at_once(server: LeaderServer) -> None:
    leader = server.leaders[0]
    [supervisor] = server.update(leader, accept=1)
    server.update(replace(leader, leader_label="", terminating_or_finished=True))
    assert (server.connections.pop_closed(RING), server.ended.empty()) == ({}, True)
    supervisor.close()
    assert server.ended.get(timeout=TIMEOUT_SECONDS) == RING
    assert [list(server.connections.pop_closed(RING)) for _ in range(2)] == [[leader.uid], []]


@pytest.mark.parametrize("is_reset", [False, True])
def test_connection_that_is_reset_was_not_closed_by_its_peer(server: LeaderServer, is_reset: bool) -> None:
    [supervisor] = server.update(server.leaders[0], accept=1)
    supervisor.recv(4096)  # A socket with unread data is always reset.
    supervisor.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", is_reset, 0))
    supervisor.close()
    assert server.ended.get(timeout=TIMEOUT_SECONDS) == RING
    assert [closed.by_peer for closed in server.connections.pop_closed(RING).values()] == [not is_reset]


@needs_linux("TCP_KEEPIDLE")
def test_kernel_closes_a_connection_whose_peer_is_silent(server: LeaderServer) -> None:
    server.update(server.leaders[0], accept=1)
    [connection] = server.connections._open[RING].values()
    options = (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT)
    idle, interval, count = (connection.getsockopt(socket.IPPROTO_TCP, option) for option in options)
    assert connection.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
    assert (idle, interval * count) == (1, SILENCE_SECONDS)


def test_connection_to_a_member_that_has_missed_a_probe_stays_until_it_ends(server: LeaderServer) -> None:
    leader = server.leaders[0]
    [supervisor] = server.update(leader, accept=1)
    server.connections.update(RING, [], unreachable={leader.uid})
    supervisor.close()
    assert server.ended.get(timeout=TIMEOUT_SECONDS) == RING
    assert list(server.connections.pop_closed(RING)) == [leader.uid]


def test_former_member_and_unreachable_member_have_no_connection(server: LeaderServer) -> None:
    [supervisor] = server.update(server.leaders[0], accept=1)
    server.listener.close()
    server.connections.update(RING, [server.leaders[1]])
    while supervisor.recv(4096):  # Read the greeting, after which the connection is closed.
        pass
    assert (server.connections._open, server.connections.pop_closed(RING), server.ended.empty()) == ({}, {}, True)


def test_connections_use_at_most_half_of_the_file_descriptors(server: LeaderServer) -> None:
    server.update(*server.leaders[:3], accept=2)
    server.update(*server.leaders)
    server.listener.setblocking(False)
    with pytest.raises(BlockingIOError):
        server.listener.accept()
