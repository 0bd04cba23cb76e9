"""Several workers behind one port, as with a CPU limit of two or more."""

from __future__ import annotations

import contextlib
import json
import os
import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.controlplane.client import wait_for
from tests.support.reviews import encoded, review
from tests.support.server import WebhookServer
from webhook.server import settings
from webhook.server.settings import ServeSettings


def workers(server: WebhookServer) -> list[int]:
    """The processes that have begun to serve, oldest first."""
    return [line["pid"] for line in server.lines() if line["message"] == "serving"]


@contextlib.contextmanager
def asleep(pid: int) -> Iterator[None]:
    """While a worker sleeps, another one answers."""
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def test_metrics_are_those_of_all_workers_and_outlive_them(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--workers=2") as server:
        one, other = wait_for("two workers", lambda: found if len(found := workers(server)) == 2 else None)
        for sleeper, reviews in ((one, 2), (other, 3)):
            with asleep(sleeper):
                for _ in range(reviews):
                    assert server.post(encoded(review()))[0] == 200
        assert server.reviews_seen() == 5
        assert server.metric("review_duration_seconds_count", endpoint="mutate") == 5

        os.kill(one, signal.SIGKILL)
        third = wait_for("its successor", lambda: found[2] if len(found := workers(server)) == 3 else None)
        with asleep(other):
            assert server.post(encoded(review()))[0] == 200
            assert server.reviews_seen() == 6
        server.worker = third
        assert server.stop() == 0


@pytest.mark.parametrize(
    ("limit", "expected"), [("max 100000", 1), ("50000 100000", 1), ("150000 100000", 1), ("400000 100000", 4)]
)
def test_there_is_a_worker_for_each_cpu_of_the_limit(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, limit: str, expected: int
) -> None:
    (tmp_path / "cpu.max").write_text(f"{limit}\n")
    monkeypatch.setattr(settings, "_CPU_LIMIT", tmp_path / "cpu.max")
    assert ServeSettings().processes() == expected
    assert ServeSettings(workers=2).processes() == 2


def test_without_cgroups_there_is_one_worker(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(settings, "_CPU_LIMIT", tmp_path / "missing")
    assert ServeSettings().processes() == 1


def test_workers_do_not_mix_up_the_reviews_that_they_receive(tmp_path: Path) -> None:
    def ask(number: int) -> list[str]:
        asked, answered = [f"{number}-{n}-" + "x" * (number % 7) for n in range(150)], []
        with contextlib.closing(server.client()) as client:
            for uid in asked:
                client.request("POST", "/mutate", encoded(review(uid=uid)), {"Content-Type": "application/json"})
                answered.append(json.loads(client.getresponse().read()).get("response", {}).get("uid", ""))
        return [uid for uid, got in zip(asked, answered, strict=True) if uid != got]

    with WebhookServer(tmp_path, "--workers=2") as server:
        wait_for("two workers", lambda: len(workers(server)) == 2)
        with ThreadPoolExecutor(12) as clients:
            assert not [uid for wrong in clients.map(ask, range(12)) for uid in wrong]
        assert server.errors("bad_request") == 0
