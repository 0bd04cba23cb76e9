"""Test that a PostgreSQL leader is replaced if its volume stores nothing, and never if it is only slow or idle."""

import contextlib
import functools
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from testbed.node import disks, machine
from testbed.services import containers, nodes, postgresql
from testbed.services.group import POLL_SECONDS, Group
from testbed.services.hazards.starvation import judge_events
from testbed.services.packages import POSTGRESQL, POSTGRESQL_FOLDER, POSTGRESQL_PORT
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import REPLICAS, WAIT_SECONDS, Pod, host_volumes, until

FAILOVER_SECONDS = 90
CONTROL_SECONDS = 70
"""A frozen leader has been replaced after this time."""
BYTES_PER_SECOND = 256 * 1024
_LARGE = "CREATE TABLE {} WITH (autovacuum_enabled = off) AS SELECT repeat('x', 1000) FROM generate_series(1, 30000)"

Control = Callable[[Run, Group], contextlib.AbstractContextManager[object]]


def _volume(run: Run, pod: Pod) -> Path:
    (folder,) = (run.scratch / run.namespace).glob(f"*-{pod.name}")
    return folder


def _start_group(run: Run, *options: str) -> Group:
    """Start a group in which each pod has a file system of its own."""
    workload = run.new(POSTGRESQL, "--topology=leader", "--storage=1Gi", *postgresql.OPTIONS, *options)
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    machines = (machine.run, *(worker.run for worker in nodes.workers(run.product)))
    for folder in list((run.scratch / run.namespace).iterdir()):
        run.cleanup.enter_context(disks.file_system(folder, folder.with_suffix(".img"), "1G", machines))
        folder.chmod(0o777)
    postgresql.prepare(workload)
    workload.apply()
    group = Group(workload, (), REPLICAS, postgresql)
    group.settle()
    group.fill()
    return group


def _frozen_leader(run: Run, options: tuple[str, ...]) -> None:
    group, result = _start_group(run, *options), Result(run.scenario.name)
    leader = group.workload.leader()
    run.member.together(lambda: None)
    with group.writes(1, group.workload.address("-leader")) as traffic:
        result.traffic = traffic
        until("a write", lambda: traffic.succeeded, FAILOVER_SECONDS, POLL_SECONDS)
        with disks.frozen(_volume(run, leader)):
            began = time.time()
            until("a write", lambda: max(traffic.succeeded.copy().values()) > began + 5, 2 * FAILOVER_SECONDS)
            seconds, load = time.time() - began, os.getloadavg()[0]
            (former,) = (pod for pod in group.pods() if pod.uid == leader.uid)
            run.save_status(run.scenario.name, began)
        group.judge_recovery(result)
    judge_events(run, result)
    result.require(seconds <= FAILOVER_SECONDS, f"no write for more than {FAILOVER_SECONDS} s")
    result.require(not any(pod.restarts for pod in group.pods()), "a container has restarted")
    result.seconds = seconds
    result.note = f"time: until a write; not Ready after {former.ready_changed - began:.0f} s; load {load:.1f}"
    run.record(result)


def _throttled(run: Run, leader: Pod) -> contextlib.AbstractContextManager[None]:
    return disks.throttled(_volume(run, leader), next(containers.processes(leader)), BYTES_PER_SECOND)


@contextlib.contextmanager
def _unfinished(leader: Pod, statement: str) -> Iterator[None]:
    """Run a statement that must outlast the block."""
    with postgresql.session(leader.address, WAIT_SECONDS) as connection:
        connection.pgconn.send_query(statement.encode())
        yield
        connection.pgconn.consume_input()
        assert connection.pgconn.is_busy(), f"{statement} has ended, so the test proves nothing"


@contextlib.contextmanager
def _pgbench(run: Run, group: Group) -> Iterator[None]:
    leader = group.workload.leader()
    pgbench = [f"{POSTGRESQL_FOLDER}/bin/pgbench", postgresql.connection_string(leader.address)]
    subprocess.run([*pgbench, "--initialize", "--scale=2"], capture_output=True, check=True, timeout=WAIT_SECONDS)
    postgresql.sql(leader.address, "CHECKPOINT", WAIT_SECONDS)  # Each page is then written to the log in full.
    command = [*pgbench, "--client=4", "--no-vacuum", f"--time={CONTROL_SECONDS}"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process, _throttled(run, leader):
        yield
    assert process.returncode == 0, "pgbench has failed"


@contextlib.contextmanager
def _checkpoint(run: Run, group: Group) -> Iterator[None]:
    leader = group.workload.leader()
    postgresql.sql(leader.address, _LARGE.format("dirty"), WAIT_SECONDS)
    with _throttled(run, leader), _unfinished(leader, "CHECKPOINT"):
        yield


@contextlib.contextmanager
def _reads(run: Run, group: Group) -> Iterator[None]:
    """Let the server read a file that is in no cache."""
    leader = group.workload.leader()
    with (_volume(run, leader) / "uncached").open("wb") as file:
        file.write(bytes(2 * CONTROL_SECONDS * BYTES_PER_SECOND))
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    with _throttled(run, leader), _unfinished(leader, "SELECT length(pg_read_binary_file('../uncached'))"):
        yield


@contextlib.contextmanager
def _open_transaction(_: Run, group: Group) -> Iterator[None]:
    with postgresql.session(group.workload.leader().address, WAIT_SECONDS) as connection:
        connection.execute("BEGIN; INSERT INTO entries VALUES ('open', 1)")
        yield


@contextlib.contextmanager
def _no_follower(_: Run, group: Group) -> Iterator[None]:
    leader = group.workload.leader()
    with contextlib.ExitStack() as stack:
        for pod in group.pods():
            if pod.uid != leader.uid:
                stack.enter_context(containers.cut_off(pod, [leader], POSTGRESQL_PORT))
        stack.enter_context(_unfinished(leader, "INSERT INTO entries VALUES ('waits', 1)"))
        yield


@contextlib.contextmanager
def _all_frozen(run: Run, group: Group) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for pod in group.pods():
            stack.enter_context(disks.frozen(_volume(run, pod)))
        stack.enter_context(_unfinished(group.workload.leader(), "INSERT INTO entries VALUES ('hangs', 1)"))
        began = time.time()
        yield
        run.save_status(f"{run.scenario.name}/all-frozen", began)


def _leader_stays(run: Run, controls: dict[str, Control]) -> None:
    """Apply one control after the other. No other client writes, because a commit would show that the volume works."""
    group = _start_group(run)
    for name, control in controls.items():
        if not run.options.selects(name):
            continue
        result, before = Result(name), group.workload.leader()
        group.fill()
        with control(run, group):
            time.sleep(CONTROL_SECONDS)
            result.note = f"load {os.getloadavg()[0]:.1f}"
        group.judge_recovery(result)
        after = group.workload.leader()
        result.require(after.uid == before.uid, "the leader has moved")
        result.require(after.ready_changed == before.ready_changed, "the leader was not Ready")
        run.record(result)


def _controls(kind: str, controls: dict[str, Control]) -> Scenario:
    name = f"hazards/postgresql-volume/{kind}"
    named = {f"{name}/{case}": control for case, control in controls.items()}
    return Scenario(name, list(named), functools.partial(_leader_stays, controls=named), batch=Batch("slow volumes"))


def _frozen(kind: str, *options: str) -> Scenario:
    name, run = f"hazards/postgresql-volume/frozen/{kind}", functools.partial(_frozen_leader, options=options)
    return Scenario(name, [name], run, batch=Batch("frozen volumes"), grouped=True)


SCENARIOS = [
    _controls("slow", {"pgbench": _pgbench, "checkpoint": _checkpoint, "reads": _reads}),
    _controls(
        "quiet",
        {
            "idle": lambda *_: contextlib.nullcontext(),
            "open-transaction": _open_transaction,
            "no-follower": _no_follower,
            "all-frozen": _all_frozen,
        },
    ),
    _frozen("data"),
    _frozen("data-and-var", "--keep-var"),
]
