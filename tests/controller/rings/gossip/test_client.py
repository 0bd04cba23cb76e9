"""Test probes and messages over real sockets, including the responses of pods that run no Supervisor."""

import contextlib
import json
import queue
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bench.heal.gateway import butterfly
from testbed.rings.model.client import pod
from testbed.samples.ring_pods import with_fields
from webhook.controller.rounds import client
from webhook.controller.rounds.client import HttpGossipClient
from webhook.controller.rounds.zmtp import push
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip import reported
from webhook.rings.gossip.large_response import MAX_RESPONSE_VALUES
from webhook.rings.gossip.reported import Focus, Position, ReportedState, SupervisorIdentity
from webhook.rings.gossip.rumors import Health, MemberRumor, frame
from webhook.rings.observation.client import ProbeError

CLIENT = HttpGossipClient(lambda _: None)
SERVICES = [{"sys": {"member_id": "id1", "hostname": "web-1"}, "hooks": {"suitability": None}}]
HEAD, GREETING = b"HTTP/1.1 200 OK\r\n\r\n", b"\xff" + bytes(63) + b"\x04\x00"
RUMOR = MemberRumor("ab", "10.0.0.1", 1, Health.ALIVE)
MANY = dict.fromkeys(range(5001))

FIELDS = ("member", "members", "health", "id1", "address", "gossip_port", "incarnation", "election", "list", "term")
FIELDS += ("member_id", "status", "sys", "hostname", "hooks", "suitability", "local_member_id")
VALUES = st.none() | st.integers(-1, 2**64 - 1) | st.floats() | st.sampled_from(("", "Alive", "10.0.0.1"))
RESPONSES = st.recursive(VALUES, lambda some: st.lists(some) | st.dictionaries(st.sampled_from(FIELDS), some))


@contextlib.contextmanager
def serving(handler: Callable[[socket.socket], None]) -> Iterator[RingPod]:
    """Yield a pod whose gateway port is a local server that passes each connection to a handler."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        ended = threading.Event()

        def serve() -> None:
            while not ended.is_set():
                connection, _ = server.accept()
                with connection, contextlib.suppress(OSError):  # the client may have gone
                    handler(connection)

        thread = threading.Thread(target=serve)
        thread.start()
        port = server.getsockname()[1]
        try:
            yield pod(1, address="127.0.0.1", gateway_port=port)
        finally:
            ended.set()
            with contextlib.suppress(OSError):
                socket.create_connection(("127.0.0.1", port)).close()
            thread.join()


def http(status: int, body: bytes, path: str = "/") -> Callable[[socket.socket], None]:
    """Return a handler that sends this response for requests below `path`, and status 404 for all others."""

    def handler(connection: socket.socket) -> None:
        request = connection.recv(4096).decode(errors="replace")
        code = status if request.startswith(f"GET {path}") else 404
        connection.sendall(f"HTTP/1.1 {code} Status\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

    return handler


def endless(head: bytes, chunk: bytes = b"a", pause: float = 0.02) -> Callable[[socket.socket], None]:
    """Return a handler that sends `head`, and then repeats `chunk` forever."""

    def handler(connection: socket.socket) -> None:
        connection.sendall(head)
        while True:
            connection.sendall(chunk)
            time.sleep(pause)

    return handler


def ok(body: object, path: str = "/") -> Callable[[socket.socket], None]:
    return http(200, json.dumps(body).encode(), path)


INVALID = {
    "not found": http(404, b""),
    "no JSON": http(200, b"<html>"),
    "no HTTP": lambda connection: connection.sendall(connection.recv(4096)),
    "nothing": lambda connection: connection.recv(4096),
    # Without limits, these responses cost the controller up to 500 MB.
    "too many values": ok({"member": [0] * MAX_RESPONSE_VALUES}),
    "too many members": ok({"member": {"members": MANY}}),
    "too many elections": ok({"election": {"list": MANY}}),
}


@pytest.mark.parametrize("name", [*INVALID, "unauthorized"])
def test_client_classifies_an_unusable_response(name: str) -> None:
    with serving(INVALID.get(name, http(401, b""))) as target:
        assert CLIENT.fetch_state(target) is (ProbeError.INVALID_RESPONSE if name in INVALID else ProbeError.TOKEN)


TOO_LARGE = {
    "without an end": endless(HEAD, b" " * 65536, 0),
    "announced, and never sent": endless(b"HTTP/1.1 200 OK\r\ncontent-length: 40000000\r\n\r\n"),
    "too many objects": ok({"membership": [{}] * 200_000, "service": {}, "election": {}}),
}


@pytest.mark.parametrize("name", TOO_LARGE)
def test_client_refuses_a_response_beyond_its_limits_with_the_true_cause(name: str) -> None:
    with serving(TOO_LARGE[name]) as target:
        assert CLIENT.fetch_state(target) is ProbeError.TOO_LARGE


def test_client_limits_the_values_of_a_response_that_it_decodes_whole() -> None:
    with serving(ok([0] * 2 * MAX_RESPONSE_VALUES, "/services")) as target:
        assert CLIENT.identify(target) is ProbeError.TOO_LARGE


def test_client_reads_a_ring_with_two_years_of_former_members() -> None:
    with serving(ok(butterfly("web.default", ["10.0.0.1", "10.0.0.2"], former_members=15_000))) as target:
        state = CLIENT.fetch_state(target, Focus(ring_groups={"web.default"}))
    assert (len(state.members), state.age.members, list(state.elections)) == (2, 15_000, ["web.default"])


@pytest.mark.parametrize(
    ("tokens", "sent"), [((), [""]), (("right", "b"), ["right"]), (("a", "right"), ["a", "right"]), (("a",), ["a"])]
)
def test_client_tries_its_tokens_until_one_is_accepted(tokens: tuple[str, ...], sent: list[str]) -> None:
    received = []

    def handler(connection: socket.socket) -> None:
        received.append(connection.recv(4096).decode().partition("\r\nAuthorization: Bearer ")[2].strip())
        connection.sendall(HEAD + json.dumps(SERVICES).encode() if "right" in received else b"HTTP/1.1 401 \r\n\r\n")

    with serving(handler) as target:
        response = HttpGossipClient(lambda _: None, tokens_of=lambda _: tokens).identify(target)
        assert received == sent
    assert response.member_id == "id1" if "right" in tokens else response is ProbeError.TOKEN


@pytest.mark.parametrize("head", [HEAD, HEAD[:-2]])
def test_slow_response_times_out(monkeypatch: pytest.MonkeyPatch, head: bytes) -> None:
    monkeypatch.setattr(client, "RESPONSE_SECONDS", 0.1)
    with serving(endless(head)) as target:
        assert CLIENT.fetch_state(target) is ProbeError.SLOW


def test_client_reports_deep_nesting_as_invalid_but_raises_its_own_bugs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "decode_state", Mock(side_effect=[RecursionError, TypeError]))
    with serving(ok({})) as target:
        assert CLIENT.fetch_state(target) is ProbeError.INVALID_RESPONSE
        with pytest.raises(TypeError):
            CLIENT.fetch_state(target)


def test_closed_port_is_reported_as_closed() -> None:
    with serving(http(200, b"[]")) as target:
        pass
    assert CLIENT.identify(target) is ProbeError.CLOSED


@pytest.mark.parametrize("where", ["address", "gossip_port", "incarnation"])
def test_member_whose_address_is_not_a_string_is_omitted(where: str) -> None:
    """Python cannot print lists that are nested 1,000 deep, and that must not abort the round of a whole ring."""
    deep = b"[" * 1000 + b"]" * 1000
    entry = b'{"address":"10.0.0.1",%s:%s}' % (json.dumps(where).encode(), deep)
    body = b'{"member":{"members":{"id1":%s,"id2":%s},"health":{"id1":"Alive","id2":%s}}}' % (entry, entry, deep)
    with serving(http(200, body)) as target:
        result = CLIENT.fetch_state(target)
    assert isinstance(result, ReportedState)
    assert result.members.keys() == (set() if where == "address" else {"id1"})


@given(RESPONSES)
def test_any_json_response_is_parsed_without_an_exception(response: object) -> None:
    """`HttpGossipClient` does not catch programming errors, and one pod's response must not abort its ring's round."""
    assert isinstance(reported.parse_reported_state(response), ReportedState)
    for read in (reported.parse_identity, reported.parse_identity_from_census):
        assert isinstance(read(response), SupervisorIdentity | None)


def test_position_is_read_from_a_failing_health_check() -> None:
    with serving(http(503, b'{"status":"CRITICAL","stdout":"position: 7"}')) as target:
        assert CLIENT.fetch_position(target, "web.default@acme") == Position(7)


def test_slow_responses_do_not_delay_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "_MAX_LARGE_RESPONSES", 1)
    monkeypatch.setattr(client, "RESPONSE_SECONDS", 8.0)
    gossip_client, requested, released = HttpGossipClient(lambda _: None), threading.Event(), threading.Event()

    def slow(connection: socket.socket) -> None:
        connection.sendall(HEAD)
        requested.set()
        while not released.wait(0.02):
            connection.sendall(b"a")

    with serving(slow) as first_pod, serving(ok(SERVICES, "/services")) as second_pod:
        waiting = threading.Thread(target=gossip_client.fetch_state, args=(first_pod,))
        waiting.start()
        assert requested.wait(5)
        assert gossip_client.identify(second_pod) == SupervisorIdentity("id1", "web-1", frozenset())
        assert waiting.is_alive(), "the slow response has ended already"
        released.set()
        waiting.join()


def test_large_responses_in_memory_are_limited_until_they_are_decoded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "_MAX_LARGE_RESPONSES", 1)
    monkeypatch.setattr(client, "MAX_RESPONSE_BYTES", 64_000_000)
    gossip_client, received = HttpGossipClient(lambda _: None), threading.Event()
    more_than_buffers_hold = b" " * 32_000_000

    def second(connection: socket.socket) -> None:
        http(404, more_than_buffers_hold)(connection)
        received.set()

    with serving(http(200, b"[" + b" " * 100_000 + b"]")) as first_pod, serving(second) as second_pod:
        probing = threading.Thread(target=gossip_client.fetch_state, args=(second_pod,))

        def decoded(_: object, focus: object) -> ProbeError:
            probing.start()
            return ProbeError.INVALID_RESPONSE if received.wait(0.5) else ProbeError.TOKEN

        monkeypatch.setattr(client, "decode_state", decoded)
        assert gossip_client.fetch_state(first_pod) is ProbeError.TOKEN, (
            "the second response arrived before the first was decoded"
        )
        probing.join()


def test_stalled_large_responses_of_one_namespace_do_not_block_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "_MAX_LARGE_RESPONSES", 2)
    monkeypatch.setattr(client, "_MAX_LARGE_RESPONSES_PER_NAMESPACE", 1)
    monkeypatch.setattr(client, "RESPONSE_SECONDS", 8.0)
    gossip_client, ended = HttpGossipClient(lambda _: None), threading.Event()

    def stalls(connection: socket.socket) -> None:
        connection.sendall(HEAD + b" " * 200_000)
        ended.wait(10)

    with contextlib.ExitStack() as stack:
        stalling = [replace(stack.enter_context(serving(stalls)), namespace="other") for _ in range(2)]
        large = stack.enter_context(serving(http(200, b"{" + b" " * 200_000 + b"}")))
        probing = [threading.Thread(target=gossip_client.fetch_state, args=(first_pod,)) for first_pod in stalling]
        for thread in probing:
            thread.start()
            stack.callback(thread.join)
        stack.callback(ended.set)
        time.sleep(0.5)  # until they have received enough
        assert gossip_client.fetch_state(large) == ReportedState({}, {})
        assert all(thread.is_alive() for thread in probing)


def test_small_response_does_not_wait_until_a_large_one_is_decoded(monkeypatch: pytest.MonkeyPatch) -> None:
    gossip_client = HttpGossipClient(lambda _: None)
    small, large = ok(SERVICES, "/services"), http(200, b"{" + b" " * 200_000 + b"}")
    with serving(small) as first_pod, serving(large) as second_pod:
        results: queue.Queue[object] = queue.Queue()
        probing = threading.Thread(target=lambda: results.put(gossip_client.identify(first_pod)))

        def decoded(_: object, focus: object) -> object:
            probing.start()
            return results.get(timeout=5)

        monkeypatch.setattr(client, "decode_state", decoded)
        assert gossip_client.fetch_state(second_pod) == SupervisorIdentity("id1", "web-1", frozenset())  # type: ignore[comparison-overlap]
        probing.join()


def test_message_arrives_as_one_frame_with_the_bytes_that_real_supervisors_take() -> None:
    received = bytearray()

    def pull(connection: socket.socket) -> None:
        connection.sendall(GREETING)
        while chunk := connection.recv(4096):
            received.extend(chunk)

    with serving(pull) as target:
        push(("127.0.0.1", target.gateway.port), frame(RUMOR), timeout=60)
    expected = "1a2208011a026162221a0a160a02616210011a0831302e302e302e3120a64b28a64b1001"
    assert received.endswith(b"PUSH\0\x24" + bytes.fromhex(expected))


@pytest.mark.parametrize("handler", [http(200, b""), endless(GREETING)], ids=["another protocol", "no end"])
def test_undeliverable_message_returns_the_cause(monkeypatch: pytest.MonkeyPatch, handler: Any) -> None:
    monkeypatch.setattr(client, "CONNECT_SECONDS", 0.2)
    with serving(handler) as target:
        gossip = pod(1, address=f"127.0.0.1:{target.gateway.port}")
        assert CLIENT.send(gossip, RUMOR) is ProbeError.UNREACHABLE
        assert CLIENT.send(with_fields(gossip, key_present=True), RUMOR) is ProbeError.KEY
