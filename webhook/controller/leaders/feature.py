"""Connect the leaders to the rounds and to the reconciler, or remove their labels if no rounds run."""

from functools import partial

from webhook.common.names.rings import Ring, is_shared
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.leaders import labels, records
from webhook.controller.leaders.restores import RestoreDetector
from webhook.controller.leaders.staleness import match_api_server, read_claim
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.feature import Rounds
from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders.evidence.status import can_lead
from webhook.rings.leaders.record import Phase, from_text
from webhook.rings.leaders.tracker import Cluster
from webhook.rings.rounds.result import RoundResult


class Leaders(Feature):
    def __init__(self, core: RingController, rounds: Rounds, metrics: ControllerMetrics) -> None:
        context, services, added = core.context, core.reconciler.services, core.reconciler.added
        self._core, self._index, shared = core, context.index, context.settings.shared()
        self.records = records.RecordReconciler(context, services)
        self.labels = labels.LabelReconciler(services, core.reconciler.writer, metrics, rounds.request)
        self._restores = RestoreDetector(context, self.records)
        rounds.listeners.append(self._on_round)
        rounds.loop.read_records = self.records.stored
        rounds.loop.cluster = Cluster(
            is_current=partial(
                match_api_server, context.client, context.log, shared, watched=context.settings.watched()
            ),
            read_claim=partial(read_claim, context.client, context.log),
            service_created=services.created_at,
            store_record=self.records.store,
            related=self.records.related,
            is_shared=partial(is_shared, shared),
        )
        added.first.extend((self.records.reconcile, self.labels.reconcile, partial(records.keep_service, services)))
        added.before_peers.append(self._restores.isolate)
        added.after_peers.append(self.labels.reconcile_followers)

    def clear(self) -> None:
        self.labels.clear()
        self.records.clear()

    def on_pod(self, old: RingPod | None, new: RingPod | None, _rings: set[Ring]) -> None:
        if old and new is None:
            self._restores.forget(old.uid)

    def _on_round(self, ring: Ring, result: RoundResult) -> bool:
        needs_write = self.records.observe(ring, result.leadership)
        needs_write |= self.labels.observe(ring, result.leadership, self._index.pods(ring))
        if needs_write:
            self._core.queue.expedite(ring)
        return needs_write

    def is_changing_a_leader(self) -> bool:
        """Return whether the clients of a group wait for this process to label a leader. Call it from any thread."""
        for ring in self._index.rings() if self._core.context.allowed() else ():
            groups = leader_groups(filter(can_lead, self._index.pods(ring)))
            unlabeled = {name for name, pods in groups.items() if not any(pod.leader_label for pod in pods)}
            stored = from_text(self.records.stored(ring)) if unlabeled else {}
            if any(stored[name].phase not in (Phase.STARTING, Phase.WAITING) for name in unlabeled & stored.keys()):
                return True
        return False


class LeadersOff(Feature):
    """Removes the labels that an earlier controller has set, because they would not follow the next election."""

    def __init__(self, core: RingController) -> None:
        services, added = core.reconciler.services, core.reconciler.added
        added.first.extend((partial(labels.remove_leaders, core.context), partial(records.keep_service, services)))
        added.after_peers.append(partial(labels.remove_followers, core.reconciler.writer))

    def is_changing_a_leader(self) -> bool:
        return False
