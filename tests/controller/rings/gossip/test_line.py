"""Questions to Supervisors over real sockets, and what a pod may answer that runs none."""

from __future__ import annotations

import contextlib
import json
import queue
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.controller.rings.gossip.supervisors import pod
from webhook.controller.rings.gossip import line, reported
from webhook.controller.rings.gossip.line import KeyUnknownError, Network
from webhook.controller.rings.gossip.message import Health, MemberRumor, frame
from webhook.controller.rings.gossip.push import push
from webhook.controller.rings.gossip.reported import ReportedState, Speaker
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.pods import Member

NETWORK = Network(lambda _: None)
SERVICES = [{"sys": {"member_id": "id1", "hostname": "web-1"}, "hooks": {"suitability": None}}]
MANY = dict.fromkeys(range(5001))

FIELDS = ("member", "members", "health", "id1", "address", "gossip_port", "incarnation", "election", "list", "term")
FIELDS += ("member_id", "status", "sys", "hostname", "hooks", "suitability", "local_member_id")
VALUES = st.none() | st.integers(-1, 2**64 - 1) | st.floats() | st.sampled_from(("", "Alive", "10.0.0.1"))
ANSWERS = st.recursive(VALUES, lambda some: st.lists(some) | st.dictionaries(st.sampled_from(FIELDS), some))


@contextlib.contextmanager
def answering(answer: Callable[[socket.socket], None]) -> Iterator[Member]:
    """A pod in which something listens, and does this with each connection."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        ended = threading.Event()

        def serve() -> None:
            while not ended.is_set():
                connection, _ = server.accept()
                with connection, contextlib.suppress(OSError):  # the client may have gone
                    answer(connection)

        thread = threading.Thread(target=serve)
        thread.start()
        port = server.getsockname()[1]
        try:
            yield pod(1, address="127.0.0.1", http_port=port)
        finally:
            ended.set()
            with contextlib.suppress(OSError):
                socket.create_connection(("127.0.0.1", port)).close()
            thread.join()


def http(status: int, body: bytes, path: str = "/") -> Callable[[socket.socket], None]:
    def answer(connection: socket.socket) -> None:
        asked = connection.recv(4096).decode(errors="replace")
        found = status if asked.startswith(f"GET {path}") else 404
        connection.sendall(f"HTTP/1.1 {found} Said\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

    return answer


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (http(401, b""), ProbeError.TOKEN),
        (http(404, b""), ProbeError.INVALID_RESPONSE),
        (http(200, b"<html>"), ProbeError.INVALID_RESPONSE),
        (lambda connection: connection.sendall(connection.recv(4096)), ProbeError.INVALID_RESPONSE),
        (lambda connection: connection.sendall(connection.recv(4096)[:0]), ProbeError.INVALID_RESPONSE),
    ],
)
def test_anything_else_is_a_kind_of_silence(answer: Callable[[socket.socket], None], error: ProbeError) -> None:
    with answering(answer) as there:
        assert NETWORK.fetch_state(there) is error


def test_nothing_listens_while_a_supervisor_starts() -> None:
    with answering(http(200, b"[]")) as there:
        pass
    assert NETWORK.identify(there) is ProbeError.CLOSED


def test_answer_without_an_end_is_cut(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line, "ANSWER_BYTES", 1_000_000)

    def endless(connection: socket.socket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        while True:
            connection.sendall(b" " * 65536)

    with answering(endless) as there:
        assert NETWORK.fetch_state(there) is ProbeError.INVALID_RESPONSE


@pytest.mark.parametrize(
    "answer",
    [{"member": [0] * line.ANSWER_VALUES}, {"member": {"members": MANY}}, {"election": {"list": MANY}}],
    ids=["values", "members", "elections"],
)
def test_answer_with_too_many_entries_is_refused(answer: object) -> None:
    """Such answers took the controller up to 500 MB."""
    with answering(http(200, json.dumps(answer).encode())) as there:
        assert NETWORK.fetch_state(there) is ProbeError.INVALID_RESPONSE


@pytest.mark.parametrize("where", ["address", "gossip_port", "incarnation"])
def test_member_with_anything_but_text_for_an_address_is_left_out(where: str) -> None:
    """Python cannot print lists that are 1,000 deep: that ended the look at the whole ring."""
    deep = b"[" * 1000 + b"]" * 1000
    entry = b'{"address":"10.0.0.1",%s:%s}' % (json.dumps(where).encode(), deep)
    body = b'{"member":{"members":{"id1":%s,"id2":%s},"health":{"id1":"Alive","id2":%s}}}' % (entry, entry, deep)
    with answering(http(200, body)) as there:
        found = NETWORK.fetch_state(there)
    assert isinstance(found, ReportedState)
    assert found.members.keys() == (set() if where == "address" else {"id1"})


def test_answer_that_cannot_be_read_is_one_pods_silence(monkeypatch: pytest.MonkeyPatch) -> None:
    def unreadable(_: object) -> ReportedState:
        raise RecursionError

    monkeypatch.setattr(line, "reported_state", unreadable)
    with answering(http(200, b"{}")) as there:
        assert NETWORK.fetch_state(there) is ProbeError.INVALID_RESPONSE


@given(ANSWERS)
def test_any_answer_is_read_as_far_as_it_is_one_of_a_supervisor(answer: object) -> None:
    """`Network` catches no bug of ours, and one pod's answer must not end the look at its ring."""
    assert isinstance(reported.reported_state(answer), ReportedState)
    for read in (reported.speaker, reported.speaker_alone):
        assert isinstance(read(answer), Speaker | None)


def test_bug_of_ours_does_not_count_as_a_closed_gateway(monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(_: object) -> ReportedState:
        raise TypeError

    monkeypatch.setattr(line, "reported_state", broken)
    with answering(http(200, b"{}")) as there, pytest.raises(TypeError):
        NETWORK.fetch_state(there)


def test_slow_answers_do_not_delay_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line, "_LARGE_ANSWERS", 1)
    monkeypatch.setattr(line, "ANSWER_SECONDS", 1.5)
    network, asked = Network(lambda _: None), threading.Event()

    def slow(connection: socket.socket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        asked.set()
        while True:
            connection.sendall(b"a")
            time.sleep(0.02)

    with answering(slow) as one, answering(http(200, json.dumps(SERVICES).encode(), "/services")) as other:
        waiting = threading.Thread(target=network.fetch_state, args=(one,))
        waiting.start()
        assert asked.wait(5)
        assert network.identify(other) == Speaker("id1", "web-1")
        assert waiting.is_alive(), "the slow answer has ended already"
        waiting.join()


def test_large_answers_in_memory_are_limited_until_they_are_decoded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line, "_LARGE_ANSWERS", 1)
    monkeypatch.setattr(line, "ANSWER_BYTES", 64_000_000)
    network, received = Network(lambda _: None), threading.Event()
    more_than_buffers_hold = b" " * 32_000_000

    def second(connection: socket.socket) -> None:
        http(200, more_than_buffers_hold)(connection)
        received.set()

    with answering(http(200, b"[" + b" " * 100_000 + b"]")) as one, answering(second) as other:
        asking = threading.Thread(target=network.fetch_state, args=(other,))

        def decoded(_: object) -> ProbeError:
            asking.start()
            return ProbeError.INVALID_RESPONSE if received.wait(0.5) else ProbeError.TOKEN

        monkeypatch.setattr(line, "reported_state", decoded)
        assert network.fetch_state(one) is ProbeError.TOKEN, (
            "the second answer was received before the first was decoded"
        )
        asking.join()


def test_large_answers_of_one_namespace_that_do_not_end_keep_no_other_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line, "_LARGE_ANSWERS", 2)
    monkeypatch.setattr(line, "_LARGE_OF_ONE_NAMESPACE", 1)
    monkeypatch.setattr(line, "ANSWER_SECONDS", 8.0)
    network, ended = Network(lambda _: None), threading.Event()

    def stalls(connection: socket.socket) -> None:
        connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n" + b" " * 200_000)
        ended.wait(10)

    with contextlib.ExitStack() as stack:
        stalling = [replace(stack.enter_context(answering(stalls)), namespace="other") for _ in range(2)]
        large = stack.enter_context(answering(http(200, b"{" + b" " * 200_000 + b"}")))
        asking = [threading.Thread(target=network.fetch_state, args=(one,)) for one in stalling]
        for thread in asking:
            thread.start()
            stack.callback(thread.join)
        stack.callback(ended.set)
        time.sleep(0.5)  # until they have received enough
        assert network.fetch_state(large) == ReportedState({}, {})
        assert all(thread.is_alive() for thread in asking)


def test_small_answer_does_not_wait_until_a_large_one_is_decoded(monkeypatch: pytest.MonkeyPatch) -> None:
    network = Network(lambda _: None)
    small, large = http(200, json.dumps(SERVICES).encode(), "/services"), http(200, b"{" + b" " * 200_000 + b"}")
    with answering(small) as one, answering(large) as other:
        heard: queue.Queue[object] = queue.Queue()
        asking = threading.Thread(target=lambda: heard.put(network.identify(one)))

        def decoded(_: object) -> object:
            asking.start()
            return heard.get(timeout=5)

        monkeypatch.setattr(line, "reported_state", decoded)
        assert network.fetch_state(other) == Speaker("id1", "web-1")  # type: ignore[comparison-overlap]
        asking.join()


@pytest.mark.parametrize("head", [b"HTTP/1.1 200 OK\r\n\r\n", b"HTTP/1.1 200 OK\r\n"])
def test_slow_answer_is_cut(monkeypatch: pytest.MonkeyPatch, head: bytes) -> None:
    monkeypatch.setattr(line, "ANSWER_SECONDS", 0.3)

    def slow(connection: socket.socket) -> None:
        connection.sendall(head)
        while True:
            connection.sendall(b"a")
            time.sleep(0.02)

    with answering(slow) as there:
        assert NETWORK.fetch_state(there) is ProbeError.UNREACHABLE


def test_message_arrives_as_one_frame() -> None:
    rumor, received = MemberRumor("id2", "127.0.0.1", 0, Health.ALIVE), bytearray()

    def pull(connection: socket.socket) -> None:
        connection.sendall(b"\xff" + bytes(63) + b"\x04\x00")
        while chunk := connection.recv(4096):
            received.extend(chunk)

    with answering(pull) as there:
        push(("127.0.0.1", there.http_port), frame(rumor), timeout=60)
    assert received.endswith(b"PUSH\0" + bytes([len(frame(rumor))]) + frame(rumor))


def test_message_that_cannot_be_delivered_says_why() -> None:
    rumor = MemberRumor("id2", "127.0.0.1", 0, Health.ALIVE)

    def unknown(_: Member) -> bytes | None:
        raise KeyUnknownError

    with answering(http(200, b"")) as there:
        gossip = pod(1, address=f"127.0.0.1:{there.http_port}")
        assert NETWORK.send(gossip, rumor) is ProbeError.UNREACHABLE  # it speaks another protocol
        assert Network(unknown).send(gossip, rumor) is ProbeError.KEY


def test_pod_that_takes_a_message_and_answers_without_an_end_holds_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line, "CONNECT_SECONDS", 0.5)
    finished = threading.Event()

    def endless(connection: socket.socket) -> None:
        connection.sendall(b"\xff" + bytes(63) + b"\x04\x00")
        for _ in range(100):
            connection.sendall(b"a")
            time.sleep(0.05)
        finished.set()

    with answering(endless) as there:
        gossip = pod(1, address=f"127.0.0.1:{there.http_port}")
        assert NETWORK.send(gossip, MemberRumor("id2", "127.0.0.1", 0, Health.ALIVE)) is ProbeError.UNREACHABLE
        assert not finished.is_set()
