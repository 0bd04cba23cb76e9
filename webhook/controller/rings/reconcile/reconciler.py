"""Call the parts that reconcile one ring, the most urgent first."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.refusals import RETRY_SECONDS
from webhook.controller.rings.reconcile.config_rollouts import RolloutReconciler
from webhook.controller.rings.reconcile.config_sources import ObjectVersion, SourceReader
from webhook.controller.rings.reconcile.config_waves import WaveReconciler, desired_generations
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.keys import KeyReconciler
from webhook.controller.rings.reconcile.leaders import LeaderReconciler
from webhook.controller.rings.reconcile.own_keys import OwnKeys
from webhook.controller.rings.reconcile.peers import PeerReconciler
from webhook.controller.rings.reconcile.records import RecordReconciler
from webhook.controller.rings.reconcile.restores import RECHECK_SECONDS, RestoreDetector
from webhook.controller.rings.reconcile.services import ServiceReconciler
from webhook.controller.rings.reconcile.states import StateReconciler
from webhook.controller.rings.reconcile.steps import Failure, Steps, namespace_unavailable
from webhook.controller.rings.reconcile.tokens import TokenReconciler
from webhook.controller.rings.reconcile.writes import PodWriter
from webhook.rings.config_sources import Source, SourceVersion
from webhook.rings.pods import RingPod, stranded_pods


@dataclass(frozen=True, slots=True)
class ReconcileResult:
    """The result of reconciling one ring."""

    requeue_after: float | None
    """The seconds until the ring must be reconciled again even if nothing changes, or None."""
    error: ApiError | None
    """The error of the first step that failed."""
    pods_written: bool
    """Whether all writes of peers and follower labels succeeded."""


class Reconciler:
    """Reconciles everything that belongs to a ring, the most urgent part first.

    That is who has the data, and the leader label, because clients may still reach a terminating pod. Then come the
    peers, for which new Supervisors wait, the follower labels, the key, the Service, and the configuration. The
    generation of the configuration is read before the peers, because a new pod gets both in one write.

    The parts raise ApiError only inside of steps, and NotLeadingError anywhere. `services` and `versions` are the
    caches of watches, and `probe` queues a ring for a round of healing.
    """

    def __init__(
        self,
        context: RingContext,
        services: Mapping[str, dict[str, Any]],
        versions: Mapping[str, Mapping[str, ObjectVersion]],
        probe: Callable[[Ring], None],
    ) -> None:
        self.context = context
        self.writer = PodWriter(context)
        self.services = ServiceReconciler(context, services)
        self.records = RecordReconciler(context, self.services)
        self.restores = RestoreDetector(context, self.records)
        self.leaders = LeaderReconciler(context, self.services, self.writer, probe)
        self.peers = PeerReconciler(context, self.writer)
        self.keys = KeyReconciler(context, self.services, OwnKeys(context, probe))
        self.tokens = TokenReconciler(context, self.keys, probe)
        self.states = StateReconciler(context, self.services, self.keys, probe)
        self.sources = SourceReader(self.services, versions)
        self.waves = WaveReconciler(self.services, self.writer)
        self.rollouts = RolloutReconciler(self.writer)
        self._failed: dict[Ring, dict[str, Failure]] = {}  # Only one worker has a ring at a time.

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        parts = self.waves, self.rollouts, self.keys, self.tokens, self.leaders, self.records, self.services
        for part in (*parts, self.states, self.context.refusals):
            part.clear()
        self._failed.clear()

    def reconcile(self, ring: Ring) -> ReconcileResult:
        """Reconcile a ring. The ring "" has the pods of a namespace that are in no ring."""
        pods = self.context.index.pods(ring)
        active = [pod for pod in pods if not pod.terminating_or_finished]
        steps = Steps(self._failed.get(ring), RETRY_SECONDS if self.context.refusals.expire(ring) else math.inf)
        if ring.name:
            steps.run("records", lambda: self.records.reconcile(ring))
            self.leaders.reconcile(ring, pods, steps)
            self.keys.own.load(ring, pods, steps)
        versions: dict[Source, SourceVersion | None] = {}
        versions_known = steps.run("configurations", lambda: versions.update(self.sources.read(ring, active)))
        generations = desired_generations(active, versions)
        configurable, pods_written = active, True
        if not ring.name:
            self._report_unshared_rings(active)
        elif active:
            restore = self.restores.examine(ring, active)
            joining = [pod for pod in active if pod.has_peers_file and pod.uid not in restore.isolated]
            batch = self.peers.reconcile(joining, generations)
            followers = self.leaders.reconcile_followers(ring)
            pods_written = batch.succeeded and followers.succeeded
            if batch.should_continue or followers.should_continue:
                steps.requeue_delays.append(0.0)
            if any(restore):
                steps.requeue_delays.append(RECHECK_SECONDS)
            if not restore.awaits_service:
                self.keys.reconcile(ring, active, steps)
                self.tokens.reconcile(ring, pods, steps)
                steps.run("state", lambda: self.states.reconcile(ring, active))
            self._report_stranded_pods(ring, active)
            # Pods without an address are left out of the waves, because they get their generation with their peers.
            addressed = {pod.uid for pod in active if pod.address}
            configurable = [
                pod
                for pod in self.context.index.pods(ring)
                if pod.uid in addressed or pod.config.generation or not pod.has_peers_file
            ]
        else:
            if not pods:  # Terminating members still get messages.
                self.keys.forget(ring)
            self.tokens.reconcile(ring, pods, steps)
            self.states.forget(ring)
            steps.run("empty", lambda: self.services.delete_if_unused(ring))
        if versions_known:  # Otherwise a wave that waits for its pods would be forgotten.
            steps.run("waves", lambda: self.waves.reconcile(ring, configurable, generations))
            self.rollouts.reconcile(ring, active, versions, steps)
        if self.context.refusals.expire(ring):
            steps.requeue_delays.append(RETRY_SECONDS)
        return self._finish(ring, steps, pods_written=pods_written)

    def _finish(self, ring: Ring, steps: Steps, *, pods_written: bool) -> ReconcileResult:
        """Keep the backoff of the failed steps, and return the result."""
        if steps.failed:
            self._failed[ring] = steps.failed
        else:
            self._failed.pop(ring, None)
        errors = [e for e in steps.errors if not namespace_unavailable(e)]
        if steps.errors and not errors:
            self.context.log(
                "debug", "the namespace is missing or terminating", ring=str(ring), error=str(steps.errors[0])
            )
        return ReconcileResult(min(steps.requeue_delays, default=None), next(iter(errors), None), pods_written)

    def _report_stranded_pods(self, ring: Ring, pods: Sequence[RingPod]) -> None:
        """Write an Event on the owners of pods with discovery dns that cannot start."""
        note = (
            "These pods have discovery dns, and cannot start because there is no ring to join. They start when the "
            f"ring {ring} has a ready pod with discovery managed in namespace {ring.namespace}."
        )
        self.context.event_on_owners(stranded_pods(ring, pods), RingCode.NOTHING_TO_JOIN, note)

    def _report_unshared_rings(self, pods: Sequence[RingPod]) -> None:
        """Write an Event on the owners of pods that name a ring of another namespace that is not shared."""
        guests = [
            pod for pod in pods if pod.has_peers_file and pod.ring is not None and pod.ring.namespace != pod.namespace
        ]
        for label in sorted({pod.ring_label for pod in guests}):
            note = (
                f"These pods get no peers, because the ring {label} belongs to another namespace and is not shared "
                "with this one. Name a ring of this namespace, or ask the platform team to share the ring in the Helm "
                "value rings.shared."
            )
            self.context.event_on_owners([pod for pod in guests if pod.ring_label == label], RingCode.NOT_SHARED, note)
