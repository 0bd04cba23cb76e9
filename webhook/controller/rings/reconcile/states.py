"""Track the state of each ring, note it on its Service, and write Events about problems that users have to solve."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import partial

from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.findings import Code
from webhook.controller.rings.gossip.findings import findings
from webhook.controller.rings.gossip.healer import HealResult
from webhook.controller.rings.gossip.registry import ProbeError
from webhook.controller.rings.gossip.view import Identified, Names, View, from_text, to_text, view
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.services import Services
from webhook.kube.events import EventType
from webhook.runtime.findings import Severity

LASTS_SECONDS = 5.0
"""Shorter changes are not written: rollouts and elections make many."""

_SELF_HEALING = {Code.SPLIT, Code.NOT_JOINED, Code.ELECTION_OPEN}
"""The controller repairs these, so they cause no Event."""

_WHOLE_SECONDS = 15.0
"""A ring that was split is whole when it has looked so for this time. A member that was introduced to the other side of
a broken network counts as living there for 13 seconds (docs/notes/supervisor.md#membership)."""


@dataclass(frozen=True, slots=True)
class _Split:
    """lost: the most pods that were lost at a time. whole: since when the ring looks whole again."""

    since: float
    lost: Names
    whole: float | None = None


@dataclass(frozen=True, slots=True)
class _Account:
    """seen: the last result. text: of it. open: Supervisors without a key, so that rings can merge."""

    seen: View
    text: str
    split: _Split | None
    open: frozenset[Identified]


class States:
    """key: returns the ring key of a pod, None if it is unknown."""

    def __init__(self, context: RingContext, services: Services, key: Callable[[Member], bytes | None]) -> None:
        self.context, self.metrics, self.services, self.key = context, context.metrics, services, key
        self.clear()
        self.metrics.split.set_function(lambda: sum(bool(seen.lost) for seen in self._views()))
        self.metrics.merged.set_function(lambda: sum(bool(seen.merged) for seen in self._views()))
        for why, gauge in self.metrics.silent.items():
            gauge.set_function(partial(lambda why: sum(why in seen.silent for seen in self._views()), why))

    def clear(self) -> None:
        self._accounts: dict[Ring, _Account] = {}
        self._differs: dict[Ring, float] = {}  # since when the Service has another state, monotonic

    def forget(self, ring: Ring) -> None:
        self._differs.pop(ring, None)

    def _views(self) -> list[View]:
        return [account.seen for account in list(self._accounts.values())]

    def state(self, ring: Ring) -> str | None:
        """Return the ring's state as text: "" with --gossip=none, None while nothing is known of it."""
        if self.context.settings.gossip != "managed":
            return ""
        account = self._accounts.get(ring)
        return account.text if account and account.seen != View() else None

    def observed(self, ring: Ring, members: list[Member], result: HealResult) -> bool:
        """Record the result of healing a ring, and return whether its state has changed. One thread has a ring."""
        for message in result.sent:
            self.metrics.messages[message.kind].inc()
        if result.sent:
            kinds = Counter(str(m.kind) for m in result.sent)
            self.context.log("info", "ring told", ring=str(ring), members=len(result.supervisors), **kinds)
        if not members:
            self._accounts.pop(ring, None)
            return False
        now = time.time()
        locked = {s.pod.uid: ProbeError.KEY for s in result.supervisors if s.pod.keyed and self.key(s.pod) is None}
        silent = locked | dict(result.unreachable)
        seen = view(ring, members, replace(result, unreachable=silent), partial(self._of_others, ring), now)
        before = self._accounts.get(ring)
        split = self._split(ring, members, before.split if before else None, seen, now)
        if split:
            seen = replace(seen, lost=split.lost)
        keyless = frozenset((s.identity, s.pod.address) for s in result.supervisors if not s.pod.keyed)
        account = _Account(seen, to_text(seen), split, keyless)
        self._accounts[ring] = account
        return before is None or before.text != account.text

    def _of_others(self, ring: Ring, strangers: AbstractSet[Identified]) -> set[Identified]:
        """Return which of these are Supervisors of other rings, as those have identified themselves."""
        accounts = list(self._accounts.items()) if strangers else ()  # other threads add to them
        return {one for other, account in accounts if other != ring for one in account.open & strangers}

    def _split(self, ring: Ring, members: list[Member], split: _Split | None, seen: View, now: float) -> _Split | None:
        """Return the split that the ring is in, and write an Event when one is over."""
        if seen.lost:
            if split is None:
                self.metrics.splits.inc()
                return _Split(now, seen.lost)
            return _Split(split.since, max(split.lost, seen.lost, key=lambda names: names.count))
        if split is None or not seen.members:  # without members no Supervisor has answered
            return split
        whole = split.whole or now
        if now - whole < _WHOLE_SECONDS:
            return replace(split, whole=whole)
        seconds = whole - split.since
        self.metrics.heal_seconds.observe(seconds)
        note = f"The ring {ring} was split, and is whole again after {seconds:.0f} seconds."
        self.services.event(ring, members, "Normal", "RingHealed", note)
        return None

    def reconcile(self, ring: Ring, members: Sequence[Member]) -> float | None:
        """Write the state if it has changed. Return the seconds until that is due."""
        found, state = self.services.of(ring), self.state(ring)
        if found is None or state is None or service.ring_state(found) == state:
            self.forget(ring)
            return None
        left = self._differs.setdefault(ring, time.monotonic()) + LASTS_SECONDS - time.monotonic()
        if left > 0:
            return left
        self.forget(ring)
        found = self.services.read(ring)
        if found is None or not service.is_ours(found) or (before := service.ring_state(found)) == state:
            return None
        if self.services.replace(ring, service.with_ring_state(found, state)):
            self._report(ring, members, from_text(before) or View(), from_text(state) or View())
        return None

    def _report(self, ring: Ring, members: Sequence[Member], before: View, now: View) -> None:
        known = {finding.kind for finding in findings(ring, before)} | _SELF_HEALING
        for finding in findings(ring, now):
            if finding.kind not in known:
                kind: EventType = "Warning" if finding.kind.severity is Severity.ERROR else "Normal"
                note = f"Ring {ring}: {finding.message}. {finding.kind.meaning} {finding.advice}"
                self.services.event(ring, members, kind, finding.kind.code, note)
