"""Define what the state machine of a group keeps between rounds, and what it decides in each."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.leadership.handover import Handover
from webhook.rings.leadership.record import NO_RECORD, Copy, Obstacle, Phase, Record
from webhook.rings.leadership.rules import Notice
from webhook.rings.leadership.succession import ChangeReason
from webhook.rings.leadership.switchover import Refusal
from webhook.rings.leadership.terms import Term
from webhook.rings.repairs import Repair

POLL_SECONDS = 0.1
"""Rounds follow this quickly while the leader changes. Members confirm a message within a second, and clients wait."""

_CHANGE_SECONDS = 15.0
"""A change that the members have not confirmed after this time has failed, for example because no message arrives."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """The last change of a group's leader."""

    former: Copy | None
    reason: ChangeReason
    decided_at: float
    unreachable_since: float | None = None
    """When the former leader stopped answering, if that was the reason."""
    confirmed: bool = False
    """Whether the new leader has had the label, and no member has followed another one."""
    request: tuple[str, str] | None = None
    """The uid and the request for a switchover of the former leader, until the controller has responded to it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupState:
    """The state of one group. Only the record is stored, so a new controller starts the other times again."""

    record: Record = NO_RECORD
    handover: Handover | None = None
    handover_failed_at: float = 0.0
    change: Change | None = None
    term: Term = field(default_factory=Term)
    lagging_since: Mapping[Copy, float] = field(default_factory=dict)
    """Since when each copy in sync has missed writes."""
    following_since: Mapping[str, float] = field(default_factory=dict)
    """Since when each member that is behind has followed the leader again, by pod uid."""
    doubted_since: float | None = None
    """Since when gossip has failed between the leader and most members."""
    reached_at: float = 0.0
    """When most members last reached a leader that did not answer the controller."""
    held_since: float | None = None
    replaced_at: Mapping[str, float] = field(default_factory=dict)
    """When members were replaced as unhealthy leaders, by member id."""

    def is_changing(self, now: float) -> bool:
        """Return whether the members' reports may be older than the controller's own decision."""
        change = self.change
        return bool(self.handover or (change and not change.confirmed and now - change.decided_at < _CHANGE_SECONDS))

    def in_phase(self, phase: Phase, obstacle: Obstacle = Obstacle.NONE) -> GroupState:
        if (self.record.phase, self.record.obstacle) == (phase, obstacle):
            return self
        return replace(self, record=replace(self.record, phase=phase, obstacle=obstacle))

    def after_sending(self, message: Repair, now: float) -> GroupState:
        """Return the state after a message to the group was delivered."""
        handover, leader = self.handover, self.record.leader
        if handover is None or handover.notified_at is not None or leader is None:
            return self
        notified = message.kind is handover.reason.kind and message.recipient.pod.uid == leader.uid
        return replace(self, handover=replace(handover, notified_at=now)) if notified else self


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """What one round has decided about a group. Pods are named by their uid."""

    state: GroupState
    reason: str
    """Why the group is in its phase, for the log."""
    messages: Sequence[Repair] = ()
    leader: str = ""
    """The pod that must have the label habitat.sh/leader, or "" if none gets it now."""
    may_keep_label: str = ""
    """The only pod that keeps the label while there is no `leader`."""
    notices: Sequence[Notice] = ()
    refusals: Mapping[str, Refusal] = field(default_factory=dict)
    """The requests for a switchover that are refused."""
    settled: bool = False
    """Whether nothing is left to do or to observe closely."""
    recheck_after: float | None = None
    """The seconds after which the next round must run."""
    failover_is_near: bool = False
    """Whether a successor is due so soon that a round with a timeout would delay it."""


@dataclass(frozen=True, slots=True)
class Leadership:
    """What the rest of the controller needs to know about one group after a round. Pods are named by their uid."""

    leader: str = ""
    """The pod that leads, or "" while that is not certain."""
    not_leading: frozenset[str] = frozenset()
    """The pods that must not have the label habitat.sh/leader."""
    dead: frozenset[str] = frozenset()
    """The pods that the group has lost, although Kubernetes may report them as Ready."""
    settled: bool = False
    recheck_after: float | None = None
    failover_is_near: bool = False
    messages: Sequence[Repair] = ()
    followed: frozenset[str] = frozenset()
    """The ids of the leaders that members follow. The departure of one would open an election."""
    doubted: str = ""
    """The id of a leader that has just lost contact with most members. Introducing them across a broken network would
    give it a false quorum, and delay its replacement."""
    record: Record | None = None
    change: Change | None = None
    notices: Sequence[Notice] = ()
    refusals: Mapping[tuple[str, str | None], Refusal] = field(default_factory=dict)
    """The requests for a switchover that are refused, by pod and requested target."""

    @property
    def is_changing(self) -> bool:
        """Whether the leader is changing or is about to, so that clients are waiting."""
        return self.failover_is_near or self.recheck_after == POLL_SECONDS
