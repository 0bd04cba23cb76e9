"""Respond for the Supervisors of thousands of pods from one listener, which tells them apart by loopback address."""

import ipaddress
import json
import socket
import sys
import threading
from collections import Counter
from collections.abc import Container, Iterable, Mapping, Sequence
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.core.service import GOSSIP_PORT

BIND, BOUND_HOST, BOUND_PORT = ServiceBind("backend", "backend"), "backend.example.com", 80
"""The bind of consumers, and the ExternalName that it leads to."""
_BOUND_SYSTEM = {"ip": BOUND_HOST, "hostname": BOUND_HOST}
_NO_BINDS: Mapping[str, str] = {}

_TERM = 10
"""A controller raises the term of a new group from 0 to this. A ring reports it once it has got a message."""


class Gateway(ThreadingHTTPServer):
    """The HTTP gateways of rings that are whole and have a leader, as the controller finds them in steady state.

    It counts the requests for each path, and the responses that came after the client had timed out.
    """

    daemon_threads = True
    request_queue_size = 4096

    def __init__(self, gossip_port: int = GOSSIP_PORT, recipients: Container[str] = ()) -> None:
        super().__init__(("0.0.0.0", 0), _Handler)
        self._gossip_port, self._recipients = gossip_port, recipients
        self._first_state: dict[str, tuple[Sequence[str], bytes]] = {}
        self.requests_by_path: Counter[str] = Counter()
        self.late = 0
        self._lock = threading.Lock()
        self._responses: dict[tuple[str, str], bytes] = {}
        self._thread = threading.Thread(target=self.serve_forever, name="gateway", daemon=True)

    def server_bind(self) -> None:
        """Listen on every loopback address, and on no other."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        super().server_bind()

    @property
    def port(self) -> int:
        return int(self.server_address[1])

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Count the clients that timed out because this machine was too busy to respond."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)
        self.late += 1

    def add_rings(
        self, group: str, rings: Iterable[Sequence[str]], former_members: int = 0, binds: Mapping[str, str] = _NO_BINDS
    ) -> None:
        """Start responding for these rings, each given as its addresses. All pods are in one service group.

        `binds` has the group of each pod's bind to a Service, by address. The controller has delivered these binds.
        """
        for addresses in rings:
            states = [
                butterfly(group, addresses, self._gossip_port, term, former_members, binds) for term in (0, _TERM)
            ]
            first_state, ring_state = (json.dumps(state, separators=(",", ":")).encode() for state in states)
            ring_census = json.dumps(census(group, addresses)).encode()
            for address in addresses:
                self._responses[address, "/butterfly"] = ring_state
                self._first_state[address] = addresses, first_state
                self._responses[address, "/census"] = ring_census
                self._responses[address, "/services"] = json.dumps(
                    services(group, address, binds.get(address))
                ).encode()

    def respond(self, address: str, path: str) -> bytes | None:
        """Count a request, and return its response body, or None if the address or path is unknown."""
        with self._lock:
            self.requests_by_path[path] += 1
        if path == "/butterfly" and address in self._first_state:
            addresses, first_state = self._first_state[address]
            if not any(member in self._recipients for member in addresses):
                return first_state
        return self._responses.get((address, path))


class _Handler(BaseHTTPRequestHandler):
    server: Gateway

    def do_GET(self) -> None:
        body = self.server.respond(self.connection.getsockname()[0], self.path)
        self.send_response(HTTPStatus.NOT_FOUND if body is None else HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(body or b"")

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 -- the base class names it
        """Do not log requests."""


def member_id_at(address: str) -> str:
    """Return the member id of the Supervisor at an address."""
    return f"{int(ipaddress.ip_address(address)):032x}"


def services(group: str, address: str, bound_group: str | None = None) -> list[dict[str, Any]]:
    """Return the response to GET /services, which has about 3 KB on a real Supervisor."""
    system = _system(address) | {"member_id": member_id_at(address)}
    hooks = dict.fromkeys(("health_check", "init", "post_run", "reconfigure", "run", "suitability"))
    service = {"service_group": group, "initialized": True, "sys": system, "hooks": hooks, "cfg": {"text": "x" * 2000}}
    return [service | {"binds": [f"{BIND.name}:{bound_group}"] if bound_group else []}]


def census(group: str, addresses: Sequence[str]) -> dict[str, Any]:
    """Return the response to GET /census, in which the first member leads."""
    population = {member_id_at(address): _service(group, member_id_at(address), address) for address in addresses}
    entry = {"election_status": "ElectionFinished", "leader_id": next(iter(population)), "population": population}
    return {"census_groups": {group: entry}}


def butterfly(
    group: str,
    addresses: Sequence[str],
    gossip_port: int = GOSSIP_PORT,
    term: int = 0,
    former_members: int = 0,
    binds: Mapping[str, str] = _NO_BINDS,
) -> dict[str, Any]:
    """Return the response to GET /butterfly, in which all members are alive and the first one leads.

    It is as large as a real response: 1.4 KB per member.
    """
    ids = {member_id_at(address): address for address in addresses}
    members = {member_id: _member(member_id, address, gossip_port) for member_id, address in ids.items()}
    rumors = {member_id: _service(group, member_id, address) for member_id, address in ids.items()}
    election = {
        "member_id": next(iter(ids)),
        "service_group": group,
        "term": term,
        "suitability": 0,
        "status": "Finished",
        "votes": list(ids),
    }
    health, services = dict.fromkeys(ids, "Alive"), {group: rumors}
    elections = {group: {"election": election}}
    for member, address in ((member_id_at(address), address) for address in addresses if address in binds):
        services[binds[address]] = {member: {"incarnation": 1, "cfg": {"port": BOUND_PORT}, "sys": _BOUND_SYSTEM}}
        elections[binds[address]] = {"election": election | {"member_id": member, "votes": [member]}}
    for number in range(former_members):
        member = f"f{number:031x}"
        members[member], health[member] = _member(member, "127.254.0.1", gossip_port), "Departed"
        services.setdefault("former.default", {})[member] = _service("former.default", member, "127.254.0.1", 300)
    listed = {member: fields | {"health": health[member]} for member, fields in members.items()}
    return {
        "member": {"members": members, "health": health, "update_counter": 3},
        "membership": listed,
        "service": {"list": services},
        "election": {"list": elections},
    }


def _member(member: str, address: str, gossip_port: int) -> dict[str, Any]:
    ports = dict.fromkeys(("swim_port", "gossip_port"), gossip_port)
    return {"id": member, "incarnation": 0, "address": address, **ports, "persistent": False, "departed": False}


def _service(group: str, member: str, address: str, length: int = 560) -> dict[str, Any]:
    package = "core/redis/4.0.14/20260101000000"
    configuration = {"text": "x" * length}
    return {
        "member_id": member,
        "service_group": group,
        "package": package,
        "cfg": configuration,
        "sys": _system(address),
    }


def _system(address: str) -> dict[str, Any]:
    """Return a Supervisor's `sys` object. Pod names are unknown here, so the host name is empty."""
    ports = {"gossip_port": 9638, "http_gateway_port": 9631, "ctl_gateway_port": 9632}
    addresses = {"gossip_ip": "0.0.0.0", "http_gateway_ip": "0.0.0.0", "ctl_gateway_ip": "127.0.0.1"}
    return {"ip": address, "hostname": "", **addresses, **ports}
