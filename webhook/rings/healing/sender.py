"""Send the repairs that are due and still apply.

Addresses move from pod to pod, and a message to or about the wrong Supervisor can merge or split rings. So every
address that a message relies on is asked for its member id right before the message is sent.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby

from webhook.rings.gossip.message import ElectionRumor, MemberRumor
from webhook.rings.gossip.reported import SupervisorIdentity
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.registry import SupervisorRegistry, still_runs
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.pods import RingPod
from webhook.rings.repairs import Repair, RepairHistory, RepairKind

_MAX_MESSAGES_PER_ROUND = 64
"""A large ring whose pods all start at once takes several rounds."""

_Identities = Mapping[RingPod, SupervisorIdentity | ProbeError]


@dataclass(frozen=True, slots=True)
class RepairSender:
    """Sends all messages to one ring. A hold decides nothing, so only the others need `allowed` to return True."""

    registry: SupervisorRegistry
    containers: ContainerHistory
    history: RepairHistory
    allowed: Callable[[], bool]

    def send(self, planned: Sequence[Repair], now: float) -> tuple[list[Repair], dict[str, ProbeError]]:
        """Return the repairs that were sent, and the errors by pod uid.

        Results, holds, and other messages keep their order. Within each of these stages, recipients do not wait for
        each other.
        """
        repairs = self.history.select_due(planned, now)[:_MAX_MESSAGES_PER_ROUND]
        pods = list(dict.fromkeys(pod for repair in repairs for pod in self._pods_involved(repair)))
        crashed_at = {pod.uid: self.registry.last_known(pod.uid).crashed_at for pod in pods}
        identities = self.registry.verify(pods, now)
        just_crashed = {uid for uid, time in crashed_at.items() if self.registry.last_known(uid).crashed_at != time}
        # After a crash that has only just been reported, the next round decides again.
        repairs = [r for r in repairs if not (_is_result(r) and r.subject and r.subject.pod.uid in just_crashed)]
        sent, errors = list[Repair](), dict[str, ProbeError]()
        for _, stage in groupby(repairs, key=lambda repair: (_is_result(repair), repair.kind is RepairKind.HOLD)):
            by_recipient: dict[RingPod, list[Repair]] = {}
            for repair in stage:
                if repair.recipient.pod.uid not in errors and self._still_applies(repair, identities, now):
                    by_recipient.setdefault(repair.recipient.pod, []).append(repair)
            results = self.registry.map_pods(
                lambda pod, batches=by_recipient: self._deliver(batches[pod]), by_recipient
            )
            for pod, (delivered, error) in zip(by_recipient, results, strict=True):
                sent += delivered
                errors |= {pod.uid: error} if error else {}
        for repair in sent:
            self.history.record_sent(repair, now)
            if _is_result(repair) and repair.subject:
                self.registry.record_result(repair.recipient.pod.uid, repair.subject.member_id)
        return sent, errors

    def _deliver(self, repairs: Sequence[Repair]) -> tuple[list[Repair], ProbeError | None]:
        """Send repairs to one recipient, until one fails. Return those that were delivered, and the error."""
        delivered: list[Repair] = []
        for repair in repairs:
            if repair.kind is RepairKind.HOLD or self.allowed():
                if error := self.registry.client.send(repair.recipient.pod, *repair.rumors):
                    return delivered, error
                delivered.append(repair)
        return delivered, None

    def _pods_involved(self, repair: Repair) -> Iterator[RingPod]:
        """Yield the pods at the addresses that a repair relies on."""
        yield repair.recipient.pod
        if repair.subject is not None:
            yield repair.subject.pod
        elif isinstance(repair.rumor, MemberRumor) and (pod := self.containers.pod_at(repair.rumor.endpoint)):
            yield pod

    def _still_applies(self, repair: Repair, identities: _Identities, now: float) -> bool:
        """Return whether the responses of a moment ago confirm what the repair assumes."""
        for supervisor in filter(None, (repair.recipient, repair.subject)):
            identity = identities[supervisor.pod]
            if not isinstance(identity, SupervisorIdentity) or identity.member_id != supervisor.member_id:
                error = identity if isinstance(identity, ProbeError) else ProbeError.CLOSED
                self.registry.mark_unreachable(supervisor.pod.uid, error, now)
                return False
        if repair.kind is RepairKind.DEPARTURE and isinstance(repair.rumor, MemberRumor):
            return self._has_departed(repair.rumor, repair.recipient, identities)
        return True

    def _has_departed(self, rumor: MemberRumor, recipient: LiveSupervisor, identities: _Identities) -> bool:
        pod = self.containers.pod_at(rumor.endpoint)
        if pod is None:
            return True  # The member was confirmed as dead before this controller started.
        identity = identities[pod]
        # Any pod can invent members. So the result must not reveal what answers at an address that the ring has lost.
        if isinstance(identity, ProbeError) and self.containers.is_in_use(rumor.endpoint):
            return identity in (ProbeError.CLOSED, ProbeError.UNREACHABLE)
        return not still_runs(rumor.member, pod, identity, [recipient.reported])


def _is_result(repair: Repair) -> bool:
    return isinstance(repair.rumor, ElectionRumor) and repair.rumor.finished
