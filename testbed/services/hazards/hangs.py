"""Stop the Supervisor of a leader for good, while its service runs on. Each pod has a client of its own."""

import functools
import re
import signal
import time
from collections.abc import Callable
from dataclasses import replace

from testbed.services import containers
from testbed.services.availability import PER_SECOND, one_writer
from testbed.services.group import POLL_SECONDS, Group, Setup
from testbed.services.hazards.starvation import DATABASES, judge_events, start_group
from testbed.services.nodes import sleep_until
from testbed.services.packages import FENCED, RECONFIGURING_REDIS
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until

RESTART_SECONDS = (240, 420)
"""The earliest and the latest restart of a container whose Supervisor hangs."""
STATUS_SECONDS = 60
_DELETION = re.compile(r"kubectl\s+(delete\s+pod\s+\S+\s+-n\s+[\w-]+)")
FENCED_BY_ELECTION = Setup(RECONFIGURING_REDIS, config=FENCED, volumes=True)
_GROUPS = {
    "open": (DATABASES["redis"], "open"),
    "closed": (DATABASES["redis"], "closed"),
    "five": (replace(DATABASES["redis"], volumes=False, replicas=5), "closed"),
    "postgresql": (DATABASES["postgresql"], "closed"),
    "election": (FENCED_BY_ELECTION, "open"),
}


def _has_restarted(group: Group, leader: Pod) -> bool:
    return any(pod.uid == leader.uid and pod.restarts > leader.restarts for pod in group.pods())


def _hung_supervisor(run: Run, setup: Setup, gateway: str) -> None:
    group, result = start_group(run, setup, gateway), Result(run.scenario.name)
    leader, (earliest, latest) = group.workload.leader(), RESTART_SECONDS
    address = group.workload.address("-leader")
    run.member.together(lambda: None)
    with one_writer(group, result) as successor_writes, group.writes(PER_SECOND, address) as result.traffic:
        time.sleep(2)
        containers.kill(leader, "hab-sup", signal.SIGSTOP)
        began = time.time()
        sleep_until(began + STATUS_SECONDS)
        run.save_status(run.scenario.name, began)
        until("the liveness probe to restart it", lambda: _has_restarted(group, leader), latest, 2 * POLL_SECONDS)
        seconds = time.time() - began
        group.judge_recovery(result)
    judge_events(run, result)
    result.seconds = min(successor_writes, default=began) - began
    result.note = f"time: until another pod writes; next container after {seconds:.0f} s; {result.note}"
    result.require(seconds >= earliest, f"the container was restarted within {earliest} s")
    run.record(result)


def _follow_advice(run: Run) -> None:
    """End the wait for a leader that is fenced only by its election, with the command that `status` prints."""
    group, result = start_group(run, FENCED_BY_ELECTION, "open"), Result(run.scenario.name)
    leader, address = group.workload.leader(), group.workload.address("-leader")
    with one_writer(group, result) as successor_writes, group.writes(PER_SECOND, address) as result.traffic:
        time.sleep(2)
        containers.kill(leader, "hab-sup", signal.SIGSTOP)
        advice = until("a command", lambda: _DELETION.search(run.status().stdout), STATUS_SECONDS, 5 * POLL_SECONDS)
        began = time.time()
        run.product.cluster.kubectl(*advice[1].split())
        group.judge_recovery(result)
    result.seconds = min(successor_writes, default=began) - began
    result.note = f"time: from the command until another pod writes; {result.note}"
    run.record(result)


def _scenario(kind: str, function: Callable[[Run], None]) -> Scenario:
    name = f"hazards/hung-supervisor/{kind}"
    return Scenario(name, [name], function, batch=Batch("hung Supervisors") if kind in _GROUPS else None)


SCENARIOS = [
    *(
        _scenario(kind, functools.partial(_hung_supervisor, setup=setup, gateway=gateway))
        for kind, (setup, gateway) in _GROUPS.items()
    ),
    _scenario("advice", _follow_advice),
]
