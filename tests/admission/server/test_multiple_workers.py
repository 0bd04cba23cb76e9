"""Test several workers behind one port, as with a CPU limit of two or more."""

import mmap
import os
import re
import shutil
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest

from testbed.controlplane.client import wait_for
from testbed.controlplane.suspension import suspended
from testbed.processes.server import WebhookServer, exchange_review
from tests.support.platforms import needs_proc
from webhook.admission.server.settings import ServeSettings
from webhook.common.runtime import process
from webhook.common.runtime.errors import CommandError

EXECUTED = (sys.executable, "-m", "webhook")
"""A forked server has imported prometheus_client before it could turn on the multiprocess mode."""


@needs_proc
def test_metrics_sum_all_workers_and_survive_their_replacement(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--workers=2", program=EXECUTED) as server:
        first, second = server.worker, *wait_for("two workers", lambda: server.workers()[1:])
        for pid, reviews in ((first, 2), (second, 3)):
            with suspended(pid):
                for _ in range(reviews):
                    assert server.serves_review()
        assert server.reviews_seen() == 5
        assert server.metric("review_duration_seconds_count", endpoint="mutate") == 5

        os.kill(first, signal.SIGKILL)
        [server.worker] = wait_for("its successor", lambda: server.workers()[2:])
        with suspended(second):
            assert server.serves_review()
            assert server.reviews_seen() == 6
        assert server.metric("certificate_expires_in_seconds") > 0
        assert (server.metric("policy_rules"), server.metric("connections") >= 0) == (0, True)
        assert server.stop() == 0


@pytest.mark.parametrize(
    ("limit", "expected"), [("max 100000", 1), ("50000 100000", 1), ("150000 100000", 1), ("400000 100000", 4)]
)
def test_there_is_a_worker_for_each_cpu_of_the_limit(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, limit: str, expected: int
) -> None:
    monkeypatch.setattr(process, "_CPU_MAX_FILE", tmp_path / "cpu.max")
    assert ServeSettings().worker_count() == 1, "without cgroups"
    (tmp_path / "cpu.max").write_text(f"{limit}\n")
    assert ServeSettings().worker_count() == expected
    assert ServeSettings(workers=2).worker_count() == 2


def test_workers_do_not_mix_up_the_reviews_that_they_receive(tmp_path: Path) -> None:
    def client(number: int) -> None:
        with server.connect() as connection:
            for n in range(150):
                exchange_review(connection, f"{number}-{n}-" + "x" * (number % 7))

    with WebhookServer(tmp_path, "--workers=2", program=EXECUTED) as server, ThreadPoolExecutor(12) as clients:
        wait_for("two workers", lambda: server.workers()[1:])
        list(clients.map(client, range(12)))
        assert server.errors("bad_request") == 0


@needs_proc
def test_memory_and_cpu_time_are_those_of_all_workers(tmp_path: Path) -> None:
    def usage(name: str) -> float:
        return float(re.findall(rf"^process_{name} (.+)", server.get("/metrics")[1], re.MULTILINE)[0])

    def resident_bytes() -> int:
        return sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in server.workers()) * mmap.PAGESIZE

    with WebhookServer(tmp_path, "--workers=3", program=EXECUTED) as server:
        wait_for("three workers", lambda: server.workers()[2:])
        wait_for("their memory", lambda: usage("resident_memory_bytes") == pytest.approx(resident_bytes(), rel=0.1))
        assert usage("cpu_seconds_total") > 0


def test_several_workers_need_a_folder_with_room(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for_heartbeat = process.memory_folder()
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=0))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
    assert process.memory_folder() == for_heartbeat, "an empty file needs no room"
    with pytest.raises(CommandError, match="need room in /dev/shm or TMPDIR"):
        process.share_metrics()
