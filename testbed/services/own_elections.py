"""Repeat the shortest histories in which members lose data by an election of their own. No controller runs in them."""

import contextlib
import functools
import time
import uuid
from collections.abc import Callable
from dataclasses import replace

from testbed.services import containers
from testbed.services.databases import lost_writes
from testbed.services.group import ENTRIES, Group, Setup, with_failure
from testbed.services.nodes import CUT, FAILING, POWER_OFF, SECOND, THIRD, Failure
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS
from testbed.services.results import Result
from testbed.services.saved_state import without_controllers
from testbed.services.scenario import Run, Scenario

NOTICE_SECONDS = 25
"""The members have confirmed a failure after this time, and have begun an election if the leader has failed."""
REPLICATION_SECONDS, ELECTION_SECONDS = 3, 50


def _judge(group: Group, result: Result, *, may_lose_entries: bool = False) -> None:
    group.judge_recovery(result, may_lose_entries=may_lose_entries)
    events = group.workload.kubectl("get", "events")
    reported = [f"{code} was reported" for code in ("DataLost", "DataNotVerified") if code in events]
    result.note = ", ".join(reported)
    group.reusable = False  # The order in which its members have started is no longer random.


def _stale_follower(run: Run, group: Group, result: Result, *, failure: Failure, delay: float = 0) -> None:
    """Let a follower miss entries, and kill the leader. The follower's node is back `delay` seconds later."""
    leader, key = group.workload.leader(), uuid.uuid4().hex
    failure.prepare(run)
    with without_controllers(run), failure.during(run):
        time.sleep(NOTICE_SECONDS)
        group.database.write_entries(leader.address, key, ENTRIES)
        group.keys.append(key)
        time.sleep(REPLICATION_SECONDS)
        containers.kill(leader)
        time.sleep(delay)
    loses_election = failure.begin is POWER_OFF.begin and not delay
    _judge(group, result, may_lose_entries=not (loses_election or group.database.SYNCHRONOUS))


def _returning_leader(run: Run, group: Group, result: Result, *, failure: Failure) -> None:
    """Cut the leader off until the followers have restarted and elected. Each of them has a client of its own."""
    leader = group.workload.leader()
    followers = [pod for pod in group.pods() if pod.uid != leader.uid]
    failure.prepare(run)
    with contextlib.ExitStack() as clients:
        for pod in followers:
            clients.enter_context(group.writes(1, pod.address))
        direct, group.clients = group.clients, {}
        result.traffic = clients.enter_context(group.writes(1, group.workload.address("-leader")))
        with without_controllers(run), failure.during(run):
            time.sleep(NOTICE_SECONDS)
            for pod in followers:
                containers.kill(pod)
            time.sleep(ELECTION_SECONDS)
    _judge(group, result)
    address = group.workload.leader().address
    lost = sum(len(lost_writes(group.database, address, *writes)) for writes in direct.items())
    total = sum(len(traffic.succeeded) for traffic in direct.values())
    result.require(total, "no direct commit succeeded, so the test proves nothing")
    result.require(not lost, f"{lost} of {total} direct commits were lost")
    has_won = "have a later history" in group.workload.kubectl("logs", leader.name)
    outcome = f"{total} direct commits, the returning leader {'won' if has_won else 'lost'} the election"
    result.note = ", ".join(filter(None, (outcome, result.note)))


def _scenario(name: str, setup: Setup, failure: Failure, attempt: Callable[..., None], **arguments: float) -> Scenario:
    """Return a scenario that shares its failure only with those of the same history."""
    failure = replace(failure, name=f"{failure.name} for {name.partition('/')[2]}")
    attempt = functools.partial(attempt, failure=failure, **arguments)
    return with_failure(f"data/own-election/{name}", setup, failure, attempt)


_SETUPS = {
    "redis": Setup(PUBLIC_REDIS, (SECOND, FAILING, THIRD), volumes=True, ready_command=False),
    "postgresql": Setup(POSTGRESQL, (SECOND, FAILING, THIRD), volumes=True),
}
_LEADER_ALONE = {"postgresql": (FAILING, SECOND, THIRD), "postgresql-five": (FAILING, SECOND, SECOND, THIRD, THIRD)}
_STALE_FOLLOWERS = ("early-reboot", POWER_OFF, 0), ("late-reboot", POWER_OFF, NOTICE_SECONDS), ("partition", CUT, 0)
SCENARIOS = [
    *(
        _scenario(f"{kind}/{case}", setup, failure, _stale_follower, delay=delay)
        for kind, setup in _SETUPS.items()
        for case, failure, delay in _STALE_FOLLOWERS
    ),
    *(
        _scenario(f"{kind}/returning-leader", Setup(POSTGRESQL, layout, volumes=True), CUT, _returning_leader)
        for kind, layout in _LEADER_ALONE.items()
    ),
]
