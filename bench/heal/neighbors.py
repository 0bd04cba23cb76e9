"""Measure how much a namespace that creates many rings delays another one (part h)."""

import contextlib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from uuid import uuid4

from bench.heal.failover import leader_group, replace_leader, seconds_until, settle
from bench.report import Section, at_most
from testbed.controlplane.progress import Progress
from testbed.rings.installation import Installation, bare_pod
from testbed.rings.observing import admin_request, get_object, leading
from testbed.rings.simulated import simulated
from testbed.rings.trials import Ring

RINGS = 300
_CLIENTS = 8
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
        group = stack.enter_context(leader_group(rings, nodes))
        for count in (0, RINGS) * rounds:
            progress.tick()
            settle(group)
            with _neighbor(rings, count), ThreadPoolExecutor(2) as pool:
                futures = {_LEADER: pool.submit(replace_leader, group), _KEY: pool.submit(_create_ring, group)}
                for name, future in futures.items():
                    seconds.setdefault((name, count), []).append(future.result())
    return _section(seconds)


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
        seconds_until("a key of the neighbor", creation.result())


def _create_pod(rings: Installation, namespace: str, ring: str) -> Callable[[], object]:
    """Create the first pod of a ring, and return a function that gets the ring's key."""
    pod = bare_pod(ring, ring=ring)
    pod["spec"]["schedulerName"] = "none"
    admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", pod, expected=201)
    return lambda: get_object(rings, f"/api/v1/namespaces/{namespace}/secrets/habitat-ring-{ring}-key")


def _create_ring(group: Ring) -> float:
    return seconds_until("a key", _create_pod(group.rings, group.namespace, f"new-{uuid4().hex[:8]}"))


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
