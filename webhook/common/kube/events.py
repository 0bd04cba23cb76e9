"""Write Events (events.k8s.io/v1) in the background, where `kubectl describe` shows them.

Events help people, but they must never delay or flood anything. Recording an Event only adds it to a bounded queue.
Repeated Events increase the count of an existing one. Events that cannot be written in time are dropped and counted.
"""

import heapq
import itertools
import secrets
import threading
import time
from collections import Counter, OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime

from webhook.common.findings.model import EventType, FindingKind
from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_RESPONSE, ApiError
from webhook.common.kube.paths import path_to
from webhook.common.kube.times import micro_time
from webhook.common.runtime.backoff import backoff
from webhook.common.runtime.log import Log, format_stack

Key = tuple[str, ...]

# Limits of the API server's validation (pkg/apis/core/validation/events.go).
MAX_NOTE_BYTES = 1024
_MAX_NAME_LENGTH = 253
_MAX_INSTANCE_LENGTH = 128

_MAX_WAITING = 1000
_MAX_WAITING_PER_NAMESPACE = 100  # One namespace must not delay the Events of others for long.
_REPEAT_SECONDS = 30.0  # The minimum time between two writes of the same Event.
_WINDOW_SECONDS = 600.0  # After this time without a repetition, the same text becomes a new Event.
_WRITES_PER_SECOND = 10.0
_BURST = 50.0
_MAX_ATTEMPTS = 8
_INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS = 1.0, 30.0
_TIMEOUT_SECONDS = 10.0
_CLUSTER_SCOPED_NAMESPACE = "default"
"""The namespace of Events about cluster-scoped objects; the API server accepts no other."""


@dataclass(slots=True, eq=False)
class _PendingEvent:
    """An Event, and the state of writing it to the API server."""

    key: Key
    regarding: Mapping[str, str]
    event_type: EventType
    reason: str
    action: str
    note: str
    first_time: datetime
    last_time: datetime = field(init=False)
    repeated_at: float = 0.0  # In seconds of the monotonic clock.
    count: int = 0
    name: str = ""  # The name of the Event object, or "" if it has not been created yet.
    written_count: int = 0
    written_at: float = float("-inf")
    attempts: int = 0
    queued: bool = False  # This is also true while it is being written.

    @property
    def namespace(self) -> str:
        return self.regarding.get("namespace") or _CLUSTER_SCOPED_NAMESPACE


class Recorder:
    """Accepts Events from any thread, and writes them on its own thread.

    `controller` is the reportingController, a qualified name. `instance` is the reportingInstance, such as the name of
    the pod. `dropped` is called with the number of Events that were dropped.
    """

    def __init__(
        self, client: Client, *, controller: str, instance: str, log: Log, dropped: Callable[[int], object]
    ) -> None:
        self._on_dropped = dropped
        self._client = client
        self._controller = controller
        self._instance = instance[:_MAX_INSTANCE_LENGTH]
        self._log = log
        self._condition = threading.Condition()
        self._entries: OrderedDict[Key, _PendingEvent] = OrderedDict()  # Ordered by the last repetition.
        self._heap: list[tuple[float, int, _PendingEvent]] = []  # Queued Events by due time.
        self._waiting: Counter[str] = Counter()  # The number of queued Events by namespace.
        self._order = itertools.count()
        self._tokens = _BURST
        self._refilled_at = time.monotonic()
        self._paused_until = 0.0
        self._stop_deadline = float("inf")
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the writer thread. Call this only once."""
        # Created here, because Python treats threads from before a fork as ended.
        self._thread = threading.Thread(target=self._run, name="events", daemon=True)
        self._thread.start()

    def stop(self, seconds: float = 2.0) -> None:
        """Write the waiting Events, but for at most this many seconds. Later Events are dropped."""
        with self._condition:
            self._stop_deadline = time.monotonic() + seconds
            self._condition.notify()
        if self._thread is not None:
            self._thread.join(seconds)

    def event(self, regarding: Mapping[str, str], kind: FindingKind, note: str, *, action: str = "Reconcile") -> None:
        """Record an Event about an object. This never blocks and never raises.

        `regarding` has the object's apiVersion, kind, name and uid, and its namespace if it has one. `kind` gives
        the type and the reason, and `action` is a constant in CamelCase. `note` is a sentence that is cut off at
        MAX_NOTE_BYTES. It must not contain secrets.
        """
        event_type, reason = kind.event_type, kind.code
        note = note.encode()[:MAX_NOTE_BYTES].decode(errors="ignore")
        parts = (regarding.get(name) or "" for name in ("apiVersion", "kind", "namespace", "name", "uid"))
        key = (*parts, event_type, reason, note)
        timestamp, now = datetime.now(UTC), time.monotonic()
        with self._condition:
            self._evict(now)
            entry = self._entries.get(key)
            if entry is None:
                entry = _PendingEvent(key, dict(regarding), event_type, reason, action, note, timestamp)
                full = len(self._heap) >= _MAX_WAITING or self._waiting[entry.namespace] >= _MAX_WAITING_PER_NAMESPACE
                if full or self._stop_deadline < float("inf"):
                    self._on_dropped(1)
                    return
                self._entries[key] = entry
            entry.last_time, entry.repeated_at = timestamp, now
            entry.count += 1
            self._entries.move_to_end(key)
            if not entry.queued:
                self._enqueue(entry, max(now, entry.written_at + _REPEAT_SECONDS))

    def _evict(self, now: float) -> None:
        """Remove written Events that were not repeated within the window, and the oldest if there are too many."""
        while self._entries:
            entry = next(iter(self._entries.values()))
            if entry.queued or (now - entry.repeated_at < _WINDOW_SECONDS and len(self._entries) < 4 * _MAX_WAITING):
                return
            del self._entries[entry.key]

    def _enqueue(self, entry: _PendingEvent, due: float) -> None:
        entry.queued = True
        self._waiting[entry.namespace] += 1
        heapq.heappush(self._heap, (due, next(self._order), entry))
        self._condition.notify()

    # These methods run on the writer thread.

    def _run(self) -> None:
        while True:
            with self._condition:
                entry = self._wait_for_next()
                if entry is None:
                    return
                count, last_time = entry.count, entry.last_time
            error: Exception | None = None
            try:
                self._write(entry, count, last_time)
            except Exception as caught:  # noqa: BLE001 - handled below; this thread must continue
                error = caught
            with self._condition:
                self._finish_write(entry, count, error)

    def _wait_for_next(self) -> _PendingEvent | None:
        """Return the next Event when it is due, or None to end the thread. After `stop`, all Events are due."""
        while True:
            now = time.monotonic()
            if now >= self._stop_deadline:
                return None
            if self._stop_deadline < float("inf"):
                return self._pop() if self._heap else None
            self._tokens = min(_BURST, self._tokens + (now - self._refilled_at) * _WRITES_PER_SECOND)
            self._refilled_at = now
            wait: float | None = None
            if self._heap:
                next_token = now + max(0.0, 1.0 - self._tokens) / _WRITES_PER_SECOND
                wait = max(self._heap[0][0], self._paused_until, next_token) - now
                if wait <= 0:
                    self._tokens -= 1.0
                    return self._pop()
            self._condition.wait(wait)

    def _pop(self) -> _PendingEvent:
        entry = heapq.heappop(self._heap)[2]
        self._waiting -= Counter([entry.namespace])  # Subtraction also removes counts of zero.
        return entry

    def _write(self, entry: _PendingEvent, count: int, last_time: datetime) -> None:
        collection = path_to("/apis/events.k8s.io/v1/namespaces", entry.namespace, "events")
        series = {"series": {"count": count, "lastObservedTime": micro_time(last_time)}} if count > 1 else {}
        if entry.name:
            try:
                self._client.patch(path_to(collection, entry.name), series, seconds=_TIMEOUT_SECONDS)
            except ApiError as error:
                if error.status != 404:
                    raise
                entry.name = ""  # The API server deletes Events after an hour.
            else:
                return
        suffix = "." + secrets.token_hex(8)
        name = entry.regarding["name"][: _MAX_NAME_LENGTH - len(suffix)] + suffix
        body = {
            "apiVersion": "events.k8s.io/v1",
            "kind": "Event",
            "metadata": {"name": name, "namespace": entry.namespace},
            "eventTime": micro_time(entry.first_time),
            "reportingController": self._controller,
            "reportingInstance": self._instance,
            "action": entry.action,
            "reason": entry.reason,
            "regarding": dict(entry.regarding),
            "note": entry.note,
            "type": entry.event_type,
            **series,
        }
        self._client.create(collection, body, seconds=_TIMEOUT_SECONDS)
        entry.name = name

    def _finish_write(self, entry: _PendingEvent, count: int, error: Exception | None) -> None:
        """Record the result of a write, and retry it if that may help."""
        now, entry.queued = time.monotonic(), False
        if error is None:
            entry.written_count, entry.written_at, entry.attempts = count, now, 0
            if entry.count > count:
                self._enqueue(entry, now + _REPEAT_SECONDS)
            return
        entry.attempts += 1
        if _is_transient(error) and entry.attempts < _MAX_ATTEMPTS and self._stop_deadline == float("inf"):
            delay = backoff(entry.attempts - 1, _INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS)
            # This delays all Events, because they go to the same server.
            self._paused_until = now + max(delay, error.retry_after if isinstance(error, ApiError) else 0.0)
            self._enqueue(entry, self._paused_until)
            return
        self._on_dropped(entry.count - entry.written_count)
        self._entries.pop(entry.key, None)
        text = str(error) if isinstance(error, ApiError) else format_stack(error)
        level = "debug" if _namespace_is_terminating(error) else "warning"
        self._log(level, "event dropped", reason=entry.reason, regarding="/".join(entry.key[1:4]), error=text)


def _is_transient(error: Exception) -> bool:
    """Return whether the write may succeed later."""
    return isinstance(error, ApiError) and (error.status in (NO_RESPONSE, 429) or error.status >= 500)


def _namespace_is_terminating(error: Exception) -> bool:
    """Return whether the namespace no longer exists or is being deleted."""
    if not isinstance(error, ApiError):
        return False
    return error.status == 404 or (error.status == 403 and "NamespaceTerminating" in error.causes)
