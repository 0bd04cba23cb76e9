"""Keep a leader group without peers while its volumes are being restored from a backup."""

import time
from collections.abc import Sequence

from webhook.common.names.rings import Ring
from webhook.controller.core.context import RingContext
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.leaders.records import RecordReconciler
from webhook.controller.leaders.staleness import read_claim
from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders import timings
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.record import from_text

_MAX_CLAIMS_PER_GROUP = 16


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
