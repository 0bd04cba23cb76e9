"""Test that a Redis loses no write if volumes store nothing, and keeps its leader while that loads or is copied."""

import contextlib
import functools
import os
import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed.node import disks, machine
from testbed.services import nodes, replication
from testbed.services.clients import Redis, redis
from testbed.services.databases import lost_writes
from testbed.services.group import POLL_SECONDS, START_SECONDS, SWITCHOVER, Group
from testbed.services.hazards.followers import COPY_SECONDS
from testbed.services.hazards.stalls import seconds_until_write
from testbed.services.packages import PUBLIC_REDIS, REDIS
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import LEADER, REPLICAS, Workload, host_volumes, until
from webhook.rings.reporting.outages import RECOVERY_SECONDS

FAILOVER_SECONDS, LOAD_SECONDS, KEYS = 90, 120, 1200
STALL_SECONDS, FULL_SECONDS, WAITING_CLIENTS = (20, 55, 150), 55, 20
ARRIVAL_SECONDS = 90
"""The user reads `status` after this time, when the followers have given up a frozen leader."""
UNHEALTHY_AFTER = "habitat.sh/leader-unhealthy-after"
_ADVICE = re.compile(r"habitat-webhook\s+(switchover\s+\S+\s+-n\s+\S+\s+--to\s+\S+(?:\s+--force)?)")
_SLOW_LOADING = f"0\\nkey-load-delay {LOAD_SECONDS * 1_000_000 // KEYS}\\nloading-process-events-interval-bytes 1024"
"""The value of a setting, followed by two lines with which Redis' own tests slow down its loading (src/config.c)."""

Fault = Callable[[Path], contextlib.AbstractContextManager[object]]


@contextlib.contextmanager
def _read_only(folder: Path) -> Iterator[None]:
    """Make all files refuse writes, also those that are open."""
    machine.run("chattr", "-R", "+i", folder)
    try:
        yield
    finally:
        machine.run("chattr", "-R", "-i", folder)


STATUS_SECONDS = 6
"""`status` starts this long before a stall ends."""


def _start(run: Run, workload: Workload) -> Group:
    """Start a group in which each pod has a file system of its own."""
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    machines = (machine.run, *(worker.run for worker in nodes.workers(run.product)))
    for folder in list((run.scratch / run.namespace).iterdir()):
        run.cleanup.enter_context(disks.file_system(folder, folder.with_suffix(".img"), "1G", machines))
        folder.chmod(0o777)
    replication.prepare(workload)
    workload.apply()
    return Group(workload, (), REPLICAS, replication)


def _broken_leader(run: Run, fault: Fault, *, is_annotated: bool) -> None:
    """Break the leader's volume. A group without the annotation pauses, and gets the advice of `status`."""
    workload, result = run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi"), Result(run.scenario.name)
    if is_annotated:
        workload.annotations[UNHEALTHY_AFTER] = "25"
    group = _start(run, workload)
    group.settle()
    group.fill()
    (volume,) = (run.scratch / run.namespace).glob(f"*-{workload.leader().name}")
    run.member.together(lambda: None)
    with group.writes(2) as result.traffic:
        ((key, traffic),) = group.clients.items()
        time.sleep(2)
        with fault(volume):
            began = time.time()
            if not is_annotated:
                time.sleep(ARRIVAL_SECONDS)
                began = time.time()
                found = until("a command", lambda: _ADVICE.search(run.status().stdout), 60, 5 * POLL_SECONDS)
                run.save_status(run.scenario.name, began)
                run.product.run(*found[1].split())
            seconds = seconds_until_write(traffic, began + 2, FAILOVER_SECONDS - 2, result) + 2
        group.judge_recovery(result)
    if result.lost:
        result.lost = result.lost[0], len(lost_writes(replication, workload.leader().address, key, traffic))
    result.seconds = seconds
    run.record(result)


def _stalled_leader(run: Run, seconds: int) -> None:
    """Freeze the leader's volume while clients wait. When it wakes, it acknowledges each of their writes."""
    workload, result = run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi"), Result(run.scenario.name)
    group = _start(run, workload)
    group.settle()
    time.sleep(RECOVERY_SECONDS)  # A new leader may be unready for this long without an error.
    leader = workload.leader()
    (volume,) = (run.scratch / run.namespace).glob(f"*-{leader.name}")

    def write(number: int) -> str:
        time.sleep(number)
        with contextlib.closing(Redis(leader.address, timeout=seconds + START_SECONDS)) as client:
            return f"key:{number}" if client("SET", f"key:{number}", "value") == "OK" else ""

    with ThreadPoolExecutor(WAITING_CLIENTS + 1) as pool, disks.frozen(volume):
        writes = [pool.submit(write, number) for number in range(WAITING_CLIENTS)]
        time.sleep(seconds - STATUS_SECONDS)
        status = pool.submit(_require_error, run, result)
        time.sleep(STATUS_SECONDS)
    status.result()
    keys = [each.result() for each in writes if not each.exception()]
    group.settle()
    lost = [key for key in keys if redis(workload.leader().address, "GET", key) != "value"]
    result.note = f"{len(keys)} acknowledged writes"
    result.require(bool(keys) and not lost, f"{len(lost)} of {len(keys)} acknowledged writes were lost")
    run.record(result)


def _full_volumes(run: Run, *, is_leader_first: bool) -> None:
    """Fill the volume of the leader and those of the followers, in one order or the other."""
    workload, result = run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi"), Result(run.scenario.name)
    group = _start(run, workload)
    group.settle()
    group.fill()
    leader = workload.leader().name
    volumes = {pod.name: next((run.scratch / run.namespace).glob(f"*-{pod.name}")) for pod in workload.pods()}
    first = {leader} if is_leader_first else volumes.keys() - {leader}
    with group.writes(5) as result.traffic:
        ((key, traffic),) = group.clients.items()
        with contextlib.ExitStack() as faults:
            for name in first:
                faults.enter_context(_full(volumes[name]))
            until("those pods to leave", lambda: not any(pod.ready for pod in workload.pods() if pod.name in first))
            for name in volumes.keys() - first:
                faults.enter_context(_full(volumes[name]))
            time.sleep(FULL_SECONDS)
            _require_error(run, result)
        group.judge_recovery(result)
    lost = lost_writes(replication, workload.leader().address, key, traffic)
    result.require(not lost, f"{len(lost)} acknowledged writes were lost")
    if result.lost:
        result.lost = result.lost[0], len(lost)
    run.record(result)


def _require_error(run: Run, result: Result) -> None:
    result.require(run.status().returncode == 1, "`status` reported no error")


@contextlib.contextmanager
def _full(folder: Path) -> Iterator[None]:
    filler = folder / "filler"
    with contextlib.suppress(OSError), filler.open("wb", buffering=0) as file:
        for size in (1 << 24, 1 << 16, 1 << 10):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
    try:
        yield
    finally:
        filler.unlink()


def _frozen_successor(run: Run) -> None:
    """Switch over to a follower whose volume is frozen. It is idle, so it is still Ready."""
    workload, result = run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi"), Result(run.scenario.name)
    workload.annotations[UNHEALTHY_AFTER] = "25"
    group = _start(run, workload)
    group.settle()
    group.fill()
    leader = workload.leader()
    successor = next(pod for pod in workload.pods() if pod.uid != leader.uid)
    (volume,) = (run.scratch / run.namespace).glob(f"*-{successor.name}")
    time.sleep(10)  # The controller must know that the successor's process is older than its role.
    with disks.frozen(volume):
        began = time.time()
        workload.patch(leader.path, {"metadata": {"annotations": {SWITCHOVER: successor.name}}})
        until("the successor to lead", lambda: workload.leader().uid == successor.uid, 30, POLL_SECONDS)
        with group.writes(2) as result.traffic:
            seconds = seconds_until_write(result.traffic, began + 10, FAILOVER_SECONDS - 10, result) + 10
    group.judge_recovery(result)
    result.seconds = seconds
    run.record(result)


def _require_one_leader(run: Run, group: Group, seconds: float) -> None:
    """Require that no other pod gets the label until all are Ready, which must take some time."""
    result, leaders, began = Result(run.scenario.name), set[str](), time.time()

    def are_ready() -> bool:
        pods = group.pods()
        leaders.update(pod.name for pod in pods if pod.labeled(LEADER))
        return time.time() > began + 15 and [pod.ready for pod in pods] == [True] * REPLICAS

    until("all pods to be Ready", are_ready, 2 * seconds + START_SECONDS, POLL_SECONDS)
    result.seconds, result.note = time.time() - began, f"time: until all are Ready; load {os.getloadavg()[0]:.1f}"
    result.require(result.seconds >= seconds, "the group was Ready too soon, so the test proves nothing")
    result.require(len(leaders) == 1, "the leader has moved")
    result.lost = group.count_lost_entries(group.keys), None
    result.require(not result.lost[0], "old entries were lost")
    run.record(result)


def _loading(run: Run) -> None:
    """Switch over. That restarts each member, which then loads its data."""
    workload = run.new(PUBLIC_REDIS, "--topology=leader", "--storage=1Gi", f'--config=timeout = "{_SLOW_LOADING}"')
    workload.annotations[UNHEALTHY_AFTER] = "25"
    group = _start(run, workload)
    group.settle()
    group.fill()
    former = workload.leader()
    with contextlib.closing(Redis(former.address)) as leader:
        for number in range(KEYS):
            leader("SET", f"key:{number}", os.urandom(1024).hex())
    workload.patch(former.path, {"metadata": {"annotations": {SWITCHOVER: "any"}}})
    until("another leader", lambda: workload.leader().uid != former.uid, 60, POLL_SECONDS)
    _require_one_leader(run, group, LOAD_SECONDS - 15)


def _first_copy(run: Run) -> None:
    options = ("--topology=leader", "--storage=1Gi", f"--config=copy_delay = {COPY_SECONDS}", *replication.OPTIONS)
    workload = run.new(REDIS, *options)
    workload.annotations[UNHEALTHY_AFTER] = "25"
    _require_one_leader(run, _start(run, workload), COPY_SECONDS)


def _scenario(kind: str, function: Callable[[Run], None], batch: str) -> Scenario:
    name = f"hazards/redis-volume/{kind}"
    return Scenario(name, [name], function, batch=Batch(batch))


SCENARIOS = [
    *(
        _scenario(f"{name}/{kind}", functools.partial(_broken_leader, fault=fault, is_annotated=has), f"{name} Redis")
        for name, fault in (("read-only", _read_only), ("frozen", disks.frozen))
        for kind, has in (("annotated", True), ("default", False))
    ),
    *(
        _scenario(f"stalled/{seconds}", functools.partial(_stalled_leader, seconds=seconds), "Redis that pauses")
        for seconds in STALL_SECONDS
    ),
    *(
        _scenario(f"full/{name}", functools.partial(_full_volumes, is_leader_first=is_first), "Redis that pauses")
        for name, is_first in (("leader-first", True), ("followers-first", False))
    ),
    _scenario("frozen/successor", _frozen_successor, "frozen Redis successor"),
    _scenario("loading", _loading, "slow Redis"),
    _scenario("first-copy", _first_copy, "slow Redis"),
]
