"""Copy applied configuration and uploaded files to the members of a ring that lack them.

This module keeps only names and version numbers. The content is read from a member when another one needs it.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from webhook.common.runtime.backoff import backoff
from webhook.rings.gossip.reported import ReportedState, SupervisorIdentity
from webhook.rings.gossip.reported_applied import MAX_APPLIED, Version
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor
from webhook.rings.messages import SETTLE_SECONDS, Message, applied_copies
from webhook.rings.observation.client import RingKey, ring_key
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_RECIPIENTS, _MAX_SOURCES = 16, 2
_MAX_RETRY_SECONDS = 60.0
_LONE_MEMBER_SECONDS = 30.0
"""No round probes the only member of a ring. It is read this often, so that `status` can say what ends with it."""
_FORMER_ENTRIES_PER_SECOND = 50
"""The interval grows with the length of its report."""

Select = Callable[[LiveSupervisor, Collection[AppliedName]], Iterable[AppliedName]]
"""Returns which of the things that a member lacks it is to get now."""


class AppliedSummary(NamedTuple):
    """What only the ring stores for one service group."""

    group: str
    has_values: bool
    files: int


@dataclass(slots=True)
class _Inventory:
    """What one Supervisor has, from its last report and from what it was sent since."""

    running_since: float | None
    versions: Mapping[AppliedName, Version] = field(default_factory=dict)
    attempts: int = 0
    retry_at: float = 0.0
    reported_after: float = 0.0
    """Earlier reports may not show the last message."""


class _Latest(NamedTuple):
    version: Version
    holder: LiveSupervisor


class AppliedCopier:
    """Plans the copies in one ring. It keeps no state while nothing is applied."""

    def __init__(self, registry: SupervisorRegistry) -> None:
        self._registry = registry
        self._inventories: dict[str, _Inventory] = {}
        self._latest: dict[RingKey, dict[AppliedName, _Latest]] = {}
        self._next_lone_read = 0.0

    def update(self, members: Sequence[LiveSupervisor], now: float) -> None:
        """Store the reports of a round, and find the latest version of everything."""
        reports = {member.pod.uid: member.reported for member in members if member.reported}
        reports = reports or self._read_lone_member(members, now)
        if not self._latest and not any(report.applied.versions for report in reports.values()):
            self._inventories = {}
            return
        self._inventories = {m.member_id: self._inventory(m, reports.get(m.pod.uid), now) for m in members}
        self._latest = {}
        # A member that has just answered is the best source. Its report is not needed any more.
        for member in sorted(members, key=lambda member: member.pod.uid not in reports):
            self._add_versions(LiveSupervisor(member.pod, member.member_id))

    def _read_lone_member(self, members: Sequence[LiveSupervisor], now: float) -> dict[str, ReportedState]:
        if len(members) != 1 or now < self._next_lone_read:
            return {}
        self._next_lone_read = now + _LONE_MEMBER_SECONDS
        [(uid, report)] = self._registry.fetch_states([members[0].pod]).items()
        if not isinstance(report, ReportedState):
            return {}
        self._next_lone_read += report.age.entries / _FORMER_ENTRIES_PER_SECOND
        return {uid: report}

    def _inventory(self, member: LiveSupervisor, report: ReportedState | None, now: float) -> _Inventory:
        inventory = self._inventories.get(member.member_id)
        if inventory is None or inventory.running_since != member.pod.running_since:
            inventory = _Inventory(member.pod.running_since)
        if report and now >= inventory.reported_after:
            inventory.versions = report.applied.versions
        return inventory

    def _add_versions(self, holder: LiveSupervisor) -> None:
        key = ring_key(self._registry.client, holder.pod)
        for name, version in self._inventories[holder.member_id].versions.items():
            latest = self._latest.setdefault(key, {})
            if name in latest:
                if version.incarnation > latest[name].version.incarnation:
                    latest[name] = _Latest(version, holder)
            elif len(latest) < MAX_APPLIED:
                latest[name] = _Latest(version, holder)

    @property
    def summaries(self) -> list[AppliedSummary]:
        if not self._latest:
            return []
        with_values, files = set[str](), Counter[str]()
        for name, (version, _) in (item for latest in self._latest.values() for item in latest.items()):
            group = name.group.partition("@")[0]
            if name.file is not None:
                files[group] += 1
            elif not version.is_blank:
                with_values.add(group)
        return [AppliedSummary(group, group in with_values, files[group]) for group in sorted({*with_values, *files})]

    def missing(self, member: LiveSupervisor) -> dict[AppliedName, _Latest]:
        """Return what a member lacks."""
        inventory = self._inventories.get(member.member_id)
        if inventory is None or member.service is None:
            return {}
        latest = self._latest.get(ring_key(self._registry.client, member.pod), {})
        return {
            name: entry
            for name, entry in latest.items()
            if name not in inventory.versions or inventory.versions[name].incarnation < entry.version.incarnation
        }

    def plan(self, members: Sequence[LiveSupervisor], select: Select, now: float) -> list[Message]:
        """Return the messages for each member that lacks something selected. `members` has the oldest first."""
        if not self._latest:
            return []
        needs: list[tuple[LiveSupervisor, dict[AppliedName, _Latest]]] = []
        for member in reversed(members):
            missing = self.missing(member)
            missing = {name: missing[name] for name in select(member, missing)}
            if missing and len(needs) < _MAX_RECIPIENTS and self._begin_attempt(member, now):
                needs.append((member, missing))
        rumors = self._read_rumors(missing for _, missing in needs)
        messages = []
        for member, missing in needs:
            found = [rumor for name, entry in missing.items() if (rumor := rumors.get((entry.holder.pod.uid, name)))]
            messages += applied_copies(member, found)
        return messages

    def _begin_attempt(self, member: LiveSupervisor, now: float) -> bool:
        """Return whether a member may get a message now. One that never keeps its copies gets them less often."""
        inventory = self._inventories[member.member_id]
        if now < inventory.retry_at or not self._registry.client.can_send(member.pod):
            return False
        if now - inventory.retry_at > 2 * _MAX_RETRY_SECONDS:
            inventory.attempts = 0
        inventory.retry_at = now + backoff(inventory.attempts, SETTLE_SECONDS, _MAX_RETRY_SECONDS, jitter=0)
        inventory.attempts += 1
        return True

    def _read_rumors(
        self, needs: Iterable[Mapping[AppliedName, _Latest]]
    ) -> dict[tuple[str, AppliedName], AppliedRumor]:
        """Return the rumors by the uid of their holder and by name."""
        holders, names = dict[str, LiveSupervisor](), dict[str, set[AppliedName]]()
        for name, (_, holder) in (item for missing in needs for item in missing.items()):
            holders[holder.pod.uid] = holder
            names.setdefault(holder.pod.uid, set()).add(name)
        rumors: dict[tuple[str, AppliedName], AppliedRumor] = {}
        for uid, holder in list(holders.items())[:_MAX_SOURCES]:
            report = self._registry.fetch_states([holder.pod], names[uid])[uid]
            if isinstance(report, ReportedState) and self._still_answers(holder):
                rumors |= {(uid, rumor.name): rumor for rumor in report.applied.rumors}
        return rumors

    def _still_answers(self, holder: LiveSupervisor) -> bool:
        """Return whether a report came from this member. Its address may lead to another ring by now."""
        identity = self._registry.client.identify(holder.pod)
        return isinstance(identity, SupervisorIdentity) and identity.member_id == holder.member_id

    def record_sent(self, messages: Iterable[Message], now: float) -> None:
        for message in messages:
            if (inventory := self._inventories.get(message.recipient.member_id)) is None:
                continue  # The copy has outlived its source.
            rumors = (rumor for rumor in message.rumors if isinstance(rumor, AppliedRumor))
            sent = {rumor.name: Version(rumor.incarnation, not rumor.content.strip()) for rumor in rumors}
            inventory.versions = {**inventory.versions, **sent}
            inventory.reported_after = max(inventory.reported_after, inventory.retry_at, now + SETTLE_SECONDS)
            inventory.retry_at = now

    def record_postponed(self, member: LiveSupervisor, now: float) -> None:
        """Record that an attempt has not failed, so that the member's other copies can be read at once."""
        if inventory := self._inventories.get(member.member_id):
            inventory.retry_at = now
