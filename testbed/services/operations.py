"""Test that a leader group keeps its data through rollouts, drains, and failovers."""

import contextlib
import functools
import time
import uuid
from collections.abc import Callable
from datetime import UTC, datetime

from testbed.services import containers, replication
from testbed.services.clients import FAILURES, Redis, Traffic, client
from testbed.services.databases import Database, database_of, has_entries, lost_writes, other_clients
from testbed.services.packages import POSTGRESQL, RECONFIGURING_REDIS, REDIS
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import FOLLOWER, LEADER, Workload, host_volumes, until

PER_SECOND = 20
FOLLOWER_READS = 40
SWITCHOVER_SECONDS = 4

_OLD_ENTRIES_KEY = "old"
_KILLED = "Service killed"


def _drain(group: Workload) -> None:
    old = {pod.uid for pod in group.pods()}
    group.drain()
    until("the evicted pods to end", lambda: not old & {pod.uid for pod in group.pods()})


def _delete_leader(group: Workload) -> None:
    group.kubectl("delete", "pod", group.leader().name)


def _switch_over(group: Workload) -> None:
    old = group.leader()
    group.product.run("switchover", group.reference, "-n", group.namespace)
    assert group.leader().uid != old.uid, f"switchover succeeded, but {old.name} is still the leader"


def _kill_leader(group: Workload) -> None:
    old = group.leader()
    containers.kill(old)
    until("the container to restart", lambda: any(p.uid == old.uid and p.restarts > old.restarts for p in group.pods()))


_OPERATIONS: dict[str, tuple[Callable[[Workload], None], int]] = {
    "rollout": (Workload.restart, 10),
    "drain": (_drain, 5),
    "delete-leader": (_delete_leader, 5),
    "switchover": (_switch_over, 5),
    "kill-leader": (_kill_leader, 5),
}
"""Each operation, and how often a full run repeats it."""


def settle(database: Database, group: Workload) -> float:
    return replication.settle(lambda: group.rolled_out() and database.replicates(group.pods()))


def _old_entries(database: Database, group: Workload) -> int:
    return database.count_entries(group.address("-leader"), _OLD_ENTRIES_KEY)


def _fill(database: Database, group: Workload, entries: int) -> None:
    """Write the old entries if any is missing, and wait until all members have them."""
    if _old_entries(database, group) == entries:
        return
    database.write_entries(group.address("-leader"), _OLD_ENTRIES_KEY, entries)
    until(
        "all members to have the entries",
        lambda: all(has_entries(database, pod, _OLD_ENTRIES_KEY, entries) for pod in group.pods()),
    )
    settle(database, group)


def _lost(database: Database, group: Workload, entries: int, key: str, traffic: Traffic) -> tuple[int, list[float]]:
    """Return how many old entries the leader lacks, and when the writes that it lacks were acknowledged."""
    return entries - _old_entries(database, group), lost_writes(database, group.address("-leader"), key, traffic)


def _follower_problem(database: Database, group: Workload) -> str:
    """Check that the follower Service reaches every replica and never the master. Return "" if it does."""
    if not any(manifest["metadata"]["name"] == f"{group.name}-followers" for manifest in group.manifests):
        return "there is no follower Service"
    pods, address = group.pods(), group.address("-followers")
    if any(pod.labeled(FOLLOWER) == pod.labeled(LEADER) for pod in pods):
        return "the follower label is not on exactly the pods that do not lead"

    try:
        reached = {database.server_id(address) for _ in range(FOLLOWER_READS)}
        replicas = {database.server_id(pod.address) for pod in pods if not pod.labeled(LEADER)}
    except FAILURES as error:
        return f"a read through the follower Service failed: {error!r}"
    return "" if reached == replicas else "the follower Service does not reach exactly the replicas"


def measure(run: Run, database: Database, group: Workload, name: str) -> Result:
    """Run the operation that a name ends with, while clients write."""
    operation = name.rpartition("/")[2]
    entries, address = max(1, run.options.entries // database.COST), group.address("-leader")
    _fill(database, group, entries)
    key, kept_key, kept = uuid.uuid4().hex, uuid.uuid4().hex, None
    with contextlib.ExitStack() as clients:
        clients.enter_context(other_clients(database, group))
        traffic = clients.enter_context(
            client(functools.partial(database.add, address, key), PER_SECOND / database.COST)
        )
        if run.options.kept_connection and database is replication:
            connection = clients.enter_context(contextlib.closing(Redis(address)))
            kept = clients.enter_context(
                client(functools.partial(connection, "SADD", kept_key), PER_SECOND, serial=True)
            )
        time.sleep(1)
        began = time.time()
        _OPERATIONS[operation][0](group)
        seconds = settle(database, group) - began
    old, acknowledged = _lost(database, group, entries, key, traffic)
    result = Result(name, seconds, traffic, (old, len(acknowledged)))
    result.require(traffic.succeeded, "no write succeeded")
    result.require(not old, "old entries were lost")
    if database.SYNCHRONOUS and operation == "switchover":
        result.require(traffic.longest_gap <= SWITCHOVER_SECONDS, f"no write for more than {SWITCHOVER_SECONDS} s")
    # Redis replicates asynchronously, so a crash can lose its last writes.
    if acknowledged and (database.SYNCHRONOUS or operation != "kill-leader"):
        first, last = (
            f"{datetime.fromtimestamp(timestamp, UTC):%T.%f}" for timestamp in (acknowledged[0], acknowledged[-1])
        )
        result.misses.append(f"acknowledged writes were lost\nThey were acknowledged from {first} to {last}.")
    # This explains a loss that the order of a hand-over cannot prevent.
    if result.misses and any(_KILLED in group.kubectl("logs", pod.name) for pod in group.pods()):
        result.misses.append("a Supervisor killed the service after its shutdown timeout")
    problem = _follower_problem(database, group)
    result.require(not problem, problem)
    if kept:
        lost = old, len(_lost(database, group, entries, kept_key, kept)[1])
        run.record(Result(f"{name} (kept connection)", seconds, kept, lost, judged=False))
    return result


def _scenario(run: Run, kind: str, package: str) -> None:
    storage = ["--storage=1Gi"] if kind.endswith("/statefulset") else []
    database = database_of(package)
    group = run.new(package, "--topology=leader", *database.OPTIONS, *storage)
    database.prepare(group)
    with host_volumes(group, run.scratch, 0o777) if storage else contextlib.nullcontext():
        settle(database, group.start())
        for operation, (_, repeats) in _OPERATIONS.items():
            if run.options.selects(name := f"{kind}/{operation}"):
                for _ in range(run.options.repeats(repeats)):
                    run.record(measure(run, database, group, name))


_PACKAGES = {"redis/deployment": REDIS, "redis/statefulset": REDIS, "redis/reconfigure": RECONFIGURING_REDIS}
_PACKAGES["postgresql/statefulset"] = POSTGRESQL
SCENARIOS = [
    Scenario(
        kind,
        [f"{kind}/{name}" for name in _OPERATIONS],
        functools.partial(_scenario, kind=kind, package=package),
        grouped=package == POSTGRESQL,
    )
    for kind, package in _PACKAGES.items()
]
