"""Stop all programs on the leader's worker, and follow the advice of `status` for a group that then waits."""

import functools
import os
import re
import signal
import time
from dataclasses import replace

from testbed.node.nodes import Worker
from testbed.services import containers, nodes
from testbed.services.availability import PER_SECOND
from testbed.services.clients import Traffic
from testbed.services.group import POLL_SECONDS, Group, with_failure
from testbed.services.hazards.hangs import FENCED_BY_ELECTION, STATUS_SECONDS
from testbed.services.hazards.starvation import DATABASES
from testbed.services.nodes import FAILING, SECOND, THIRD, Failure
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import until

FAILOVER_SECONDS, STALL_SECONDS, LOGS_SECONDS = 60, 15, 5

_WITH_NODE_OFF = re.compile(r"is\s+off,\s+and\s+run:\s+kubectl\s+(delete\s+pod\s+\S+\s+-n\s+\S+(\s+--force)?)")
_FIVE = replace(DATABASES["redis"], layout=(FAILING, FAILING, SECOND, SECOND, THIRD))
_WAITS = replace(FENCED_BY_ELECTION, layout=(FAILING, SECOND, THIRD), ready_command=False)
"""Its readiness probe asks the Supervisor, so Kubernetes has nothing to mark if that has hung before the node fails."""


def _stall_and_die(worker: Worker) -> None:
    worker.stall()
    time.sleep(STALL_SECONDS)
    worker.power_off()


def _bring_back(worker: Worker) -> None:
    (worker.end_stall if worker.running else worker.boot)()


def seconds_until_write(traffic: Traffic, since: float, limit: float, result: Result) -> float:
    """Wait for a write that was not under way at some time, and require it within a limit."""

    def written_at() -> float | None:
        return min((moment for moment in traffic.succeeded.copy().values() if moment > since + 1), default=None)

    seconds = until("a write", written_at, 3 * limit, POLL_SECONDS) - since
    result.require(seconds <= limit, f"no write for more than {limit} s")
    result.note = f"time: until a write; load {os.getloadavg()[0]:.1f}"
    return seconds


def _fail_over(run: Run, group: Group, result: Result, failure: Failure) -> None:
    failure.prepare(run)
    with group.writes(PER_SECOND) as result.traffic:
        with failure.during(run) as began:
            seconds = seconds_until_write(result.traffic, began, FAILOVER_SECONDS, result)
        group.judge_recovery(result)
    result.seconds = seconds


def _follow_advice(run: Run, group: Group, result: Result, failure: Failure, *, hangs_first: bool) -> None:
    """Do what WaitingForLeader says: check whether the kubelet responds, turn the worker off, and delete the pod."""
    leader, worker = group.workload.leader(), nodes.workers(run.product)[FAILING]

    def turn_off() -> float:
        logs = ("logs", leader.name, "-n", run.namespace, "--tail=1", f"--request-timeout={LOGS_SECONDS}s")
        assert run.product.cluster.run_kubectl(*logs).returncode, "the kubelet responds"
        if worker.running:
            worker.power_off()
        return time.time()

    def advice() -> str:
        return run.status().stdout.partition("WaitingForLeader")[2]

    failure.prepare(run)
    with group.writes(PER_SECOND) as result.traffic:
        if hangs_first:
            containers.kill(leader, "hab-sup", signal.SIGSTOP)
            until("the wait", lambda: advice() and not group.workload.leader().ready, STATUS_SECONDS, 5 * POLL_SECONDS)
        with failure.during(run) as began:
            until("the wait", advice, STATUS_SECONDS, 5 * POLL_SECONDS)
            run.save_status(result.operation, began)
            turned_off_at = run.member.together(turn_off)
            found = until("a command", lambda: _WITH_NODE_OFF.search(advice()), STATUS_SECONDS, 3 * POLL_SECONDS)
            run.product.cluster.kubectl(*found[1].split(), "--wait=false")
            seconds = seconds_until_write(result.traffic, turned_off_at, FAILOVER_SECONDS, result)
        group.judge_recovery(result)
    result.seconds = seconds


_STALLS = {
    "dies": Failure("stalls and dies", _stall_and_die, _bring_back),
    "frozen": Failure("frozen", Worker.stall, _bring_back),
}
_ADVISED = {
    "hangs-and-dies": (Failure("dies after a hang", Worker.power_off, _bring_back), True),
    "frozen": (Failure("frozen until it is turned off", Worker.stall, _bring_back), False),
}

SCENARIOS = [
    *(
        with_failure(f"hazards/stalled-node/{name}", _FIVE, failure, functools.partial(_fail_over, failure=failure))
        for name, failure in _STALLS.items()
    ),
    *(
        with_failure(
            f"hazards/stalled-node/advice/{name}",
            _WAITS,
            failure,
            functools.partial(_follow_advice, failure=failure, hangs_first=hangs_first),
        )
        for name, (failure, hangs_first) in _ADVISED.items()
    ),
]
