"""A proxy in front of a real API server that counts what its clients read, breaks their watches, and delays lists."""

import contextlib
import http.client
import socket
import ssl
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from testbed.controlplane.client import Access
from testbed.servers.scripted import Request, scripted

_CHUNK_BYTES = 64 * 1024


@dataclass
class Relay:
    """Forwards requests as the cluster's administrator. Clients use `kubeconfig`."""

    access: Access
    kubeconfig: Path
    on_list: Callable[[Request], bool] = lambda _: False
    """Called before a list of pods is forwarded. It returns whether it has responded itself."""
    bytes_read: Counter[str] = field(default_factory=Counter)
    """The size of the responses, by verb and resource, such as "list pods"."""
    requests: Counter[str] = field(default_factory=Counter)
    _watches: set[Request] = field(default_factory=set)

    def break_watches(self) -> None:
        """Close the connections of all watches of pods, as an API server does that crashes."""
        for request in self._watches.copy():
            with contextlib.suppress(OSError):
                request.connection.shutdown(socket.SHUT_RDWR)

    def forward(self, request: Request) -> None:
        url = urlsplit(request.path)
        query, resource = parse_qs(url.query), url.path.rpartition("/")[2]
        verb = "watch" if "watch" in query else "list" if "limit" in query else "other"
        kind = verb if verb == "other" else f"{verb} {resource}"
        self.requests[kind] += 1
        if kind == "list pods" and self.on_list(request):
            return
        with contextlib.closing(self._connect()) as upstream, contextlib.suppress(OSError, http.client.HTTPException):
            headers = {name: value for name, value in request.headers.items() if name in ("Accept", "Content-Type")}
            upstream.request(request.command, request.path, request.body, headers)
            response = upstream.getresponse()
            if verb != "watch" or response.status != 200:
                content = response.read()
                self.bytes_read[kind] += len(content)
                request.send(response.status, content)
                return
            if resource == "pods":
                self._watches.add(request)
            request.stream(self._chunks(response, kind))
        self._watches.discard(request)

    def _chunks(self, response: http.client.HTTPResponse, kind: str) -> Iterator[bytes]:
        while chunk := response.read1(_CHUNK_BYTES):
            self.bytes_read[kind] += len(chunk)
            yield chunk
        yield b""

    def _connect(self) -> http.client.HTTPSConnection:
        assert self.access.client is not None, "the cluster has no certificate of its administrator"
        context = ssl.create_default_context(cafile=self.access.ca)
        context.load_cert_chain(self.access.client.certificate, self.access.client.key)
        return http.client.HTTPSConnection(urlsplit(self.access.url).netloc, context=context)


@contextlib.contextmanager
def relayed(access: Access, directory: Path) -> Iterator[Relay]:
    """Run a relay on the loopback interface, and write its kubeconfig to a directory."""
    relay = Relay(access, directory / "relay.kubeconfig")
    with scripted(relay.forward) as server:
        server.kubeconfig(relay.kubeconfig)
        yield relay
