"""Define the feature that stores in Kubernetes what the rounds have decided about leaders.

A round decides who leads (`rings/leaders/machine.py`), and reads what it needs through `Leaders.cluster`. `on_round`
keeps the decision, and asks for a reconciliation of the ring. The steps of that reconciliation then write the group's
record, the leader label, and the follower labels.
"""

from functools import partial

from webhook.common.names.rings import Ring, is_shared
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature, Steps
from webhook.controller.leaders import labels, records
from webhook.controller.leaders.restores import RestoreDetector
from webhook.controller.leaders.shutdown import awaits_label
from webhook.controller.leaders.staleness import match_api_server, read_claim
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.feature import Rounds
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.rounds.result import RoundResult


class Leaders(Feature):
    """Stores the decisions of each round in the records and labels of a ring."""

    def __init__(self, core: RingController, rounds: Rounds, metrics: ControllerMetrics) -> None:
        context, services, shared = core.context, core.reconciler.services, core.context.settings.shared()
        self._core, self._index = core, context.index
        self.records = records.RecordReconciler(context, services)
        self.labels = labels.LabelReconciler(services, core.reconciler.writer, metrics, rounds.request)
        self._restores = RestoreDetector(context, self.records)
        self.cluster = Cluster(
            is_current=partial(
                match_api_server, context.client, context.log, shared, watched=context.settings.watched()
            ),
            read_claim=partial(read_claim, context.client, context.log),
            service_created=services.created_at,
            store_record=self.records.store,
            related=self.records.related,
            is_shared=partial(is_shared, shared),
        )
        self.steps = Steps(
            first=[
                self.records.reconcile,
                self.labels.reconcile,
                partial(records.keep_service, services, reads_claims=True),
            ],
            before_peers=[self._restores.isolate],
            after_peers=[self.labels.reconcile_followers],
        )

    def clear(self) -> None:
        self.labels.clear()
        self.records.clear()

    def on_pod(self, old: RingPod | None, new: RingPod | None, _rings: set[Ring]) -> None:
        if old and new is None:
            self._restores.forget(old.uid)

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        """Keep the decisions of a round, and return whether the steps have something to write."""
        needs_write = self.records.observe(ring, result.leadership)
        needs_write |= self.labels.observe(ring, result.leadership, self._index.pods(ring))
        if needs_write:
            self._core.queue.expedite(ring)
        return needs_write

    def is_changing_a_leader(self) -> bool:
        """Return whether the clients of a group wait for this process to label a leader. Call it from any thread."""
        rings = self._index.rings() if self._core.context.allowed() else ()
        return any(awaits_label(self._index.pods(ring), partial(self.records.stored, ring)) for ring in rings)


class LeadersOff(Feature):
    """Removes the labels that an earlier controller has set, because they would not follow the next election."""

    def __init__(self, core: RingController) -> None:
        self.steps = Steps(
            first=[
                partial(labels.remove_leaders, core.context),
                partial(records.keep_service, core.reconciler.services, reads_claims=False),
            ],
            after_peers=[partial(labels.remove_followers, core.reconciler.writer)],
        )

    def is_changing_a_leader(self) -> bool:
        return False
