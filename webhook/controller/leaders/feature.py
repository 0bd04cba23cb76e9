"""Connect the leaders to the rounds and to the reconciler, or remove their labels if no rounds run."""

import time
from collections.abc import Sequence
from functools import partial

from webhook.common.names.rings import Ring, is_shared
from webhook.controller.core.context import RingContext
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.leaders import labels, records
from webhook.controller.leaders.records import RecordReconciler
from webhook.controller.leaders.staleness import match_api_server, read_claim
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.feature import Rounds
from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders import timings
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.evidence.status import can_lead
from webhook.rings.leaders.record import Phase, from_text
from webhook.rings.leaders.tracker import Cluster
from webhook.rings.rounds.result import RoundResult

_MAX_CLAIMS_PER_GROUP = 16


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


class RestoreDetector:
    """Recognizes the rings that are being restored. Only one worker has a ring at a time."""

    def __init__(self, context: RingContext, records: RecordReconciler) -> None:
        self.context, self.records = context, records
        self._verdicts: dict[str, tuple[float, bool]] = {}  # When a pod's claim was read, and whether it is restored.

    def forget(self, uid: str) -> None:
        self._verdicts.pop(uid, None)

    def isolate(self, run: Reconciliation) -> None:
        """Keep the pods of the groups whose claims come from a backup without peers."""
        restored = (group for group in leader_groups(run.active).values() if self._is_restored(run.ring, group))
        run.isolated = frozenset(pod.uid for group in restored for pod in group)
        if run.isolated:
            run.requeue_delays.append(timings.CLAIM_CACHE)

    def _is_restored(self, ring: Ring, group: Sequence[RingPod]) -> bool:
        if all(pod.peers for pod in group) or not restores.claims_to_read(group):
            return False
        return any(self._has_restored_claim(ring, pod) for pod in group[:_MAX_CLAIMS_PER_GROUP])

    def _has_restored_claim(self, ring: Ring, pod: RingPod) -> bool:
        """Read the claim of a pod once, and again while it is restored, because a person can remove that label."""
        known = self._verdicts.get(pod.uid)
        if known and (not known[1] or time.monotonic() - known[0] < timings.CLAIM_CACHE):
            return known[1]
        for key in restores.claims_to_read([pod]):
            claim = read_claim(self.context.client, self.context.log, *key)
            if claim.created:
                is_restored = claim.is_restored and claim.is_restored_after(self._last_served(ring, pod))
                known = self._verdicts[pod.uid] = time.monotonic(), is_restored
        return bool(known and known[1])

    def _last_served(self, ring: Ring, pod: RingPod) -> float:
        """Consult the records of other rings, too, because an edit may have moved the pod."""
        _, others = self.records.related([pod])
        return restores.last_served([pod], (*from_text(self.records.stored(ring)).values(), *others.values()))
