"""Decide which services are checked for a new configuration, because their exports may have changed with it.

No Kubernetes object shows all such changes. A check is one small request, and a quiet group costs one in each interval.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from webhook.rings.core.pods import RingPod
from webhook.rings.messages import SETTLE_SECONDS
from webhook.rings.observation.container_state import ROUTINE_CHECK_SECONDS
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_CHECKS_PER_ROUND = 16


@dataclass(slots=True)
class _Service:
    """What was last seen of a service, and when it must be checked again."""

    pod: RingPod
    digest: int
    checked_at: float
    due_at: float | None = None


@dataclass(slots=True)
class ChangeWatch:
    """Checks the members of each group in turn, and all of them when one has changed."""

    _services: dict[str, _Service] = field(default_factory=dict)

    def update(self, groups: Iterable[Sequence[LiveSupervisor]], now: float) -> None:
        """Schedule the checks of these groups, and forget all other Supervisors."""
        before, self._services = self._services, {}
        for members in groups:
            unchanged = []
            for member in members:
                digest = member.service.digest if member.service else 0
                service = before.get(member.member_id) or _Service(member.pod, digest, now)
                if member.pod.config.generation != service.pod.config.generation:
                    service.due_at = now + SETTLE_SECONDS  # The kubelet and the Supervisor need a moment to apply it.
                unchanged += [service] if digest == service.digest else []
                service.pod, service.digest = member.pod, digest
                self._services[member.member_id] = service
            if len(unchanged) < len(members):
                for service in unchanged:
                    service.due_at = service.due_at or now
            elif now - max(service.checked_at for service in unchanged) >= ROUTINE_CHECK_SECONDS:
                min(unchanged, key=lambda service: service.checked_at).due_at = now

    def take_due(self, now: float) -> list[RingPod]:
        """Return the pods to check now."""
        due = [s for s in self._services.values() if s.due_at and s.due_at <= now][:_MAX_CHECKS_PER_ROUND]
        for service in due:
            service.checked_at, service.due_at = now, None
        return [service.pod for service in due]

    def due_times(self) -> list[float]:
        return [service.due_at for service in self._services.values() if service.due_at]
