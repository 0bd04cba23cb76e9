"""Check that `serve` stays fast and small under hostile load: `python -m bench.soak`.

`serve` runs as it is installed, in a memory cgroup with the chart's limit. Four clients send reviews that are designed
to be expensive. Others flood both ports with connections that never finish a request. An ordinary pod is reviewed ten
times a second, every tenth time on a new connection. A bare Go handler gets the same load. Every five minutes, `serve`
also gets a burst of 1,000 ordinary reviews, each on a new connection.

The exit code is 1 if an ordinary review fails or takes longer than the API server waits, if a review of a burst fails,
or if the kernel has killed the server.
"""

import argparse
import contextlib
import http.client
import itertools
import json
import multiprocessing
import os
import random
import select
import signal
import ssl
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from bench.errors import BenchError
from bench.flood import flooded
from bench.process import memory, process_tree
from bench.reviews import reviews
from bench.servers import Server, ServerLauncher
from testbed.processes.burst import BurstResult, send_burst
from testbed.processes.server import encode_request
from testbed.samples.hostile import PARTS, hostile_pod
from testbed.samples.reviews import encode_json, review

LIMIT_MIB = 256
HOSTILE_CLIENTS = 4
PAUSE_SECONDS = 0.05
"""Seconds between two ordinary reviews. The servers get them in turn."""

TIMEOUT_SECONDS = 5.0
"""How long the API server waits for a review, as the chart configures it."""

RECONNECT_EVERY = 10
"""An ordinary client opens a new connection after this many reviews."""

BURST_SIZE, BURST_EVERY_MINUTES, BURST_TIMEOUT_SECONDS = 1000, 5, 30.0

BATCH_SIZE = 200
"""The number of hostile reviews that a client builds at a time. It sends each once."""

MIN_SIZE_LOG2, MAX_SIZE_LOG2 = 10, 21.5
"""The size of a hostile pod in bytes, as powers of 2. The API server accepts requests of up to 3 MiB."""

HEADERS = {"Content-Type": "application/json"}


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m bench.soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=60.0)
    parser.add_argument(
        "--rate", type=float, default=25.0, help="maximum number of hostile reviews a second (default: 25)"
    )
    parser.add_argument(
        "--seed", type=int, default=random.randrange(1 << 32), help="reproduces the pods of an earlier run"
    )
    parser.add_argument(
        "--stock", metavar="WORKER", help="use this worker of gunicorn, such as gthread, instead of ours"
    )
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # This runs the cleanup.
    print(
        f"seed {arguments.seed}, {arguments.minutes:g} minutes, {arguments.rate:g} hostile reviews a second", flush=True
    )
    try:
        with (
            tempfile.TemporaryDirectory() as name,
            memory_cgroup(LIMIT_MIB) as cgroup,
            _start(ServerLauncher(Path(name), prefix=cgroup.prefix), arguments.stock) as server,
            ServerLauncher(Path(name)).bare() as bare,
            flooded(
                [urlsplit(target.url).port or 0 for target in (server, bare)]
                + ([server.health] if server.health else [])
            ),
        ):
            return _soak(server, bare, cgroup, arguments)
    except BenchError as error:
        print(f"soak: {error}", file=sys.stderr)
        return 1


def _start(launcher: ServerLauncher, stock_worker: str | None) -> contextlib.AbstractContextManager[Server]:
    return launcher.stock(stock_worker) if stock_worker else launcher.ours_installed()


class MemoryCgroup:
    """A memory cgroup. Put `prefix` in front of a command to start it there.

    The command's output goes through a pipe, as in a pod, so it neither waits for the disk nor is charged for its log.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.prefix = ("bash", "-c", f'exec &> >(exec cat) && echo $$ >{folder}/cgroup.procs && exec "$@"', "bash")

    def peak_mib(self) -> float:
        """Return the peak usage, as the kernel counts it for the limit."""
        files = (self.folder / name for name in ("memory.max_usage_in_bytes", "memory.peak"))
        return next(int(file.read_text()) / 2**20 for file in files if file.exists())


@contextlib.contextmanager
def memory_cgroup(mib: int) -> Iterator[MemoryCgroup]:
    """Create a cgroup of version 1 or 2 with a memory limit. Raises BenchError without the permission to do so."""
    root = Path("/sys/fs/cgroup")
    is_v1 = (root / "memory").is_dir()
    folder = root / ("memory" if is_v1 else "") / f"habitat-soak-{time.time_ns()}"
    try:
        folder.mkdir()
    except OSError as error:
        raise BenchError(f"cannot create a memory cgroup: {error}; run it as root") from error
    try:
        (folder / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(mib * 2**20))
        yield MemoryCgroup(folder)
    finally:
        folder.rmdir()


@dataclass
class OrdinaryClient:
    """A client that sends ordinary pods. Like the API server, it reconnects if its connection was closed."""

    server: Server
    connection: http.client.HTTPSConnection = field(init=False)
    times: list[float] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.connection = _connect(self.server)

    def send_review(self, body: bytes) -> None:
        if len(self.times) % RECONNECT_EVERY == 0 or self._closed_while_idle():
            self.connection.close()
        sent = time.perf_counter()
        try:
            status, reply = _post(self.connection, self.server.path, body)
            if status != 200 or not json.loads(reply)["response"].get("patch"):
                self.failures.append(f"status {status}: {reply[:200]!r}")
            elif time.perf_counter() - sent > TIMEOUT_SECONDS:
                self.failures.append(f"slower than {TIMEOUT_SECONDS:g} s")
        except (OSError, http.client.HTTPException) as error:
            self.failures.append(repr(error))
            self.connection.close()
        self.times.append((time.perf_counter() - sent) * 1000)

    def _closed_while_idle(self) -> bool:
        """Return whether the server has closed the connection, as it does in a burst. Go's HTTP client notices that."""
        if self.connection.sock is None:
            return False
        poll = select.poll()
        poll.register(self.connection.sock, select.POLLRDHUP)
        return bool(poll.poll(0))

    def minute_summary(self) -> str:
        last = sorted(self.times[-int(30 / PAUSE_SECONDS) :])
        return f"{self.server.name}: p50 {last[len(last) // 2]:.1f} ms, slowest {last[-1]:.1f} ms"


def _soak(server: Server, bare: Server, cgroup: MemoryCgroup, arguments: argparse.Namespace) -> int:
    processes = process_tree(server.pid)
    end = time.monotonic() + arguments.minutes * 60
    counts = multiprocessing.Array("q", HOSTILE_CLIENTS)
    senders = [
        multiprocessing.Process(
            target=_send_hostile_reviews, args=((server, bare), arguments, counts, number), daemon=True
        )
        for number in range(HOSTILE_CLIENTS)
    ]
    for sender in senders:
        sender.start()
    bodies = itertools.cycle(sample.content for sample in reviews("3 KiB"))
    ours, reference = clients = (OrdinaryClient(server), OrdinaryClient(bare))
    bursts: list[BurstResult] = []
    try:
        for minutes_done in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
            minute_end = min(end, time.monotonic() + 60)
            while time.monotonic() < minute_end:
                for client in clients:
                    client.send_review(next(bodies))
                    time.sleep(PAUSE_SECONDS)
            print(
                f"{ours.minute_summary()}; {reference.minute_summary()}; "
                f"{len(ours.failures)} failed beside {len(reference.failures)}; "
                f"load {os.getloadavg()[0]:.1f}; {sum(counts)} hostile reviews; "
                f"{memory(server.pid).resident:.0f} MiB, {cgroup.peak_mib():.0f} of {LIMIT_MIB} at most",
                flush=True,
            )
            if minutes_done % BURST_EVERY_MINUTES == 0:
                bursts.append(_burst(server, bodies))
    finally:
        for sender in senders:
            sender.kill()
            sender.join()
    survived = process_tree(server.pid) == processes
    lost = sum(len(burst.failures) for burst in bursts)
    print(
        f"{len(ours.times)} ordinary reviews, {len(ours.failures)} failed {ours.failures[:3] or ''}; slowest "
        f"{max(ours.times):.1f} ms beside {max(reference.times):.1f}; {len(bursts)} bursts, {lost} of their reviews "
        f"failed; {sum(counts)} hostile reviews; {'the server survived' if survived else 'THE SERVER WAS KILLED'}"
    )
    return 0 if survived and not ours.failures and not lost else 1


def _burst(server: Server, bodies: Iterator[bytes]) -> BurstResult:
    requests = [encode_request(body) for body in itertools.islice(bodies, BURST_SIZE)]
    trust = ssl.create_default_context(cafile=str(server.ca))
    burst = send_burst(urlsplit(server.url).port or 0, trust, requests, timeout=BURST_TIMEOUT_SECONDS)
    examples = burst.failures[:3] or ""
    print(f"burst of {BURST_SIZE}: {len(burst.failures)} failed {examples}; {burst.seconds:.1f} s", flush=True)
    return burst


def _send_hostile_reviews(servers: Sequence[Server], arguments: argparse.Namespace, counts: Any, number: int) -> None:
    """Send each hostile review to all servers in turn, until this process is killed."""
    rng = random.Random(arguments.seed + number)
    connections = [_connect(server) for server in servers]
    while True:
        for path, body in [_hostile_review(rng) for _ in range(BATCH_SIZE)]:
            for connection in connections:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    _post(connection, path, body)
                    continue
                connection.close()  # http.client reconnects automatically.
            counts[number] += 1
            time.sleep(HOSTILE_CLIENTS / arguments.rate)


def _hostile_review(rng: random.Random) -> tuple[str, bytes]:
    """Return the path and the body for a hostile pod or Deployment. Its size has a log-uniform distribution."""
    parts = rng.sample(sorted(PARTS), rng.randint(1, 4))
    target_bytes = 2 ** rng.uniform(MIN_SIZE_LOG2, MAX_SIZE_LOG2)
    bytes_per_item = max(
        1.0, (len(encode_json(hostile_pod(parts, 200))) - len(encode_json(hostile_pod(parts, 0)))) / 200
    )
    pod = hostile_pod(parts, int(target_bytes / bytes_per_item))
    if rng.random() < 0.7:
        return "/mutate", encode_json(review(pod))
    template = {"metadata": pod["metadata"], "spec": pod["spec"]}
    workload = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "w"},
        "spec": {"template": template},
    }
    return "/validate", encode_json(review(workload))


def _connect(server: Server) -> http.client.HTTPSConnection:
    context = ssl.create_default_context(cafile=str(server.ca))
    return http.client.HTTPSConnection(server.endpoint.address, context=context, timeout=30)


def _post(connection: http.client.HTTPSConnection, path: str, body: bytes) -> tuple[int, bytes]:
    connection.request("POST", path, body, HEADERS)
    response = connection.getresponse()
    return response.status, response.read()


if __name__ == "__main__":
    sys.exit(main())
