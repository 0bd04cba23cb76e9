"""Remove what is left of a ring that has been empty for long enough.

An implicit ring of a service group goes away with its Secrets, because no user has asked for it. Of any other ring,
only a Service that names no key is deleted: the Secret with the key stays, and cannot be read.
"""

import time
from functools import partial

from webhook.common.kube.errors import none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import DEFAULT_RING, Ring, is_shared
from webhook.controller.core import secrets
from webhook.controller.core.context import RingContext
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core.keys import unknown_revision

IMPLICIT_RING_FACTOR = 72
"""An implicit ring stays this many times as long as another, by default six hours. So a workload that is scaled to 0
for a while finds its Secrets again, even if the controller is down then."""


class EmptyRings:
    """Only one worker has a ring at a time. The time starts again in a controller that takes over."""

    def __init__(self, context: RingContext, services: ServiceReconciler) -> None:
        self.context, self.services = context, services
        self._empty_since: dict[Ring, float] = {}

    def clear(self) -> None:
        self._empty_since = {}

    def reconcile(self, run: Reconciliation) -> None:
        linger = None if run.active or run.keeps_service else self._linger(run)
        if linger is None:
            self._empty_since.pop(run.ring, None)
        elif (remaining := self._empty_since.setdefault(run.ring, time.monotonic()) + linger - time.monotonic()) > 0:
            run.requeue_delays.append(remaining)
        elif run.attempt("empty", partial(self._delete, run.ring)):
            self._empty_since.pop(run.ring, None)

    def _linger(self, run: Reconciliation) -> float | None:
        """Return the seconds for which an empty ring stays, or None if it stays for good."""
        ring, current = run.ring, self.services.cached(run.ring)
        if current is None or current["metadata"].get("deletionTimestamp"):
            return None
        seconds = self.context.settings.ring_linger
        if not self.services.is_implicit(ring):
            return None if self.services.key_revision(ring) else seconds
        # The Service of the ring `default` keeps the next pods of its namespace in that ring.
        if ring.name == DEFAULT_RING or is_shared(self.context.settings.shared(), ring):
            return None
        if self.services.key_revision(ring) == unknown_revision(ring):
            return None  # A user may have created its Secret.
        return None if any(not pod.finished for pod in run.pods) else IMPLICIT_RING_FACTOR * seconds

    def _delete(self, ring: Ring) -> None:
        """Delete the Secrets first. A ring that returns with a Secret but without its Service has an unknown key."""
        if self.services.is_implicit(ring):
            key, token = ring.key_secret_in(ring.namespace), ring.token_secret_in(ring.namespace)
            if any(self.context.index.using("key or token", ring.namespace, name) for name in (key, token)):
                return  # A pod outside the ring names the Secret as its own.
            for name in (key, token):
                self.context.check_leading()
                none_on_status(partial(self.context.client.delete, path_to(secrets.path(ring.namespace), name)), 404)
        self.services.delete(ring)
