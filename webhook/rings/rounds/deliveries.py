"""Send the copies and binds of one round, in the order in which a starting service needs them.

1. Applied configuration precedes whatever lets a service start: an election's result, a bind, or an awaited member.
2. Files do too, except that they follow binds. A Supervisor never writes a file that arrives while its loaded service
   waits for a bind (testbed/supervisor.md#applied-configuration).
3. Those of other groups come last. A member stores them for the time when such a group has no pod.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field

import orjson

from webhook.rings.binds.deliverer import Deliverer
from webhook.rings.binds.views import View
from webhook.rings.core.awaited import may_be_waiting
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.gossip.rumors import AppliedName
from webhook.rings.messages import Message, MessageKind
from webhook.rings.newcomers.applied import AppliedCopier
from webhook.rings.newcomers.members import MemberCopier
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation
from webhook.rings.rounds.sender import MessageSender, is_result


@dataclass(slots=True)
class Delivered:
    """The messages that a round has planned and sent, and the errors by pod uid."""

    planned: list[Message] = field(default_factory=list)
    sent: list[Message] = field(default_factory=list)
    errors: dict[str, ProbeError] = field(default_factory=dict)

    def send(self, sender: MessageSender, messages: Sequence[Message], now: float) -> list[Message]:
        """Send more messages, and return those that have arrived."""
        sent, errors = sender.send(messages, now)
        self.planned += messages
        self.sent += sent
        self.errors |= errors
        return sent


class Deliveries:
    """The deliveries of the active controller to one ring."""

    def __init__(self, registry: SupervisorRegistry, binds: Deliverer, new_sender: Callable[[], MessageSender]) -> None:
        self.applied = AppliedCopier(registry)
        self._binds, self._members = binds, MemberCopier(registry)
        self._sender, self._new_sender = new_sender(), new_sender

    def before_elections(self, members: Observation, elections: Sequence[Message], now: float) -> Delivered:
        """Serve the members that one of these messages lets start, unless that would delay a change of leader."""
        delivered = Delivered()
        self.applied.update(members.supervisors, now)
        recipients = {message.recipient.pod for message in elections if is_result(message)}
        if recipients and not any(pod.has_been_ready for pod in recipients):
            self._copy_applied([s for s in members.supervisors if s.pod in recipients], delivered, now)
        return delivered

    def after_elections(
        self,
        observed: Observation,
        delivered: Delivered,
        is_allowed: Callable[[Message], bool],
        now: float,
        *,
        hurried: bool,
    ) -> None:
        """Send everything else. A `hurried` round copies no configuration to members that already serve."""
        members = observed.of_members()
        recipients = [s for s in members.supervisors if not (hurried and s.pod.ready)]
        self._copy_applied(recipients, delivered, now)

        messages = self._binds.plan(observed, now, hurried=hurried)
        if awaited := self._members.plan(members, now):
            messages = list({message.topic: message for message in (*messages, *awaited)}.values())
        messages = [m for m in messages if is_allowed(m) and not self._ends_wait_early(m, now)]
        sent = delivered.send(self._sender, messages, now)
        self._binds.record_sent(sent, now)
        self._members.record_sent(sent)

        self._copy_applied(recipients, delivered, now, of_all_groups=not hurried)

    def _copy_applied(
        self, members: Sequence[LiveSupervisor], delivered: Delivered, now: float, *, of_all_groups: bool = False
    ) -> None:
        def select(member: LiveSupervisor, missing: Collection[AppliedName]) -> list[AppliedName]:
            own = _of_own_group(member, missing)
            if own and not self._takes_files(member, now):
                return [name for name in own if name.file is None]
            return own or (list(missing) if of_all_groups else [])

        if messages := self.applied.plan(members, select, now):
            # The copier has its own backoff, which also spares the members from which it reads.
            self.applied.record_sent(delivered.send(self._new_sender(), messages, now), now)

    def _takes_files(self, member: LiveSupervisor, now: float) -> bool:
        pod, binds = member.pod, member.service.binds if member.service else ()
        if not binds or (pod.has_been_ready and pod.has_readiness_probe) or may_be_waiting(pod, now):
            return True
        view = self._binds.views.of(member)
        return view is not None and all(_is_satisfied(bind, view) for bind in binds)

    def _ends_wait_early(self, message: Message, now: float) -> bool:
        recipient = message.recipient
        is_awaited = message.kind is MessageKind.COPY and may_be_waiting(recipient.pod, now)
        return is_awaited and bool(_of_own_group(recipient, self.applied.missing(recipient)))


def _of_own_group(member: LiveSupervisor, names: Collection[AppliedName]) -> list[AppliedName]:
    return [name for name in names if member.service and name.group == member.service.group]


def _is_satisfied(bind: Bind, view: View) -> bool:
    first = view.group(bind.group).first
    return first is not None and set(bind.required).issubset(orjson.loads(first.exports or b"{}"))
