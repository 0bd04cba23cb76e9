"""Test that databases keep their data, and pause no longer, when the `preStop` hook stops them."""

import functools
import statistics

from testbed.releases import LAST_RELEASE
from testbed.services import operations, postgresql, previous, replication
from testbed.services.clients import redis
from testbed.services.packages import POSTGRESQL, REDIS
from testbed.services.results import Result
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.stopping import GRACE_SECONDS, MAX_DELAY_SECONDS, USERS, enforce, scenario
from testbed.services.workload import Workload, host_volumes, until

SAVE_SECONDS = 15
_POSTGRESQL_OPERATIONS = ("rollout", "switchover", "drain")


def _slow_save(run: Run, name: str, user: str, *, leader: bool) -> Result:
    """Delete the only pod. A leader group is as `new` prints it, and a standalone pod has a longer grace period."""
    workload = run.new(REDIS, "--storage=1Gi", *USERS[user], *(["--topology=leader"] if leader else []))
    workload.spec.update(replicas=1, minReadySeconds=0)
    if not leader:
        workload.spec["template"]["spec"]["terminationGracePeriodSeconds"] = GRACE_SECONDS
    enforce(workload, user)
    with host_volumes(workload, run.scratch, 0o777):
        (old,) = workload.start().pods()
        redis(old.address, "CONFIG", "SET", "rdb-key-save-delay", 1_000_000)  # microseconds for each key
        for key in range(SAVE_SECONDS):
            redis(old.address, "SET", key, "written")
        workload.kubectl("delete", "pod", old.name, "--wait=false")
        (new,) = until("the next pod", lambda: [pod for pod in workload.pods() if pod.ready and pod.uid != old.uid])
        until("Redis to load its data", lambda: replication.info(new.address, "persistence")["loading"] == "0", 30)
        lost = SAVE_SECONDS - redis(new.address, "DBSIZE")
    result = Result(name, lost=(0, lost))
    result.require(not lost, "acknowledged writes were lost")
    return result


def _postgresql_group(run: Run, namespace: str, user: str) -> Workload:
    group = Workload.new(run.product, namespace, POSTGRESQL, "--topology=leader", "--storage=1Gi", *USERS[user])
    postgresql.set_password(group)
    enforce(group, user)
    return group


def _postgresql(run: Run, user: str) -> None:
    """Run each operation in a group of this tree and in one of the previous release, in turns."""
    other_namespace = run.cleanup.enter_context(run.product.cluster.namespace(labels=LABELS))
    groups = [
        _postgresql_group(run, run.namespace, user),
        previous.injected_by_previous(_postgresql_group(run, other_namespace, user)),
    ]
    for group in groups:
        run.cleanup.enter_context(host_volumes(group, run.scratch, 0o777))
        group.apply()
    for group in groups:
        operations.settle(postgresql, group)
    for operation in _POSTGRESQL_OPERATIONS:
        if run.options.selects(name := f"stop/postgresql/{user}/{operation}"):
            measure = functools.partial(operations.measure, run, postgresql, name=name)
            rounds = [list(map(measure, groups)) for _ in range(run.options.repeats(5))]
            results, references = zip(*rounds, strict=True)
            pause, baseline = (
                statistics.median(result.traffic.longest_gap for result in each) for each in (results, references)
            )
            results[-1].note = f"median gap {pause:.1f} s, and {baseline:.1f} s with {LAST_RELEASE}"
            results[-1].require(pause <= baseline + MAX_DELAY_SECONDS, results[-1].note)
            for result in results:
                run.record(result)


SCENARIOS = [
    scenario(operation, user, functools.partial(_slow_save, leader=leader))
    for operation, leader in (("redis", False), ("redis-leader", True))
    for user in USERS
]
SCENARIOS += [
    Scenario(
        f"stop/postgresql/{user}",
        [f"stop/postgresql/{user}/{operation}" for operation in _POSTGRESQL_OPERATIONS],
        functools.partial(_postgresql, user=user),
    )
    for user in USERS
]
