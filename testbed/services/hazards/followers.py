"""Remove the leader of a group whose followers have never been Ready, because they still copy or are passive."""

import functools
import time
import uuid
from collections.abc import Callable, Mapping

from testbed.services import containers, replication
from testbed.services.clients import Traffic, client, http_get, redis
from testbed.services.group import ENTRIES, POLL_SECONDS, START_SECONDS, Group
from testbed.services.hazards.events import print_events
from testbed.services.nodes import sleep_until
from testbed.services.packages import HTTP_PORT, REDIS, SCHEDULER
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import LEADER, REPLICAS, Pod, Workload, host_volumes, until

COPY_SECONDS, FAILURE_SECONDS = 90, 35
PASSIVE_GAP_SECONDS = 20
_PROBE = f"wget -q -O /dev/null http://127.0.0.1:{HTTP_PORT}/"

Removal = Callable[[Workload, Pod], object]
_REMOVALS: Mapping[str, Removal] = {
    "delete": lambda workload, leader: workload.product.cluster.administer("DELETE", leader.path),
    "kill": lambda _, leader: containers.kill(leader),
}


def _ready_leader(workload: Workload) -> Pod:
    """Wait until all containers run and the leader is Ready, and return the leader."""

    def find() -> Pod | None:
        pods = workload.pods()
        if ["running" in pod.container.get("state", {}) and not pod.terminating for pod in pods] != [True] * REPLICAS:
            return None
        return next((pod for pod in pods if pod.labeled(LEADER) and pod.ready), None)

    return until("a Ready leader", find, START_SECONDS, POLL_SECONDS)


def _wait_until_served_again(traffic: Traffic, since: float) -> None:
    def serves() -> bool:
        last_failure = max((moment for moment, _ in traffic.failed), default=0.0)
        return since < last_failure < max(traffic.succeeded.copy().values(), default=0.0) - replication.STABLE_SECONDS

    until("requests to fail, and then to succeed again", serves, START_SECONDS, POLL_SECONDS)


def _first_copy(run: Run, remove: Removal) -> None:
    options = ("--topology=leader", "--storage=1Gi", f"--config=copy_delay = {COPY_SECONDS}", *replication.OPTIONS)
    workload = run.new(REDIS, *options)
    workload.annotations["habitat.sh/checks-replication"] = "true"
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    workload.apply()
    leader, key = _ready_leader(workload), uuid.uuid4().hex
    group, result = Group(workload, (), REPLICAS, replication), Result(run.scenario.name)
    replication.write_entries(leader.address, key, ENTRIES)
    redis(leader.address, "SAVE")
    with group.writes(2) as result.traffic:
        sleep_until(leader.ready_changed + FAILURE_SECONDS)
        followers = [pod for pod in group.pods() if pod.uid != leader.uid]
        assert not any(replication.count_entries(pod.address, key) for pod in followers), "a follower has its copy"
        began = time.time()
        remove(workload, leader)
        _wait_until_served_again(result.traffic, began - 1)
        result.seconds = group.settle(COPY_SECONDS + START_SECONDS) - began
    result.lost = max(ENTRIES - replication.count_entries(pod.address, key) for pod in group.pods()), None
    result.require(not result.lost[0], "old entries were lost")
    result.require("DataLost" not in print_events(run), "an Event reports a loss")
    result.note = "time: until all members have the data"
    run.record(result)


def _passive(run: Run, remove: Removal) -> None:
    workload = run.new(SCHEDULER, "--topology=leader", f"--ready-command={_PROBE}")
    del workload.annotations["habitat.sh/checks-replication"]
    workload.mark_restored().apply()
    address = workload.address("-leader")
    for _ in range(run.options.tries):
        leader, result = _ready_leader(workload), Result(run.scenario.name)
        time.sleep(FAILURE_SECONDS)
        with client(lambda _: http_get(address, HTTP_PORT), 5) as result.traffic:
            time.sleep(1)
            result.require(result.traffic.succeeded, "no request succeeded, so the test proves nothing")
            began = time.time()
            remove(workload, leader)
            _wait_until_served_again(result.traffic, began - 1)
        result.require(workload.leader().uid != leader.uid, "the same pod still leads")
        result.require(result.traffic.longest_gap <= PASSIVE_GAP_SECONDS, f"the gap exceeds {PASSIVE_GAP_SECONDS} s")
        run.record(result)


SCENARIOS = [
    Scenario(f"hazards/{kind}/{way}", [f"hazards/{kind}/{way}"], functools.partial(scenario, remove=remove))
    for kind, scenario in (("first-copy", _first_copy), ("passive", _passive))
    for way, remove in _REMOVALS.items()
]
