"""A local cache of the objects that match a selector, kept current by list and watch.

`kubernetes.informer.SharedInformer` (version 37) is not used, for these reasons:

- It lists without pages, and keeps typed models of all objects. bench/informer_memory.py compares the memory.
- It uses no bookmarks, so a quiet selector ends in a 410 and a new list. A resync is a new list, too.
- It retries a failed watch without a delay, and has the problems of `kubernetes.watch` (see watch.py).
- Its handlers do not get the previous version of an object.

This is how it compares with the reflector of client-go 0.36 (tools/cache/reflector.go, `watch` and `handleAnyWatch`):

| case | the reflector | an informer |
|---|---|---|
| a watch ends, or gets 429 | resumes from its last version | the same |
| that version has expired | lists with backoff | the same |
| the connection is refused | resumes, and does not list | resumes, and also lists |
| another error, or a watch that ends at once | lists, and does not watch meanwhile | resumes, and lists after five |
| a dead connection looks alive | asks for watches of 5 to 10 minutes | ends each watch within a minute, and lists |

An informer lists after it has lost the API server, because etcd may have been restored meanwhile. The server accepts a
watch from a version that it has not reached yet, and then silently skips all changes up to that version. Comparing
versions would not be enough, because the restored etcd may have passed ours by then.

Lists are slow just when an API server is in trouble, so they have their own thread, and the watch keeps running.
"""

import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_CREDENTIAL, NO_RESPONSE, ApiError
from webhook.common.kube.store import Store
from webhook.common.kube.watch import Watch
from webhook.common.runtime.backoff import backoff, jittered
from webhook.common.runtime.log import Log, format_stack

_INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS = 0.2, 10.0
_MAX_RELIST_RETRY_SECONDS = 30.0
"""The longest delay of a list while the watch works. It is the reflector's `defaultBackoffMax`."""

_MAX_RETRY_AFTER_SECONDS = 60.0
_MAX_RECONNECT_SECONDS = 2.0
"""The longest delay while the server is down. A controller gets its Lease back about as fast."""

_WARNING_INTERVAL = 10
"""While the server is down, one in this many attempts is logged as a warning."""

_WATCH_SECONDS = 45
"""A load balancer may answer TCP keepalives for a dead server. Only a watch that does not end on time reveals that."""

_WORKING_WATCH_SECONDS = 10.0
"""A watch that has lasted this long resets the backoff, even if it breaks without any events."""

_MIN_WATCH_SECONDS = 1.0
"""A watch that ends sooner without any events counts as a failure, to avoid a busy loop."""

_MAX_FAILED_WATCHES = 5
"""After this many failed watches in a row, list again."""

_RELIST_INTERVAL_SECONDS = 300.0
"""Single broken watches cause at most one list in this time, because some load balancers cut every idle watch."""

_UNREACHABLE = (NO_RESPONSE, 502, 503, 504)
"""The statuses of a lost server, without and with a proxy."""

_STOP_SECONDS = 5.0


@dataclass(slots=True)
class _Retries:
    """The failures of the lists, or of the watches, since one has worked."""

    failures: int = 0
    server_is_down: bool = False

    def set_server_down(self, *, is_down: bool) -> None:
        if self.server_is_down and not is_down:
            self.failures = 0  # A starting server refuses requests for a moment, which must not cause a long delay.
        self.server_is_down = is_down


@dataclass(slots=True)
class _Listing[T]:
    """A list in progress."""

    started_at: float
    watched_version: str
    """The version that the watch had reached when the list began."""
    objects: dict[str, tuple[str, T]] = field(default_factory=dict)
    """The uid and the projection of each object."""
    version: str = ""
    watched_meanwhile: dict[str, str] = field(default_factory=dict)
    """The version of the last event of each object that the watch has reported since."""


class Informer[T]:
    """Lists and watches the collection at `path`, and lists again if the watch may have missed changes.

    `labels` and `fields` are selectors that the server applies. `name` identifies the informer in logs.

    `project` returns the part of an object to cache, or None to ignore the object. It must not keep large parts of the
    object. If two projections of an object are equal, the object counts as unchanged.

    `on_change` is called with the old and the new projection after the store was updated. None means that the object
    does not exist, so an object that was deleted and recreated causes two calls. The callbacks run on the informer's
    threads, one at a time, so they should only add a key to a queue.

    `on_error` is called with a description of each failure that interrupts the informer, and with "" when it has
    recovered.

    `on_relist` is called after each list but the first, with the `time.monotonic()` of its start.

    Every `resync` seconds, `on_change(x, x)` is called for every object, in case a handler has missed something. This
    sends no requests to the API server. 0 disables it.
    """

    def __init__(
        self,
        client: Client,
        path: str,
        project: Callable[[dict[str, Any]], T | None],
        on_change: Callable[[T | None, T | None], None],
        *,
        name: str,
        labels: str = "",
        fields: str = "",
        metadata_only: bool = False,
        resync: float = 0.0,
        on_error: Callable[[str], None] = lambda _: None,
        on_relist: Callable[[float], None] = lambda _: None,
        log: Log,
    ) -> None:
        self._objects: dict[str, T] = {}
        self.store = Store(self._objects)
        self.name = name
        self.relists = 0
        """The number of lists after the first one."""

        self.is_forbidden = False
        """Whether the API server has refused the last failed list for lack of permission."""

        self.last_contact = float("-inf")
        """When the API server last sent something (`time.monotonic()`). It ends each watch within a minute."""

        self._client = client
        self._path = path
        self._project = project
        self._on_change = on_change
        self._on_error = on_error
        self._on_relist = on_relist
        self._list_options: dict[str, Any] = {"labels": labels, "fields": fields, "metadata_only": metadata_only}
        self._resync = resync
        self._log = partial(log, informer=name)
        self._uids: dict[str, str] = {}
        self._changed = threading.Condition()  # It guards the store and the following fields.
        self._resource_version = ""  # The version to watch from, or "" until the next list.
        self._list_due = -math.inf
        self._listing: _Listing[T] | None = None
        self._next_relist_at = -math.inf
        self._resynced_at = 0.0
        self._list_retries, self._watch_retries = _Retries(), _Retries()
        self._failed_watches = 0
        self._just_listed = False  # Whether no watch has worked since the last list.
        self._interrupted = False
        self._watch: Watch | None = None  # The watch that is open.
        self._stop = threading.Event()
        self._synced = threading.Event()
        self._threads: list[threading.Thread] = []

    @property
    def synced(self) -> bool:
        """Whether the first list is complete, and `on_change` was called for all of its objects."""
        return self._synced.is_set()

    def wait_synced(self, seconds: float) -> bool:
        """Wait until `synced`. Return False after a timeout."""
        return self._synced.wait(seconds)

    def start(self) -> None:
        """Start the informer's threads. Call this only once."""
        # Created here for the same reason as in webhook.common.kube.events.Recorder.start.
        for kind, target in (("list", self._run_lists), ("watch", self._run_watches)):
            self._threads.append(threading.Thread(target=target, name=f"{kind}-{self.name}", daemon=True))
            self._threads[-1].start()

    def stop(self) -> None:
        """Stop calling `on_change`. A watch ends immediately, a list after its current page."""
        self._stop.set()
        with self._changed:
            self._end_watch()
        for thread in self._threads:
            if thread is not threading.current_thread():
                thread.join(_STOP_SECONDS)

    def _end_watch(self) -> None:
        """Ignore the further events of the open watch, and wake both threads."""
        if self._watch:
            self._watch.stop()
        self._watch = None
        self._changed.notify_all()

    # Listing

    def _run_lists(self) -> None:
        while listing := self._begin_list():
            try:
                self._list(listing)
            except ApiError as error:
                self._list_failed(error, has_pages=bool(listing.version))
            except Exception as error:  # noqa: BLE001 - this thread must continue, whatever the response looks like
                self._request_list()
                self._stop.wait(self._delay(self._list_retries, "error", exception=format_stack(error)))
            finally:
                self._listing = None
                del listing  # Free its memory before the wait.

    def _request_list(self, at: float = -math.inf) -> None:
        with self._changed:
            self._list_due = min(self._list_due, at)
            self._changed.notify_all()

    def _begin_list(self) -> _Listing[T] | None:
        """Wait until a list is due. Return None when the informer stops."""
        with self._changed:
            while not self._stop.is_set():
                now = time.monotonic()
                if now >= self._list_due:
                    self._list_due, self._listing = math.inf, _Listing(now, self._resource_version)
                    return self._listing
                self._changed.wait(min(self._list_due - now, _RELIST_INTERVAL_SECONDS))
        return None

    def _list(self, listing: _Listing[T]) -> None:
        for objects, listing.version in self._client.list(self._path, **self._list_options):
            self.last_contact = time.monotonic()
            for raw in objects:
                self._add_listed(raw, listing.objects)
                del raw
            objects.clear()
            if self._stop.is_set():
                return
        with self._changed:
            self._apply(listing)
            if self._synced.is_set():
                self.relists += 1
                self._next_relist_at = listing.started_at + _RELIST_INTERVAL_SECONDS
                self._on_relist(listing.started_at)
            elif not self._stop.is_set():
                self._synced.set()
                self._log("debug", "informer synced", objects=len(self._objects))
            self._list_retries, self._just_listed, self._failed_watches = _Retries(), True, 0
            self._resynced_at, self._listing = time.monotonic(), None
            self._end_watch()

    def _apply(self, listing: _Listing[T]) -> None:
        """Replace the store by a list, except for the objects of which the watch has reported a later version."""
        is_restored = _is_later(listing.watched_version, listing.version)
        watch_is_ahead = not is_restored and _is_later(self._resource_version, listing.version)
        watched, listed = listing.watched_meanwhile if watch_is_ahead else {}, listing.objects
        later = {key for key, version in watched.items() if _is_later(version, listing.version)}
        # Remove deleted objects first, so that an address is never assigned to two of them.
        for key in [key for key in self._objects if key not in listed or listed[key][0] != self._uids[key]]:
            if key not in later:
                self._update_store(key, "", None)
        for key, (uid, new) in listed.items():
            if key not in later:
                self._update_store(key, uid, new)
        if not watch_is_ahead:
            self._resource_version = listing.version

    def _add_listed(self, raw: dict[str, Any], listed: dict[str, tuple[str, T]]) -> None:
        key, uid = _key_and_uid(raw)
        old = self._objects.get(key) if self._uids.get(key) == uid else None
        new = self._safe_project(key, raw, old)
        if new is not None:
            # Keep the old one if they are equal, so that a relist needs no second copy of everything.
            listed[key] = (uid, old if old is not None and old == new else new)

    def _safe_project(self, key: str, raw: dict[str, Any], old: T | None) -> T | None:
        """Return the projection of an object, or the old one if the object cannot be read."""
        try:
            return self._project(raw)
        except Exception as error:  # noqa: BLE001 - a malformed object must not affect others
            self._log("error", "object ignored, because it cannot be read", object=key, exception=format_stack(error))
            return old

    # Watching

    def _run_watches(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._resource_version or self._stop.is_set())
                if self._stop.is_set():
                    return
                if self._resync and time.monotonic() - self._resynced_at >= self._resync:
                    self._resync_all()
                version, lists = self._resource_version, self.relists
            try:
                self._watch_once(version, lists)
            except ApiError as error:
                self._watch_failed(error, lists)
            except Exception as error:  # noqa: BLE001 - this thread must continue, whatever the response looks like
                self._resource_version = ""
                self._stop.wait(self._delay(self._watch_retries, "error", exception=format_stack(error)))
                self._request_list()

    def _watch_once(self, version: str, lists: int) -> None:
        """Watch until the server ends it, or until a list has succeeded. `lists` is the value of `relists`."""
        seconds = jittered(_WATCH_SECONDS)
        if self._resync:
            seconds = min(seconds, self._resynced_at + self._resync - time.monotonic())
        started_at, events = time.monotonic(), 0
        with self._client.watch(self._path, version, seconds=max(1, round(seconds)), **self._list_options) as watch:
            with self._changed:
                if self._stop.is_set() or lists != self.relists:
                    return
                self._watch_started(watch)
            opened_at = self.last_contact
            try:
                for event_type, raw in watch:
                    with self._changed:
                        if self._watch is not watch:
                            return
                        self._handle_event(event_type, raw)
                    del raw  # Free its memory before the next event.
                    events += 1
            finally:
                with self._changed:
                    was_ended, self._watch = self._watch is not watch, None
                if not was_ended and (events or time.monotonic() - opened_at >= _WORKING_WATCH_SECONDS):
                    self._watch_worked()
        if was_ended:
            return
        self.last_contact = time.monotonic()
        if events == 0 and self.last_contact - started_at < min(_MIN_WATCH_SECONDS, seconds):
            raise ApiError(NO_RESPONSE, "WatchEnded", "the watch ended immediately", call=f"WATCH {self._path}")
        self._watch_worked()

    def _watch_started(self, watch: Watch) -> None:
        """Record that a watch has started. The backoff is reset only when it has worked."""
        self._watch, self.last_contact = watch, time.monotonic()
        if self._interrupted:
            self._interrupted = False
            self._log("info", "informer recovered")
            self._on_error("")

    def _watch_worked(self) -> None:
        self._watch_retries, self._failed_watches, self._just_listed = _Retries(), 0, False

    def _handle_event(self, event_type: str, raw: dict[str, Any]) -> None:
        self.last_contact = time.monotonic()
        if event_type != "BOOKMARK":
            key, uid = _key_and_uid(raw)
            if listing := self._listing:
                listing.watched_meanwhile[key] = raw["metadata"]["resourceVersion"]
            if self._uids.get(key, uid) != uid:
                self._update_store(key, "", None)
            new = None if event_type == "DELETED" else self._safe_project(key, raw, self._objects.get(key))
            self._update_store(key, uid, new)
        self._resource_version = raw["metadata"]["resourceVersion"]

    # Updating the store

    def _update_store(self, key: str, uid: str, new: T | None) -> None:
        old = self._objects.get(key)
        if self._stop.is_set() or (old is None and new is None):
            return
        if new is None:
            del self._objects[key], self._uids[key]
        elif old is not None and old == new:
            return
        else:
            self._uids[key] = uid
            self._objects[key] = new
        self._notify(key, old, new)

    def _notify(self, key: str, old: T | None, new: T | None) -> None:
        try:
            self._on_change(old, new)
        except Exception as error:  # noqa: BLE001 - a bug in the callback; the store is correct
            self._log("error", "handling a change failed", object=key, exception=format_stack(error))

    def _resync_all(self) -> None:
        for key, cached in self.store.items():
            if self._stop.is_set():
                return
            self._notify(key, cached, cached)
        self._resynced_at = time.monotonic()

    # Handling failures

    def _watch_failed(self, error: ApiError, lists: int) -> None:
        """Back off, and request a list if the watch may miss changes."""
        retries, has_expired = self._watch_retries, error.status == 410
        with self._changed:
            if self._stop.is_set() or (has_expired and lists != self.relists):
                return
            self._failed_watches += 1
            if has_expired:
                self._resource_version = ""
                if not self._just_listed:
                    retries.failures = 0  # The server is back, and the cache is known to be stale.
            # A timeout takes long enough to hide an outage, and too long to cause many lists.
            elif error.timed_out or self._failed_watches >= _MAX_FAILED_WATCHES:
                self._request_list()
            elif error.status in _UNREACHABLE:
                self._request_list(self._next_relist_at)
        is_routine = has_expired and retries.failures == 0
        self._stop.wait(self._delay_after(error, retries, is_down=_is_unreachable(error), is_routine=is_routine))
        if not self._resource_version and self._listing is None:
            self._request_list()

    def _list_failed(self, error: ApiError, *, has_pages: bool) -> None:
        self._request_list()
        self.is_forbidden = error.status == 403
        is_down = _is_unreachable(error) and not has_pages and self._watch is None
        self._stop.wait(self._delay_after(error, self._list_retries, is_down=is_down))

    def _delay_after(self, error: ApiError, retries: _Retries, *, is_down: bool, is_routine: bool = False) -> float:
        is_known = is_down and retries.server_is_down and retries.failures % _WARNING_INTERVAL != 0
        retries.set_server_down(is_down=is_down)
        level = "debug" if is_known or is_routine else "warning"
        return self._delay(retries, level, min_delay=error.retry_after, error=str(error))

    def _delay(self, retries: _Retries, level: str, *, min_delay: float = 0.0, **fields: Any) -> float:
        """Report a failure, and return the seconds until the next attempt."""
        with self._changed:
            is_watching = self._watch is not None
            maximum = _MAX_RELIST_RETRY_SECONDS if is_watching else _MAX_RETRY_SECONDS
            maximum = _MAX_RECONNECT_SECONDS if retries.server_is_down else maximum
            delay = backoff(retries.failures, _INITIAL_RETRY_SECONDS, maximum, jitter=0.5)
            delay = max(delay, min(min_delay, _MAX_RETRY_AFTER_SECONDS))
            retries.failures += 1
            message = "informer failed" if level == "error" else "informer interrupted"
            self._interrupted |= not is_watching
            if not self._stop.is_set():
                message = "list failed, but the watch continues" if is_watching else message
                self._log(level, message, failures=retries.failures, retry_in=round(delay, 2), **fields)
                if level != "debug" and not is_watching:  # Other failures are routine, or have been reported.
                    self._on_error(fields.get("error", message))
        return delay


def _is_unreachable(error: ApiError) -> bool:
    return error.status in _UNREACHABLE and error.reason not in (NO_CREDENTIAL, "WatchEnded")


def _is_later(version: str, other: str) -> bool:
    """Compare two versions of one resource, as `CompareResourceVersion` of k8s.io/apimachinery does."""
    return (len(version), version) > (len(other), other)


def _key_and_uid(raw: dict[str, Any]) -> tuple[str, str]:
    """Return the key ("namespace/name" or "name") and the uid."""
    metadata = raw["metadata"]
    namespace = metadata.get("namespace")
    name = metadata["name"]
    return f"{namespace}/{name}" if namespace else name, metadata["uid"]
