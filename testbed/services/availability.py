"""Measure how long a group accepts no writes after a failure. Its service changes its role without a restart."""

import contextlib
import functools
import signal
import time
from collections.abc import Callable, Iterator

from testbed.services import containers, nodes
from testbed.services.clients import Traffic, client, redis
from testbed.services.databases import other_clients
from testbed.services.group import POLL_SECONDS, Group, Setup, with_failure, without_failure
from testbed.services.nodes import FAILING, SECOND, THIRD, Failure
from testbed.services.packages import FENCED, POSTGRESQL, PUBLIC_REDIS, RECONFIGURING_REDIS, REDIS_SNAPSHOT
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, until

PER_SECOND = 5
FAILOVER_SECONDS, CRASH_LOOP_SECONDS, READ_SECONDS, HUNG_SECONDS = 16, 20, 20, 60
SYNCHRONOUS_FAILOVER_SECONDS = 18
"""The target for PostgreSQL is 0.6 of Patroni's time. Its leader lock expires after 30 s by default."""
RESTART_SECONDS = 4
"""The public Redis has no `reconfigure` hook, so it restarts in its new role."""
KUBELET_SECONDS, PAIR_SECONDS = 10, 20
"""These two limits count from the time at which Kubernetes marks the pod as not Ready."""
MARGIN_SECONDS = 5
"""How long a failure lasts beyond its limit, so that a miss shows."""


def _require_gap(result: Result, limit: float) -> None:
    assert result.traffic is not None
    result.require(result.traffic.longest_gap <= limit, f"no write for more than {limit} s")


def _node_fails(run: Run, group: Group, result: Result, failure: Failure, restart_seconds: float = 0) -> None:
    failure.prepare(run)
    with group.writes(PER_SECOND) as result.traffic:
        with failure.during(run) as began:
            nodes.sit_out(run, result.operation, began)
        group.judge_recovery(result)
    limit = SYNCHRONOUS_FAILOVER_SECONDS if group.database.SYNCHRONOUS else FAILOVER_SECONDS
    _require_gap(result, limit + restart_seconds)


def _direct_writes(group: Group, pod: Pod, clients: contextlib.ExitStack) -> Traffic:
    """Write to a pod from its own network namespace, which no cut separates from it."""
    with containers.inside(pod):
        return clients.enter_context(group.writes(PER_SECOND, "127.0.0.1"))


@contextlib.contextmanager
def one_writer(group: Group, result: Result) -> Iterator[list[float]]:
    """Write to all pods during the block, and require that the leader stops accepting before another pod begins.

    After the block, the yielded list has the times at which other pods have accepted a write.
    """
    leader, successors = group.workload.leader(), list[float]()
    with contextlib.ExitStack() as clients:
        direct = {pod.uid: _direct_writes(group, pod, clients) for pod in group.pods()}
        yield successors
    former = direct.pop(leader.uid).succeeded.values()
    successors += [moment for traffic in direct.values() for moment in traffic.succeeded.values()]
    result.require(former, "the leader accepted no direct write, so the test proves nothing")
    if former and successors:
        overlap = max(former) - min(successors)
        result.note = f"{-overlap:.1f} s from the old leader's last write to the new leader's first"
        result.require(overlap < 0, f"two pods accepted writes\nThe former leader went on for {overlap:.1f} s.")


def _cut_off(run: Run, group: Group, result: Result, failure: Failure) -> None:
    with one_writer(group, result):
        _node_fails(run, group, result, failure)


def _open_switchover(run: Run, group: Group, result: Result) -> None:
    with other_clients(group.database, group.workload), one_writer(group, result):
        run.product.run("switchover", group.workload.reference, "-n", group.workload.namespace)
        group.judge_recovery(result)


def _marked(run: Run, group: Group, result: Result, failure: Failure, limit: float) -> None:
    """Judge the time without a write from the moment at which Kubernetes marks the failing worker's pod."""
    node = nodes.workers(run.product)[FAILING].name

    def marked_at() -> float | None:
        return next((pod.ready_changed for pod in group.pods() if pod.node == node and not pod.ready), None)

    failure.prepare(run)
    with group.writes(PER_SECOND) as result.traffic:
        with failure.during(run) as began:
            nodes.sit_out(run, result.operation, began)
            marked = until("Kubernetes to mark the pod", marked_at, 60, POLL_SECONDS)
            nodes.sleep_until(marked + limit + MARGIN_SECONDS)
        group.judge_recovery(result)
    result.seconds, result.note = result.traffic.longest_gap_since(marked), "time: the gap after the pod is marked"
    result.require(result.seconds <= limit, f"no write for more than {limit} s after the pod was marked")


def _follower_reads(run: Run, group: Group, result: Result, failure: Failure) -> None:
    address = group.workload.address("-followers")
    failure.prepare(run)
    with contextlib.ExitStack() as reads:
        traffic = reads.enter_context(client(lambda _: redis(address, "PING"), PER_SECOND))
        with failure.during(run) as began:
            nodes.sit_out(run, result.operation, began)
            reads.close()
    group.judge_recovery(result)
    result.traffic, result.note = traffic, "time: until the last failed read"
    result.seconds = max((sent for sent, _ in traffic.failed), default=began) - began
    result.require(traffic.failed, "no read failed, so the test proves nothing")
    result.require(result.seconds <= READ_SECONDS, f"reads failed for more than {READ_SECONDS} s")


def _crash_loop(run: Run, group: Group, result: Result) -> None:
    """Damage the leader's snapshot and kill its Redis, which then exits at every start."""
    leader = group.workload.leader()
    with group.writes(PER_SECOND) as result.traffic:
        time.sleep(1)
        began = time.time()
        containers.path(leader, REDIS_SNAPSHOT).write_text("damaged")
        containers.kill(leader, "redis-server")
        nodes.sleep_until(began + CRASH_LOOP_SECONDS + MARGIN_SECONDS)
        run.save_status(result.operation, began)
    _require_gap(result, CRASH_LOOP_SECONDS)
    if result.misses:
        group.reusable = False  # the pod stays, as evidence
    else:
        group.delete_pod(leader)
        group.judge_recovery(result)


def _hung_leader(_: Run, group: Group, result: Result) -> None:
    """Stop all processes of the leader's database, and never continue them."""
    leader = group.workload.leader()
    with group.writes(PER_SECOND) as result.traffic:
        containers.kill(leader, group.database.PROGRAM, signal.SIGSTOP)
        group.judge_recovery(result)
    result.require(group.workload.leader().uid != leader.uid, "the same pod still leads")
    _require_gap(result, HUNG_SECONDS)
    if not result.misses:
        # A member that was replaced for its health does not take over for that reason within an hour.
        group.delete_pod(leader)
        group.settle()


def _scenarios() -> list[Scenario]:
    spread = Setup(RECONFIGURING_REDIS, (FAILING, SECOND, THIRD))
    fenced = Setup(RECONFIGURING_REDIS, spread.layout, FENCED)
    postgresql = Setup(POSTGRESQL, spread.layout, volumes=True)
    pair = functools.partial(_marked, limit=PAIR_SECONDS)
    restarting = functools.partial(_node_fails, restart_seconds=RESTART_SECONDS)
    rows: list[tuple[str, Setup, Failure, Callable[..., None]]] = [
        ("node-dies", spread, nodes.POWER_OFF, _node_fails),
        ("public-redis/node-dies", Setup(PUBLIC_REDIS, spread.layout, volumes=True), nodes.POWER_OFF, restarting),
        ("pair-leader", Setup(RECONFIGURING_REDIS, (FAILING, SECOND)), nodes.POWER_OFF, pair),
        ("pair-follower", Setup(RECONFIGURING_REDIS, (THIRD, FAILING)), nodes.POWER_OFF, pair),
        ("follower-reads", Setup(RECONFIGURING_REDIS, (SECOND, THIRD, FAILING)), nodes.POWER_OFF, _follower_reads),
        ("cut-off", fenced, nodes.CUT, _cut_off),
        ("kubelet-hangs", spread, nodes.KUBELET_HANGS, functools.partial(_marked, limit=KUBELET_SECONDS)),
        ("controller/node-dies", spread, nodes.POWER_OFF_WITH_CONTROLLER, _node_fails),
        ("controller/cut-off", fenced, nodes.CUT_WITH_CONTROLLER, _cut_off),
        ("postgresql/node-dies", postgresql, nodes.POWER_OFF, _node_fails),
        ("postgresql/cut-off", postgresql, nodes.CUT, _cut_off),
    ]
    return [
        *(
            with_failure(f"availability/{name}", setup, failure, functools.partial(attempt, failure=failure))
            for name, setup, failure, attempt in rows
        ),
        without_failure("availability/crash-loop", Setup(RECONFIGURING_REDIS), _crash_loop),
        without_failure("availability/postgresql/direct-clients", Setup(POSTGRESQL, volumes=True), _open_switchover),
        without_failure("availability/postgresql/hung-leader", Setup(POSTGRESQL, volumes=True), _hung_leader),
    ]


SCENARIOS = _scenarios()
