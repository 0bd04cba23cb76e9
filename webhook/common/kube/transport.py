"""Send requests through the `ApiClient` of the `kubernetes` package, with the TLS and proxy rules of client-go.

The proxy rules are those of https://pkg.go.dev/golang.org/x/net/http/httpproxy, which the package's own differ from.
It is imported when it is first needed, because that takes a third of a second.
"""

import json
import os
import re
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from ipaddress import ip_address, ip_network
from typing import TYPE_CHECKING, Any, cast
from urllib.parse import unquote, urlsplit

from urllib3 import BaseHTTPResponse, Timeout
from urllib3.exceptions import ProtocolError, SSLError

from webhook.common.kube.errors import ConfigError
from webhook.common.kube.tls import Certificates, tls_context
from webhook.common.runtime.platform import accepts_socket_option

if TYPE_CHECKING:
    from kubernetes.client import ApiClient

_CONNECT_TIMEOUT_SECONDS = 5.0
_PROXY_SCHEMES = ("http", "https", "socks5")
_WITH_PORT = re.compile(r"(\[.*]|[^:]*):([0-9]+)")
_GO_ESCAPES = {ord(character): f"\\u{ord(character):04x}" for character in "<>&\u2028\u2029"}


@dataclass(frozen=True, slots=True)
class Server:
    """The address of a server, and how to connect to it."""

    url: str

    max_idle: int = 1
    """The number of connections that stay open."""

    proxy: str = field(default="", repr=False)
    """If this is empty, the proxy of the environment is used, unless $NO_PROXY matches the server."""

    tls_name: str = ""
    """The name that the certificate must have, if it differs from the host in `url`."""

    verify: bool = True

    @property
    def has_tls(self) -> bool:
        return urlsplit(self.url).scheme == "https"

    @property
    def is_valid(self) -> bool:
        return _is_address(self.url, ("http", "https"))


def api_client(server: Server, certificates: Certificates) -> ApiClient:
    """Return a client for a server. Raises ConfigError, ssl.SSLError or OSError."""
    from kubernetes.client import ApiClient, Configuration
    from kubernetes.utils.keepalive import tcp_keepalive_socket_options

    keepalive = tcp_keepalive_socket_options(idle=15, interval=5, count=3)  # Fail within 30 s.
    configuration = Configuration(
        server.url,
        connection_pool_maxsize=server.max_idle,
        retries=False,
        no_proxy="",
        socket_options=[option for option in keepalive if accepts_socket_option(*option)],
        tls_server_name=server.tls_name,
        verify_ssl=server.verify,
        **_proxy_settings(server, certificates),
    )
    client = ApiClient(configuration)
    if server.has_tls:
        context = tls_context(certificates, verify=server.verify)
        client.rest_client.pool_manager.connection_pool_kw["ssl_context"] = context
    return client


def send(
    api: ApiClient, method: str, path: str, headers: Mapping[str, str], body: Any, timeout: float
) -> BaseHTTPResponse:
    """Send a request, and return the response with its body unread. Raises the exceptions of urllib3, or OSError."""
    from kubernetes.client import ApiException

    url, timeouts = api.configuration.host + path, (min(_CONNECT_TIMEOUT_SECONDS, timeout), timeout)
    if isinstance(body, list):  # The package would encode a JSON Patch itself.
        patch, limits = _encode_patch(body), Timeout(connect=timeouts[0], read=timeout)
        pools = api.rest_client.pool_manager
        return pools.request(method, url, patch, headers=headers, timeout=limits, preload_content=False)
    call = partial(api.call_api, method, url, headers, body, _request_timeout=timeouts)
    try:
        if method == "GET":
            with suppress(ProtocolError):  # The server has just closed the keep-alive connection.
                return cast("BaseHTTPResponse", call().response)
        return cast("BaseHTTPResponse", call().response)
    except ApiException as error:  # The package wraps only this error, as its name and its text on two lines.
        raise SSLError(str(error.reason).partition("\n")[2]) from error


def _encode_patch(operations: list[Any]) -> bytes:
    """Encode a JSON Patch with the escapes of Go's encoding/json.

    The API server compares the value of a `test` with its own encoding of the object, byte by byte (`lazyNode.equal` in
    gopkg.in/evanphx/json-patch.v4). With other escapes, a `test` for "é" or "<" would never pass.
    """
    return json.dumps(operations, ensure_ascii=False).translate(_GO_ESCAPES).encode(errors="backslashreplace")


def _proxy_settings(server: Server, certificates: Certificates) -> dict[str, Any]:
    """Return the arguments of `Configuration` that send the requests for a server through a proxy, or through none."""
    address = server.proxy or _environment_proxy(server.url)
    if not address:
        return {"proxy": ""}
    if not _is_address(address, (*_PROXY_SCHEMES, "socks5h")):
        # Omit the address, which may contain a password.
        allowed = f"{', '.join(_PROXY_SCHEMES)}://HOST:PORT"
        raise ConfigError(f"the proxy for {server.url} is not a valid address; allowed: {allowed}")
    parts = urlsplit(address)
    if parts.scheme.startswith("socks5"):
        return {"proxy": f"socks5h://{parts.netloc}"}  # As in Go, the proxy resolves the name of the server.
    settings: dict[str, Any] = {"proxy": f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}"}
    if parts.username is not None:
        login = b64encode(f"{unquote(parts.username)}:{unquote(parts.password or '')}".encode()).decode()
        settings["proxy_headers"] = {"Proxy-Authorization": f"Basic {login}"}
    if parts.scheme == "https":
        # Go uses the server's CA and the client certificate for the proxy, too (`addTLS` in net/http/transport.go).
        settings["proxy_ssl_context"] = context = tls_context(certificates, verify=server.verify)
        context.load_default_certs()
    return settings


def _is_address(url: str, schemes: tuple[str, ...]) -> bool:
    try:
        parts = urlsplit(url)
        return parts.scheme in schemes and bool(parts.hostname) and parts.port != 0
    except ValueError:  # The host or the port is malformed.
        return False


def _environment_proxy(url: str) -> str:
    """Return the proxy that the environment names for a server, or ""."""
    server = urlsplit(url)
    proxy = _proxy_variable(f"{server.scheme}_proxy")
    port = server.port or (443 if server.scheme == "https" else 80)
    if not proxy or _bypasses_proxy((server.hostname or "").lower(), port, _proxy_variable("no_proxy").lower()):
        return ""
    return proxy if "://" in proxy else f"http://{proxy}"


def _proxy_variable(name: str) -> str:
    return os.environ.get(name.upper()) or os.environ.get(name, "")


def _bypasses_proxy(host: str, port: int, no_proxy: str) -> bool:
    """Return whether a server is reached without the proxy.

    `no_proxy` is "*" or a comma-separated list of names, domains, addresses and networks, each with an optional port.
    """
    address = None
    with suppress(ValueError):  # The host may be a name.
        address = ip_address(host)
    if host == "localhost" or (address and address.is_loopback):
        return True
    for entry in map(str.strip, no_proxy.split(",")):
        with_port = _WITH_PORT.fullmatch(entry)
        name = (with_port[1] if with_port else entry).strip("[]").removeprefix("*")
        if not entry or (with_port and int(with_port[2]) != port):
            continue
        matches = address is None and (host.endswith(name) if name.startswith(".") else f".{host}".endswith(f".{name}"))
        with suppress(ValueError):  # The entry may not be a network.
            matches = matches or (address is not None and address in ip_network(name, strict=False))
        if entry == "*" or matches:
            return True
    return False
