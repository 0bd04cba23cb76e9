"""Play one cell of the table, and measure what clients get and what `status` says."""

import math
from collections import Counter
from contextlib import closing
from dataclasses import dataclass, field, replace
from itertools import pairwise

from testbed.rings.failures.advice import Advice, commands_in, follow
from testbed.rings.failures.catalog import FAILURES, GROUPS, LIMIT_SECONDS, NEIGHBOR, NO_CONTROLLER_SECONDS, Case
from testbed.rings.faults import promises
from testbed.rings.faults.actions import Actions
from testbed.rings.faults.clients import WRITE_SECONDS, Clients
from testbed.rings.faults.facts import Facts
from testbed.rings.faults.steps import LEADER, Step
from testbed.rings.faults.story import Timeline
from testbed.rings.model.cluster import Cluster
from webhook.common.findings.model import Severity

STATUS_SECONDS = 5
"""A person runs `status` this often during an outage."""
NOTICE_SECONDS = 90
"""The table has the errors that `status` shows until an outage has lasted this long."""

_SEED = 0
_REST_SECONDS = 45
"""After this time, `status` no longer takes a pod for new, and the Supervisors have saved their state."""
_IN_FLIGHT_SECONDS = 0.01
"""The failure comes this soon after a write, which an asynchronous follower then lacks."""


@dataclass(slots=True)
class Cell:
    """The result of one case. Times are in whole seconds."""

    seconds: int = 0
    """The total time without a write through the leader's Service, if no person acts."""
    lost: int = 0
    """The acknowledged writes that are lost. The client writes twice a second."""
    two_leaders: bool = False
    """Whether two pods have acknowledged writes at once, also those of a client on their own node."""
    promised: int | None = None
    """The time that `status` has stated beforehand for the death of the leader's node."""
    before: list[str] = field(default_factory=list)
    """The codes of all findings before the failure."""
    during: list[str] = field(default_factory=list)
    """The codes of the errors during the outage."""
    reported_after: int | None = None
    """How long the outage had lasted when `status` first showed an error."""
    commands: dict[str, int] = field(default_factory=dict)
    """For each command that an error has printed, the time from running it until writes have resumed."""
    reason: str = ""
    """Why this cell has last become worse."""


class Trial:
    """One run of a case. A person runs the first `command` of that name that `status` prints after the last step."""

    def __init__(self, case: Case, command: str = "", timeline: Timeline | None = None) -> None:
        self.case, self.timeline, self.cell = case, timeline, Cell()
        self.cluster = cluster = Cluster(GROUPS[case.group], _SEED)
        self.clock, self.actions = cluster.clock, Actions(cluster)
        self.facts = Facts(cluster.setup.package, cluster.setup.controllers)
        self.clients = Clients(cluster, self.facts)
        self.printed: set[str] = set()
        self._is_done = False
        self._command, self._followed_at, self._failed_at = command, math.inf, math.inf
        self._last_step, self._node = FAILURES[case.failure].steps[-1].wait, ""
        cluster.nodes.on_started = self.actions.prepare
        self.clock.after(0, self._write)

    def play(self) -> Cell:
        with closing(self.cluster) as cluster:
            self._prepare()
            self._fail()
            ends_at = self.clock.now + self._last_step + FAILURES[self.case.failure].seconds
            ends_at += 0 if self.case.has_controller else NO_CONTROLLER_SECONDS
            while self._outage() < LIMIT_SECONDS and (self.clock.now < ends_at or not self.clients.is_served):
                cluster.run(STATUS_SECONDS)
                self._run_status()
        times = [write.time for write in self.facts.writes if write.time >= self._failed_at - WRITE_SECONDS]
        gaps = (later - time - WRITE_SECONDS for time, later in pairwise([*times, self.clock.now]))
        seconds = min(round(sum(gap for gap in gaps if gap > 0)), LIMIT_SECONDS)
        return replace(self.cell, seconds=seconds, lost=len(self.facts.losses), two_leaders=bool(self.facts.overlaps))

    def seconds_after_command(self) -> int:
        """Return how long writes took to resume after the command, or after a controller was back, if that is later."""
        back_at = self._failed_at + (0 if self.case.has_controller else NO_CONTROLLER_SECONDS)
        resumed_at = next((write.time for write in self.facts.writes if write.time > self._followed_at), math.inf)
        return round(min(max(0, resumed_at - max(self._followed_at, back_at)), LIMIT_SECONDS))

    def _write(self) -> None:
        self.clients.act()
        if self.timeline:
            self.timeline.observe(self.cluster, self.clients)
        self.clock.after(WRITE_SECONDS, self._write)

    def _prepare(self) -> None:
        """Run until the group is at rest with its leader on the fullest node, and read `status`."""
        cluster = self.cluster
        self._come_to_rest()
        pods_on = Counter(pod.node for pod in cluster.nodes.pods)
        fullest = max(cluster.nodes.pods, key=lambda pod: (pods_on[pod.node], pod is cluster.labeled))
        if fullest is not cluster.labeled:
            self.actions.take(Step(0, "switch_over", fullest.stored.name))
            self._come_to_rest()
        cluster.run(_REST_SECONDS)
        report = promises.read_status(cluster)
        self.cell.before = sorted({finding.kind.code for finding in report.all_findings})
        self.cell.promised = next((time.seconds for ring in report.rings for time in ring.failover.values()), None)

    def _come_to_rest(self) -> None:
        cluster = self.cluster
        if not cluster.wait(
            lambda: self.clients.is_served_steadily() and not any(promises.unfinished(cluster)), step=1
        ):
            raise AssertionError(f"{self.case}: the group does not come to rest before the failure")

    def _fail(self) -> None:
        cluster, leader = self.cluster, self.cluster.labeled
        self._node = leader.node
        beside = (pod for pod in cluster.nodes.pods_on(leader.node) if pod is not leader)
        targets = {LEADER: leader, NEIGHBOR: next(beside, None)}
        for node in () if self.case.has_controller else cluster.setup.controllers:
            cluster.kill_controller(node, NO_CONTROLLER_SECONDS)
        cluster.run(_IN_FLIGHT_SECONDS)
        self._failed_at = self.clock.now
        for step in FAILURES[self.case.failure].steps:
            if pod := targets[step.target]:
                self.clock.after(step.wait, self._take, replace(step, target=pod.stored.name))

    def _take(self, step: Step) -> None:
        self._note(str(step))
        self.actions.take(step)

    def _outage(self) -> float:
        """Return for how long no write has succeeded."""
        return 0.0 if self.clients.is_served else self.clock.now - self.facts.writes[-1].time

    def _run_status(self) -> None:
        cell, outage = self.cell, self._outage()
        if not outage or self._is_done:
            return
        errors = [f for f in promises.read_status(self.cluster).all_findings if f.kind.severity is Severity.ERROR]
        if errors and cell.reported_after is None:
            cell.reported_after = round(outage)
        if outage <= NOTICE_SECONDS:
            cell.during = sorted({*cell.during, *(finding.kind.code for finding in errors)})
        if self.clock.now > self._failed_at + self._last_step:
            for advice in commands_in(errors, kubelet_responds=self.cluster.nodes.kubelet_syncs(self._node)):
                self._consider(advice)

    def _consider(self, advice: Advice) -> None:
        """Take a step if it is this run's command, or the step after that."""
        name = f"{advice.code} {advice.name}"
        self.printed.add(name)
        has_begun = self._followed_at < math.inf
        is_next = advice.is_last_step and self._command.startswith(advice.code) if has_begun else name == self._command
        if is_next and not self._is_done:
            self._note(f"A person runs: {' '.join(advice.words)}")
            self._followed_at, self._is_done = min(self._followed_at, self.clock.now), advice.is_last_step
            follow(advice, self.actions, self._node)

    def _note(self, text: str) -> None:
        if self.timeline:
            self.timeline.add(self.clock.now, "STEP", text)


def measure(case: Case) -> Cell:
    """Play a case without a person, and once more for each command that `status` has printed."""
    unaided = Trial(case)
    cell = unaided.play()
    for command in sorted(unaided.printed):
        aided = Trial(case, command)
        aided.play()
        cell.commands[command] = aided.seconds_after_command()
    return cell
