"""Name the rules, and the cases that the manual lists as unprotected."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from enum import StrEnum

from testbed.supervisor.running.clock import Clock


class Rule(StrEnum):
    DATA = "only-a-member-with-the-data-leads"
    ELECTION = "members-never-elect"
    ONE_LEADER = "never-two-leaders"
    LABEL = "label-returns"
    WARNING = "no-silent-loss"
    EDIT = "data-belongs-to-the-workload"
    PLANNED = "planned-operations-lose-nothing"
    BEST_COPY = "the-better-copy-leads"
    RECORD = "the-record-is-true"
    EVENT = "events-are-true"
    STAYS = "a-healthy-leader-stays"
    RECOVERY = "serves-again"
    REST = "comes-to-rest"
    EXCEPTION = "no-exception"


class Excuse(StrEnum):
    UNREACHABLE = "the members elected while no controller could reach the winner"
    LOSSES = "the members elected while many probes and messages were lost"
    BLOCKED = "the members elected with a member that no controller could reach"
    BUSY = "the members elected a new container while all controllers waited for a node that had just failed"
    UNREPORTED = "the members elected with a container that a kubelet or a stale watch had not reported"
    UNSUPERVISED = "the winner of such an election lacked data"
    NEVER_READY = "the only copy was in a pod that no controller had seen Ready"
    RESTARTED = "a leader without persistence restarted while no controller could replace it"
    IN_MEMORY = "the last copy ended with a process, which a controller cannot tell"
    CRASHED = "the only copy had no volume, and its service had crashed"
    OLDER_COPY = "after a reported loss, another older copy was better, and no controller could tell from when it was"
    LAGGING = "followers had been reported as not Ready for less time than a controller needs to notice that"
    LAST_COPY_DELETED = "an operation deleted a pod while no other one was Ready and in sync"
    FORCED = "a person forced a leader"
    DELETED = "a leader was cut off with its quorum and then deleted, and could not notice either"
    ALONE = "a leader was cut off just as a member departed, so no controller knew that it kept its quorum"
    CUT_OFF = "a former leader that does not fence accepted writes while no controller could tell it to stop"
    ADOPTED = "a service accepted writes in the wrong role, until its restarted Supervisor was repaired"
    UNWATCHED = "a Supervisor restarted where no controller reached it, and a person stopped its service"
    UNUSED_CLAIM = "the group served only after it was scaled up to a claim that had no pod"
    ROLLBACK = "a StatefulSet kept a pod that was not Ready after a rollback, until a person deleted it"
    ONLY_COPY_STUCK = "the only copy kept the wrong role, until a person stopped its process"
    LAST_WRITE = "a synchronous group waited for its last write, until a person forced a leader"


@dataclass(frozen=True, slots=True)
class Violation:
    time: float
    rule: Rule
    text: str


@dataclass(eq=False)
class Verdict:
    """The first violation of each rule, and the excuses that applied."""

    clock: Clock
    note: Callable[[str], None]
    violations: dict[Rule, Violation] = field(default_factory=dict)
    excuses: set[Excuse] = field(default_factory=set)

    def fail(self, rule: Rule, text: str) -> None:
        if rule not in self.violations:
            self.violations[rule] = Violation(self.clock.now, rule, text)
            self.note(f"VIOLATION of {rule}: {text}")

    def excuse(self, excuse: Excuse, writes: Collection[int] = ()) -> None:
        """Excuse one event, or the loss of these writes and of no others."""
        if writes or excuse not in self.excuses:
            self.note(
                f"excused: {excuse}" + (f" ({len(writes)} writes, {min(writes)} to {max(writes)})" if writes else "")
            )
        self.excuses.add(excuse)
