"""Measure what pods that do not use us cost the controller, and how soon it recovers from a broken watch (part i)."""

import contextlib
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from uuid import uuid4

from bench.process import peak_memory
from bench.report import Section, at_most
from bench.reviews import written_pod
from testbed.controlplane.progress import Progress
from testbed.processes.controller import ControllerProcess
from testbed.rings.installation import LEASE, Installation, bare_pod, installed, peers
from testbed.rings.observing import admin_request
from testbed.rings.trials import wait
from testbed.servers.relay import Relay, relayed
from testbed.servers.scripted import Request
from testbed.services.product import tree_of

_CHECKS_PER_HOUR, _CHECK_SECONDS = 12, 1
_NAMESPACES, _CLIENTS, _TRIES, _TIMEOUT_SECONDS, _IDLE_SECONDS = 50, 8, 3, 20, 20
_MAX_SHARE, _MAX_SECONDS = 1.1, 2.0
_NOTES = (
    "The API server is real. A proxy counts the bytes of its responses, without compression.",
    f"An hour is the start, {_CHECKS_PER_HOUR} checks for uninjected pods, and the requests of an idle controller.",
    "A deletion counts as seen when no other pod's peers name the pod. That includes a debounce of 0.5 s.",
    f"Each time is the median of {_TRIES} tries, which end after {_TIMEOUT_SECONDS} s.",
)


def measure(sizes: Sequence[int], commit: str, directory: Path) -> Section:
    """Compare this tree with a commit, beside growing numbers of other pods. `directory` must be empty."""
    section = Section("i", "what the controller reads", ("figure", "this tree", commit), 1, notes=list(_NOTES))
    trees = (None, tree_of(commit))
    with installed(directory) as rings, Progress("the controller's watches") as progress, rings.namespace() as ours:
        rings.deploy(ours, "web", 3)
        for name, on_list in (("throttled", _throttle), ("failing", _fail)):
            progress.tick()
            own, other = (median(_recovery(rings, tree, ours, on_list) for _ in range(_TRIES)) for tree in trees)
            label = f"seconds to see a deletion after a broken watch, lists {name}"
            section.add([label, f"{own:.1f}", f"{other:.1f}"], [at_most(label, own, _MAX_SECONDS, " s")], {label: own})
        for before, size in zip((0, *sizes), sizes, strict=False):
            progress.tick()
            _create_bystanders(rings, range(before, size))
            (read, memory), (other_read, other_memory) = (_idle_hour(rings, tree) for tree in trees)
            label = f"MB read in an idle hour, beside {size:,} other pods"
            verdict = at_most(label, read / other_read, _MAX_SHARE, "×")
            section.add([label, f"{read:.1f}", f"{other_read:.1f}"], [verdict], {label: [read, other_read]})
            section.add(["peak memory in MiB", f"{memory:.0f}", f"{other_memory:.0f}"], [], {"MiB": memory})
    return section


@contextlib.contextmanager
def _controller(rings: Installation, tree: Path | None, *flags: str) -> Iterator[tuple[ControllerProcess, Relay]]:
    directory = rings.directory / f"watches-{time.monotonic_ns()}"
    directory.mkdir()
    program = ("env", *(("-C", str(tree)) if tree else ()), sys.executable, "-m", "webhook")
    with (
        relayed(rings.cluster.access, directory) as relay,
        ControllerProcess(directory, relay.kubeconfig, *LEASE, *flags, program=program) as process,
    ):
        rings.wait("the controller to lead", lambda: process.leads)
        yield process, relay
        process.stop()


def _throttle(request: Request) -> bool:
    request.send(429, {"kind": "Status", "code": 429, "reason": "TooManyRequests"}, **{"Retry-After": "1"})
    return True


def _fail(request: Request) -> bool:
    request.send(504, {"kind": "Status", "code": 504, "reason": "Timeout"})
    return True


def _recovery(rings: Installation, tree: Path | None, namespace: str, on_list: Callable[[Request], bool]) -> float:
    """Return the seconds from a broken watch until the controller has reacted to the deletion of a pod."""
    with _controller(rings, tree) as (_, relay):
        # No pod replaces this one, so none gets its address.
        path, name = f"/api/v1/namespaces/{namespace}/pods", f"deleted-{uuid4().hex[:8]}"
        admin_request(rings, "POST", path, bare_pod(name), expected=201)
        deleted = next(pod for pod in rings.wait_for_ring(namespace, 4) if pod["metadata"]["name"] == name)
        time.sleep(2)
        relay.on_list, began = on_list, time.monotonic()
        relay.break_watches()
        admin_request(rings, "DELETE", f"{path}/{name}", expected=200)

        def stale_lists() -> list[str]:
            return [line for pod in rings.pods(namespace) for line in peers(pod) if deleted["status"]["podIP"] == line]

        wait(stale_lists, _TIMEOUT_SECONDS)
        return time.monotonic() - began


def _create_bystanders(rings: Installation, numbers: range) -> None:
    """Create typical pods in namespaces that are not labeled. No node runs them."""
    template = written_pod("7 KiB")

    def create(number: int) -> None:
        namespace = f"team-{number % _NAMESPACES}"
        metadata = {"name": f"app-{number}", "labels": template["metadata"].get("labels")}
        body = {"metadata": metadata, "spec": template["spec"] | {"schedulerName": "none"}}
        admin_request(rings, "POST", f"/api/v1/namespaces/{namespace}/pods", body, expected=201)

    for number in range(0 if numbers.start else _NAMESPACES):
        admin_request(rings, "POST", "/api/v1/namespaces", {"metadata": {"name": f"team-{number}"}}, expected=201)
        account = {"metadata": {"name": template["spec"].get("serviceAccountName", "default")}}
        rings.cluster.request("POST", f"/api/v1/namespaces/team-{number}/serviceaccounts", account)
    with ThreadPoolExecutor(_CLIENTS) as pool:
        list(pool.map(create, numbers))


def _idle_hour(rings: Installation, tree: Path | None) -> tuple[float, float]:
    """Return the megabytes that a controller reads in its first hour, and its peak memory in MiB."""

    def other_bytes() -> int:
        return sum(size for kind, size in relay.bytes_read.copy().items() if not kind.startswith("list"))

    with _controller(rings, tree, f"--injection-check={_CHECK_SECONDS}") as (process, relay):
        # Each check begins with a list of the namespaces.
        rings.wait("the checks", lambda: relay.requests["list namespaces"] > _CHECKS_PER_HOUR, seconds=900)
        total, before = relay.bytes_read.total(), other_bytes()
        time.sleep(_IDLE_SECONDS)
        total += (other_bytes() - before) * 3600 // _IDLE_SECONDS
        return total / 1e6, peak_memory(process.pid)
