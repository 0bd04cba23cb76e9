"""Restart only the Supervisor of a member, and test that every service ends up in the right role.

After SIGHUP, as after a panic, the launcher starts a new Supervisor that adopts the running service. After SIGKILL, it
ends the service and the container (launcher/src/server.rs, `handle_supervisor_exit`).
"""

import contextlib
import dataclasses
import functools
import json
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from testbed.services import containers, nodes
from testbed.services.clients import FAILURES, http_get
from testbed.services.evidence import GATEWAY_PORT, gateway_token
from testbed.services.group import POLL_SECONDS, SWITCHOVER, Group, Setup, with_failure, without_failure
from testbed.services.nodes import CUT, FAILING, SECOND, THIRD
from testbed.services.packages import RECONFIGURING_REDIS, REDIS
from testbed.services.results import Result, report
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Pod, until

SIGNALS = (signal.SIGHUP, signal.SIGHUP, signal.SIGKILL)
LIMIT_SECONDS, CUT_SECONDS = 60, 25
OBSERVE_SECONDS = 15
"""The group is judged no sooner after the signal, so that a late mistake of the controller shows."""

Failover = Callable[[Run, Group, Pod, Future[float]], object]
"""Makes the group replace its leader. The future is done when the Supervisor has been restarted."""


def _switch_over(_: Run, group: Group, leader: Pod, restarted: Future[float]) -> None:
    # The request is repeated, because the controller refuses it for a while after a failed handover.
    while not restarted.done() and group.workload.leader().uid == leader.uid:
        group.workload.patch(leader.path, {"metadata": {"annotations": {SWITCHOVER: "any"}}})
        time.sleep(POLL_SECONDS)


def _cut_off(run: Run, *_: object) -> None:
    with CUT.during(run) as began:
        nodes.sleep_until(began + CUT_SECONDS)


def _election(token: str) -> tuple[str, bool]:
    """Return the local Supervisor's candidate, and whether it has won."""
    (entry,) = json.loads(http_get("127.0.0.1", GATEWAY_PORT, "/butterfly", token))["election"]["list"].values()
    return entry["election"]["member_id"], entry["election"]["status"] == "Finished"


def _restart(pod: Pod, number: signal.Signals) -> float:
    """Signal the Supervisor, wait until it has ended, and return the Unix time of the signal."""
    # A child that is about to run a hook has the same name, but is younger.
    pid, sent = containers.kill(pod, "hab-sup", number)[0], time.time()
    report(f"{pod.raw['metadata']['namespace']}/{pod.name}: {number.name} for the Supervisor")
    until("the Supervisor to end", lambda: not Path(f"/proc/{pid}").exists(), LIMIT_SECONDS)
    return sent


@contextlib.contextmanager
def _restart_in_election(pod: Pod, number: signal.Signals, *, at_result: bool) -> Iterator[Future[float]]:
    """Restart the Supervisor as soon as it knows of a new election, or of its result."""
    token = gateway_token(pod)

    def watch(before: tuple[str, bool]) -> float:
        def is_due() -> bool:
            with contextlib.suppress(*FAILURES, ValueError):  # A member briefly has no election when the term rises.
                return (election := _election(token)) != before and (election[1] or not at_result)
            return False

        until("the election to change", is_due, LIMIT_SECONDS, 0.1)
        return _restart(pod, number)

    with ThreadPoolExecutor(1) as pool:
        with containers.inside(pod):  # No cut separates this thread from the pod.
            restarted = pool.submit(watch, _election(token))
        yield restarted


def _attempt(run: Run, group: Group, result: Result, role: str, failover: Failover | None) -> None:
    """Restart a Supervisor. The signal, the moment, and the follower vary with the number of the try."""
    if failover is _cut_off:
        CUT.prepare(run)
    turn, leader = run.number * run.options.tries + len(run.results), group.workload.leader()
    followers = [pod for pod in group.pods() if pod.uid != leader.uid]
    pod, number = leader if role == "leader" else followers[turn // 2 % 2], SIGNALS[turn % len(SIGNALS)]
    with group.writes(1) as result.traffic:
        if failover:
            with _restart_in_election(pod, number, at_result=turn % 2 == 1) as restarted:
                failover(run, group, leader, restarted)
        began = restarted.result() if failover else _restart(pod, number)
        nodes.sleep_until(began + OBSERVE_SECONDS)
        waited = time.time() - began
        group.judge_recovery(result)
    if result.seconds is not None:
        result.seconds, result.note = waited + result.seconds, f"time: from the signal, at least {OBSERVE_SECONDS} s"
        result.require(result.seconds <= LIMIT_SECONDS, f"the roles were not right within {LIMIT_SECONDS} s")
    if not result.misses:
        # The kubelet would delay the next start of these containers by 20 s and more.
        for crashed in (pod for pod in group.pods() if pod.restarts > 1):
            group.delete_pod(crashed)
            group.settle()


def _scenarios(kind: str, package: str) -> Iterator[Scenario]:
    batch = Batch("restarts of Supervisors")
    rows: list[tuple[str, str, Failover | None]] = [
        ("leader", "leader", None),
        ("follower", "follower", None),
        ("switchover/leader", "leader", _switch_over),
        ("switchover/follower", "follower", _switch_over),
        ("kill-leader/follower", "follower", lambda _run, _group, leader, _restarted: containers.kill(leader)),
    ]
    for name, role, failover in rows:
        attempt = functools.partial(_attempt, role=role, failover=failover)
        yield dataclasses.replace(without_failure(f"supervisor/{kind}/{name}", Setup(package), attempt), batch=batch)
    for role in ("leader", "follower"):
        attempt = functools.partial(_attempt, role=role, failover=_cut_off)
        yield with_failure(f"supervisor/{kind}/cut-off/{role}", Setup(package, (FAILING, SECOND, THIRD)), CUT, attempt)


SCENARIOS = [*_scenarios("reconfigure", RECONFIGURING_REDIS), *_scenarios("deployment", REDIS)]
