"""One listener that answers for the Supervisors of thousands of pods, by the loopback address that was called."""

from __future__ import annotations

import ipaddress
import json
import socket
import sys
import threading
from collections import Counter
from collections.abc import Iterable, Sequence
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self


class Gateway(ThreadingHTTPServer):
    """All rings are whole and have a leader: what the controller meets in steady state.

    asked: how often each path was asked for. late: answers that nobody waited for.
    """

    daemon_threads = True
    request_queue_size = 4096

    def __init__(self) -> None:
        super().__init__(("0.0.0.0", 0), _Conversation)
        self.asked: Counter[str] = Counter()
        self.late = 0
        self._lock = threading.Lock()
        self._content: dict[tuple[str, str], bytes] = {}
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
        """Count clients that had no patience: this machine was too busy to answer."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)
        self.late += 1

    def know(self, group: str, rings: Iterable[Sequence[str]]) -> None:
        """Answer from now on. group: such as "web.default", of all pods. rings: the addresses of each."""
        for addresses in rings:
            believed = json.dumps(butterfly(group, addresses)).encode()
            for address in addresses:
                self._content[address, "/butterfly"] = believed
                self._content[address, "/services"] = json.dumps(services(group, address)).encode()

    def answer(self, address: str, path: str) -> bytes | None:
        with self._lock:
            self.asked[path] += 1
        return self._content.get((address, path))


class _Conversation(BaseHTTPRequestHandler):
    server: Gateway

    def do_GET(self) -> None:
        body = self.server.answer(self.connection.getsockname()[0], self.path)
        self.send_response(HTTPStatus.NOT_FOUND if body is None else HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(body or b"")

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 -- as its base class names it
        """Say nothing of each request."""


def identity(address: str) -> str:
    """Return the member id of the Supervisor at an address."""
    return f"{int(ipaddress.ip_address(address)):032x}"


def services(group: str, address: str) -> list[dict[str, Any]]:
    """Return the answer to GET /services, about 3 KB on a real one."""
    system = _system(address) | {"member_id": identity(address)}
    hooks = dict.fromkeys(("health_check", "init", "post_run", "reconfigure", "run", "suitability"))
    return [{"service_group": group, "initialized": True, "sys": system, "hooks": hooks, "cfg": {"text": "x" * 2000}}]


def butterfly(group: str, addresses: Sequence[str]) -> dict[str, Any]:
    """Return the answer to GET /butterfly: all alive, the first leads. As large as a real one: 1.4 KB a member."""
    ids = {identity(address): address for address in addresses}
    members = {i: _member(i, address) for i, address in ids.items()}
    rumors = {i: _service(group, i, address) for i, address in ids.items()}
    election = {
        "member_id": next(iter(ids)),
        "service_group": group,
        "term": 0,
        "suitability": 0,
        "status": "Finished",
        "votes": list(ids),
    }
    return {
        "member": {"members": members, "health": dict.fromkeys(ids, "Alive"), "update_counter": 3},
        "service": {"list": {group: rumors}},
        "election": {"list": {group: {"election": election}}},
    }


def _member(member: str, address: str) -> dict[str, Any]:
    ports = dict.fromkeys(("swim_port", "gossip_port"), 9638)
    return {"id": member, "incarnation": 0, "address": address, **ports, "persistent": False, "departed": False}


def _service(group: str, member: str, address: str) -> dict[str, Any]:
    package = "core/redis/4.0.14/20260101000000"
    configuration = {"text": "x" * 700}
    return {
        "member_id": member,
        "service_group": group,
        "package": package,
        "cfg": configuration,
        "sys": _system(address),
    }


def _system(address: str) -> dict[str, Any]:
    """hostname: "" as from a pod on its node's network, since nobody here knows the pods' names."""
    ports = {"gossip_port": 9638, "http_gateway_port": 9631, "ctl_gateway_port": 9632}
    addresses = {"gossip_ip": "0.0.0.0", "http_gateway_ip": "0.0.0.0", "ctl_gateway_ip": "127.0.0.1"}
    return {"ip": address, "hostname": "", **addresses, **ports}
