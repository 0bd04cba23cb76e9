"""Poll the Supervisors of one ring for the rumors and services that deliveries depend on."""

from collections import defaultdict
from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from webhook.rings.binds.bound_services import FindService
from webhook.rings.binds.changes import ChangeWatch
from webhook.rings.binds.views import Views
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Age
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_REPORTS_PER_ROUND = 8
_MIN_DELAY_SECONDS = 0.25


class Poller:
    """Keeps the `views` of a ring's Supervisors current, with as few requests as possible."""

    def __init__(self, registry: SupervisorRegistry, find_service: FindService) -> None:
        self._registry, self._find_service = registry, find_service
        self._ages: dict[str, Age] = {}
        self.forget()

    def forget(self) -> None:
        """Forget everything but the ring's age."""
        self.views, self._changes = Views(), ChangeWatch()
        self._due_times: list[float] = []

    @property
    def age(self) -> Age:
        """What the ring remembers of former members. A new member has not heard of all of them yet."""
        return max(self._ages.values(), key=lambda age: (age.entries, age.causes), default=Age())

    def next_due(self, now: float) -> float | None:
        """Return the seconds until a report or a check is due, or None if none is."""
        return max(_MIN_DELAY_SECONDS, min(self._due_times) - now) if self._due_times else None

    def count_former_members(self, supervisors: Iterable[LiveSupervisor]) -> None:
        ages = {s.member_id: s.reported.age if s.reported else self._ages.get(s.member_id) for s in supervisors}
        self._ages = {member_id: age for member_id, age in ages.items() if age and age.members}

    def refresh(
        self,
        supervisors: Sequence[LiveSupervisor],
        wanted: Container[str],
        now: float,
        *,
        ring_is_old: bool,
        hurried: bool,
    ) -> list[LiveSupervisor]:
        """Check the services and read the reports that are due, and return the Supervisors that still answer.

        `wanted` has the uids of the pods whose exports other rings need.
        """
        groups = self._groups_in_binds(supervisors, wanted)
        self._changes.update(groups, now)
        if not hurried and (due := self._changes.take_due(now)):
            self._registry.verify(due, now)
            services = {s.member_id: s.service for s in self._registry.supervisors}
            supervisors = [replace(s, service=services[s.member_id]) for s in supervisors if s.member_id in services]
            groups = self._groups_in_binds(supervisors, wanted)
            self._changes.update(groups, now)
        self.views.update(supervisors, now)
        needed = supervisors if ring_is_old else [s for group in groups for s in group]
        due_times = self.views.due_times(needed, now)
        unread = {s.pod.uid: s for s in reversed(needed) if due_times.get(s.member_id, now + 1) <= now}
        pods = [supervisor.pod for supervisor in unread.values()][:_MAX_REPORTS_PER_ROUND]
        for uid, response in self._registry.fetch_states(pods).items():
            if isinstance(response, ProbeError):
                self._registry.mark_unreachable(uid, response, now)
            else:
                self.views.read(unread[uid], response, now)
                self._ages[unread[uid].member_id] = response.age
        self._due_times = [*self.views.due_times(needed, now).values(), *self._changes.due_times()]
        return list(supervisors)

    def _groups_in_binds(
        self, supervisors: Sequence[LiveSupervisor], wanted: Container[str]
    ) -> list[list[LiveSupervisor]]:
        """Return the members of each service group that has a bind, or that one leads to."""
        groups: dict[str, list[LiveSupervisor]] = defaultdict(list)
        for supervisor in supervisors:
            groups[supervisor.service.group if supervisor.service else ""].append(supervisor)
        names = {name for s in supervisors if s.service and s.service.binds for name in s.service.groups}
        targets = {(bind.namespace, bind.service) for s in supervisors for bind in s.pod.service_binds}
        services = list(filter(None, (self._find_service(*target) for target in targets)))

        def is_selected(pod: RingPod) -> bool:
            return pod.uid in wanted or any(service.may_lead_to(pod.namespace, pod.selectable) for service in services)

        return [
            members for name, members in groups.items() if name in names or any(is_selected(m.pod) for m in members)
        ]
