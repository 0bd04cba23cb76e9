"""Describe the messages to Supervisors, and decide when one may be sent again."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from webhook.common.runtime.backoff import backoff
from webhook.rings.gossip.rumors import AppliedRumor, Health, MemberRumor, Rumor, ServiceRumor
from webhook.rings.observation.supervisors import LiveSupervisor

SETTLE_SECONDS = 2.5
"""A message or an election takes up to this long to have its effect."""

_MAX_RESEND_SECONDS = 20.0
_SENDS_PER_BACKOFF_STEP = 4

_MINUTE = 60.0
_OLD_RING_DEPARTURE_SECONDS = 10.0
"""The members of an old ring hear of departures only from the controller, because a Supervisor announces its own to ten
listed members (testbed/supervisor.md#age). This is twice the time in which a live member refutes a wrong one."""


class MessageKind(StrEnum):
    """What a message is for. The values are metric labels."""

    JOIN = "introduction"
    FAILOVER = "succession"
    HANDOVER = "handover"
    REPLACE_UNHEALTHY = "relief"
    DEPARTURE = "departure"
    RESULT = "result"
    HOLD = "hold"
    SUSPICION = "suspicion"
    KEEP_RUNNING = "keep-running"
    COPY = "copy"
    APPLIED = "applied"
    FIRST = "first"
    SERVICE_BIND = "service-bind"


Topic = tuple[str, MessageKind, str]
"""The recipient, the kind, and the subject of a message. Messages with the same topic share one backoff."""


@dataclass(frozen=True, slots=True)
class Message:
    """One message to one Supervisor."""

    kind: MessageKind
    recipient: LiveSupervisor
    rumor: Rumor
    subject: LiveSupervisor | None = None
    """The member that the rumor declares alive or the leader, or whose address it has. A departure has none."""
    grace_period: float = 0.0
    """The seconds for which the message must be needed before it is sent, because the ring may recover by itself."""
    preceded_by: tuple[Rumor, ...] = ()
    """The rumors without which the recipient would ignore this one."""

    @property
    def rumors(self) -> tuple[Rumor, ...]:
        """All rumors, in the order in which they are sent."""
        return (*self.preceded_by, self.rumor)

    @property
    def topic(self) -> Topic:
        """The key for backoff."""
        return self.recipient.member_id, self.kind, " ".join(rumor.subject for rumor in self.rumors)


@dataclass(slots=True)
class MessageHistory:
    """Remembers what was sent, to give each message time to take effect. Times are seconds since the epoch."""

    _sent: dict[Topic, tuple[float, int]] = field(default_factory=dict)
    """When each topic was last sent, and how often in a row."""
    _needed_since: dict[Topic, float] = field(default_factory=dict)
    _departed_at: dict[str, float] = field(default_factory=dict)

    def recently_departed(self, now: float, *, ring_is_old: bool = False) -> Collection[str]:
        """Return the members that were reported as departed within the last minute, or less in an old ring."""
        seconds = _OLD_RING_DEPARTURE_SECONDS if ring_is_old else _MINUTE
        self._departed_at = {member_id: time for member_id, time in self._departed_at.items() if now - time < seconds}
        return self._departed_at.keys()

    def record_sent(self, message: Message, now: float) -> None:
        _, count = self._sent.get(message.topic, (now, 0))
        self._sent[message.topic] = now, count + 1
        if message.kind is MessageKind.DEPARTURE:
            self._departed_at[message.topic[2]] = now

    def select_due(self, messages: Collection[Message], now: float) -> list[Message]:
        """Return the messages that may be sent now, because their backoff and their grace period are over."""
        self._sent = {topic: sent for topic, sent in self._sent.items() if now - sent[0] < _MINUTE}
        self._needed_since = {m.topic: self._needed_since.get(m.topic, now) for m in messages if m.grace_period}
        return [m for m in messages if self._backoff_is_over(m, now) and self._grace_period_is_over(m, now)]

    def _backoff_is_over(self, message: Message, now: float) -> bool:
        """Return whether a message may be repeated. One that has no effect is sent less and less often."""
        if message.topic not in self._sent:
            return True
        sent_at, count = self._sent[message.topic]
        return now - sent_at >= backoff(count // _SENDS_PER_BACKOFF_STEP, SETTLE_SECONDS, _MAX_RESEND_SECONDS, jitter=0)

    def _grace_period_is_over(self, message: Message, now: float) -> bool:
        return now - self._needed_since.get(message.topic, now) >= message.grace_period


def service_copy(
    recipient: LiveSupervisor, subject: LiveSupervisor, rumor: ServiceRumor, grace_period: float = 0.0
) -> Message:
    """Return the message that copies the Service rumor of one member to another."""
    # With incarnation 0, this only introduces an unknown member. It revives none that is considered dead.
    alive = MemberRumor(subject.member_id, subject.pod.address, 0, Health.ALIVE)
    return Message(MessageKind.COPY, recipient, rumor, subject, grace_period, preceded_by=(alive,))


def applied_copies(recipient: LiveSupervisor, rumors: Sequence[AppliedRumor]) -> list[Message]:
    """Return a message with the files, and then one with the configurations, which can restart the service."""
    files = tuple(rumor for rumor in rumors if rumor.name.file is not None)
    configurations = tuple(rumor for rumor in rumors if rumor.name.file is None)
    parts = filter(None, (files, configurations))
    return [Message(MessageKind.APPLIED, recipient, part[-1], preceded_by=part[:-1]) for part in parts]
