"""Record the result of every round of gossip: the ring's state, how long splits last, and the metrics."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import partial

from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip.healer import HealResult
from webhook.controller.rings.gossip.line import KeyUnknownError
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.view import Identified, Names, View, to_text, view
from webhook.controller.rings.index import Index
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.tell import Tell
from webhook.runtime.log import Log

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
    """seen: what the last look has found out. text: of it. open: Supervisors without a key, so that rings can merge."""

    seen: View
    text: str
    split: _Split | None
    open: frozenset[Identified]


@dataclass(eq=False)
class Reports:
    """key: the ring key of a pod, as `Network` has it. changed: told of a ring whose state is another one now."""

    index: Index
    key: Callable[[Member], bytes | None]
    changed: Callable[[Ring], None]
    tell: Tell
    metrics: ControllerMetrics
    log: Log

    def __post_init__(self) -> None:
        self._accounts: dict[Ring, _Account] = {}

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        self._accounts = {}

    def state(self, ring: Ring) -> str | None:
        """Return the ring's state as text, None while nothing is known of it."""
        account = self._accounts.get(ring)
        return account.text if account and account.seen != View() else None

    def looked(self, ring: Ring, look: HealResult) -> None:
        """Take in what came of a look. One thread at a time has a ring."""
        for message in look.told:
            self.metrics.messages[message.kind].inc()
        if look.told:
            kinds = Counter(str(m.kind) for m in look.told)
            self.log("info", "ring told", ring=str(ring), members=len(look.supervisors), **kinds)
        members = [m for m in self.index.members(ring) if m.injected]
        if not members:
            self._accounts.pop(ring, None)
            return
        now = time.time()
        locked = {s.pod.uid: ProbeError.KEY for s in look.supervisors if self._locked(s.pod)}
        silent = locked | dict(look.silent)
        seen = view(ring, members, replace(look, silent=silent), partial(self._of_others, ring), now)
        before = self._accounts.get(ring)
        split = self._split(ring, members, before.split if before else None, seen, now)
        if split:
            seen = replace(seen, lost=split.lost)
        keyless = frozenset((s.identity, s.pod.address) for s in look.supervisors if not s.pod.keyed)
        account = _Account(seen, to_text(seen), split, keyless)
        self._accounts[ring] = account
        if before is None or before.text != account.text:
            self.changed(ring)

    def _of_others(self, ring: Ring, strangers: AbstractSet[Identified]) -> set[Identified]:
        """Return which of these are Supervisors of other rings, as those have identified themselves."""
        accounts = list(self._accounts.items()) if strangers else ()  # other threads add to them
        return {one for other, account in accounts if other != ring for one in account.open & strangers}

    def _locked(self, pod: Member) -> bool:
        try:
            self.key(pod)
        except KeyUnknownError:
            return True
        return False

    def _split(self, ring: Ring, members: list[Member], split: _Split | None, seen: View, now: float) -> _Split | None:
        """Return the split that the ring is in, and tell when one is over."""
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
        self.tell(ring, members, "Normal", "RingHealed", note)
        return None

    def count(self) -> None:
        """Set the gauges."""
        every = [account.seen for account in list(self._accounts.values())]
        self.metrics.split.set(sum(bool(seen.lost) for seen in every))
        self.metrics.merged.set(sum(bool(seen.merged) for seen in every))
        for why, gauge in self.metrics.silent.items():
            gauge.set(sum(why in seen.silent for seen in every))
