"""A local cache of the objects that match a selector, kept current by list and watch.

`kubernetes.informer.SharedInformer` (version 37) is not used, for these reasons:

- It lists without pages, and keeps typed models of all objects. bench/informer_memory.py compares the memory.
- It uses no bookmarks, so a quiet selector ends in a 410 and a new list. A resync is a new list, too.
- It retries a failed watch without a delay, and has the problems of `kubernetes.watch` (see watch.py).
- Its handlers do not get the previous version of an object.

Unlike client-go, an informer lists again after it has lost the API server. etcd may have been restored meanwhile, and
the server accepts a watch from a version that it has not reached yet. It then silently skips all changes up to that
version. Comparing versions would not be enough, because the restored etcd may have passed ours by then.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from functools import partial
from typing import Any, Generic, TypeVar

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_CREDENTIAL, NO_RESPONSE, ApiError
from webhook.common.kube.watch import Watch
from webhook.common.runtime.backoff import backoff
from webhook.common.runtime.log import Log, format_stack

T = TypeVar("T")

_INITIAL_RETRY_SECONDS, _MAX_RETRY_SECONDS = 0.2, 10.0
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


class Store(Mapping[str, T]):
    """Maps "namespace/name" (or "name") to projections. Any thread may read it: iteration uses an atomic copy."""

    def __init__(self, objects: dict[str, T]) -> None:
        self._objects = objects

    def __getitem__(self, key: str) -> T:
        return self._objects[key]

    def __len__(self) -> int:
        return len(self._objects)

    def __iter__(self) -> Iterator[str]:
        return iter(self._objects.copy())

    def values(self) -> ValuesView[T]:
        return self._objects.copy().values()

    def items(self) -> ItemsView[str, T]:
        return self._objects.copy().items()


class Informer(Generic[T]):
    """Lists and watches the collection at `path`, and lists again if the watch may have missed changes.

    `labels` and `fields` are selectors that the server applies. `name` identifies the informer in logs.

    `project` returns the part of an object to cache, or None to ignore the object. It must not keep large parts of the
    object. If two projections of an object are equal, the object counts as unchanged.

    `on_change` is called with the old and the new projection after the store was updated. None means that the object
    does not exist, so an object that was deleted and recreated causes two calls. The callback runs on the informer's
    thread, so it should only add a key to a queue.

    `on_error` is called on the informer's thread with a description of each failure that interrupts the informer, and
    with "" when it has recovered.

    `on_relist` is called on that thread after each list but the first, with the `time.monotonic()` of its start.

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
        self._resource_version = ""  # The version to watch from, or "" if a list is needed.
        self._resynced_at = 0.0
        self._failures = 0
        self._failed_watches = 0
        self._just_listed = False  # Whether no watch has worked since the last list.
        self._server_is_down = False
        self._may_be_stale = False  # Whether a watch has lost the server since the last list.
        self._next_relist_at = float("-inf")
        self._interrupted = False
        self._stop = threading.Event()
        self._synced = threading.Event()
        self._watch: Watch | None = None  # The most recent watch.
        self._thread: threading.Thread | None = None

    @property
    def synced(self) -> bool:
        """Whether the first list is complete, and `on_change` was called for all of its objects."""
        return self._synced.is_set()

    def wait_synced(self, seconds: float) -> bool:
        """Wait until `synced`. Return False after a timeout."""
        return self._synced.wait(seconds)

    def start(self) -> None:
        """Start the informer's thread. Call this only once."""
        # Created here for the same reason as in webhook.common.kube.events.Recorder.start.
        self._thread = threading.Thread(target=self._run, name=f"informer-{self.name}", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Stop calling `on_change`. A watch ends immediately, a list after its current page."""
        self._stop.set()
        if watch := self._watch:  # A watch that starts later sees `_stop`.
            watch.stop()
        if self._thread is not None and threading.current_thread() is not self._thread:
            self._thread.join(_STOP_SECONDS)

    def _run(self) -> None:
        while not self._stop.is_set():
            started_at = time.monotonic()
            if self._may_be_stale and started_at >= self._next_relist_at:
                self._resource_version, self._next_relist_at = "", started_at + _RELIST_INTERVAL_SECONDS
            try:
                if not self._resource_version:
                    self._list()
                if self._stop.is_set():
                    return
                if self._resync and time.monotonic() - self._resynced_at >= self._resync:
                    self._resync_all()
                self._watch_once()
            except ApiError as error:
                if self._stop.is_set():
                    return
                if self._resource_version:
                    self._watch_failed(error)
                else:
                    self._list_failed(error, has_pages=self.last_contact > started_at)
            except Exception as error:  # noqa: BLE001 - this thread must continue, whatever the response looks like
                self._resource_version = ""
                self._back_off("error", "informer failed", exception=format_stack(error))

    # Listing

    def _list(self) -> None:
        listed: dict[str, tuple[str, T]] = {}
        version, started_at = "", time.monotonic()
        for objects, page_version in self._client.list(self._path, **self._list_options):
            self.last_contact = time.monotonic()
            version = page_version
            for raw in objects:
                self._add_listed(raw, listed)
                del raw
            objects.clear()
            if self._stop.is_set():
                return
        # Remove deleted objects first, so that an address is never assigned to two of them.
        deleted_or_recreated = [key for key in self._objects if key not in listed or listed[key][0] != self._uids[key]]
        for key in deleted_or_recreated:
            self._update_store(key, "", None)
        for key, (uid, new) in listed.items():
            self._update_store(key, uid, new)
        if self._synced.is_set():
            self.relists += 1
            self._on_relist(started_at)
        self._set_server_down(is_down=False)
        self._may_be_stale, self._just_listed, self._failed_watches = False, True, 0
        self._resource_version = version
        self._resynced_at = time.monotonic()
        if not self._synced.is_set() and not self._stop.is_set():
            self._synced.set()
            self._log("debug", "informer synced", objects=len(self._objects))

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

    def _watch_once(self) -> None:
        """Watch until the server ends it."""
        seconds = random.uniform(0.8, 1.0) * _WATCH_SECONDS  # noqa: S311 - jitter
        if self._resync:
            seconds = min(seconds, self._resynced_at + self._resync - time.monotonic())
        started_at, events = time.monotonic(), 0
        with self._client.watch(
            self._path, self._resource_version, seconds=max(1, round(seconds)), **self._list_options
        ) as watch:
            self._watch = watch
            if self._stop.is_set():
                return
            self._watch_started()
            try:
                for event_type, raw in watch:
                    self._handle_event(event_type, raw)
                    del raw  # Free its memory before the next event.
                    events += 1
            finally:
                if events or time.monotonic() - self.last_contact >= _WORKING_WATCH_SECONDS:
                    self._watch_worked()
        self.last_contact = time.monotonic()
        if (
            events == 0
            and self.last_contact - started_at < min(_MIN_WATCH_SECONDS, seconds)
            and not self._stop.is_set()
        ):
            raise ApiError(NO_RESPONSE, "WatchEnded", "the watch ended immediately", call=f"WATCH {self._path}")
        self._watch_worked()

    def _watch_worked(self) -> None:
        self._failures, self._failed_watches, self._just_listed = 0, 0, False

    def _handle_event(self, event_type: str, raw: dict[str, Any]) -> None:
        self.last_contact = time.monotonic()
        if event_type != "BOOKMARK":
            key, uid = _key_and_uid(raw)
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

    def _watch_failed(self, error: ApiError) -> None:
        has_expired = error.status == 410
        self._failed_watches += 1
        self._may_be_stale |= error.status in _UNREACHABLE
        # A timeout takes long enough to hide an outage, and too long to cause many lists.
        if has_expired or error.timed_out or self._failed_watches >= _MAX_FAILED_WATCHES:
            self._resource_version = ""
        if has_expired and not self._just_listed:
            self._failures = 0  # The server is back, and the cache is known to be stale.
        level = "debug" if has_expired and self._failures == 0 else "warning"
        self._back_off(level, "informer interrupted", min_delay=error.retry_after, error=str(error))

    def _list_failed(self, error: ApiError, *, has_pages: bool) -> None:
        is_down = error.status in _UNREACHABLE and error.reason != NO_CREDENTIAL and not has_pages
        is_known = is_down and self._server_is_down and self._failures % _WARNING_INTERVAL != 0
        self._set_server_down(is_down=is_down)
        level = "debug" if is_known else "warning"
        self._back_off(level, "informer interrupted", min_delay=error.retry_after, error=str(error))

    def _set_server_down(self, *, is_down: bool) -> None:
        if self._server_is_down and not is_down:
            self._failures = 0  # A starting server refuses requests for a moment, which must not cause a long delay.
        self._server_is_down = is_down

    def _back_off(self, level: str, message: str, *, min_delay: float = 0.0, **fields: Any) -> None:
        maximum = _MAX_RECONNECT_SECONDS if self._server_is_down else _MAX_RETRY_SECONDS
        delay = max(
            min(min_delay, _MAX_RETRY_AFTER_SECONDS),
            backoff(self._failures, _INITIAL_RETRY_SECONDS, maximum, jitter=0.5),
        )
        self._failures += 1
        self._interrupted = True
        self._log(level, message, failures=self._failures, retry_in=round(delay, 2), **fields)
        if level != "debug":  # Other failures are routine, or have been reported.
            self._on_error(fields.get("error", message))
        self._stop.wait(delay)

    def _watch_started(self) -> None:
        """Record that a watch has started. The backoff is reset only when it has worked."""
        self.last_contact = time.monotonic()
        if self._interrupted:
            self._interrupted = False
            self._log("info", "informer recovered")
            self._on_error("")


def _key_and_uid(raw: dict[str, Any]) -> tuple[str, str]:
    """Return the key ("namespace/name" or "name") and the uid."""
    metadata = raw["metadata"]
    namespace = metadata.get("namespace")
    name = metadata["name"]
    return f"{namespace}/{name}" if namespace else name, metadata["uid"]
