"""Play a history, and shrink one that breaks a rule."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from testbed.rings.faults.actions import Actions
from testbed.rings.faults.client import Client
from testbed.rings.faults.history import History
from testbed.rings.faults.rules import Excuse, Judge, Rule, Violation
from testbed.rings.faults.story import Timeline
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor

WRITE_SECONDS = 0.5
RECOVERY_SECONDS = 90.0
"""The group must serve within this time after its start, and after the end of the last fault."""
STABLE_SECONDS = 3.0
"""The group serves if one leader has acknowledged every write for this long."""
AFTERMATH_SECONDS = 5.0
"""The time that the last step gets to show an effect."""


@dataclass(frozen=True, slots=True)
class Outcome:
    violations: dict[Rule, Violation]
    excuses: set[Excuse]


class Run:
    """One history in one cluster. With a `timeline`, the run is the same, but is recorded."""

    def __init__(self, history: History, timeline: Timeline | None = None) -> None:
        self.history, self.timeline = history, timeline
        self.cluster = cluster = Cluster(history.setup, history.seed, self._log)
        self.client, self.actions = Client(cluster), Actions(cluster)
        self.judge = Judge(cluster, self.client, lambda text: self._note("judge", text))
        cluster.nodes.on_started = self._on_started
        cluster.clock.after(WRITE_SECONDS / 2, self._tick)

    def play(self) -> Outcome:
        try:
            if self._recovers("after its start"):
                self.judge.declare_old()
                self._take_steps()
                if self._recovers("after the last fault") and self.history.is_planned:
                    self.judge.check_planned_operations_lose_nothing(self.cluster.labeled.running.service)
        except Exception:  # noqa: BLE001 -- the history is shrunk and told as any other failure
            self.judge.fail(Rule.EXCEPTION, traceback.format_exc())
        finally:
            self.cluster.close()
        return Outcome(self.judge.violations, self.judge.excuses)

    def _take_steps(self) -> None:
        cluster = self.cluster
        for step in self.history.steps:
            if step.awaits_vacancy:
                self._await_vacancy()
            cluster.run(step.wait)
            target = self.actions.take(step)
            self.judge.recovery.restart()
            self._note("STEP", f"{step} ({target})" if target else str(step))
        cluster.run(max(AFTERMATH_SECONDS, self.actions.faults_end_at - cluster.clock.now))
        self._note("STEP", "All faults have ended.")
        if not cluster.workload.replicas:
            self._scale(len(self.history.setup.placement))

    def _await_vacancy(self) -> None:
        """Run until no pod has the label, unless the earlier steps turn out not to change the leader."""
        cluster = self.cluster
        earliest, latest = cluster.clock.now + AFTERMATH_SECONDS, cluster.clock.now + RECOVERY_SECONDS
        while cluster.labeled and cluster.clock.now < latest:
            if cluster.clock.now >= earliest and cluster.workload.is_complete and self.client.is_served:
                return
            cluster.run(0.1)

    def _scale(self, replicas: int) -> None:
        self.cluster.workload.replicas = replicas
        self._note("STEP", f"The workload is scaled to {replicas}.")

    def _recovers(self, when: str) -> bool:
        """Run until the group is at rest, or for RECOVERY_SECONDS, and return whether it serves."""
        if self._wait(self._is_at_rest) or self._wait(self._serves, 0 if self._is_stuck() else RECOVERY_SECONDS / 3):
            return True
        ordinals = (int(name.rpartition("-")[2]) for name, claim in self.cluster.nodes.claims.items() if claim.entries)
        if (replicas := max(ordinals, default=0) + 1) > self.cluster.workload.replicas:
            self._scale(replicas)
            if self._wait(self._serves):
                self.judge.excuse(Excuse.UNUSED_CLAIM)
                return True
        self.judge.fail(Rule.RECOVERY, f"The group does not serve {RECOVERY_SECONDS:g} s {when}.")
        return False

    def _wait(self, condition: Callable[[], bool], seconds: float = RECOVERY_SECONDS) -> bool:
        deadline = self.cluster.clock.now + seconds
        while not condition():
            if self.cluster.clock.now >= deadline:
                return False
            self.cluster.run(1)
        return True

    def _serves(self) -> bool:
        labeled = self.cluster.labeled
        is_stable = self.client.served_seconds >= STABLE_SECONDS
        return is_stable and bool(labeled and labeled.running and labeled.running.service.accepts_writes)

    def _is_stuck(self) -> bool:
        """Return whether the last write is long ago. Otherwise, a long rollout may be amid a handover."""
        return self.cluster.clock.now - self.client.acknowledged_at > RECOVERY_SECONDS / 3

    def _is_at_rest(self) -> bool:
        """Return whether the group serves, no operation is in progress, and all members follow the leader."""
        cluster = self.cluster
        if (
            not self._serves()
            or not cluster.workload.is_complete
            or cluster.active is None
            or self.judge.awaits_warning
        ):
            return False
        leader = cluster.labeled.running.identity
        return all(self._follows(pod, leader) for pod in cluster.nodes.pods)

    def _follows(self, pod: Pod, leader: str) -> bool:
        process = pod.running
        if process is None or not process.has_leader or process.census_leader != leader or not process.service.runs:
            return False
        is_ready = pod.stored.ready and self.cluster.clock.now - pod.stored.ready_changed_at >= STABLE_SECONDS
        return is_ready or not (self.history.setup.has_data or self.history.setup.stateless)

    def _on_started(self, pod: Pod, process: Supervisor) -> None:
        self.actions.prepare(pod, process)
        self.judge.watch(pod, process)

    def _tick(self) -> None:
        self.judge.observe(self.client.write())
        if self.timeline is not None:
            self.timeline.observe(self.cluster, self.judge.old, is_served=self.client.is_served)
        self.cluster.clock.after(WRITE_SECONDS, self._tick)

    def _note(self, source: str, text: str) -> None:
        if self.timeline is not None:
            self.timeline.add(self.cluster.clock.now, source, text)

    def _log(self, node: str, level: str, message: str, **fields: object) -> None:
        if self.timeline is not None:
            details = "".join(f" {name}={value}" for name, value in fields.items())
            self._note(f"controller {node}", f"{level}: {message}{details}")


def shrink(history: History, rule: Rule) -> History:
    """Return a history that still breaks the rule, and from which no single simplification does."""
    while simpler := next((h for h in _simplifications(history) if rule in Run(h).play().violations), None):
        history = simpler
    return history


def _simplifications(history: History) -> Iterator[History]:
    steps, setup, plain = history.steps, history.setup, Setup()
    for index, step in enumerate(steps):
        later = steps[index + 1 :]
        yield replace(history, steps=steps[:index] + later)
        if later:  # The later steps keep their times.
            delayed = replace(later[0], wait=round(step.wait + later[0].wait, 1))
            yield replace(history, steps=(*steps[:index], delayed, *later[1:]))
    setups = [
        replace(setup, controllers=plain.controllers),
        replace(setup, keeps_connection=False),
        replace(setup, package=plain.package),
        replace(setup, stateful_set=False, volume=plain.volume),
        replace(setup, placement=setup.placement[: len(plain.placement)]),
    ]
    yield from (replace(history, setup=simpler) for simpler in setups if simpler != setup)
