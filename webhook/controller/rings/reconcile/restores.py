"""Give way to a restore from a backup. `rings/leadership/data/restores.py` has the decisions about its leaders."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import NamedTuple

from webhook.common.names.rings import Ring
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.records import RecordReconciler
from webhook.controller.rings.staleness import read_claim
from webhook.rings.leadership import timings
from webhook.rings.leadership.data import restores
from webhook.rings.leadership.record import from_text
from webhook.rings.pods import RingPod, leader_groups

SERVICE_SECONDS = 120.0
"""Velero restores pods before Services, and skips an object that exists (its docs, "Restore Reference"). So the ring's
Service, which has the records and names the key, gets this long to arrive."""

RECHECK_SECONDS = timings.CLAIM_CACHE

_MAX_CLAIMS_PER_GROUP = 16


class Restore(NamedTuple):
    """What the controller must leave undone in a ring."""

    isolated: frozenset[str] = frozenset()
    """The uids of the pods that get no peers, and that no list names."""
    awaits_service: bool = False


class RestoreDetector:
    """Recognizes the rings that are being restored. Only one worker has a ring at a time."""

    def __init__(self, context: RingContext, records: RecordReconciler) -> None:
        self.context, self.records, self.services = context, records, records.services
        self._verdicts: dict[str, tuple[float, bool]] = {}  # When a pod's claim was read, and whether it is restored.

    def forget(self, uid: str) -> None:
        self._verdicts.pop(uid, None)

    def examine(self, ring: Ring, pods: Sequence[RingPod]) -> Restore:
        """Return the state of a ring's restore. Omit terminating pods."""
        groups = leader_groups(pods).values() if self.context.settings.gossip == "managed" else ()
        isolated = frozenset(pod.uid for group in groups if self._is_restored(ring, group) for pod in group)
        awaits_service = False
        if self.services.cached(ring) is None:
            signs = [pod for pod in pods if pod.is_restored or pod.uid in isolated]
            awaits_service = bool(signs) and time.time() < min(pod.created for pod in signs) + SERVICE_SECONDS
        return Restore(isolated, awaits_service)

    def _is_restored(self, ring: Ring, group: Sequence[RingPod]) -> bool:
        if all(pod.peers for pod in group) or not restores.claims_to_read(group):
            return False
        return any(self._has_restored_claim(ring, pod) for pod in group[:_MAX_CLAIMS_PER_GROUP])

    def _has_restored_claim(self, ring: Ring, pod: RingPod) -> bool:
        """Read the claim of a pod once, and again while it is restored, because a person can remove that label."""
        known = self._verdicts.get(pod.uid)
        if known and (not known[1] or time.monotonic() - known[0] < RECHECK_SECONDS):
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
