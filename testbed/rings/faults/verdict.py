"""Name the rules, and the exemptions from them that docs/leaders.md states."""

from collections import Counter
from dataclasses import dataclass, field
from enum import Enum, StrEnum


class Rule(StrEnum):
    DATA = "no-write-is-lost"
    ELECTION = "members-never-elect"
    ONE_LEADER = "never-two-leaders"
    WARNING = "no-silent-loss"
    EVENT = "events-are-true"
    STATUS = "no-silent-outage"
    STAYS = "a-healthy-leader-stays"
    SLOW = "a-slow-pod-is-not-restarted"
    MAJORITY = "drains-leave-a-majority"
    PLANNED = "planned-work-ends-in-a-handover"
    RECOVERY = "serves-again"
    REST = "comes-to-rest"
    EXCEPTION = "no-exception"


class LostWrite(Enum):
    LAST_WRITES = "asynchronous: the last second before the leader failed"
    RETURNED = "asynchronous: a leader was back from a crash or a cut just as it was being replaced"
    UNNOTICED_LAG = "asynchronous: the successor had fallen behind, and the controller could not know that yet"
    DELETED_ALONE = "asynchronous: the last writes of a leader that was deleted while no follower was Ready"
    NAMED_LAGGING = "asynchronous: a person named a lagging follower in a switchover, and it prints no position"
    NO_COPY = "every copy had ended (DataLost)"
    NEVER_READY = "the only remaining copy had never been Ready (DataLost)"
    OLDER_COPY = "the controller could not tell which of the older copies was the best (DataLost)"
    HIDDEN_CRASH = "a service with its data in memory crashed, and a second fault hid that"
    FORCED = "a person forced a leader"
    ELECTED = "the members elected a leader that no controller could prevent"
    TWO_AWAY = "fenced: a group of more than three elected a leader while two members were away or restarting"
    MOVED = "fenced: a pod that an edit had moved to another group elected itself"
    CLAIM_DELETED = "fenced: a claim was deleted after the members had elected, and the former leader then returned"
    RESUMED = "a leader whose pod has no launch script resumed its role after a restart (DataLost)"


class SecondWriter(Enum):
    CUT_OFF = "a leader that does not fence was cut off, or one that needs a follower was cut off with one"
    KEPT_QUORUM = "a leader was cut off with its quorum, and was deleted or had just lost a follower"
    LATE = "a leader that was cut off stepped down a moment too late"
    WRONG_ROLE = "a service kept its role while its Supervisor restarted"
    FORCED = LostWrite.FORCED.value
    ELECTED = LostWrite.ELECTED.value
    RESUMED = "a leader whose pod has no launch script resumed its role after a restart"


class OwnElection(Enum):
    NO_CONTROLLER = "no controller ran or reached the winner"
    PARTLY_REACHED = "the controllers reached only a part of the group"
    PACKET_LOSS = "the network lost many packets"
    UNREPORTED = "no controller could know of a new container"
    BUSY = "the controllers were waiting for a request just as a container stopped or started"


class FalseAlarm(Enum):
    COPY_GIVEN_UP = "a member had failed or was given up, but the next leader had every write"
    ELECTED = LostWrite.ELECTED.value


class Help(Enum):
    UNUSED_CLAIM = "scale up to a claim that had no pod"
    LAST_WRITE = "force a leader in a synchronous group that had lost a claim"
    WRONG_ROLE = "stop a service whose role the controller could not repair"
    ROLLBACK = "delete a pod that a StatefulSet kept after a rollback"


EXEMPTIONS = {
    "Lost writes": LostWrite,
    "Writes that a second member acknowledged": SecondWriter,
    "Elections that the members finished": OwnElection,
    "Warnings DataLost without a lost write": FalseAlarm,
    "Steps that a person had to take": Help,
}


@dataclass(slots=True)
class Verdict:
    """The first violation of each rule, and how often each exemption applied."""

    violations: dict[Rule, str] = field(default_factory=dict)
    exemptions: Counter[Enum] = field(default_factory=Counter)

    def fail(self, rule: Rule, time: float, text: str) -> None:
        self.violations.setdefault(rule, f"At {time:.2f} s, {rule} is broken: {text}")

    def attribute(self, cause: Enum | None, rule: Rule, time: float, text: str) -> None:
        """Count an exemption. Without a cause, the rule is broken."""
        if cause:
            self.exemptions[cause] += 1
        else:
            self.fail(rule, time, text)
