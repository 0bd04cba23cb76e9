"""Cache the namespaces of the cluster for `serve`, and keep them current with a watch.

Reviews are served from memory. A direct lookup is needed in only two cases: the namespace is so new that the watch has
not delivered it, or its cached labels must be stale because the API server would not have sent the review.
"""

import math
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass

from webhook.admission.lookups import LookupResult, NamespaceError, NamespacePending
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.kube.informer import Informer
from webhook.common.kube.paths import path_to
from webhook.common.runtime.log import Log
from webhook.inject.namespaces import Namespace

PATH = "/api/v1/namespaces"

LOOKUP_TIMEOUT_SECONDS = 1.0
"""The timeout for connecting, and again for the response. The API server waits five seconds for a review."""

MAX_QUEUE_SECONDS = 1.5
"""A lookup that has waited this long for a thread fails without being sent."""

RESULT_TTL_SECONDS = 2.0
"""How long the result of a lookup is cached. By then, the watch has delivered the namespace."""

FAILURE_TTL_SECONDS = 1.0
"""How long a failure is cached."""

STALE_SECONDS = 150.0
"""The cache is stale after this long without a message on the watch. The API server sends one every minute."""

_LOOKUP_THREADS = 4


@dataclass(frozen=True, slots=True)
class _Lookup:
    """A lookup that is in progress or has recently completed. `expires_at` is in monotonic seconds."""

    future: Future[Namespace | None]
    expires_at: float = math.inf


class NamespaceCache:
    """A thread-safe cache of namespaces. `on_lookup` is called with the result of each direct lookup."""

    def __init__(
        self,
        client: Client,
        log: Log,
        *,
        on_lookup: Callable[[LookupResult], None],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._client = client
        self._log = log
        self._on_lookup = on_lookup
        self._clock = clock
        self._informer = Informer(
            client, PATH, Namespace.from_object, self._on_change, name="namespaces", metadata_only=True, log=log
        )
        # The executor starts its threads on first use, so it can be created before the fork.
        self._executor = ThreadPoolExecutor(_LOOKUP_THREADS, thread_name_prefix="namespace")
        self._lookups: dict[str, _Lookup] = {}
        self._lock = threading.Lock()
        self._stale = False

    def start(self) -> None:
        """Start the watch. Call this in the process that serves reviews, because threads do not survive a fork."""
        self._informer.start()

    def stop(self) -> None:
        """Cancel the queued lookups."""
        self._executor.shutdown(wait=False, cancel_futures=True)

    def get(self, name: str) -> Namespace | None:
        """Return a namespace, or None if it does not exist. If it is not in the cache, it is looked up.

        Raises NamespacePending while the lookup is in progress, and NamespaceError if it failed.
        """
        cached = self._informer.store.get(name)
        return cached if cached is not None else self.get_fresh(name)

    def get_fresh(self, name: str) -> Namespace | None:
        """Return a namespace as it was read within RESULT_TTL_SECONDS. Raises the same errors as `get`."""
        with self._lock:
            lookup, now = self._lookups.get(name), self._clock()
            if lookup is None or lookup.expires_at <= now:
                self._lookups = {key: cached for key, cached in self._lookups.items() if cached.expires_at > now}
                lookup = self._lookups[name] = _Lookup(self._executor.submit(self._run_lookup, name, now))
        if not lookup.future.done():
            raise NamespacePending(lookup.future)
        return lookup.future.result()

    def _run_lookup(self, name: str, queued_at: float) -> Namespace | None:
        ttl = RESULT_TTL_SECONDS
        try:
            namespace = self._fetch(name, queued_at)
        except NamespaceError:
            ttl = FAILURE_TTL_SECONDS
            self._on_lookup("failed")
            raise
        else:
            self._on_lookup("absent" if namespace is None else "found")
            return namespace
        finally:
            with self._lock:
                self._lookups[name] = _Lookup(self._lookups[name].future, self._clock() + ttl)

    def _fetch(self, name: str, queued_at: float) -> Namespace | None:
        problem = "too many others are being read"
        if self._clock() - queued_at < MAX_QUEUE_SECONDS:
            try:
                return Namespace.from_object(
                    self._client.get(path_to(PATH, name), metadata_only=True, seconds=LOOKUP_TIMEOUT_SECONDS)
                )
            except ApiError as error:
                if error.status == 404:
                    return None
                problem = str(error)
        raise NamespaceError(
            f"namespace {name} or its label is new, and reading it from the API server failed: {problem}; try again"
        )

    def _on_change(self, old: Namespace | None, new: Namespace | None) -> None:
        if new is not None and (old is None or old.defaults != new.defaults or old.misplaced != new.misplaced):
            for warning in new.describe_ignored_defaults():
                self._log("warning", warning, namespace=new.name)

    @property
    def synced(self) -> bool:
        return self._informer.synced

    def not_ready_reason(self) -> str | None:
        """Return why the server is not ready, or None. Once the cache is filled, an API server outage has no effect."""
        return None if self.synced else "the namespaces have not been read from the API server yet"

    def __len__(self) -> int:
        return len(self._informer.store)

    def age(self) -> float:
        """Return the seconds since the last message from the API server, or NaN before the first one."""
        return self._clock() - self._informer.last_contact if math.isfinite(self._informer.last_contact) else math.nan

    def log_staleness(self) -> None:
        """Log when the cache becomes stale, and when it is current again."""
        stale = self.synced and self.age() > STALE_SECONDS
        if stale and not self._stale:
            self._log("warning", "the API server does not respond; using stale namespaces", age=round(self.age()))
        elif self._stale and not stale:
            self._log("info", "namespaces are current again")
        self._stale = stale
