"""Note the state of a ring on its Service, and write Events about problems that users have to solve."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.findings import Code
from webhook.controller.rings.gossip.findings import findings
from webhook.controller.rings.gossip.view import View, from_text
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.services import Services
from webhook.controller.rings.reconcile.tell import Tell
from webhook.kube.events import EventType
from webhook.runtime.findings import Severity

LASTS_SECONDS = 5.0
"""Shorter changes are not written: rollouts and elections make many."""

_NOT_SAID = {Code.SPLIT, Code.NOT_JOINED, Code.ELECTION_OPEN}
"""The controller mends these by itself."""


@dataclass(eq=False)
class States:
    """state: of a ring, as `view.to_text` has it; "" for none, None while it is not known."""

    services: Services
    state: Callable[[Ring], str | None]
    tell: Tell

    def __post_init__(self) -> None:
        self._differs: dict[Ring, float] = {}  # since when, monotonic

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        self._differs = {}

    def forget(self, ring: Ring) -> None:
        """Forget a ring that has no pods."""
        self._differs.pop(ring, None)

    def reconcile(self, ring: Ring, members: Sequence[Member]) -> float | None:
        """Write the state if it has changed. Return the seconds until that is due. Raises ApiError, NotLeadingError."""
        found, state = self.services.of(ring), self.state(ring)
        if found is None or state is None or service.ring_state(found) == state:
            self._differs.pop(ring, None)
            return None
        left = self._differs.setdefault(ring, time.monotonic()) + LASTS_SECONDS - time.monotonic()
        if left > 0:
            return left
        self._differs.pop(ring, None)
        before = self.services.note(ring, state)
        if before is not None:
            self._say(ring, members, from_text(before) or View(), from_text(state) or View())
        return None

    def _say(self, ring: Ring, members: Sequence[Member], before: View, now: View) -> None:
        known = {finding.kind for finding in findings(ring, before)} | _NOT_SAID
        for finding in findings(ring, now):
            if finding.kind not in known:
                kind: EventType = "Warning" if finding.kind.severity is Severity.ERROR else "Normal"
                note = f"Ring {ring}: {finding.message}. {finding.kind.meaning} {finding.advice}"
                self.tell(ring, members, kind, finding.kind.code, note)
