"""Watch the list of rings that run without a key, which the controller keeps in a ConfigMap.

Without this list, the server would make the new pods of such a ring mount a key that is never created, and they could
not start.
"""

import math
import time
from collections.abc import Callable, Mapping

from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.kube.paths import path_to
from webhook.common.objects import applied_groups, implicit_rings, keyless
from webhook.common.runtime.log import Log

MAX_WAIT_SECONDS = 60.0
"""How long a new server waits for the list. Pod creation must not depend on the controller for longer."""

type _Lists = tuple[frozenset[str] | None, frozenset[str], Mapping[str, frozenset[str]] | None]


class KeylessRings:
    """A cache of the list. The last one stays in force if the ConfigMap is deleted or the API server is unreachable.

    `current` contains each ring as "name.namespace". The other attributes are the ConfigMap's other lists.
    """

    def __init__(
        self, client: Client, namespace: str, name: str, log: Log, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self.current: frozenset[str] = frozenset()
        self.applied_groups: frozenset[str] = frozenset()
        self.implicit_rings: Mapping[str, frozenset[str]] = {}
        self._source = f"the ConfigMap {namespace}/{name}"
        self._log = log
        self._clock = clock
        self._ready = False
        self._deadline = math.inf
        self._informer = Informer(
            client,
            path_to("/api/v1/namespaces", namespace, "configmaps"),
            lambda raw: (keyless.read(raw), applied_groups.read(raw), implicit_rings.read(raw)),
            self._on_change,
            name="keyless rings",
            fields=f"metadata.name={name}",  # RBAC allows a watch of one name only with this selector
            log=log,
        )
        self.wait = self._informer.wait_synced

    def start(self) -> None:
        """Start the watch. Call this in the process that serves reviews, because threads do not survive a fork."""
        self._deadline = self._clock() + MAX_WAIT_SECONDS
        self._informer.start()

    def not_ready_reason(self) -> str | None:
        """Return why the server is not ready, or None. After MAX_WAIT_SECONDS, it is ready without the list."""
        if self._ready:
            return None
        reason = f"the controller has not listed the rings without a key in {self._source} yet"
        if self._clock() < self._deadline:
            return reason
        self._ready = True
        self._log("warning", f"{reason}; new pods of such rings may wait for a key until it does")
        return None

    def _on_change(self, _old: _Lists | None, new: _Lists | None) -> None:
        if new is not None and new[0] is not None:
            self.current, self.applied_groups, self.implicit_rings = new[0], new[1], new[2] or {}
            self._ready |= new[2] is not None  # During an upgrade, the new controller adds that list.
