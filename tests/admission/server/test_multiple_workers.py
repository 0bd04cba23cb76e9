"""Test several workers behind one port, as with a CPU limit of two or more."""

import mmap
import os
import random
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.controlplane.suspension import suspended
from testbed.processes.server import WebhookServer, exchange_review
from tests.admission.policy.helpers import text_of
from tests.admission.server.test_namespaces_live import served_group
from tests.support.platforms import needs_proc
from webhook.admission.server.settings import ServeSettings
from webhook.common.runtime import process
from webhook.common.runtime.files import replacing


@needs_proc
def test_metrics_sum_all_workers_and_survive_their_replacement(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--workers=2") as server:
        first, second = server.worker, *wait_for("two workers", lambda: server.workers()[1:])
        for pid, reviews in ((first, 2), (second, 3)):
            with suspended(pid):
                for _ in range(reviews):
                    assert server.serves_review()
                server.reviews_seen()  # A worker publishes its counts once a second, and for each scrape.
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

    with WebhookServer(tmp_path, "--workers=2") as server, ThreadPoolExecutor(12) as clients:
        wait_for("two workers", lambda: server.workers()[1:])
        list(clients.map(client, range(12)))
        assert server.errors("bad_request") == 0


@needs_proc
def test_memory_and_cpu_time_are_those_of_all_workers(tmp_path: Path) -> None:
    def usage(name: str) -> float:
        return float(re.findall(rf"^process_{name} (.+)", server.get("/metrics")[1], re.MULTILINE)[0])

    def resident_bytes() -> int:
        return sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in server.workers()) * mmap.PAGESIZE

    with WebhookServer(tmp_path, "--workers=3") as server:
        wait_for("three workers", lambda: server.workers()[2:])
        wait_for("their memory", lambda: usage("resident_memory_bytes") == pytest.approx(resident_bytes(), rel=0.1))
        assert usage("cpu_seconds_total") > 0


@needs_proc
def test_no_review_gets_an_older_policy_while_workers_are_killed_and_the_file_breaks(tmp_path: Path) -> None:
    """Each policy forces the service group g1, g2, and so on. Its other rules make it slow to read."""

    def write(text: str) -> None:
        with replacing(path) as file:
            file.write(text_of(text).encode())

    def write_valid(number: int) -> None:
        rules = (f"- {{name: r{n}, force: {{group: g{number if n == 0 else 0}}}}}" for n in range(100))
        write("\n".join(rules))

    def review() -> int:
        """Return the number of the policy that has answered."""
        seen.append(int(served_group(server, "shop").removeprefix("g")))
        return seen[-1]

    path, seen, choose = tmp_path / "policy.yaml", list[int](), random.Random(0).choice
    write_valid(0)
    with WebhookServer(tmp_path, "--workers=2", f"--policy={path}") as server:
        alive = wait_for("two workers", lambda: server.workers()[1:] and server.workers())
        for number in range(1, 5):
            write_valid(number)
            wait_for("the new policy", lambda number=number: review() == number)
            if number % 2:
                write("- {name: a, forse: {}}")
            killed, started = choose([alive[:1], alive[1:], alive]), len(server.workers())
            for pid in killed:
                os.kill(pid, signal.SIGKILL)
            wait_for("their end", lambda killed=killed: not any(Path(f"/proc/{pid}").exists() for pid in killed))
            count = started + len(killed)
            wait_for("their successors", lambda count=count: review() and len(server.workers()) == count)
            alive = [pid for pid in alive if pid not in killed] + server.workers()[started:]
            for pid in alive:
                with suspended(pid):
                    review()
    assert seen == sorted(seen)


@needs_proc
def test_workers_keep_no_file_that_could_be_deleted_or_fill_up(tmp_path: Path) -> None:
    with WebhookServer(tmp_path, "--workers=2") as server:
        assert server.serves_review()
        shared = re.findall(r" rw-s \S+ \S+ \S+ +(\S+)", Path(f"/proc/{server.worker}/maps").read_text())
    assert set(shared) == {"/dev/zero"}, "this is how Linux shows anonymous memory"
