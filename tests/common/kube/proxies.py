"""Proxies on loopback: one that understands CONNECT, and one for SOCKS 5."""

import contextlib
import select
import socket
import socketserver

from testbed.servers.scripted import serving


class Proxy(socketserver.ThreadingTCPServer):
    """Connects every client to one server, whatever name the client requests.

    It records the requested names with their ports, and the headers that clients of the HTTP proxy have sent.
    """

    daemon_threads = True

    def __init__(self, handler: type[socketserver.StreamRequestHandler], port: int) -> None:
        super().__init__(("127.0.0.1", 0), handler)
        self.target = "127.0.0.1", port
        self.asked: list[str] = []
        self.headers = b""

    @property
    def place(self) -> str:
        return f"127.0.0.1:{self.server_address[1]}"


class Handler(socketserver.StreamRequestHandler):
    server: Proxy
    rbufsize = 0

    def connect(self, response: bytes) -> None:
        with socket.create_connection(self.server.target) as target:
            self.wfile.write(response)
            _relay(self.connection, target)


class Http(Handler):
    def handle(self) -> None:
        while not self.server.headers.endswith(b"\r\n\r\n"):
            self.server.headers += self.rfile.read(1)
        self.server.asked.append(self.server.headers.split()[1].decode())
        self.connect(b"HTTP/1.1 200 OK\r\n\r\n")


class Socks(Handler):
    def handle(self) -> None:
        self.rfile.read(self.rfile.read(2)[1])  # the methods of authentication
        self.wfile.write(b"\x05\x00")
        kind = self.rfile.read(4)[3]
        assert kind == 3, "the proxy gets a name, not an address"
        name = self.rfile.read(self.rfile.read(1)[0]).decode()
        self.server.asked.append(f"{name}:{int.from_bytes(self.rfile.read(2))}")
        self.connect(b"\x05\x00\x00\x01" + bytes(6))


def _relay(client: socket.socket, server: socket.socket) -> None:
    """Copy in both directions until one side closes. One thread does both, because a TLS socket cannot be shared."""
    with contextlib.suppress(OSError):
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (content := source.recv(65536)):
                    return
                (server if source is client else client).sendall(content)


def proxy(kind: type[Handler], port: int) -> contextlib.AbstractContextManager[Proxy]:
    return serving(Proxy(kind, port))
