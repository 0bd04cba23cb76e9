"""Track the steps of a handover, in which two pods never accept writes at the same time.

1. The leader loses the label habitat.sh/leader, which takes it out of its Service.
2. After half of the delay, the leader alone learns who leads next. Its service then stops accepting writes, also on
   connections that are still open. The message has a higher term, which the other members ignore when the leader passes
   it on (docs/notes/supervisor.md#elections).
3. When the delay is over and the leader has stepped down, the successor is appointed.

If a step does not succeed in time, the handover fails. The leader then leads again, and gets its label back.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum, auto

from webhook.rings.leadership import rules
from webhook.rings.leadership.group import Member
from webhook.rings.leadership.succession import ChangeReason
from webhook.rings.observation.census import Census

HANDOVER_DELAY = 1.5
"""By default, kube-proxy applies changes at most once a second. The rest is for the last writes to reach followers."""

_STEP_DOWN_SECONDS = 3.0
"""A leader that has received the message but then stops answering has stepped down after this time."""


class Step(Enum):
    """What a handover does next."""

    WAIT = auto()
    NOTIFY_LEADER = auto()
    APPOINT = auto()
    GIVE_UP = auto()


@dataclass(frozen=True, slots=True)
class Handover:
    """A planned change of the leader. Each time is None until its step has been taken."""

    successor_uid: str
    reason: ChangeReason
    started_at: float
    delay: float
    """The minimum number of seconds from step 1 to step 3."""
    unlabeled_at: float | None = None
    notified_at: float | None = None

    def observing(self, leader: Member, now: float) -> Handover:
        """Return the handover with the time of step 1, once Kubernetes has reported it."""
        if leader.pod.leader_label:
            return replace(self, unlabeled_at=None)
        return replace(self, unlabeled_at=now) if self.unlabeled_at is None else self

    def next_step(self, leader: Member, successor: Member, now: float, *, has_majority: bool) -> Step:
        """Return the step that is due. A probe that fails says nothing about the leader."""
        overdue = rules.label_must_return(now - self.started_at - self.delay)
        if self.unlabeled_at is None or not has_majority or now < self.unlabeled_at + self.delay / 2:
            return Step.GIVE_UP if overdue else Step.WAIT
        reported = leader.follows(successor) and leader.census is Census.CURRENT
        presumed = (
            not leader.supervisor and self.notified_at is not None and now >= self.notified_at + _STEP_DOWN_SECONDS
        )
        if reported or presumed:
            return Step.APPOINT if now >= self.unlabeled_at + self.delay else Step.WAIT
        return Step.GIVE_UP if overdue else Step.NOTIFY_LEADER
