"""The namespaces that `serve` knows, kept current by a watch.

Reviews are answered from memory, except in two cases that need a call: the namespace is so new that the watch does not
know it yet, or according to its known labels the API server would not have sent the review.
"""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass

from webhook.admission.lookups import NamespaceError, NamespacePending, Result
from webhook.kube.client import Client
from webhook.kube.errors import ApiError
from webhook.kube.informer import Informer
from webhook.kube.paths import path_to
from webhook.objects.namespaces import Namespace
from webhook.runtime.log import Log

PATH = "/api/v1/namespaces"

READ_SECONDS = 1.0
"""The time to connect, and again to get the answer. The API server waits five seconds for a review."""

QUEUE_SECONDS = 1.5
"""Calls that have waited this long are canceled."""

KEPT_SECONDS = 2.0
"""How long an answer is cached. After that, the watch has the namespace."""

FAILED_SECONDS = 1.0
"""How long a failure is cached."""

STALE_SECONDS = 150.0
"""When the cache counts as stale. The API server sends something every minute."""

_READERS = 4


@dataclass(frozen=True, slots=True)
class _Read:
    """A call in progress or recently completed.

    until: when it expires, in monotonic seconds.
    """

    answer: Future[Namespace | None]
    until: float = math.inf


class Namespaces:
    """A cache of namespaces for use from any thread.

    read: called with the result of each call for a single namespace.
    """

    def __init__(
        self, client: Client, log: Log, *, read: Callable[[Result], None], clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._client = client
        self._log = log
        self._on_read = read
        self._clock = clock
        self._informer = Informer(
            client, PATH, Namespace.of, self._changed, name="namespaces", metadata_only=True, log=log
        )
        self._readers = ThreadPoolExecutor(_READERS, thread_name_prefix="namespace")  # has no threads until it is used
        self._reads: dict[str, _Read] = {}
        self._lock = threading.Lock()
        self._stale = False

    def start(self) -> None:
        """Start to watch. Call this in the process that answers reviews, because threads do not survive a fork."""
        self._informer.start()

    def stop(self) -> None:
        """Cancel the calls that wait."""
        self._readers.shutdown(wait=False, cancel_futures=True)

    def get(self, name: str) -> Namespace | None:
        """Return the namespace from the watch, or None if it does not exist.

        Raises NamespacePending or NamespaceError.
        """
        known = self._informer.store.get(name)
        return known if known is not None else self.confirmed(name)

    def confirmed(self, name: str) -> Namespace | None:
        """Return the namespace as read from the API within KEPT_SECONDS. Raises the same errors as `get`."""
        with self._lock:
            read, now = self._reads.get(name), self._clock()
            if read is None or read.until <= now:
                self._reads = {key: kept for key, kept in self._reads.items() if kept.until > now}
                read = self._reads[name] = _Read(self._readers.submit(self._call, name, now))
        if not read.answer.done():
            raise NamespacePending(read.answer)
        return read.answer.result()

    def _call(self, name: str, queued: float) -> Namespace | None:
        kept = KEPT_SECONDS
        try:
            found = self._read(name, queued)
        except NamespaceError:
            kept = FAILED_SECONDS
            self._on_read("failed")
            raise
        else:
            self._on_read("absent" if found is None else "found")
            return found
        finally:
            with self._lock:
                self._reads[name] = _Read(self._reads[name].answer, self._clock() + kept)

    def _read(self, name: str, queued: float) -> Namespace | None:
        problem = "too many others are being read"
        if self._clock() - queued < QUEUE_SECONDS:
            try:
                return Namespace.of(self._client.get(path_to(PATH, name), metadata_only=True, seconds=READ_SECONDS))
            except ApiError as error:
                if error.status == 404:
                    return None
                problem = str(error)
        raise NamespaceError(
            f"namespace {name} or its label is new, and reading it from the API server failed: {problem}; try again"
        )

    def _changed(self, old: Namespace | None, new: Namespace | None) -> None:
        if new is not None and (old is None or old.defaults != new.defaults or old.misplaced != new.misplaced):
            for sentence in new.without_effect():
                self._log("warning", sentence, namespace=new.name)

    @property
    def synced(self) -> bool:
        return self._informer.synced

    def missing(self) -> str | None:
        """Return why the server cannot answer reviews correctly yet.

        A later outage of the API server is not a reason.
        """
        return None if self.synced else "the namespaces have not been read from the API server yet"

    def __len__(self) -> int:
        return len(self._informer.store)

    def age(self) -> float:
        """Return the seconds since the API server last sent something; NaN before the first time."""
        return self._clock() - self._informer.contact if math.isfinite(self._informer.contact) else math.nan

    def report(self) -> None:
        """Log when the cache becomes stale, and when it is current again."""
        stale = self.synced and self.age() > STALE_SECONDS
        if stale and not self._stale:
            self._log("warning", "the API server does not respond; using stale namespaces", age=round(self.age()))
        elif self._stale and not stale:
            self._log("info", "namespaces are current again")
        self._stale = stale
