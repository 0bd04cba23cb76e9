"""Test that a ring heals after its leader was cut off from the other members."""

import json
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from testbed.services.clients import FAILURES
from testbed.services.containers import cut_off
from testbed.services.evidence import query_gateway
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import POLL_SECONDS, Pod, Workload

CUTS, ROLLOUTS = 30, 2
CUT_SECONDS, HEAL_SECONDS = 30, 15
OBSERVE_SECONDS = 70
STABLE_SECONDS = 3


def agreed_leader(pods: Sequence[Pod]) -> Pod | None:
    """Query every Supervisor. Return the leader if all name the same one, and all know that all are alive."""
    try:
        censuses = [json.loads(query_gateway(pod, "/census")) for pod in pods]
    except (*FAILURES, ValueError):
        return None
    members = {census["local_member_id"]: pod for census, pod in zip(censuses, pods, strict=True)}
    leaders = set()
    for census in censuses:
        groups = census["census_groups"].values()
        alive = {key: member for group in groups for key, member in group["population"].items() if member["alive"]}
        if not members.keys() <= alive.keys() or any(
            group["election_status"] != "ElectionFinished" for group in groups
        ):
            return None
        leaders.add(tuple(key for key, member in alive.items() if member["leader"]))
    match list(leaders):
        case [(leader,)]:
            return members.get(leader)
        case _:
            return None


def agreement(pods: Sequence[Pod]) -> tuple[Pod, float] | None:
    """Wait for an agreement that lasts STABLE_SECONDS. Return the leader, and the seconds until it began."""
    began = since = time.monotonic()
    last = None
    while since - began < OBSERVE_SECONDS:
        leader = agreed_leader(pods)
        if leader is None or leader is not last:
            last, since = leader, time.monotonic()
        elif time.monotonic() - since >= STABLE_SECONDS:
            return leader, since - began
        time.sleep(2 * POLL_SECONDS)
    return None


def _ring(run: Run, group: Workload, cuts: int) -> None:
    """Cut off the current leader again as soon as the ring has healed."""
    group.start()
    for _ in range(ROLLOUTS):
        group.restart()
    agreed = None
    for _ in range(cuts):
        pods = group.pods()
        agreed = agreed or agreement(pods)
        assert agreed, f"the members of {group.name} do not agree on a leader before the cut"
        leader = agreed[0]
        with cut_off(leader, [pod for pod in pods if pod.uid != leader.uid]):
            time.sleep(CUT_SECONDS)
            effective = agreed_leader(pods) is None
        agreed = agreement(pods)
        result = Result("cuts", agreed[1] if agreed else None, note="time until all members agree")
        result.require(effective, f"the members of {group.name} did not notice the cut")
        result.require(agreed, f"{group.name} did not heal in {OBSERVE_SECONDS} s")
        result.require(not agreed or agreed[1] <= HEAL_SECONDS, f"{group.name} took more than {HEAL_SECONDS} s")
        run.record(result)
        if not agreed:
            group.restart()


def _scenario(run: Run) -> None:
    cuts = run.options.repeats(CUTS)
    # Each ring gets at least two cuts in a row.
    rings = max(1, min(run.options.rings, cuts // 2))
    with ThreadPoolExecutor(rings) as pool:
        futures = []
        for number in range(rings):
            group = run.new(WEB["healthy"], "--topology=leader", f"--name=ring-{number}")
            group.annotations["habitat.sh/ring"] = group.name
            group.spec["minReadySeconds"] = 0  # shortens the rollouts, which only prepare the ring
            futures.append(pool.submit(_ring, run, group, len(range(number, cuts, rings))))
        for future in futures:
            future.result()


SCENARIOS = [Scenario("cuts", ["cuts"], _scenario)]
