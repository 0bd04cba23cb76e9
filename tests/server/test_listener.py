"""What ended connections leave behind: mostly OpenSSL's memory, which Python's garbage collection does not see."""

from __future__ import annotations

import asyncio
import gc
import socket
import ssl
from collections import defaultdict
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tests.support.server import client_hello
from tests.support.tls import Files
from webhook.server.connection import Connection
from webhook.server.listener import Listener


def send(port: int, sent: bytes) -> None:
    with socket.create_connection(("127.0.0.1", port), timeout=5) as client:
        client.sendall(sent)


def speak(port: int, files: Files, sent: bytes) -> None:
    with (
        socket.create_connection(("127.0.0.1", port), timeout=5) as plain,
        files.client().wrap_socket(plain, server_hostname="localhost") as client,
    ):
        client.sendall(sent)


@pytest.fixture
def no_collection():
    gc.collect()
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("no_collection")
@pytest.mark.parametrize("tls", [True, False])
@pytest.mark.parametrize("limit", [1000, 8])
def test_ended_connections_free_their_memory_at_once(tmp_path: Path, limit: int, tls: bool) -> None:
    """limit: with the lower one, the server closes most of them itself."""
    files = Files(tmp_path)
    files.issue()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(files.certificate, files.key)
    settings = SimpleNamespace(client_timeout=5.0, keep_alive=5.0)
    server = SimpleNamespace(settings=settings, metrics=SimpleNamespace(errors=defaultdict(Mock)), log=Mock())
    server.admission = SimpleNamespace(error=lambda error, **_: (error.status, b""))

    async def serve() -> None:
        with socket.create_server(("127.0.0.1", 0)) as port:
            listener = Listener(port, Mock(), server, limit, (lambda: context) if tls else None)
            number = port.getsockname()[1]
            clients = [
                asyncio.to_thread(send, number, one) for one in (b"", b"G", client_hello(), client_hello()[:100]) * 10
            ]
            clients += [asyncio.to_thread(speak, number, files, one) for one in (b"", b"GET") if tls]
            await asyncio.gather(*clients, return_exceptions=True)
            async with asyncio.timeout(5):
                while listener.connections:
                    await asyncio.sleep(0.01)

    asyncio.run(serve())
    assert not [one for one in gc.get_objects() if isinstance(one, Connection | ssl.SSLSocket)]
