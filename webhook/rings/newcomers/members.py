"""Plan the copies that tell a waiting pod about the members that it waits for."""

from collections.abc import Iterable, Iterator, Sequence

from webhook.rings.core.awaited import MAX_AWAITED, awaited_hosts, host_of
from webhook.rings.gossip.reported import ReportedState
from webhook.rings.gossip.rumors import ServiceRumor
from webhook.rings.messages import Message, MessageKind, service_copy
from webhook.rings.observation.client import ring_key
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation


class MemberCopier:
    """Plans the copies in one ring. It keeps no state while no pod waits."""

    def __init__(self, registry: SupervisorRegistry) -> None:
        self._registry = registry
        self._sent: dict[str, set[str]] = {}
        """The ids of the members whose rumors were sent to each waiting member."""

    def plan(self, observed: Observation, now: float) -> list[Message]:
        pairs = list(self._missing_pairs(observed, now))
        subjects = {subject.member_id: subject for _, subject in pairs}
        rumors = self._announcements(list(subjects.values())[:MAX_AWAITED])
        messages = []
        for recipient, subject in pairs:
            if rumor := rumors.get(subject.member_id):
                messages.append(service_copy(recipient, subject, rumor))
        return messages

    def record_sent(self, messages: Iterable[Message]) -> None:
        for message in messages:
            if message.kind is MessageKind.COPY and message.subject and message.recipient.member_id in self._sent:
                self._sent[message.recipient.member_id].add(message.subject.member_id)

    def _missing_pairs(self, observed: Observation, now: float) -> Iterator[tuple[LiveSupervisor, LiveSupervisor]]:
        """Yield each waiting member with each one whose rumor was not sent to it yet."""
        registry, awaited = self._registry, awaited_hosts(observed.pods, now)
        waiting = [s for s in observed.supervisors if s.pod.uid in awaited and s.service]
        self._sent = {s.member_id: self._sent.get(s.member_id, set()) for s in waiting}
        by_host = {host_of(s.pod): s for s in observed.supervisors} if waiting else {}
        for recipient in (s for s in waiting if registry.client.can_send(s.pod)):
            for subject in filter(None, map(by_host.get, awaited[recipient.pod.uid])):
                has_same_key = ring_key(registry.client, subject.pod) == ring_key(registry.client, recipient.pod)
                if has_same_key and subject.member_id not in self._sent[recipient.member_id]:
                    yield recipient, subject

    def _announcements(self, members: Sequence[LiveSupervisor]) -> dict[str, ServiceRumor]:
        """Return the rumor with which each member announces its service, by member id."""
        unread = [member.pod for member in members if member.service and not member.reported]
        responses = self._registry.fetch_states(unread) if unread else {}
        rumors = {}
        for member in members:
            report = member.reported or responses.get(member.pod.uid)
            if isinstance(report, ReportedState) and member.service:
                group = report.services.get(member.service.group)
                if group and group.own and group.own.exports:
                    rumors[member.member_id] = group.own
        return rumors
