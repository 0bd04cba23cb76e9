"""Measure one scale: create all pods, and then twice delete a tenth of them at once.

The names of the fields of `Result` and its parts are keys of the JSON output.
"""

import contextlib
import math
import random
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from bench.errors import BenchError
from bench.process import CpuClock, memory, peak_memory
from bench.rings.environment import Environment, run_controller, start_environment
from bench.rings.observer import Observer, PodTimeline, by_ring
from bench.rings.scale import Scale
from bench.summary import percentile
from testbed.controlplane.processes import tail
from testbed.controlplane.progress import Progress
from webhook.common.kube.client import Client
from webhook.rings.core.peers import PEERS_PER_POD

_TIMEOUT_SECONDS = 900.0
_QUIET_SECONDS = 2.0
"""A phase is over after this long without a write."""

_POLL_SECONDS = 0.2
_TENTH = 10


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of one phase."""

    writes: int
    """The number of write requests, whatever their status."""
    refused: int
    """The number of writes whose status was not 2xx."""
    list_bytes: int
    """The total size of all peer lists that were written."""
    cpu_seconds: float
    """The CPU time of the controller."""
    server_seconds: float
    """The CPU time of kube-apiserver, for all of its clients."""


@dataclass(frozen=True, slots=True)
class ScaleUp:
    """The result of scaling from no pods to all of them."""

    pods_a_second: float
    """The rate at which pods got their addresses, which is the load on the controller."""
    waits: list[float]
    """Each pod's seconds from its address to its peers."""
    cost: Cost


@dataclass(frozen=True, slots=True)
class Recovery:
    """The result of deleting a tenth of the pods."""

    died: int
    """The number of deleted pods."""
    dying: float
    """The seconds from the first deletion to the last."""
    seconds: float
    """The seconds from the last deletion until all peer lists were correct."""
    cost: Cost


@dataclass(frozen=True, slots=True)
class Result:
    """The result at one scale."""

    scale: Scale
    up: ScaleUp
    any_tenth: Recovery
    """The recovery after deleting random pods."""
    worst_tenth: Recovery
    """The recovery after deleting pods that include those in the most peer lists."""
    at_start: float
    """The controller's RSS in MiB before any pod existed."""
    at_scale: float
    """Its RSS in MiB once all pods existed."""
    at_most: float
    """Its peak RSS in MiB."""
    proportional: float
    """Its Pss in MiB once all pods existed."""
    cuts: int
    """How often a watch of the observer ended early."""

    def wait_percentile(self, percent: int) -> float:
        """Return a percentile of the seconds from a pod's address to its peers."""
        return percentile(self.up.waits, percent)

    def document(self) -> dict[str, Any]:
        """Return the result as JSON, with percentiles instead of the time of each pod."""
        waits = {"p50_s": self.wait_percentile(50), "p99_s": self.wait_percentile(99), "most_s": max(self.up.waits)}
        fields = asdict(self) | {"design": "habitat-webhook"}
        fields["up"] = waits | {name: value for name, value in fields["up"].items() if name != "waits"}
        return fields


def measure(scale: Scale, directory: Path) -> Result:
    """Measure the controller on a new control plane. `directory` must be empty."""
    with (
        start_environment(directory, scale) as environment,
        run_controller(environment) as running,
        contextlib.closing(Client.connect(environment.cluster.kubeconfig, user_agent="bench-observer")) as client,
        Observer(client) as observer,
        Progress(f"{scale} pods") as progress,
    ):
        replicas = {name: count for name, (_, count) in scale.deployments().items()}
        run = _Run(environment, running.pid, running.output, observer, progress, replicas)
        at_start = memory(running.pid).resident
        up = run.scale_up()
        at_scale = memory(running.pid)
        any_tenth = run.delete_a_tenth(worst=False)
        worst_tenth = run.delete_a_tenth(worst=True)
        mebibytes = (at_start, at_scale.resident, peak_memory(running.pid), at_scale.proportional or math.nan)
        return Result(scale, up, any_tenth, worst_tenth, *mebibytes, observer.cuts)


@dataclass(frozen=True, slots=True)
class _Run:
    """One run of the benchmark."""

    environment: Environment
    pid: int
    log: Path
    observer: Observer
    progress: Progress
    replicas: dict[str, int]
    """The current desired size of each Deployment."""

    def scale_up(self) -> ScaleUp:
        """Create all pods, and wait until each has its peers."""
        pods, observer = self.environment.scale.pods, self.observer
        phase = _Phase(self)
        self.environment.resize(self.replicas)

        def all_have_peers() -> bool:
            self.progress.label = f"{observer.addresses:,} of {self.environment.scale} pods"
            return observer.addresses == observer.published == pods and observer.has_converged()

        self._wait("every pod to have peers", all_have_peers)
        cost = phase.end()
        if not observer.is_connected():
            raise BenchError("the peer lists do not connect the ring, which is a bug in the controller")
        first, last = (extreme(timeline.address_at or 0.0 for timeline in observer.live()) for extreme in (min, max))
        return ScaleUp((pods - 1) / (last - first), observer.waits(), cost)

    def delete_a_tenth(self, *, worst: bool) -> Recovery:
        """Delete a random tenth of each ring. It includes the most listed pods only if `worst` is set."""
        observer = self.observer
        # A ReplicaSet deletes pods that are not Ready first, whatever their deletion cost.
        self._wait("every pod to be Ready", lambda: all(timeline.pod.ready for timeline in observer.live()))
        victims = self._victims(worst=worst)
        before = len(observer.deleted())
        self.environment.prefer_for_deletion(victims)
        self.wait_until_quiet()
        for timeline in victims:
            self.replicas[timeline.pod.app] -= 1
        phase = _Phase(self)
        self.environment.resize(self.replicas)
        self.progress.label = f"{len(victims):,} of {self.environment.scale} pods die"
        self._wait("a tenth of the pods to die", lambda: len(observer.deleted()) - before >= len(victims))
        self._wait("all peer lists to be correct again", observer.has_converged)
        cost = phase.end()
        deaths = [timeline.deleted_at for timeline in victims if timeline.deleted_at is not None]
        if len(deaths) != len(victims) or len(observer.deleted()) != before + len(victims):
            raise BenchError("pods other than the chosen ones were deleted; run the benchmark again")
        healed = max(0.0, observer.converged_at() - max(deaths))
        return Recovery(len(victims), max(deaths) - min(deaths), healed, cost)

    def _victims(self, *, worst: bool) -> list[PodTimeline]:
        generator = random.Random(4)
        victims = []
        for ring, timelines in by_ring(sorted(self.observer.live(), key=lambda timeline: timeline.pod.name)).items():
            count = -(-len(timelines) // _TENTH)
            most_listed = self.observer.most_listed(ring, min(PEERS_PER_POD, count))
            others = [
                timeline for timeline in timelines if timeline.pod.uid not in {listed.pod.uid for listed in most_listed}
            ]
            chosen = most_listed if worst else []
            victims += [*chosen, *generator.sample(others, count - len(chosen))]
        return victims

    def _wait(self, description: str, done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while not done():
            for process in self.environment.cluster.processes.values():
                process.check()
            if time.monotonic() > deadline:
                raise BenchError(
                    f"timed out after {_TIMEOUT_SECONDS:.0f} s waiting for {description}; {self.log}:\n{tail(self.log)}"
                )
            self.progress.tick()
            time.sleep(_POLL_SECONDS)

    def wait_until_quiet(self) -> None:
        """Wait until the writes have stopped."""
        lists, since = self.observer.lists, time.monotonic()
        while time.monotonic() < since + _QUIET_SECONDS:
            if self.observer.lists != lists:
                lists, since = self.observer.lists, time.monotonic()
            self.progress.tick()
            time.sleep(_POLL_SECONDS)


class _Phase:
    """Measures the cost from its construction until `end`."""

    def __init__(self, run: _Run) -> None:
        self._run = run
        self._writes = len(run.environment.writes())
        self._list_bytes = run.observer.list_bytes
        self._clocks = [CpuClock(pid) for pid in (run.pid, run.environment.cluster.processes["kube-apiserver"].pid)]

    def end(self) -> Cost:
        """Wait until the writes have stopped, and return the cost."""
        self._run.wait_until_quiet()
        cpu_seconds, server_seconds = (clock.seconds() for clock in self._clocks)
        writes = self._run.environment.writes()[self._writes :]
        refused = sum(not 200 <= call.code < 300 for call in writes)
        return Cost(len(writes), refused, self._run.observer.list_bytes - self._list_bytes, cpu_seconds, server_seconds)
