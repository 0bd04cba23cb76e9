"""Send the messages that are due and still apply.

Addresses move from pod to pod, and a message to or about the wrong Supervisor can merge or split rings. So every
address that a message relies on is asked for its member id right before the message is sent.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.gossip.rumors import ElectionRumor, MemberRumor
from webhook.rings.messages import Message, MessageHistory, MessageKind
from webhook.rings.observation.client import SILENCE, ProbeError
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.registry import SupervisorRegistry, still_runs
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_MESSAGES_PER_ROUND = 64
"""A large ring whose pods all start at once takes several rounds."""

_DECIDE_NOTHING = (MessageKind.HOLD, MessageKind.SUSPICION, MessageKind.KEEP_RUNNING)

_Identities = Mapping[RingPod, SupervisorIdentity | ProbeError]

Postpone = Callable[[Message, SupervisorIdentity], bool]
"""Returns whether a message has to wait, given what its recipient has just reported."""


def never(_message: Message, _identity: SupervisorIdentity) -> bool:
    return False


@dataclass(frozen=True, slots=True)
class MessageSender:
    """Sends all messages to one ring. Those that decide something need `allowed` to return True."""

    registry: SupervisorRegistry
    containers: ContainerHistory
    history: MessageHistory
    allowed: Callable[[], bool]

    def send(
        self, planned: Sequence[Message], now: float, postpone: Postpone = never
    ) -> tuple[list[Message], dict[str, ProbeError]]:
        """Return the messages that were sent, and the errors by pod uid.

        Results, holds, and other messages keep their order. Within each of these stages, recipients do not wait for
        each other.
        """
        messages = self.history.select_due(planned, now)[:_MAX_MESSAGES_PER_ROUND]
        pods = list(dict.fromkeys(pod for message in messages for pod in self._pods_involved(message)))
        crashed_at = {pod.uid: self.registry.last_known(pod.uid).crashed_at for pod in pods}
        identities = self.registry.verify(pods, now)
        just_crashed = {uid for uid, time in crashed_at.items() if self.registry.last_known(uid).crashed_at != time}
        # After a crash that has only just been reported, the next round decides again.
        messages = [m for m in messages if not (is_result(m) and m.subject and m.subject.pod.uid in just_crashed)]
        sent, errors = list[Message](), dict[str, ProbeError]()
        for _, stage in groupby(messages, key=lambda message: (is_result(message), message.kind is MessageKind.HOLD)):
            by_recipient: dict[RingPod, list[Message]] = {}
            for message in stage:
                if message.recipient.pod.uid in errors or not self._still_applies(message, identities, now):
                    continue
                identity = identities[message.recipient.pod]
                if isinstance(identity, SupervisorIdentity) and not postpone(message, identity):
                    by_recipient.setdefault(message.recipient.pod, []).append(message)
            results = self.registry.map_pods(
                lambda pod, batches=by_recipient: self._deliver(batches[pod]), by_recipient
            )
            for pod, (delivered, error) in zip(by_recipient, results, strict=True):
                sent += delivered
                errors |= {pod.uid: error} if error else {}
        for message in sent:
            self.history.record_sent(message, now)
            if is_result(message) and message.subject:
                self.registry.record_result(message.recipient.pod.uid, message.subject.member_id)
        return sent, errors

    def _deliver(self, messages: Sequence[Message]) -> tuple[list[Message], ProbeError | None]:
        """Send messages to one recipient, until one fails. Return those that were delivered, and the error."""
        delivered: list[Message] = []
        for message in messages:
            if message.kind in _DECIDE_NOTHING or self.allowed():
                if error := self.registry.client.send(message.recipient.pod, *message.rumors):
                    return delivered, error
                delivered.append(message)
        return delivered, None

    def _pods_involved(self, message: Message) -> Iterator[RingPod]:
        """Yield the pods at the addresses that a message relies on."""
        yield message.recipient.pod
        if message.subject is not None:
            yield message.subject.pod
        elif isinstance(message.rumor, MemberRumor) and (pod := self.containers.pod_at(message.rumor.endpoint)):
            yield pod

    def _still_applies(self, message: Message, identities: _Identities, now: float) -> bool:
        """Return whether the responses of a moment ago confirm what the message assumes."""
        for supervisor in filter(None, (message.recipient, message.subject)):
            identity = identities[supervisor.pod]
            if not isinstance(identity, SupervisorIdentity) or identity.member_id != supervisor.member_id:
                error = identity if isinstance(identity, ProbeError) else ProbeError.CLOSED
                self.registry.mark_unreachable(supervisor.pod.uid, error, now)
                return False
        if message.kind is MessageKind.DEPARTURE and isinstance(message.rumor, MemberRumor):
            return self._has_departed(message.rumor, message.recipient, identities)
        return True

    def _has_departed(self, rumor: MemberRumor, recipient: LiveSupervisor, identities: _Identities) -> bool:
        pod = self.containers.pod_at(rumor.endpoint)
        if pod is None:
            return True  # The member was confirmed as dead before this controller started.
        identity = identities[pod]
        # Any pod can invent members. So the result must not reveal what answers at an address that the ring has lost.
        if isinstance(identity, ProbeError) and self.containers.is_in_use(rumor.endpoint):
            return identity in (ProbeError.CLOSED, *SILENCE)
        return not still_runs(rumor.member, pod, identity, [recipient.reported])


def is_result(message: Message) -> bool:
    return isinstance(message.rumor, ElectionRumor) and message.rumor.finished
