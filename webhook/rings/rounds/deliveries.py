"""Send the copies and binds of one round, in the order in which a starting service needs them.

1. Applied configuration precedes whatever lets a service start: an election's result, a bind, or an awaited member.
   A pod that waits for its ring takes the awaited members as the sign that it has everything.
2. Files do too, except that they follow binds. A Supervisor never writes a file that arrives while its loaded service
   waits for a bind (testbed/supervisor.md#applied-configuration).
3. Those of other groups come last. A member stores them for the time when such a group has no pod.
4. Configuration, files, and the changes of satisfied binds wait while the service would miss them (see `gaps`).
   Nothing waits that a first start needs: the first content of a bind, or the members of the service's own group.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from functools import partial

import orjson

from webhook.rings.binds.deliverer import Deliverer
from webhook.rings.binds.views import View
from webhook.rings.core.awaited import may_be_waiting
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor, ServiceRumor
from webhook.rings.messages import Message, MessageKind
from webhook.rings.newcomers.applied import AppliedCopier
from webhook.rings.newcomers.members import MemberCopier
from webhook.rings.newcomers.postponed import PostponedCopies
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation
from webhook.rings.rounds.gaps import Delays, LateGroups, may_run_without_values, would_be_missed
from webhook.rings.rounds.sender import MessageSender, Postpone, is_result, never


@dataclass(slots=True)
class Delivered:
    """The messages that a round has planned and sent, and the errors by pod uid."""

    planned: list[Message] = field(default_factory=list)
    sent: list[Message] = field(default_factory=list)
    errors: dict[str, ProbeError] = field(default_factory=dict)

    def send(
        self, sender: MessageSender, messages: Sequence[Message], now: float, postpone: Postpone = never
    ) -> list[Message]:
        """Send more messages, and return those that have arrived."""
        sent, errors = sender.send(messages, now, postpone)
        self.planned += messages
        self.sent += sent
        self.errors |= errors
        return sent


class Deliveries:
    """The deliveries of the active controller to one ring."""

    def __init__(self, registry: SupervisorRegistry, binds: Deliverer, new_sender: Callable[[], MessageSender]) -> None:
        self._registry, self.applied = registry, AppliedCopier(registry)
        self._binds, self._members = binds, MemberCopier(registry)
        self._sender, self._new_sender = new_sender(), new_sender
        self._postponed, self._delays, self._late_groups = PostponedCopies(), Delays(), LateGroups()
        self._member_ids: Collection[str] = ()

    def forget(self) -> None:
        """Forget the copies that wait, because another controller sends them now."""
        self._postponed = PostponedCopies()

    def before_elections(self, members: Observation, elections: Sequence[Message], now: float) -> Delivered:
        """Serve the members that one of these messages lets start, unless that would delay a change of leader."""
        delivered = Delivered()
        self.applied.update(members.supervisors, now)
        self._late_groups.update(members.supervisors, self.applied.summaries)
        self._postponed.retain({pod.uid for pod in members.pods if pod.live})
        self._delays.expire(now)
        self._member_ids = {member.member_id for member in members.supervisors}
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
        sent = delivered.send(self._sender, messages, now, partial(self._postpone_bind, now=now))
        self._binds.record_sent(sent, now)
        self._members.record_sent(sent)

        self._copy_applied(recipients, delivered, now, of_all_groups=not hurried)

    def without_values(self, members: Observation, now: float, *, hurried: bool) -> list[RingPod]:
        """Return the pods whose service may run without the applied values of its group."""
        groups = {summary.group for summary in self.applied.summaries if summary.has_values}
        unsure = [s for s in members.supervisors if s.pod.service_group in groups and may_run_without_values(s)]
        if not hurried:  # The routine checks would take minutes to notice the restarts in a large group.
            with_init = ((s.pod, s.service) for s in unsure if s.service and s.service.has_init_hook)
            self._registry.refresh([pod for pod, service in with_init if not service.has_restarted_for_change], now)
        return [member.pod for member in unsure]

    def _copy_applied(
        self, members: Sequence[LiveSupervisor], delivered: Delivered, now: float, *, of_all_groups: bool = False
    ) -> None:
        def select(member: LiveSupervisor, missing: Collection[AppliedName]) -> list[AppliedName]:
            postponed = self._postponed.names(member)
            missing = [name for name in missing if name not in postponed]
            own = _of_own_group(member, missing)
            if own and not self._takes_files(member, now):
                return [name for name in own if name.file is None]
            return own or (missing if of_all_groups else [])

        copies = self.applied.plan(members, select, now)
        waiting = (member for member in members if self._postponed.names(member) and self._takes_files(member, now))
        if messages := copies + self._postponed.take(waiting):
            # The copier has its own backoff, which also spares the members from which it reads.
            sent = delivered.send(self._new_sender(), messages, now, partial(self._postpone_copy, now=now))
            self.applied.record_sent(sent, now)

    def _postpone_copy(self, message: Message, identity: SupervisorIdentity, now: float) -> bool:
        member, service = message.recipient, message.recipient.service
        if not (service and isinstance(message.rumor, AppliedRumor) and message.rumor.name.group == service.group):
            return False
        if may_be_waiting(member.pod, now) or (service.has_strict_binds and not self._has_binds(member)):
            return False
        is_postponed = self._must_wait(message, identity, now) and self._postponed.keep(message)
        if is_postponed:
            self.applied.record_postponed(member, now)
        return is_postponed

    def _postpone_bind(self, message: Message, identity: SupervisorIdentity, now: float) -> bool:
        member = message.recipient
        is_change = _is_about_provider(message) and self._has_binds(member) and not may_be_waiting(member.pod, now)
        return is_change and self._must_wait(message, identity, now)

    def _must_wait(self, message: Message, identity: SupervisorIdentity, now: float) -> bool:
        uid = message.recipient.pod.uid
        if would_be_missed(message, identity, self._late_groups):
            return self._delays.may_continue(uid, now)
        if identity.process and identity.process.pid:
            self._delays.end(uid)
        return False

    def _has_binds(self, member: LiveSupervisor) -> bool:
        """Return whether a member knows a running provider for each bind. For a Service, that is the member itself."""
        view = self._binds.poller.views.of(member)
        return all(
            view is not None
            and _is_satisfied(bind, view)
            and any(i in self._member_ids or i == member.member_id for i in view.group(bind.group).incarnations)
            for bind in (member.service.binds if member.service else ())
        )

    def _takes_files(self, member: LiveSupervisor, now: float) -> bool:
        pod, binds = member.pod, member.service.binds if member.service else ()
        is_strict = bool(binds and member.service and member.service.has_strict_binds)
        if not is_strict or (pod.has_been_ready and pod.has_readiness_probe) or may_be_waiting(pod, now):
            return True
        view = self._binds.poller.views.of(member)
        return view is not None and all(_is_satisfied(bind, view) for bind in binds)

    def _ends_wait_early(self, message: Message, now: float) -> bool:
        recipient = message.recipient
        is_awaited = message.kind is MessageKind.COPY and may_be_waiting(recipient.pod, now)
        return is_awaited and bool(_of_own_group(recipient, self.applied.missing(recipient)))


def _of_own_group(member: LiveSupervisor, names: Collection[AppliedName]) -> list[AppliedName]:
    return [name for name in names if member.service and name.group == member.service.group]


def _is_about_provider(message: Message) -> bool:
    """Return whether a message only says where a provider is, or what it exports."""
    service = message.recipient.service
    if message.kind is MessageKind.COPY:
        return isinstance(message.rumor, ServiceRumor) and service is not None and message.rumor.group != service.group
    return message.kind is MessageKind.FIRST or not message.preceded_by  # Preceding rumors revive the consumer itself.


def _is_satisfied(bind: Bind, view: View) -> bool:
    first = view.group(bind.group).first
    return first is not None and set(bind.required).issubset(orjson.loads(first.exports or b"{}"))
