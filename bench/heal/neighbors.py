"""Measure how much a namespace that creates many rings delays another one (part h)."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from uuid import uuid4

from bench.errors import BenchError
from bench.report import Section, at_most
from testbed.controlplane.progress import Progress
from testbed.rings.installation import Installation, bare_pod, deployment
from testbed.rings.observing import admin_request, get_object, leading
from testbed.rings.simulated import simulated
from testbed.rings.trials import Ring, wait
from webhook.inject.membership import LEADER_LABEL

RINGS = 300
_CLIENTS, _MEMBERS = 8, 3
_MAX_LEADER_DELAY_SECONDS, _MAX_KEY_SECONDS = 1.0, 2.0

_LEADER, _KEY = "leader deleted: until another pod is labeled", "first pod of a new ring: until its key exists"
_NOTES = (
    "The API server, the webhook, and the controller are real. The kubelets and Supervisors are simulated.",
    f"The neighbor creates one pod for each ring, with {_CLIENTS} clients. No node runs these pods.",
    "Both measurements begin when two thirds of the neighbor's pods exist. Rounds with and without it alternate.",
)


def measure(rounds: int, directory: Path) -> Section:
    """Measure each figure `rounds` times with and without the neighbor. `directory` must be empty."""
    seconds: dict[tuple[str, int], list[float]] = {}
    with contextlib.ExitStack() as stack:
        rings, nodes = stack.enter_context(simulated(directory))
        progress = stack.enter_context(Progress("a busy neighbor"))
        stack.enter_context(leading(rings, "--gossip=managed"))
        group = Ring(rings, nodes, stack.enter_context(rings.namespace()), "redis")
        manifest = deployment(group.namespace, group.name, _MEMBERS, ring=group.name, topology="leader")
        manifest["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 30  # A leader needs it to hand over.
        rings.cluster.apply(json.dumps(manifest))
        for count in (0, RINGS) * rounds:
            progress.tick()
            _settle(group)
            with _neighbor(rings, count), ThreadPoolExecutor(2) as pool:
                futures = {_LEADER: pool.submit(_replace_leader, group), _KEY: pool.submit(_create_ring, group)}
                for name, future in futures.items():
                    seconds.setdefault((name, count), []).append(future.result())
    return _section(seconds)


def _settle(group: Ring) -> None:
    outcome = group.settle(_MEMBERS)
    if not outcome.healed:
        raise BenchError(f"the group did not come up: {'; '.join(outcome.problems)}")
    time.sleep(10)  # The controller finishes with the last round, and sees that every member has the data.


@contextlib.contextmanager
def _neighbor(rings: Installation, count: int) -> Iterator[None]:
    """Create rings in another namespace, and yield before the last ones exist. Afterwards, wait for their keys."""
    namespace = f"neighbor-{uuid4().hex[:8]}"
    metadata = {"name": namespace, "labels": {"habitat.sh/injection": "enabled"}}
    admin_request(rings, "POST", "/api/v1/namespaces", {"metadata": metadata}, expected=201)
    rings.wait("its account", lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/serviceaccounts/default"))
    with ThreadPoolExecutor(_CLIENTS) as pool:
        creations = [pool.submit(_create_pod, rings, namespace, f"ring-{n}") for n in range(count)]
        for creation in creations[: count * 2 // 3]:
            creation.result()
        yield
    for creation in creations:
        _seconds_until("a key of the neighbor", creation.result())


def _create_pod(rings: Installation, namespace: str, ring: str) -> Callable[[], object]:
    """Create the first pod of a ring, and return a function that gets the ring's key."""
    pod = bare_pod(ring, ring=ring)
    pod["spec"]["schedulerName"] = "none"
    admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", pod, expected=201)
    return lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/habitat-ring-{ring}-key")


def _create_ring(group: Ring) -> float:
    return _seconds_until("a key", _create_pod(group.rings, group.namespace, f"new-{uuid4().hex[:8]}"))


def _replace_leader(group: Ring) -> float:
    def leaders() -> list[str]:
        return [pod["metadata"]["name"] for pod in group.rings.pods(group.namespace, f"{LEADER_LABEL}=true")]

    (leader,) = leaders()
    admin_request(group.rings, "DELETE", f"/api/v1/namespaces/{group.namespace}/pods/{leader}", expected=200)
    return _seconds_until("a new leader", leaders)


def _seconds_until(what: str, attempt: Callable[[], object]) -> float:
    outcome = wait(lambda: [] if attempt() else [what])
    if not outcome.healed:
        raise BenchError(f"timed out waiting for {what}")
    return outcome.seconds


def _section(seconds: dict[tuple[str, int], list[float]]) -> Section:
    columns = ("trial", "alone: median s", "worst s", f"beside {RINGS} new rings: median s", "worst s")
    section = Section("h", "what a busy namespace costs another", columns, text_columns=1, notes=list(_NOTES))
    delay = median(seconds[_LEADER, RINGS]) - median(seconds[_LEADER, 0])
    verdicts = {
        _LEADER: at_most("delay of a new leader", delay, _MAX_LEADER_DELAY_SECONDS, " s", "later than alone"),
        _KEY: at_most("key of a new ring", max(seconds[_KEY, RINGS]), _MAX_KEY_SECONDS, " s"),
    }
    for name, verdict in verdicts.items():
        alone, beside = seconds[name, 0], seconds[name, RINGS]
        cells = [f"{figure(times):.1f}" for times in (alone, beside) for figure in (median, max)]
        section.add([name, *cells], [verdict], {"trial": name, "alone": alone, "beside": beside})
    return section
