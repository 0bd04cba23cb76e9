"""Test that a member whose container restarts does not erase newer data, with and without controllers."""

import contextlib
import functools
import signal
import time
from collections.abc import Iterator

from testbed.services import containers, nodes, replication
from testbed.services.clients import redis
from testbed.services.group import POLL_SECONDS, START_SECONDS, Group, Setup, repeat
from testbed.services.packages import POSTGRESQL, REDIS
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until

CONTROL = "data/restart/no-controller/control"
FROZEN_SECONDS = 18
NO_CONTROLLER_SECONDS = 60
"""The members need most of this time for an election if their ring has 30 former members."""


def _wait_until_saved(pod: Pod) -> None:
    """Wait until a Supervisor has saved the rumors that it has now."""
    folder, now = containers.path(pod, "/hab/sup/default/data"), time.time()
    if folder.is_symlink():
        folder = containers.path(pod, str(folder.readlink()))
    until("saved rumors", lambda: any(file.stat().st_mtime > now for file in folder.glob("*.rst")), 90, POLL_SECONDS)


@contextlib.contextmanager
def _frozen(pod: Pod) -> Iterator[None]:
    containers.kill(pod, number=signal.SIGSTOP)
    try:
        yield
        time.sleep(FROZEN_SECONDS)
    finally:
        with contextlib.suppress(AssertionError):  # The kubelet has ended the container.
            containers.kill(pod, number=signal.SIGCONT)


@contextlib.contextmanager
def without_controllers(run: Run) -> Iterator[None]:
    with nodes.without_controllers(run):
        yield
        time.sleep(NO_CONTROLLER_SECONDS)


def kill_member(run: Run, group: Group, result: Result, *, case: str, controllers: bool) -> None:
    """Kill a member that has saved its election, and whose snapshot lacks half of the entries."""
    leader = group.workload.leader()
    follower = next(pod for pod in group.pods() if pod.uid != leader.uid)
    killed = follower if case == "follower" else leader
    if group.database is replication:
        redis(killed.address, "SAVE")
    group.fill()
    _wait_until_saved(killed)

    def has_restarted() -> bool:
        return any(pod.uid == killed.uid and pod.restarts > killed.restarts for pod in group.pods())

    with group.writes(1, group.workload.address("-leader")) as result.traffic:
        with (
            contextlib.nullcontext() if controllers else without_controllers(run),
            _frozen(follower) if case == "frozen-follower" else contextlib.nullcontext(),
        ):
            containers.kill(killed)
        until("the next container", has_restarted, START_SECONDS, POLL_SECONDS)
        group.judge_recovery(result)
    events = group.workload.kubectl("get", "events")
    reported = [code for code in ("DataLost", "DataNotVerified") if code in events]
    if result.lost and any(result.lost):
        result.require(reported, "no Event reports the loss")
    elif result.lost:
        result.require("DataLost" not in reported, "an Event reports a loss, although there was none")
    result.note = f"{reported[0]} was reported" if reported else ""
    group.reusable = not (result.misses or "DataLost" in reported)
    # The kubelet would delay the next start of these containers, which hides the fault.
    for restarted in (pod for pod in group.pods() if pod.restarts and group.reusable):
        group.delete_pod(restarted)
        group.settle()


def _control(run: Run, group: Group, result: Result) -> None:
    """Let a leader erase data, which must be reported. The control shows that the other tries can fail."""
    kill_member(run, group, result, case="followers-up", controllers=False)
    result.misses = [miss for miss in result.misses if miss != "old entries were lost"]
    result.require(result.lost and result.lost[0], "the control has lost nothing")


def _scenarios(kind: str, setup: Setup) -> Iterator[Scenario]:
    for prefix, controllers in (("", True), ("no-controller/", False)):
        for case in ("followers-up", "frozen-follower", "follower"):
            name = f"data/restart/{prefix}{kind}/{case}"
            attempt = functools.partial(kill_member, case=case, controllers=controllers)
            run = functools.partial(repeat, name=name, setup=setup, attempt=attempt, in_step=not controllers)
            yield Scenario(name, [name], run, batch=Batch(f"{prefix}restarts of leaders"), grouped=True)


SCENARIOS = [
    *_scenarios("redis", Setup(REDIS, read_only=True)),
    *_scenarios("writable-redis", Setup(REDIS)),
    *_scenarios("postgresql", Setup(POSTGRESQL, volumes=True, read_only=True)),
    Scenario(
        CONTROL,
        [CONTROL],
        lambda run: repeat(run, CONTROL, Setup(REDIS, read_only=True, has_launch_script=False), _control),
        batch=Batch("no-controller/restarts of leaders"),
    ),
]
