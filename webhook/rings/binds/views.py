"""Remember which Service rumors each Supervisor has, from its last report and from what it was sent since.

The report of an old ring has megabytes. So a Supervisor is asked for one only if it is new, or has changed.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from webhook.rings.gossip.reported import Election, MembershipEntry, ReportedState
from webhook.rings.gossip.reported_services import ReportedGroup
from webhook.rings.gossip.rumors import ElectionRumor, MemberRumor, Rumor, ServiceRumor
from webhook.rings.messages import SETTLE_SECONDS
from webhook.rings.observation.supervisors import LiveSupervisor

_MIN_RETRY_SECONDS, _MAX_RETRY_SECONDS = 1.0, 60.0
_RETRY_FRACTION = 1 / 4
"""An incomplete report is read again after this fraction of the time for which the container has run."""

_NO_RUMORS = ReportedGroup()


@dataclass(slots=True)
class View:
    """What one Supervisor knows about its own group, and about those that it binds to."""

    member_id: str
    running_since: float | None
    """The start of its container. The next one has the same member id if /hab/sup is a volume, but other rumors."""
    read_at: float
    groups: dict[str, ReportedGroup]
    elections: dict[str, Election]
    alive: set[str]
    """The members of these groups that it considers alive."""
    own_entry: MembershipEntry | None
    """What its member list says about itself. It learns that only from others, and from its saved state."""
    sent_at: float = 0.0

    @classmethod
    def from_report(cls, supervisor: LiveSupervisor, report: ReportedState, now: float) -> View:
        elections = {name: e for name in report.services if (e := report.elections.get(name))}
        alive = {i for group in report.services.values() for i in group.incarnations if report.is_alive(i)}
        groups = {name: _with_address_of_first(group, report) for name, group in report.services.items()}
        own_entry = report.members.get(supervisor.member_id)
        return cls(supervisor.member_id, supervisor.pod.running_since, now, groups, elections, alive, own_entry)

    @property
    def lists_itself(self) -> bool:
        """Whether it is alive in its own member list."""
        return self.own_entry is not None and self.own_entry.is_alive

    def group(self, name: str) -> ReportedGroup:
        return self.groups.get(name, _NO_RUMORS)

    def assume_first(self, rumor: ServiceRumor) -> None:
        """Record that a member is `first` by now, which it stays after it has departed."""
        self.groups[rumor.group] = replace(self.group(rumor.group), first=rumor)

    def record(self, rumor: Rumor) -> None:
        """Record a rumor that the Supervisor has received."""
        if isinstance(rumor, ServiceRumor):
            group = self.group(rumor.group)
            self.groups[rumor.group] = replace(
                group,
                incarnations={**group.incarnations, rumor.member: rumor.incarnation},
                first=rumor if group.first is None or rumor.member <= group.first.member else group.first,
                own=rumor if rumor.member == self.member_id else group.own,
            )
        elif isinstance(rumor, ElectionRumor):
            self.elections[rumor.group] = Election(rumor.group, rumor.term, rumor.candidate, rumor.finished)
        elif isinstance(rumor, MemberRumor) and rumor.member == self.member_id:
            self.own_entry = MembershipEntry(rumor.endpoint, rumor.incarnation, rumor.health)


def _with_address_of_first(group: ReportedGroup, report: ReportedState) -> ReportedGroup:
    first = group.first
    entry = report.members.get(first.member) if first else None
    return replace(group, first=first.at(entry.address)) if first and entry else group


class _Change(NamedTuple):
    """The state of a Supervisor after its last change, and the time from which its report shows that change."""

    digest: int
    unready_since: float | None
    shown_at: float


def _last_change(supervisor: LiveSupervisor, before: _Change | None, now: float) -> _Change:
    """Notice a new configuration, and a pod that is no longer Ready, because a Supervisor loses rumors in a restart."""
    digest, unready_since = supervisor.service.digest if supervisor.service else 0, supervisor.pod.unready_since
    if before is None:
        return _Change(digest, unready_since, 0.0)
    has_changed = digest != before.digest or unready_since not in (None, before.unready_since)
    return _Change(digest, unready_since, now + SETTLE_SECONDS) if has_changed else before


@dataclass(slots=True)
class Views:
    """The views of the Supervisors of one ring, by member id."""

    _views: dict[str, View] = field(default_factory=dict)
    _changes: dict[str, _Change] = field(default_factory=dict)

    def of(self, supervisor: LiveSupervisor) -> View | None:
        return self._views.get(supervisor.member_id)

    def announcement(self, supervisor: LiveSupervisor) -> ServiceRumor | None:
        """Return the rumor with which a Supervisor announces its service."""
        view, service = self.of(supervisor), supervisor.service
        return view.group(service.group).own if view and service else None

    def update(self, supervisors: Sequence[LiveSupervisor], now: float) -> None:
        """Store the reports of a round, and forget the Supervisors that no longer answer, or have restarted."""
        known = ((s, view) for s in supervisors if (view := self.of(s)))
        self._views = {s.member_id: view for s, view in known if view.running_since == s.pod.running_since}
        self._changes = {s.member_id: _last_change(s, self._changes.get(s.member_id), now) for s in supervisors}
        for supervisor in supervisors:
            if supervisor.reported:
                self.read(supervisor, supervisor.reported, now)

    def read(self, supervisor: LiveSupervisor, report: ReportedState, now: float) -> None:
        """Store a report, unless it may be too old to show the last message."""
        before = self.of(supervisor)
        if not report.truncated and (before is None or now - before.sent_at >= SETTLE_SECONDS):
            self._views[supervisor.member_id] = View.from_report(supervisor, report, now)

    def expire(self, supervisor: LiveSupervisor, read_before: float) -> None:
        """Forget the view of a Supervisor if its report is older than a time, so that another one is read."""
        if (view := self.of(supervisor)) and view.read_at < read_before:
            del self._views[supervisor.member_id]

    def record_sent(self, recipient: LiveSupervisor, rumors: Iterable[Rumor], now: float) -> None:
        if view := self.of(recipient):
            view.sent_at = now
            for rumor in rumors:
                view.record(rumor)

    def due_times(self, supervisors: Iterable[LiveSupervisor], now: float) -> Mapping[str, float]:
        """Return when each Supervisor must be asked for a report, by member id. Current views are omitted."""
        return {s.member_id: due for s in supervisors if (due := self._due_time(s, now)) is not None}

    def _due_time(self, supervisor: LiveSupervisor, now: float) -> float | None:
        view, pod = self.of(supervisor), supervisor.pod
        if view is None or supervisor.service is None:
            return now
        waits_for_itself = pod.has_leader_topology and pod.service_binds and not view.lists_itself
        shown_at = self._changes[supervisor.member_id].shown_at
        if waits_for_itself or view.group(supervisor.service.group).own is None:
            delay = (view.read_at - (pod.running_since or 0.0)) * _RETRY_FRACTION
            shown_at = view.read_at + min(_MAX_RETRY_SECONDS, max(_MIN_RETRY_SECONDS, delay))
        return max(shown_at, view.sent_at + SETTLE_SECONDS) if view.read_at < shown_at else None
