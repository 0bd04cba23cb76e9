"""Test that SIGHUP toggles debug logging without closing connections."""

import os
import signal
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.server import WebhookServer, exchange_review


def toggle_debug(server: WebhookServer, pid: int) -> str:
    """Send SIGHUP, and return the level that the log then reports."""
    before = levels(server)
    os.kill(pid, signal.SIGHUP)
    return wait_for("the log's new level", lambda: (levels(server)[len(before) :] or [None])[0])


def levels(server: WebhookServer) -> list[str]:
    return [line["log_level"] for line in server.lines() if line["message"] == "log level"]


def logged(server: WebhookServer) -> list[str]:
    return [line["uid"] for line in server.lines() if line["message"] == "review"]


@pytest.mark.parametrize("target", ["arbiter", "worker"])
def test_sighup_toggles_debug_logging_and_keeps_connections(tmp_path: Path, target: str) -> None:
    with WebhookServer(tmp_path, "--log-level", "warning") as server, server.connect() as connection:
        pid = server.process.pid if target == "arbiter" else server.worker
        assert exchange_review(connection, "quiet") == ""
        assert toggle_debug(server, pid) == "debug"
        assert exchange_review(connection, "loud") == ""
        assert toggle_debug(server, pid) == "warning"
        assert exchange_review(connection, "quiet-again") == ""
        assert logged(server) == ["loud"]
        assert server.workers() == [server.worker]


def test_replacement_worker_inherits_the_log_level(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--log-level", "error") as server:
        assert toggle_debug(server, server.process.pid) == "debug"
        os.kill(server.worker, signal.SIGKILL)
        [server.worker] = wait_for("another worker", lambda: server.workers()[1:])
        assert server.serves_review(uid="loud")
        assert logged(server) == ["loud"]
