"""Report the writes that the API server refuses as Events, and report when a refusal has ended."""

import threading
import time
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.writes import Write
from webhook.common.kube.events import MAX_NOTE_BYTES, Recorder
from webhook.common.text import escape_controls

RETRY_SECONDS = 15.0
"""A refused write is retried at least this often, because nothing tells the controller that the obstacle is gone."""

_EXPIRY_SECONDS = 3 * RETRY_SECONDS
"""A write that was not retried for this long is no longer needed."""

Reference = Mapping[str, str]
_Target = tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class _Refusal:
    at: float
    targets: frozenset[_Target]


class Refusals:
    """Tracks the refusals that have a Warning. Call it from any thread.

    A `scope` is the unit that is reconciled together, such as a ring. A `subject` distinguishes the writes of one kind
    in a scope, such as those of different pods.
    """

    def __init__(self, events: Recorder) -> None:
        self._events = events
        self._lock = threading.Lock()
        self._open: dict[Hashable, dict[tuple[Write, str], _Refusal]] = {}
        self._counts: Counter[tuple[Write, _Target]] = Counter()  # The pods of one owner share their Event.

    def clear(self) -> None:
        """Forget all refusals, because leadership begins or ends. The next leader reports those that still hold."""
        with self._lock:
            self._open.clear()
            self._counts.clear()

    def report(self, scope: Hashable, write: Write, subject: str, regarding: Iterable[Reference], note: str) -> None:
        """Write a Warning on each object. Call this after every refused attempt."""
        targets = frozenset(tuple(reference.items()) for reference in regarding)
        with self._lock:
            refusals = self._open.setdefault(scope, {})
            previous = refusals.get((write, subject))
            refusals[write, subject] = _Refusal(time.monotonic(), targets)
            for target in sorted(targets):
                self._counts[write, target] += 1
                self._events.event(dict(target), write.reason, _printable(note), action=write.action)
            self._release(write, previous)

    def report_unverified(self, write: Write, regarding: Iterable[Reference], note: str) -> None:
        """Write a Normal Event about the refused dry run of a Secret that probably exists."""
        for reference in regarding:
            self._events.event(reference, EventReason.SECRET_NOT_VERIFIED, _printable(note), action=write.action)

    def end(self, scope: Hashable, write: Write, subject: str) -> None:
        """End the refusal of a write that has succeeded, if there is one."""
        with self._lock:
            self._release(write, self._open.get(scope, {}).pop((write, subject), None))

    def expire(self, scope: Hashable) -> bool:
        """End the refusals of writes that are no longer attempted. Return whether the scope still has any."""
        with self._lock:
            refusals, oldest = self._open.get(scope, {}), time.monotonic() - _EXPIRY_SECONDS
            for write, subject in [key for key, refusal in refusals.items() if refusal.at < oldest]:
                self._release(write, refusals.pop((write, subject)))
            if not refusals:
                self._open.pop(scope, None)
            return bool(refusals)

    def _release(self, write: Write, refusal: _Refusal | None) -> None:
        for target in sorted(refusal.targets) if refusal else ():
            self._counts[write, target] -= 1
            if not self._counts[write, target]:
                del self._counts[write, target]
                note = f"The API server has accepted {write.description}, or the controller no longer needs that."
                self._events.event(dict(target), EventReason.REFUSAL_ENDED, note, action=write.action)


def _printable(note: str) -> str:
    """Shorten and escape a note, because the author of any policy or webhook chooses the API server's message."""
    return escape_controls(note[:MAX_NOTE_BYTES])
