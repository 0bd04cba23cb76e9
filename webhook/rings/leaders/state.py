"""Define what the state machine of a group keeps between rounds, and what it decides in each."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from webhook.common.findings.model import FindingKind
from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.record import NO_RECORD, Copy, Obstacle, Phase, Record
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.leaders.terms import Term
from webhook.rings.messages import Message, MessageKind


class ChangeReason(Enum):
    """Why a pod no longer leads: a metric label, a clause that follows its name, and how its messages are counted."""

    # The metrics count a handover from a deleted pod as a failover, although it is planned.
    POD_DELETED = "PodDeleted", "whose pod is being deleted", MessageKind.FAILOVER
    SWITCHOVER = "Switchover", "which was asked to hand over", MessageKind.HANDOVER
    FORCED = "ForcedSwitchover", "which was replaced by force", MessageKind.HANDOVER
    CRASH_LOOP = "CrashLoop", "whose service keeps restarting", MessageKind.REPLACE_UNHEALTHY
    NOT_READY = "NotReady", "which was not Ready", MessageKind.REPLACE_UNHEALTHY
    KUBELET_LOST = "KubeletLost", "whose node had stopped reporting to Kubernetes", MessageKind.REPLACE_UNHEALTHY
    SERVICE_CRASHED = "ServiceCrashed", "whose service has crashed", MessageKind.REPLACE_UNHEALTHY
    WRONG_ROLE = "WrongRole", "whose service had missed its appointment", MessageKind.HANDOVER
    CONTAINER_ENDED = "ContainerEnded", "whose container has ended", MessageKind.FAILOVER
    UNREACHABLE = "Unreachable", "which had stopped answering", MessageKind.FAILOVER
    QUORUM_LOST = "QuorumLost", "which had lost the majority of its group", MessageKind.FAILOVER

    def __init__(self, code: str, clause: str, kind: MessageKind) -> None:
        self.code = code
        self.clause = clause
        self.kind = kind


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """The last change of a group's leader."""

    former: Copy | None
    reason: ChangeReason
    decided_at: float
    is_handover: bool = False
    """Whether the former leader has stepped down for its successor, instead of stopping first."""
    unreachable_since: float | None = None
    """When the former leader stopped answering, if that was the reason."""
    confirmed: bool = False
    """Whether the new leader has had the label, and no member has followed another one."""
    request: tuple[str, str] | None = None
    """The uid and the request for a switchover of the former leader, until the controller has responded to it."""


@dataclass(frozen=True, slots=True)
class Failure:
    """Why the recorded leader cannot continue. Its followers may have received writes until `since`."""

    reason: ChangeReason
    since: float


@dataclass(frozen=True, slots=True)
class Handover:
    """A planned change of the leader. Each time is None until its step has been taken."""

    successor_uid: str
    reason: ChangeReason
    started_at: float
    delay: float
    """The minimum number of seconds from the removal of the label to the appointment."""
    catch_up_by: float = 0.0
    """The latest time until which the leader waits for a successor that is behind."""
    waits_until: float = 0.0
    """The end of that wait. It advances in each round in which the successor is behind."""
    unlabeled_at: float | None = None
    notified_at: float | None = None
    stepped_down_at: float | None = None


@dataclass(frozen=True, slots=True)
class Comparison:
    """A comparison of the results of `suitability` hooks."""

    started_at: float
    members: frozenset[str]
    """The ids of the members that take part."""
    term: int = 0
    """The term in which they stand for election, or 0 until all elections are held."""
    results: Mapping[str, int] = field(default_factory=dict)
    """The results that were seen, by member id."""
    reported: frozenset[str] = frozenset()
    """The ids of the members that have reported the term."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupState:
    """The state of one group. Only the record is stored, so a new controller starts the other times again."""

    record: Record = NO_RECORD
    term: Term = field(default_factory=Term)
    change: Change | None = None
    failure: Failure | None = None
    handover: Handover | None = None
    handover_failed_at: float = 0.0
    comparison: Comparison | None = None
    held_since: float | None = None
    lacked_majority_at: float = 0.0
    """When the group was last held because no member with the data reached a majority."""
    role_repair_since: float | None = None
    """When the last attempt to repair the role of a service began, while one has the wrong role."""
    lagging_since: Mapping[str, float] = field(default_factory=dict)
    """Since when each copy in sync has missed writes, by pod uid."""
    readiness: Readiness = field(default_factory=Readiness)
    suspected_since: float | None = None
    """Since when gossip has failed between the leader and most members."""
    reached_at: float = 0.0
    """When most members last reached the leader."""
    replaced_at: Mapping[str, float] = field(default_factory=dict)
    """When members were replaced as unhealthy leaders, by member id."""

    def is_changing(self, now: float) -> bool:
        """Return whether the members' reports may be older than the controller's own decision."""
        is_appointing = self.change and not self.change.confirmed and now - self.change.decided_at < timings.APPOINTMENT
        return bool(self.handover or is_appointing)

    def in_phase(self, phase: Phase, obstacle: Obstacle = Obstacle.NONE) -> GroupState:
        if (self.record.phase, self.record.obstacle) == (phase, obstacle):
            return self
        return replace(self, record=replace(self.record, phase=phase, obstacle=obstacle))

    def after_sending(self, message: Message, now: float) -> GroupState:
        """Return the state after a message to the group was delivered."""
        handover, leader = self.handover, self.record.leader
        if handover is None or handover.notified_at is not None or leader is None:
            return self
        notified = message.kind is handover.reason.kind and message.recipient.pod.uid == leader.uid
        return replace(self, handover=replace(handover, notified_at=now)) if notified else self


@dataclass(frozen=True, slots=True)
class Notice:
    """A Warning Event about a group."""

    kind: FindingKind
    note: str


class Prerequisite(Enum):
    """What must happen before the leader may change, or a member may depart."""

    PROBE_MEMBERS = auto()
    CONFIRM_PODS = auto()
    STORE_RECORD = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """What one round has decided about a group. Pods are named by their uid."""

    state: GroupState
    reason: str
    """Why the group is in its phase, for the log."""
    messages: Sequence[Message] = ()
    leader: str = ""
    """The pod that must have the label habitat.sh/leader, or "" if none gets it now."""
    may_keep_label: str = ""
    """The only pod that keeps the label while there is no `leader`."""
    notices: Sequence[Notice] = ()
    refusals: Mapping[str, Refusal] = field(default_factory=dict)
    """The requests for a switchover that are refused."""
    delays_departures: bool = False
    """Whether the members must not yet hear that others have departed."""
    prerequisite: Prerequisite | None = None
    """If the caller meets this, it decides again, and the group may get the `proposal` as its record."""
    proposal: Record = NO_RECORD


@dataclass(frozen=True, slots=True)
class Leadership:
    """What the rest of the controller needs to know about one group after a round. Pods are named by their uid."""

    leader: str = ""
    """The pod that leads, or "" while that is not certain."""
    not_leading: frozenset[str] = frozenset()
    """The pods that must not have the label habitat.sh/leader."""
    dead: frozenset[str] = frozenset()
    """The pods that the group has lost, or whose service has the wrong role. Kubernetes may report them as Ready."""
    settled: bool = False
    """Whether nothing is left to do or to observe closely."""
    recheck_after: float | None = None
    """The seconds after which the next round must run."""
    is_changing: bool = False
    """Whether the leader is changing or is about to, so that a probe that times out would delay clients."""
    messages: Sequence[Message] = ()
    not_departing: frozenset[str] = frozenset()
    """The ids of the members whose departure would open an election, or lower a quorum without a record."""
    separated: frozenset[str] = frozenset()
    """The ids of a leader and of the members with which it has just lost contact. Introducing one of them to any pod
    across a broken network would give the leader a false quorum, and delay its replacement."""
    record: Record | None = None
    change: Change | None = None
    notices: Sequence[Notice] = ()
    refusals: Mapping[tuple[str, str | None], Refusal] = field(default_factory=dict)
    """The requests for a switchover that are refused, by pod and requested target."""
