"""Test that the followers of PostgreSQL fence their leader. Each pod has a client of its own."""

import contextlib
import functools
import signal
import time
from collections.abc import Callable, Iterator

from testbed.services import containers, nodes
from testbed.services.availability import PER_SECOND, one_writer
from testbed.services.group import POLL_SECONDS, RECOVERY_SECONDS, Group, Setup, with_failure, without_failure
from testbed.services.nodes import FAILING, SECOND, THIRD, TWO_WORKERS_OFF
from testbed.services.packages import POSTGRESQL, POSTGRESQL_PORT
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import Pod, until

FAULT_SECONDS, RETURN_SECONDS, LAG_SECONDS = 25, 60, 2

Fault = Callable[[Group, Pod], contextlib.AbstractContextManager[None]]


def _cut_from_controllers(group: Group, leader: Pod) -> contextlib.AbstractContextManager[None]:
    return containers.cut_off(leader, nodes.controllers(group.workload.product))


def _cut_from_follower(group: Group, leader: Pod) -> contextlib.AbstractContextManager[None]:
    return containers.cut_off(leader, [pod for pod in group.pods() if pod.uid != leader.uid][:1])


@contextlib.contextmanager
def _cut_from_ring(group: Group, leader: Pod) -> Iterator[None]:
    """Cut the leader off from all other pods of its namespace, at least until one of them is promoted."""
    pods = map(Pod, group.workload.product.cluster.get("pods", "-n", group.workload.namespace)["items"])
    followers = [pod.address for pod in group.pods() if pod.uid != leader.uid]
    with containers.cut_off(leader, [pod for pod in pods if pod.uid != leader.uid]):
        yield
        until("a promotion", lambda: any(map(group.database.is_master, followers)), RETURN_SECONDS, POLL_SECONDS)


@contextlib.contextmanager
def _frozen(_: Group, leader: Pod) -> Iterator[None]:
    containers.kill(leader, number=signal.SIGSTOP)
    try:
        yield
    finally:
        containers.kill(leader, number=signal.SIGCONT)


def _disturb(_: Run, group: Group, result: Result, fault: Fault, *, must_stay: bool) -> None:
    leader = group.workload.leader()
    with one_writer(group, result), group.writes(PER_SECOND) as result.traffic:
        with fault(group, leader):
            time.sleep(FAULT_SECONDS)
        group.judge_recovery(result)
    has_stayed = group.workload.leader().uid == leader.uid
    result.require(has_stayed == must_stay, "the leader has changed" if must_stay else "the same pod still leads")


def _follower_returns(run: Run, group: Group, result: Result) -> None:
    """Power off the workers of the leader and of the only follower with the last commits, and boot the second one."""
    _, second, third = nodes.workers(run.product)
    leader, lagging = group.workload.leader(), next(pod for pod in group.pods() if pod.node == third.name)
    TWO_WORKERS_OFF.prepare(run)
    with group.writes(PER_SECOND) as traffic, contextlib.ExitStack() as lag:
        result.traffic, result.note = traffic, "time: from the boot of the follower's worker to the next commit"
        lag.enter_context(containers.cut_off(lagging, [leader], POSTGRESQL_PORT))
        time.sleep(LAG_SECONDS)
        with TWO_WORKERS_OFF.during(run) as began:
            lag.close()
            nodes.sit_out(run, result.operation, began)
            booted = time.time()
            run.member.together(second.boot)
            until("a commit", lambda: max(traffic.succeeded.copy().values()) > booted, RECOVERY_SECONDS, POLL_SECONDS)
        group.judge_recovery(result)
    result.seconds = traffic.longest_gap_since(booted)
    result.require(result.seconds <= RETURN_SECONDS, f"no commit for more than {RETURN_SECONDS} s after the boot")


def _forced(run: Run, group: Group, result: Result) -> None:
    """Force the last member to lead while the other two are off. It has all entries, which it cannot prove."""
    _, second, third = nodes.workers(run.product)
    workload, last = group.workload, next(pod for pod in group.pods() if pod.node == third.name)
    TWO_WORKERS_OFF.prepare(run)
    with TWO_WORKERS_OFF.during(run) as began:
        nodes.sleep_until(began + FAULT_SECONDS)
        result.require(not group.database.is_master(last.address), "it was promoted without force")
        run.product.run("switchover", workload.reference, "-n", workload.namespace, "--to", last.name, "--force")
        until("the promotion", lambda: group.database.is_master(last.address), RECOVERY_SECONDS, POLL_SECONDS)
        run.member.together(second.boot)
    group.judge_recovery(result)


_SPREAD = Setup(POSTGRESQL, (FAILING, SECOND, THIRD), volumes=True)
_FAULTS: list[tuple[str, Fault, bool]] = [
    ("cut-from-controllers", _cut_from_controllers, True),
    ("cut-from-follower", _cut_from_follower, True),
    ("frozen", _frozen, False),
]
SCENARIOS = [
    *(
        without_failure(
            f"availability/postgresql/{name}",
            Setup(POSTGRESQL, volumes=True),
            functools.partial(_disturb, fault=fault, must_stay=must_stay),
        )
        for name, fault, must_stay in _FAULTS
    ),
    without_failure(
        "availability/postgresql/cut-from-ring",
        Setup(POSTGRESQL, volumes=True, application_pods=6),
        functools.partial(_disturb, fault=_cut_from_ring, must_stay=False),
    ),
    with_failure("availability/postgresql/follower-returns", _SPREAD, TWO_WORKERS_OFF, _follower_returns),
    with_failure("availability/postgresql/forced", _SPREAD, TWO_WORKERS_OFF, _forced),
]
