"""Test that no failure erases the last copy of a group's data."""

import contextlib
import functools
import json
import time

from testbed.services import containers, nodes, replication
from testbed.services.clients import FAILURES, redis
from testbed.services.databases import lost_writes
from testbed.services.evidence import query_gateway
from testbed.services.group import POLL_SECONDS, START_SECONDS, Group, Setup, with_failure, without_failure
from testbed.services.nodes import FAILING, POWER_FAILURE, POWER_OFF, SECOND, THIRD
from testbed.services.packages import (
    NO_SNAPSHOTS,
    POSTGRESQL,
    POSTGRESQL_PORT,
    PUBLIC_REDIS,
    RECONFIGURING_REDIS,
    REDIS,
)
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import LEADER, Pod, until

PER_SECOND = 1
_COPY_DELAY_SECONDS, _LAG_SECONDS = 3600, 3
_UNSYNCED_SECONDS = 2
"""Redis can delay a write to its append-only file for this long (src/aof.c, `flushAppendOnlyFile`)."""


def node_off(run: Run, group: Group, result: Result) -> None:
    POWER_OFF.prepare(run)
    with group.writes(PER_SECOND) as result.traffic:
        with POWER_OFF.during(run) as began:
            nodes.sit_out(run, result.operation, began)
        group.judge_recovery(result)


def _power_failure(run: Run, group: Group, result: Result) -> None:
    POWER_FAILURE.prepare(run)
    with group.writes(5 * PER_SECOND) as result.traffic:
        (key,) = group.clients
        time.sleep(2 * _UNSYNCED_SECONDS)
        with POWER_FAILURE.during(run) as began:
            result.require(result.traffic.succeeded, "no write succeeded, so the test proves nothing")
        group.judge_recovery(result)
    if result.lost:
        lost = lost_writes(group.database, group.workload.leader().address, key, result.traffic)
        result.lost = result.lost[0], len(lost)
        is_recent = all(abs(began - moment) <= _UNSYNCED_SECONDS for moment in lost)
        result.require(is_recent, f"writes were lost that are not within {_UNSYNCED_SECONDS} s of the failure")


def _member_id(pod: Pod) -> str:
    return str(json.loads(query_gateway(pod, "/census"))["local_member_id"])


def _copying(run: Run, group: Group, result: Result) -> None:
    """Replace a follower. The leader delays the copy for the new pod, and the delay ends with the leader's process."""
    leader = group.workload.leader()
    delay = ("repl-diskless-sync", "yes", "repl-diskless-sync-delay", _COPY_DELAY_SECONDS)
    redis(leader.address, "CONFIG", "SET", *delay)
    old = group.pods()
    # Among equals, the highest member id wins an election. Keeping the lowest gives the new pod its best chance.
    group.delete_pod(max((pod for pod in old if not pod.labeled(LEADER)), key=_member_id))

    def waits_for_copy(pod: Pod) -> bool:
        with contextlib.suppress(*FAILURES):
            replicas = replication.info(leader.address, "replication").values()
            return any(f"ip={pod.address}," in replica and "state=wait_bgsave" in replica for replica in replicas)
        return False

    def copies() -> bool:
        return any(waits_for_copy(pod) for pod in group.pods() if pod.uid not in {other.uid for other in old})

    until("the new pod to request its copy", copies, START_SECONDS, POLL_SECONDS)
    node_off(run, group, result)


def _scale_from_one(_: Run, group: Group, result: Result) -> None:
    group.reusable = False  # the next try needs two empty volumes again
    group.scale(0)
    group.scale(3)
    group.judge_recovery(result)


def _scale_with_stale_volume(_: Run, group: Group, result: Result) -> None:
    group.scale(2)
    group.settle()
    group.fill()
    group.scale(0)
    group.scale(3)
    group.judge_recovery(result)


def _kill_process(_: Run, group: Group, result: Result) -> None:
    leader = group.workload.leader()
    with group.writes(PER_SECOND) as result.traffic:
        containers.kill(leader, group.database.PROGRAM)
        group.judge_recovery(result)
    if not result.misses:
        # A second crash in the same pod would count as a crash loop, which is another scenario.
        group.delete_pod(leader)
        group.settle()


def _stop_all(_: Run, group: Group, result: Result) -> None:
    with group.writes(PER_SECOND) as result.traffic:
        group.scale(0)
        group.scale(3)
        group.judge_recovery(result)


def _lagging_follower(_: Run, group: Group, result: Result) -> None:
    """Kill the leader while the follower that has been Ready longest, and still is, lacks the last commits."""
    leader = group.workload.leader()
    lagging = min((pod for pod in group.pods() if pod.uid != leader.uid), key=lambda pod: pod.ready_changed)
    with group.writes(5 * PER_SECOND) as result.traffic:
        with containers.cut_off(lagging, [leader], POSTGRESQL_PORT):
            before = len(result.traffic.succeeded)
            time.sleep(_LAG_SECONDS)
            result.require(len(result.traffic.succeeded) > before + 1, "no follower lagged, so the test proves nothing")
            containers.kill(leader)
            time.sleep(2 * _LAG_SECONDS)  # The kernel would still deliver what the killed leader has sent.
        group.judge_recovery(result)
    result.require(group.workload.leader().uid != lagging.uid, "the lagging follower leads")


_POSTGRESQL = Setup(POSTGRESQL, volumes=True)
_ALL_WORKERS = (FAILING, SECOND, THIRD)
_appendonly = functools.partial(Setup, PUBLIC_REDIS, volumes=True, ready_command=False)
SCENARIOS = [
    with_failure("data/copying", Setup(REDIS, (FAILING, SECOND, THIRD)), POWER_OFF, _copying),
    with_failure("data/leader-and-follower", Setup(REDIS, (FAILING, FAILING, SECOND)), POWER_OFF, node_off),
    with_failure("data/both-followers", Setup(REDIS, (THIRD, FAILING, FAILING)), POWER_OFF, node_off),
    without_failure("data/scale-1-0-3", Setup(REDIS, volumes=True, replicas=1), _scale_from_one),
    without_failure("data/scale-3-2-0-3", Setup(REDIS, volumes=True), _scale_with_stale_volume),
    without_failure("data/killed-process", Setup(RECONFIGURING_REDIS, config=NO_SNAPSHOTS), _kill_process),
    with_failure("data/appendonly/power-failure", _appendonly(_ALL_WORKERS), POWER_FAILURE, _power_failure),
    with_failure("data/appendonly/copying", _appendonly(_ALL_WORKERS), POWER_OFF, _copying),
    with_failure("data/appendonly/leader-and-follower", _appendonly((FAILING, FAILING, SECOND)), POWER_OFF, node_off),
    with_failure("data/appendonly/both-followers", _appendonly((THIRD, FAILING, FAILING)), POWER_OFF, node_off),
    without_failure(
        "data/appendonly/scale-1-0-3", _appendonly(replicas=1, config="min-slaves-to-write = false"), _scale_from_one
    ),
    without_failure("data/appendonly/scale-3-2-0-3", _appendonly(), _scale_with_stale_volume),
    without_failure("data/appendonly/killed-process", _appendonly(), _kill_process),
    with_failure(
        "data/postgresql/power-failure", Setup(POSTGRESQL, _ALL_WORKERS, volumes=True), POWER_FAILURE, _power_failure
    ),
    without_failure("data/postgresql/killed-process", _POSTGRESQL, _kill_process),
    without_failure("data/postgresql/lagging-follower", _POSTGRESQL, _lagging_follower),
    without_failure("data/postgresql/stop-all", _POSTGRESQL, _stop_all),
]
