"""List the rings that run without a key in a ConfigMap, so that `serve` gives their new pods none.

Pods with a key and pods without one cannot join each other, so a running ring must stay as it is. The same
ConfigMap lists the groups whose new pods wait for applied values, and the namespaces that keep the ring `default`.
"""

import threading
import time
from collections.abc import Callable, Collection, Iterable

from webhook.common.kube.client import ApiError, Client
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects import applied_groups, implicit_rings, keyless
from webhook.common.runtime.backoff import backoff
from webhook.common.runtime.log import Log

_PAUSE_SECONDS = 0.1
"""Writes are this far apart, because tenants can start and stop many rings."""


class KeylessRings:
    """Writes the list when it changes, and at least every `check` seconds, while `allowed` returns True."""

    def __init__(
        self, client: Client, namespace: str, name: str, *, check: float, allowed: Callable[[], bool], log: Log
    ) -> None:
        self._client = client
        self._path = path_to("/api/v1/namespaces", namespace, "configmaps", name)
        self._resync_seconds = check
        self._allowed = allowed
        self._log = log
        self._lock = threading.Lock()
        self._rings: set[str] = set()
        self._implicit: set[Ring] = set()
        self._applied: dict[Ring, set[str]] = {}
        self._due = threading.Event()
        self._stopping = False

    def reset(self, rings: Iterable[Ring], implicit: Iterable[Ring]) -> None:
        """Publish all rings that run without a key, and the implicit ones, because leadership has begun."""
        with self._lock:
            self._rings, self._implicit = set(map(str, rings)), set(implicit)
        self._due.set()

    def put(self, ring: Ring, *, listed: bool) -> None:
        """Add a ring to the list, or remove it."""
        with self._lock:
            if listed == (str(ring) in self._rings):
                return
            (self._rings.add if listed else self._rings.discard)(str(ring))
        self._due.set()

    def put_implicit(self, ring: Ring, *, listed: bool) -> None:
        """Say whether a ring is implicit. The webhook needs to know that only beside an implicit ring `default`."""
        with self._lock:
            if listed == (ring in self._implicit):
                return
            (self._implicit.add if listed else self._implicit.discard)(ring)
            if ring.name == DEFAULT_RING or self._is_beside_default(ring):
                self._due.set()

    def _is_beside_default(self, ring: Ring) -> bool:
        return Ring(ring.namespace, DEFAULT_RING) in self._implicit

    def put_applied(self, ring: Ring, groups: Collection[str]) -> None:
        """Replace the groups of a ring that have applied values."""
        entries = {applied_groups.entry(str(ring), group) for group in groups}
        with self._lock:
            before = self._applied.pop(ring, set())
            if entries:
                self._applied[ring] = entries
        if entries != before:
            self._due.set()

    def stop(self) -> None:
        """End `run`."""
        self._stopping = True
        self._due.set()

    def run(self) -> None:
        """Write the list when it changes, until `stop`."""
        failures = 0
        while not self._stopping:
            self._due.wait(min(self._resync_seconds, backoff(failures)) if failures else self._resync_seconds)
            self._due.clear()
            failures = 0 if self._stopping or self._write() else failures + 1
            time.sleep(_PAUSE_SECONDS)

    def _write(self) -> bool:
        if not self._allowed():  # This is a standby, or its Lease is renewed late.
            return False
        with self._lock:
            data = keyless.data(self._rings) | applied_groups.data(set().union(*self._applied.values()))
            data |= implicit_rings.data(filter(self._is_beside_default, self._implicit))
        try:
            self._client.patch(self._path, {"data": data})
        except ApiError as error:
            advice = "; upgrade the installation to create the ConfigMap" if error.status == 404 else ""
            self._log("warning", f"rings without a key not listed{advice}", error=str(error))
            return False
        return True
