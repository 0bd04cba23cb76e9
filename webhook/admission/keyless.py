"""The rings that run without a key, as the controller lists them in a ConfigMap.

A server that does not know them would give their new pods a key that is never created, so these pods could not start.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable

from webhook.kube.client import Client
from webhook.kube.informer import Informer
from webhook.kube.paths import path_to
from webhook.objects import keyless
from webhook.runtime.log import Log

WAIT_SECONDS = 60.0
"""How long a new server waits for the list: creating pods must not depend on the controller for longer."""


class KeylessRings:
    """The last list that was read. It stays in force if the ConfigMap is deleted or the API server is unreachable.

    current: "name.namespace" of each ring.
    """

    def __init__(
        self, client: Client, namespace: str, name: str, log: Log, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self.current: frozenset[str] = frozenset()
        self._where = f"the ConfigMap {namespace}/{name}"
        self._log = log
        self._clock = clock
        self._listed = False
        self._deadline = math.inf
        self._informer = Informer(
            client,
            path_to("/api/v1/namespaces", namespace, "configmaps"),
            keyless.read,
            self._changed,
            name="keyless rings",
            fields=f"metadata.name={name}",  # RBAC allows a watch of one name only with this selector
            log=log,
        )

    def start(self) -> None:
        """Start to watch. Call this in the process that answers reviews, because threads do not survive a fork."""
        self._deadline = self._clock() + WAIT_SECONDS
        self._informer.start()

    def missing(self) -> str | None:
        """Return why the server should not answer reviews yet. After WAIT_SECONDS, it answers without the list."""
        if self._listed:
            return None
        what = f"the controller has not listed the rings without a key in {self._where} yet"
        if self._clock() < self._deadline:
            return what
        self._listed = True
        self._log("warning", f"{what}; new pods of such rings may wait for a key until it does")
        return None

    def _changed(self, _old: frozenset[str] | None, new: frozenset[str] | None) -> None:
        if new is not None:
            self.current, self._listed = new, True
