"""Play a history, and shrink one that breaks a rule."""

from __future__ import annotations

import gc
import os
import sys
import traceback
from collections.abc import Iterator
from dataclasses import dataclass, replace

from testbed.rings.faults.actions import Actions
from testbed.rings.faults.client import Client
from testbed.rings.faults.history import History
from testbed.rings.faults.judge import Judge
from testbed.rings.faults.judge.verdict import Excuse, Rule, Violation
from testbed.rings.faults.steps import FAILURES, FOLLOWER, LEADER, NEWEST, Moment, Step
from testbed.rings.faults.story import Timeline
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.leadership.record import Obstacle, Phase

WRITE_SECONDS = 0.5
RECOVERY_SECONDS = 90.0
"""The group must serve within this time after its start, and after the end of the last fault."""
REST_SECONDS = 240.0
"""It must be at rest within this time, which is enough for a rollout of five pods."""
AFTERMATH_SECONDS = 5.0
"""The time that a step gets to show an effect."""
AIM_SECONDS = 20.0
"""A step waits at most this long for its moment."""


@dataclass(frozen=True, slots=True)
class Outcome:
    violations: dict[Rule, Violation]
    excuses: set[Excuse]
    reached: set[str]
    """The phases and obstacles that the group has been in, and the moments that steps have hit."""
    term_raises: int


class Run:
    """One history in one cluster. With a `timeline`, the run is the same, but is recorded."""

    def __init__(self, history: History, timeline: Timeline | None = None) -> None:
        self.history, self.timeline = history, timeline
        self.cluster = cluster = Cluster(history.setup, history.seed, self._log)
        self.client, self.actions = Client(cluster), Actions(cluster)
        self.judge = Judge(cluster, self.client, lambda text: self._note("judge", text))
        self._reached: set[str] = set()
        self._phase, self._appointments = "", 0
        cluster.nodes.on_started = self._on_started
        cluster.clock.after(WRITE_SECONDS / 2, self._tick)

    def play(self) -> Outcome:
        verdict = self.judge.verdict
        try:
            if self._comes_to_rest("after its start"):
                for step in self.history.steps:
                    self._take(step)
                self.cluster.run(max(AFTERMATH_SECONDS, self.actions.faults_end_at - self.cluster.clock.now))
                self._note("STEP", "All faults have ended.")
                self._finish_operations()
                self._comes_to_rest("after the last fault")
        except Exception:  # noqa: BLE001 -- the history is shrunk and told as any other failure
            verdict.fail(Rule.EXCEPTION, traceback.format_exc())
        finally:
            self.cluster.close()
        return Outcome(verdict.violations, verdict.excuses, self._reached, self.actions.term_raises)

    def _take(self, step: Step) -> None:
        if step.moment is not Moment.NOW:
            self._await(step.moment)
        self.cluster.run(step.wait)
        if self.actions.faults_end_at < self.cluster.clock.now - AFTERMATH_SECONDS and self._is_at_rest():
            self.judge.recovered()
        self.judge.conditions.observe()  # An earlier fault may have ended since the last write.
        is_taken, pod = self.actions.take(step)
        if is_taken:
            self.judge.conditions.steps.append((step.action, pod))
            self.judge.conditions.has_failed |= step.action in FAILURES
            self.actions.faults_end_at = max(self.actions.faults_end_at, self.cluster.clock.now)
            self.judge.progress.restart()
        self._note(
            "STEP",
            f"{step} ({pod.stored.name} on {pod.node})" if pod else f"{step}{'' if is_taken else ' (no effect)'}",
        )

    def _await(self, moment: Moment) -> None:
        """Run until the moment has come. If the earlier steps do not bring it about, an operation does."""
        cluster, appointments = self.cluster, self._appointments
        has_come = {
            Moment.VACANCY: lambda: cluster.labeled is None,
            Moment.HELD: lambda: self._phase not in ("", Phase.LEADING),
            Moment.WAITING: lambda: self._phase == Phase.WAITING,
            Moment.APPOINTMENT: lambda: self._appointments > appointments,
            Moment.COPYING: lambda: any(p.running and p.running.service.is_copying for p in cluster.nodes.pods),
        }[moment]
        if (
            not cluster.wait(has_come, AFTERMATH_SECONDS, 0.1)
            and self.client.is_served
            and moment is not Moment.WAITING
        ):
            is_alone = len(cluster.workload.pods) < 2
            self._take(Step(0, "delete_pod", LEADER) if is_alone else Step(0, "switch_over", FOLLOWER))
        if cluster.wait(has_come, AIM_SECONDS, 0.1):
            self._reached |= {f"a step {moment}", "a step at any of these moments"}

    def _finish_operations(self) -> None:
        """Do what a person would about a workload without pods, and about a rollout that an edit has stalled."""
        workload = self.cluster.workload
        if not workload.replicas:
            self._take(Step(0, "scale", "", len(self.history.setup.placement)))
        may_stall = self.history.setup.has_data and self._is_moving()
        if may_stall and not self.cluster.wait(lambda: not self._is_moving(), AIM_SECONDS, 1):
            waiting = [pod.stored.name for pod in workload.pods if pod.template == workload.template]
            self._take(
                Step(0, "force", waiting[0]) if waiting and not workload.is_stateful_set else Step(0, "move_data")
            )

    def _is_moving(self) -> bool:
        """Return whether pods wait for the data of others, or will once the workload has replaced its first pod."""
        pods, template = self.cluster.workload.pods, self.cluster.workload.template
        ready = (pod for pod in pods if pod.template == template and pod.stored.ready)
        is_forced = any(self.judge.conditions.record_of(pod).obstacle is not Obstacle.DATA_ELSEWHERE for pod in ready)
        return any(pod.template != template for pod in pods) and not is_forced

    def _comes_to_rest(self, when: str) -> bool:
        """Run until the group is at rest, and return whether it is. A person helps where the manual says."""
        cluster, progress = self.cluster, self.judge.progress
        for _ in Excuse:  # A person may have to help several times.
            if cluster.wait(progress.serves, RECOVERY_SECONDS, 1) and cluster.wait(self._is_at_rest, REST_SECONDS, 1):
                self.judge.recovered()
                return True
            if not self._help():
                break
        rule = Rule.REST if progress.serves() else Rule.RECOVERY
        self.judge.verdict.fail(rule, f"The group is not at rest {when}: {', '.join(progress.unfinished())}.")
        return False

    def _help(self) -> bool:
        """Do what the manual asks of a person for whom the group waits, and return whether there is such a thing."""
        cluster, pods = self.cluster, self.cluster.workload.pods
        record = self.judge.conditions.record_of(pods[0]) if pods else None
        ordinals = (int(name.rpartition("-")[2]) for name, claim in cluster.nodes.claims.items() if claim.entries)
        if record and record.phase is Phase.WAITING and (replicas := max(ordinals, default=0) + 1) > len(pods):
            excuse, step = Excuse.UNUSED_CLAIM, Step(0, "scale", "", replicas)
        elif record and record.obstacle is Obstacle.LAST_WRITE_UNKNOWN:
            excuse, step = Excuse.LAST_WRITE, Step(0, "force", NEWEST if len(pods) == 1 else FOLLOWER)
        elif record and self.judge.conditions.is_stuck(pods[0]):
            excuse, step = Excuse.ONLY_COPY_STUCK, Step(0, "kill_process", record.leader.pod)
        elif unwatched := next((pod for pod in pods if self.judge.conditions.has_restarted_unwatched(pod)), None):
            excuse, step = Excuse.UNWATCHED, Step(0, "kill_process", unwatched.stored.name)
        elif kept := self._kept_after_rollback():
            excuse, step = Excuse.ROLLBACK, Step(0, "delete_pod", kept.stored.name)
        else:
            return False
        self.judge.verdict.excuse(excuse)
        self._take(step)
        return True

    def _kept_after_rollback(self) -> Pod | None:
        """Return a pod of a StatefulSet that is not Ready, and whose revision was undone."""
        workload = self.cluster.workload
        undone = (pod for pod in workload.pods if int(pod.stored.template) > workload.revision)
        return next((pod for pod in undone if workload.is_stateful_set and not pod.stored.ready), None)

    def _is_at_rest(self) -> bool:
        return not any(self.judge.progress.unfinished())

    def _on_started(self, pod: Pod, process: Supervisor) -> None:
        self.actions.prepare(pod, process)
        self.judge.watch(pod, process)

    def _tick(self) -> None:
        self.judge.observe(self.client.write())
        if self.timeline is not None:
            self.timeline.observe(self.cluster, self.judge.data.old, is_served=self.client.is_served)
        self.cluster.clock.after(WRITE_SECONDS, self._tick)

    def _note(self, source: str, text: str) -> None:
        if self.timeline is not None:
            self.timeline.add(self.cluster.clock.now, source, text)

    def _log(self, node: str, level: str, message: str, **fields: object) -> None:
        """Follow the decisions of the controllers, only to aim the steps and to count the phases."""
        if message == "leadership decided":
            self._phase, reason = fields["phase"], fields["reason"]
            self._appointments += " leads after " in reason
            obstacle = next((obstacle for obstacle in Obstacle if obstacle.explanation == reason), "")
            self._reached |= {f"the phase {self._phase}", *([f"the obstacle {obstacle}"] if obstacle else [])}
        if self.timeline is not None:
            details = "".join(f" {name}={value}" for name, value in fields.items())
            self._note(f"controller {node}", f"{level}: {message}{details}")


def prepare_process() -> None:
    """Prepare this process for many runs. The controller iterates over sets, whose order a seed must decide."""
    if os.environ.get("PYTHONHASHSEED") != "0":
        os.execve(sys.executable, sys.orig_argv, os.environ | {"PYTHONHASHSEED": "0"})
    gc.freeze()  # A run creates many cycles, and each collection would otherwise scan all modules.
    gc.set_threshold(20_000)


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
        replace(setup, stateful_set=False, volume=plain.volume) if setup.elects_leader else setup,
        replace(setup, placement=setup.placement[: len(plain.placement)]),
    ]
    yield from (replace(history, setup=simpler) for simpler in setups if simpler != setup)
