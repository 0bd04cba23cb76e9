"""Test the port for probes, which every pod of a cluster may reach."""

import contextlib
import socket
import urllib.request

from tests.support.platforms import needs_loopback_addresses
from webhook.common.runtime.health import health_server


@needs_loopback_addresses
def test_probes_succeed_while_another_client_holds_connections() -> None:
    server = health_server("127.0.0.1:0", live=lambda: None, ready=lambda: "not yet", metrics=lambda: b"")
    server.start()
    host, _, port = server.address.rpartition(":")
    with contextlib.ExitStack() as stack:
        stack.callback(server.stop)
        for _ in range(200):
            stack.enter_context(socket.create_connection((host, int(port)), source_address=("127.0.0.2", 0))).sendall(
                b"GET /livez HTTP/1.1\r\n"
            )
        with urllib.request.urlopen(f"http://{server.address}/livez") as response:
            assert response.read() == b"ok\n"
