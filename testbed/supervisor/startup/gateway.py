"""Model the responses of the Supervisor's HTTP gateway, and the kubelet's probes (testbed/supervisor.md#gateway)."""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal
from urllib.parse import urlsplit

from testbed.supervisor.startup.verdict import Running
from testbed.supervisor.startup.world import World

State = Literal["starting", "ok", "warning", "critical", "unknown", "not loaded"]
"""The state of a service.

While it is "starting", the gateway does not listen yet. While it is "unknown", the service waits for binds, a quorum,
its init hook, or its first health check.
"""

POD_IP = World().pod_ip
HEALTH_STATUS: Mapping[State, int] = {"ok": 200, "warning": 200, "critical": 503, "unknown": 500, "not loaded": 404}
TOKEN_VARIABLE = "HAB_SUP_GATEWAY_AUTH_TOKEN"


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request to the gateway. `address` defaults to the pod's IP, the only address that a kubelet uses."""

    path: str
    port: int
    scheme: str = "HTTP"
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    address: str = POD_IP


def response_status(supervisor: Running, request: Request, state: State = "ok") -> int | None:
    """Return the status code of the response.

    Return None if there is no HTTP response: the connection is refused, the scheme is wrong, or the gateway requires a
    client certificate.
    """
    host = supervisor.flags["listen-http"][0]
    listens = host in {"::", request.address} or (host == "0.0.0.0" and ":" not in request.address)
    if state == "starting" or request.port != supervisor.http_port or not listens:
        return None
    if supervisor.flags["certs"] is not None:
        if supervisor.flags["ca-certs"] is not None or request.scheme != "HTTPS":
            return None
    elif request.scheme != "HTTP":
        return None
    token = supervisor.env.get(TOKEN_VARIABLE)
    if token and request.headers.get("Authorization") != f"Bearer {token}":
        return 401
    if request.method != "GET":
        return 404
    return _route(supervisor, request.path, state)


def _route(supervisor: Running, path: str, state: State) -> int:
    if path in {"/", "/services", "/butterfly", "/census", "/metrics"}:
        return 200
    parts = path.split("/")[1:]
    if parts[:1] != ["services"] or len(parts) < 3:
        return 404
    tail = parts.pop() if parts[-1] in {"health", "config"} else ""
    service_path = [supervisor.package, supervisor.group, *([supervisor.org] if supervisor.org else [])]
    if parts[1:] != service_path or not supervisor.package:
        return 404
    if tail == "health":
        return HEALTH_STATUS[state]
    return 404 if state == "not loaded" else 200


def probe_passes(
    probe: Mapping[str, Any], supervisor: Running, container: Mapping[str, Any], state: State = "ok"
) -> bool | None:
    """Return whether a kubelet's probe succeeds, or None if the probe does not target this Supervisor's gateway.

    A kubelet connects to the pod's IP, and does not expand `$(VAR)` in a probe. A status from 200 to 399 is a success.
    """
    if http := probe.get("httpGet"):
        return _http_passes(http, supervisor, container, state)
    if tcp := probe.get("tcpSocket"):
        port = port_number(tcp.get("port"), container)
        return (
            response_status(supervisor, Request("/", port), state) is not None if port == supervisor.http_port else None
        )
    if execute := probe.get("exec"):
        return _exec_passes(execute.get("command") or [], supervisor, state)
    return None


def port_number(port: object, container: Mapping[str, Any]) -> int:
    """Resolve a probe's port, which is a number or the name of a container port. Return 0 for an unknown name."""
    if isinstance(port, int):
        return port
    matching = (
        declared.get("containerPort", 0) for declared in container.get("ports") or () if declared.get("name") == port
    )
    return int(next(matching, 0))


def _http_passes(
    http: Mapping[str, Any], supervisor: Running, container: Mapping[str, Any], state: State
) -> bool | None:
    port = port_number(http.get("port"), container)
    if http.get("host") or (port != supervisor.http_port and port != 0):
        return None
    headers = {header["name"]: header["value"] for header in http.get("httpHeaders") or ()}
    request = Request(http.get("path") or "/", port, http.get("scheme") or "HTTP", headers=headers)
    status = response_status(supervisor, request, state)
    return status is not None and 200 <= status < 400


def _exec_passes(command: list[str], supervisor: Running, state: State) -> bool | None:
    """Evaluate a BusyBox wget command, run directly or through `/bin/sh -c`, which expands variables."""
    if command[:2] in (["/bin/sh", "-c"], ["sh", "-c"]) and len(command) == 3:
        # The other lines only prepare its environment, or repeat it.
        lines = (line.strip().removeprefix("exec ").removesuffix(" &") for line in command[2].splitlines())
        request = next((line for line in lines if line.partition(" ")[0].endswith("wget")), "")
        words = [_shell_expand(word, supervisor.env) for word in shlex.split(request)]
    else:
        words = list(command)
    if not words or words[0].rpartition("/")[2] != "wget":
        return None
    return _wget_passes(words[1:], supervisor, state)


def _shell_expand(word: str, env: Mapping[str, str]) -> str:
    """Expand `$NAME` and `${NAME}` in a word. As in a shell, the longest name matches first."""
    for name in sorted(env, key=len, reverse=True):
        word = word.replace("${" + name + "}", env[name]).replace("$" + name, env[name])
    return word


def _wget_passes(words: list[str], supervisor: Running, state: State) -> bool | None:
    """Return whether BusyBox wget succeeds. Only options that are known to work with it are accepted."""
    headers: dict[str, str] = {}
    url = ""
    remaining = iter(words)
    for word in remaining:
        if word == "--header":
            name, _, value = next(remaining, "").partition(": ")
            headers[name] = value
        elif word == "-O":
            next(remaining, "")
        elif word.startswith("-") and word not in {"-q", "-S", "--no-check-certificate"}:
            return False
        elif not word.startswith("-"):
            url = word
    parts = urlsplit(url)
    default_port = 443 if parts.scheme == "https" else 80
    port = parts.port or default_port
    host = parts.hostname or ""
    if not (host.startswith("127.") or host in {"::1", POD_IP}) or port != supervisor.http_port:
        return None
    request = Request(parts.path or "/", port, parts.scheme.upper(), headers=headers, address=host)
    status = response_status(supervisor, request, state)
    return status is not None and 200 <= status < 400
