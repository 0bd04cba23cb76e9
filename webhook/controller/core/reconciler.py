"""List the steps that reconcile one ring, the most urgent first."""

import math
from collections.abc import Callable, Mapping
from typing import Any

from webhook.common.names.rings import Ring
from webhook.controller.core.context import RingContext
from webhook.controller.core.empty_rings import EmptyRings
from webhook.controller.core.feature import Steps
from webhook.controller.core.key_copies import KeyCopies
from webhook.controller.core.keys import KeyReconciler
from webhook.controller.core.peers import PeerReconciler
from webhook.controller.core.reconciliation import Failure, Reconciliation, Step
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.core.tokens import TokenReconciler
from webhook.controller.core.writes import PodWriter
from webhook.controller.refusals import RETRY_SECONDS


class Reconciler:
    """Runs the steps.

    `services` is the cache of a watch. `on_tokens` gets a ring whose tokens have changed, and `enqueue` one to
    reconcile after some seconds.
    """

    def __init__(
        self,
        context: RingContext,
        services: Mapping[str, dict[str, Any]],
        on_tokens: Callable[[Ring], None],
        enqueue: Callable[[Ring, float], None],
    ) -> None:
        self.context = context
        self.added = Steps()
        """The steps of all features."""
        self.writer = PodWriter(context)
        self.services = ServiceReconciler(context, services)
        self.peers = PeerReconciler(context, self.writer)
        self.copies = KeyCopies(context, enqueue)
        self.keys = KeyReconciler(context, self.services, self.copies)
        self.empty = EmptyRings(context, self.services)
        self.tokens = TokenReconciler(context, self.keys, on_tokens)
        self._failed: dict[Ring, dict[str, Failure]] = {}  # Only one worker has a ring at a time.

    def _steps(self, run: Reconciliation) -> list[Step]:
        added, peers, keys, tokens, services = self.added, self.peers, self.keys, self.tokens, self.services
        if run.ring.is_placeholder:
            return [peers.report_unshared_rings, self.copies.reconcile, *added.without_ring]
        if run.active:
            steps = [peers.reconcile, peers.write_awaited, *added.after_peers, services.await_restore]
            steps += [keys.reconcile, tokens.reconcile, peers.report_stranded_pods]
        else:
            steps = [keys.release, tokens.reconcile, services.release]
        return [*added.first, *added.before_peers, *steps, self.empty.reconcile, *added.last]

    def clear(self) -> None:
        """Forget everything, because this process has got or lost the Lease."""
        for part in (
            self.keys,
            self.copies,
            self.tokens,
            self.services,
            self.empty,
            self.context.refusals,
            self._failed,
        ):
            part.clear()

    def reconcile(self, ring: Ring) -> Reconciliation:
        """Run all steps for a ring. Raise NotLeadingError."""
        refusals, previous = self.context.refusals, self._failed.get(ring, {})
        max_backoff = RETRY_SECONDS if refusals.expire(ring) else math.inf
        run = Reconciliation(ring, self.context.index.pods(ring), previous, max_backoff)
        for step in self._steps(run):
            step(run)
        if refusals.expire(ring):
            run.requeue_delays.append(RETRY_SECONDS)
        if run.failed:
            self._failed[ring] = run.failed
        else:
            self._failed.pop(ring, None)
        if run.errors and not run.error:
            message = "the namespace is missing or terminating"
            self.context.log("debug", message, ring=str(ring), error=str(run.errors[0]))
        return run
