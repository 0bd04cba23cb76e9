"""`habitat-webhook controller` before it begins."""

from __future__ import annotations

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.controlplane.client import wait_for
from tests.kube.server import Request, scripted
from tests.support.controller import controller


@pytest.fixture
def kubeconfig(tmp_path: Path) -> Iterator[Path]:
    with scripted(Request.hang_up) as server:
        yield server.kubeconfig(tmp_path / "config")


def test_port_that_is_taken_is_named_with_what_to_do(kubeconfig: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        listen = f"127.0.0.1:{taken.getsockname()[1]}"
        flags = [f"--kubeconfig={kubeconfig}", f"--metrics-listen={listen}"]
        # In a process of its own: it takes over the signals.
        command = [sys.executable, "-m", "webhook", "controller", *flags]
        ended = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert ended.returncode == 2
    assert f"--metrics-listen is '{listen}', which cannot be used (Address already in use)" in ended.stderr
    assert "Traceback" not in ended.stderr


def test_controller_answers_probes_on_an_ipv6_address(tmp_path: Path, kubeconfig: Path) -> None:
    """As with `listenAddress="[::]"` of the chart."""
    with controller(tmp_path / "process", kubeconfig, "--metrics-listen=[::1]:0") as process:
        said = process.line("controlling")
        assert said is not None
        assert said["metrics_listen"] == f"[::1]:{process.metrics_port}"
        with contextlib.closing(http.client.HTTPConnection(said["metrics_listen"], timeout=10)) as client:
            client.request("GET", "/livez")
            assert client.getresponse().status == 200


def test_sighup_has_everything_logged_and_again_what_was(tmp_path: Path, kubeconfig: Path) -> None:
    """Also while no API server answers, which is when one wants to know more."""
    with controller(tmp_path / "process", kubeconfig, "--log-level=error") as process:

        def levels() -> list[str]:
            return [line["log_level"] for line in process.lines() if line["message"] == "log level"]

        os.kill(process.pid, signal.SIGHUP)
        wait_for("everything to be logged", lambda: levels() == ["debug"], seconds=20)
        os.kill(process.pid, signal.SIGHUP)
        wait_for("what was logged before", lambda: levels() == ["debug", "error"], seconds=20)
        assert process.stop() == 0
