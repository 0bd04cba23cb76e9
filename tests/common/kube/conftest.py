import io
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import orjson
import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import RequestHandler, ScriptedServer, scripted
from webhook.common.kube.client import ApiError, Client
from webhook.common.runtime.log import Log

SECRET = "s3cr3t-T0ken"
Connect = Callable[..., tuple[Client, ScriptedServer]]


class CapturedLog(Log):
    """A log whose lines a test can read."""

    def __init__(self) -> None:
        self.buffer = io.BytesIO()
        super().__init__("debug", self.buffer)

    @property
    def lines(self) -> list[dict[str, Any]]:
        return [orjson.loads(line) for line in self.buffer.getvalue().splitlines()]

    def with_message(self, message: str) -> list[dict[str, Any]]:
        return [line for line in self.lines if line["message"] == message]


@pytest.fixture
def bare_environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Hide this machine's kubeconfig and proxies, and its ServiceAccount if it is a pod."""
    for name in list(os.environ):
        if name.startswith("KUBE") or name.upper().endswith("_PROXY"):
            monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))


@pytest.fixture
def log() -> CapturedLog:
    return CapturedLog()


@pytest.fixture
def client(cluster: Cluster) -> Iterator[Client]:
    """Yield a client with the administrator's permissions."""
    with closing(Client.connect(cluster.kubeconfig)) as connected:
        yield connected


@pytest.fixture
def tls(tmp_path: Path) -> CertificateFiles:
    files = CertificateFiles(tmp_path / "tls")
    files.issue()
    return files


@pytest.fixture
def connect(tmp_path: Path) -> Iterator[Connect]:
    """Yield a function that starts a scripted server and returns a client for it. See `Scripted.kubeconfig`."""

    def start(
        handler: RequestHandler, tls: CertificateFiles | None = None, **fields: Any
    ) -> tuple[Client, ScriptedServer]:
        server = stack.enter_context(scripted(handler, tls))
        connected = Client.connect(server.kubeconfig(tmp_path / "config", **fields), user_agent="test")
        return stack.enter_context(closing(connected)), server

    with ExitStack() as stack:
        yield start


def assert_api_error(call: Callable[..., object], *arguments: Any, **options: Any) -> ApiError:
    """Assert that a call raises an ApiError that does not quote SECRET, and return the error."""
    with pytest.raises(ApiError) as caught:
        call(*arguments, **options)
    assert SECRET not in f"{caught.value} {caught.value!r}"
    return caught.value
