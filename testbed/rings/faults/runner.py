"""Play a history, and shrink one that breaks a rule."""

import gc
import os
import sys
import traceback
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise

from testbed.rings.faults import person, promises, safety
from testbed.rings.faults.actions import Actions
from testbed.rings.faults.clients import WRITE_SECONDS, Clients
from testbed.rings.faults.consequences import Consequences
from testbed.rings.faults.facts import Facts
from testbed.rings.faults.history import History
from testbed.rings.faults.steps import FOLLOWER, LEADER, Moment, Step
from testbed.rings.faults.story import Timeline
from testbed.rings.faults.verdict import Rule, Verdict
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.kubelet import OwnState, Pod
from testbed.supervisor.age import former_members
from testbed.supervisor.running.supervisor import PERSIST_SECONDS, Supervisor
from webhook.rings.gossip.rumors import frame
from webhook.rings.leaders.record import Obstacle, Phase

HELP_SECONDS = 90.0
"""A person looks at a group that is not at rest after this time."""
NEVER_SECONDS = 900.0
"""A group that is not at rest this long after the last fault never will be. No timer of a failover is longer."""
STANDBY_SECONDS = 25.0
"""The controller takes the followers of a new group for standbys within this time."""
AFTERMATH_SECONDS = 5.0
"""The time that a step gets to show an effect."""
AIM_SECONDS = 20.0
"""A step waits at most this long for its moment."""


@dataclass(slots=True)
class Outcome(Verdict):
    reached: set[str] = field(default_factory=set)
    """The phases and obstacles that the group has been in, and the moments that steps have hit."""
    term_raises: int = 0
    lost_writes: int = 0
    longest_pause: float = 0.0
    recovery_seconds: float = 0.0
    """The time from the end of the last fault until the next acknowledged write."""


class Run:
    """One history in one cluster. With a `timeline`, the run is the same, but is recorded."""

    def __init__(self, history: History, timeline: Timeline | None = None) -> None:
        self.history, self.timeline, self.outcome = history, timeline, Outcome()
        self.cluster = cluster = Cluster(history.setup, history.seed, self._log)
        self.actions = Actions(cluster)
        self.facts = Facts(history.setup.package, history.setup.controllers, self.actions.faults)
        self.clients, self._consequences = Clients(cluster, self.facts), Consequences(cluster, self.facts)
        self._phase, self._appointments, self._rested_at = "", 0, 0.0
        self._labeled: Pod | None = None
        cluster.nodes.on_started = self._on_started
        cluster.nodes.on_liveness_failed = self._on_liveness_failed
        cluster.workload.on_evicted = self._on_evicted
        cluster.clock.after(WRITE_SECONDS / 2, self._tick)

    def play(self) -> Outcome:
        try:
            if self._has_first_leader() if self.history.is_first_start else self._comes_to_rest("after its start"):
                self._play_steps()
        except Exception:  # noqa: BLE001 -- the history is shrunk and told as any other failure
            self.outcome.fail(Rule.EXCEPTION, self.cluster.clock.now, traceback.format_exc())
        finally:
            self.cluster.close()
        return self.judge()

    def judge(self) -> Outcome:
        """Judge all that has happened. Call this once."""
        facts, outcome = self.facts, self.outcome
        facts.warnings = [e.time for e in self.cluster.server.events if (e.type, e.reason) == ("Warning", "DataLost")]
        safety.judge(facts, outcome)
        promises.check_labels_and_events(self.cluster, facts, outcome)
        outcome.term_raises, outcome.lost_writes = self.actions.term_raises, len(facts.losses)
        outcome.longest_pause = max((later.time - write.time for write, later in pairwise(facts.writes)), default=0.0)
        return outcome

    def _play_steps(self) -> None:
        cluster, clock = self.cluster, self.cluster.clock
        cluster.run(STANDBY_SECONDS if cluster.setup.has_passive_followers else 0)
        self._add_former_members()
        cluster.run(PERSIST_SECONDS if cluster.setup.own_state is OwnState.KEPT else 0)  # No election is saved sooner.
        for step in self.history.steps:
            self._take(step)
        cluster.run(max(AFTERMATH_SECONDS, self.actions.faults_end_at - clock.now))
        if self.history.serves is not None:
            promises.check_service(self.clients, self.outcome, is_expected=self.history.serves)
        self._note("STEP", "All faults have ended.")
        if not cluster.workload.replicas:
            self._take(Step(0, "scale", "", len(cluster.setup.placement)))
        if not cluster.wait(lambda: not person.way_out_of_edit(cluster), AIM_SECONDS, 1):
            promises.check_wait_is_explained(cluster, self.facts, self.outcome)
            self._take(person.way_out_of_edit(cluster))
        ended_at = self.actions.faults_end_at
        self._comes_to_rest("after the last fault")
        served_at = next((write.time for write in self.facts.writes if write.time >= ended_at), clock.now)
        self.outcome.recovery_seconds = served_at - ended_at

    def _add_former_members(self) -> None:
        """Tell the running pods of former members. Later pods hear of them by gossip, which delays other rumors."""
        setup, nodes = self.cluster.setup, self.cluster.nodes
        self.outcome.reached |= {f"saved state: {setup.own_state}", f"former members: {setup.former_members}"}
        for rumor in former_members(setup.former_members, binds=()):
            for pod in nodes.pods:
                pod.running.receive(frame(rumor, nodes.key_of(pod.ring)))

    def _take(self, step: Step) -> None:
        if step.moment is not Moment.NOW:
            self._await(step.moment)
        self.cluster.run(step.wait)
        if self.actions.faults_end_at < self.cluster.clock.now - AFTERMATH_SECONDS and self._is_at_rest():
            self._rested_at = self.cluster.clock.now
        fault = self.actions.take(step)
        target = fault.pod or fault.node if fault else "no effect"
        self._note("STEP", f"{step} ({target})" if target else str(step))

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
            and self.clients.is_served
            and moment is not Moment.WAITING
        ):
            is_alone = len(cluster.workload.pods) < 2
            self._take(Step(0, "delete_pod", LEADER) if is_alone else Step(0, "switch_over", FOLLOWER))
        if cluster.wait(has_come, AIM_SECONDS, 0.1):
            self.outcome.reached |= {f"a step {moment}", "a step at any of these moments"}

    def _has_first_leader(self) -> bool:
        """Run until the group serves, and return whether it does."""
        self.outcome.reached.add("a first start")
        if not (serves := self.cluster.wait(self.clients.is_served_steadily, HELP_SECONDS, 1)):
            self.outcome.fail(Rule.RECOVERY, self.cluster.clock.now, "The group does not serve after its start.")
        return serves

    def _comes_to_rest(self, when: str) -> bool:
        """Run until the group is at rest, and return whether it is. A person helps where the manual says."""
        cluster, deadline = self.cluster, self.cluster.clock.now + NEVER_SECONDS
        while not cluster.wait(self._is_at_rest, HELP_SECONDS, 1):
            if cluster.clock.now >= deadline:
                rule = Rule.REST if self.clients.is_served else Rule.RECOVERY
                flaws = ", ".join(promises.unfinished(cluster)) or "it does not serve"
                self.outcome.fail(rule, cluster.clock.now, f"The group is not at rest {when}: {flaws}.")
                return False
            if needed := person.help_for(cluster, self.facts, is_served=self.clients.is_served):
                kind, step = needed
                self.outcome.exemptions[kind] += 1
                self._take(step)
        self._rested_at = cluster.clock.now
        return True

    def _is_at_rest(self) -> bool:
        return self.clients.is_served_steadily() and not any(promises.unfinished(self.cluster))

    def _on_started(self, pod: Pod, process: Supervisor) -> None:
        self.actions.prepare(pod, process)
        self._consequences.watch(pod, process)
        if self.history.hands_over:
            process.on_ended.append(lambda: promises.check_handover(pod, process, self.outcome))

    def _on_liveness_failed(self, pod: Pod) -> None:
        self.outcome.reached.add("a failed liveness probe")
        promises.check_failed_liveness(pod, self.cluster, self.facts, self.outcome)

    def _on_evicted(self, pod: Pod) -> None:
        if pod.stored.phase != "Pending":
            promises.check_eviction(self.cluster, self.outcome)

    def _tick(self) -> None:
        self._consequences.observe()
        self.clients.act()
        promises.check_status(self.cluster, self.facts, self.outcome)
        former, self._labeled = self._labeled, self.cluster.labeled
        if former not in (None, self._labeled):
            promises.check_loss_of_label(former, self.facts, self.outcome, (self._rested_at, self.cluster.clock.now))
        if self.timeline is not None:
            self.timeline.observe(self.cluster, self.clients)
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
            self.outcome.reached |= {f"the phase {self._phase}", *([f"the obstacle {obstacle}"] if obstacle else [])}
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
    if history.serves is not None:  # That may not hold for other steps or another group.
        return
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
        replace(setup, own_state=plain.own_state),
        replace(setup, former_members=0),
        setup if history.is_first_start else replace(setup, package=plain.package),
        replace(setup, stateful_set=False, volume=plain.volume) if setup.elects_leader else setup,
        replace(setup, placement=setup.placement[: len(plain.placement)]),
    ]
    yield from (replace(history, setup=simpler) for simpler in setups if simpler != setup)
