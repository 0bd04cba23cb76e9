"""Write the peer lists that `plan_peers` returns, and measure how long new pods wait for them."""

import time

from webhook.common.findings.ring_codes import RingCode
from webhook.controller.core.context import RingContext
from webhook.controller.core.metrics import Result
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.writes import DONE, AnnotationChange, PodWriter
from webhook.rings.core.awaited import plan_awaited
from webhook.rings.core.peers import has_live_peer, plan_peers
from webhook.rings.core.pods import RingPod, stranded_pods


class PeerReconciler:
    def __init__(self, context: RingContext, writer: PodWriter) -> None:
        self.context, self.writer = context, writer
        self._address_seen_at: dict[str, float] = {}  # A uid stays here until its first list is written.
        self._failing: set[str] = set()  # The last write to these uids has failed.

    def address_seen(self, uid: str) -> None:
        self._address_seen_at.setdefault(uid, time.monotonic())

    def forget(self, uid: str) -> None:
        self._address_seen_at.pop(uid, None)
        self._failing.discard(uid)

    def reconcile(self, run: Reconciliation) -> None:
        """Write the lists that have to change.

        Pods without a live peer come first, because the others have joined and no longer read their list. Pods whose
        last write failed come last, so that they do not delay the others. A pod without a generation of its
        configuration gets one in the same write.
        """
        live = [pod for pod in run.active if pod.live and pod.has_peers_file and pod.uid not in run.isolated]
        lists = plan_peers(live, time.time())
        if len(live) == 1:
            self.forget(live[0].uid)  # There are no peers to wait for.
        if not lists:
            return
        addresses = {pod.address for pod in live}
        failing, generations = self._failing, run.generations
        ordered = sorted(
            (pod for pod in live if pod.uid in lists),
            key=lambda pod: (pod.uid in failing, has_live_peer(pod, addresses)),
        )
        changes = [
            AnnotationChange(pod, lists[pod.uid], generations.get(pod.uid) if pod.config.generation is None else None)
            for pod in ordered
        ]
        batch = self.writer.write(changes, self._on_written)
        if written := sum(result == "ok" for result in batch.results.values()):
            self.context.log("info", "peers written", ring=str(live[0].ring), lists=written, members=len(live))
        batch.add_to(run)

    def write_awaited(self, run: Reconciliation) -> None:
        """Tell the pods that wait for their ring which members are running. Starting pods come first."""
        pods = [pod for pod in run.active if pod.uid not in run.isolated]
        if texts := plan_awaited(pods, time.time()):
            changes = [AnnotationChange(pod, awaited=texts[pod.uid]) for pod in pods if pod.uid in texts]
            changes.sort(key=lambda change: not change.awaited)
            self.writer.write(changes).add_to(run)

    def _on_written(self, pod: RingPod, result: Result) -> None:
        if result not in DONE:
            self._failing.add(pod.uid)
            return
        seen_at = self._address_seen_at.get(pod.uid)
        self.forget(pod.uid)
        # A standby has also noted addresses of pods that got their peers from another controller.
        if seen_at is not None and result == "ok" and pod.peers is None:
            self.context.metrics.peers_seconds.observe(time.monotonic() - seen_at)

    def report_stranded_pods(self, run: Reconciliation) -> None:
        """Write an Event on the owners of pods with discovery dns that cannot start."""
        note = (
            "These pods have discovery dns, and cannot start because there is no ring to join. They start when the "
            f"ring {run.ring} has a ready pod with discovery managed in namespace {run.ring.namespace}."
        )
        self.context.event_on_owners(stranded_pods(run.ring, run.active), RingCode.NOTHING_TO_JOIN, note)

    def report_unshared_rings(self, run: Reconciliation) -> None:
        """Write an Event on the owners of pods that name a ring of another namespace that is not shared."""
        guests = [pod for pod in run.active if pod.has_peers_file and pod.ring and pod.ring.namespace != pod.namespace]
        for label in sorted({pod.ring_label for pod in guests}):
            note = (
                f"These pods get no peers, because the ring {label} belongs to another namespace and is not shared "
                "with this one. Name a ring of this namespace, or ask the platform team to share the ring in the Helm "
                "value rings.shared."
            )
            self.context.event_on_owners([pod for pod in guests if pod.ring_label == label], RingCode.NOT_SHARED, note)
