"""Run the ring controller: informers fill the index and a queue of rings, and workers reconcile them.

A standby keeps the same index but writes nothing to the API server, so it can take over at once. The controller is
level-triggered: an event only names the ring to reconcile, so the next event makes up for a lost one.
"""

import threading
import time
from collections.abc import Callable, Mapping
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.events import Recorder
from webhook.common.kube.informer import Informer
from webhook.common.kube.queue import WorkQueue
from webhook.common.kube.scope import ScopedInformer, collection_paths
from webhook.common.names.rings import DEFAULT_RING, Ring, own_ring_of
from webhook.common.runtime.log import Log, format_stack
from webhook.controller.core.context import RingContext
from webhook.controller.core.feature import Feature
from webhook.controller.core.index import PodIndex
from webhook.controller.core.keyless import KeylessRings
from webhook.controller.core.metrics import CoreMetrics
from webhook.controller.core.reconciler import Reconciler
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.settings import CoreSettings
from webhook.controller.core.writes import MAX_WORKERS_PER_NAMESPACE, WORKERS
from webhook.controller.refusals import Refusals
from webhook.rings.core import service
from webhook.rings.core.keys import runs_without_key
from webhook.rings.core.peers import has_live_peer
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import SELECTOR, RingPod

_DEBOUNCE_PODS = 20_000
_MAX_DEBOUNCE = 0.25
"""A ring of n pods is debounced for n/20,000 seconds, up to this limit, because each pod costs some microseconds."""

_TERMINATION_DEBOUNCE = 0.5
"""Terminating pods are debounced longer. When a node fails or a Deployment scales down, several end together, and
each peer list is then written once. The delay does no harm, because a Supervisor that knows other members reads no
list."""

_DRAIN_SECONDS = 2.0
_TICK_SECONDS = 5.0


def new_queue() -> WorkQueue[Ring]:
    return WorkQueue(lambda ring: ring.namespace, MAX_WORKERS_PER_NAMESPACE)


class RingController:
    """The `Runnable` that reconciles rings. Add its features before it starts."""

    def __init__(
        self,
        client: Client,
        settings: CoreSettings,
        *,
        namespace: str,
        has_lease: Callable[[], bool],
        metrics: CoreMetrics,
        events: Recorder,
        log: Log,
        queue: WorkQueue[Ring],
        new_informer: Callable[..., Informer[Any]],
    ) -> None:
        self._features: list[Feature] = []
        self.queue, self.metrics, self._log, self._new_informer = queue, metrics, log, new_informer
        self._index = index = PodIndex(settings.shared())
        self._stopping, self._leading = threading.Event(), threading.Event()
        self._busy = threading.Condition()
        self._in_progress = 0

        def allowed() -> bool:
            return self._leading.is_set() and has_lease()

        self.context = RingContext(client, settings, namespace, index, allowed, metrics, events, Refusals(events), log)
        self._informers: list[ScopedInformer[Any]] = []
        self._pods = self.watch("pods", _project_pod, self._on_pod, labels=SELECTOR, on_relist=self._on_pods_relisted)
        services = self.watch("services", service.projection, self._on_service, labels="=".join(service.MANAGED_BY))
        self.reconciler = Reconciler(self.context, services, self._notify_features, queue.add_after)
        name, check = settings.keyless_rings, settings.key_check
        self.keyless = KeylessRings(client, namespace, name, check=check, allowed=allowed, log=log)
        self._threads = [threading.Thread(target=self._work, name=f"ring-{n}", daemon=True) for n in range(WORKERS)]
        self._threads.append(threading.Thread(target=self._tick, name="ring-gauges", daemon=True))
        self._threads.append(threading.Thread(target=self.keyless.run, name="keyless rings", daemon=True))
        metrics.depth.set_function(lambda: len(self.queue))
        metrics.informer_silence.set_function(lambda: time.monotonic() - min(i.last_contact for i in self._informers))

    def add_features(self, *features: Feature) -> None:
        """Run the steps and the callbacks of these features, in this order."""
        self._features += features
        for feature in features:
            self.reconciler.added += feature.steps

    def watch(self, resource: str, project: Any, on_change: Any, **options: Any) -> Mapping[str, Any]:
        """Add an informer, and return its cache."""
        client, settings = self.context.client, self.context.settings
        paths = collection_paths("/api/v1", resource, settings.watched())
        options = {"name": resource, "resync": settings.resync, "new_informer": self._new_informer, **options}
        informer: ScopedInformer[Any] = ScopedInformer(client, paths, project, on_change, log=self._log, **options)
        self._informers.append(informer)
        return informer.store

    def enqueue(self, rings: set[Ring], *, min_delay: float = 0.0) -> None:
        for ring in rings:
            self.queue.add_after(ring, max(min_delay, min(_MAX_DEBOUNCE, self._index.size(ring) / _DEBOUNCE_PODS)))

    def start(self) -> None:
        for informer in self._informers:
            informer.start()
        self.context.events.start()
        for feature in self._features:
            feature.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self._leading.clear()
        self.queue.shutdown()
        for informer in self._informers:
            informer.stop()
        for feature in self._features:
            feature.stop()
        self.keyless.stop()
        self.reconciler.writer.stop()
        self.context.events.stop()
        for thread in self._threads:
            thread.join(5.0)

    def unsynced_watches(self) -> list[str]:
        return [i.name for i in self._informers if not i.synced]

    def has_read(self, ring: Ring) -> bool:
        """Return whether the caches have a ring's namespace. They can lack one whose permissions are missing."""
        return not any(informer.lacks(ring.namespace) for informer in self._informers)

    def on_started_leading(self) -> None:
        self._on_lease_moved(is_active=True)
        self._leading.set()
        rings = {*self._index.rings(), *self.reconciler.services.rings()}
        self.keyless.reset(filter(self._runs_without_key, self._index.rings()), filter(self._is_implicit, rings))
        for ring in rings:
            self.queue.add(ring)
            self._notify_features(ring)

    def on_stopped_leading(self) -> None:
        self._leading.clear()
        with self._busy:
            if not self._busy.wait_for(lambda: self._in_progress == 0, timeout=_DRAIN_SECONDS):
                self._log("warning", "a write is still in progress after leadership has ended")
        self._on_lease_moved(is_active=False)

    def _on_lease_moved(self, *, is_active: bool) -> None:
        self.reconciler.clear()
        for feature in self._features:
            feature.clear()
            feature.on_lease_moved(is_active=is_active)

    def _notify_features(self, ring: Ring) -> None:
        for feature in self._features:
            feature.on_ring(ring)

    def _runs_without_key(self, ring: Ring) -> bool:
        pods = self._index.pods(ring)
        return not ring.is_placeholder and runs_without_key(ring, pods, self.reconciler.services.cached(ring))

    def _is_implicit(self, ring: Ring) -> bool:
        """Return whether the webhook should choose a ring. A Service can outlast its group's move to `default`."""
        services = self.reconciler.services
        if ring.name == DEFAULT_RING:
            return services.keeps_default_ring(ring.namespace)
        elsewhere = () if self._index.size(ring) else self._index.pods(Ring(ring.namespace, DEFAULT_RING))
        has_moved = any(pod.has_implicit_ring and own_ring_of(pod.service_group) == ring.name for pod in elsewhere)
        return services.is_implicit(ring) and not has_moved

    def _on_pod(self, old: RingPod | None, new: RingPod | None) -> None:
        rings: set[Ring] = set()
        if new is not None:
            if new.live and new.has_peers_file and new.peers is None:
                self.reconciler.peers.address_seen(new.uid)
            rings = self._index.put(new)
            if old is not None and (old is new or self._index.ring_of(old) != self._index.ring_of(new)):
                # The index may already have the new ring from the response to a write.
                rings |= {self._index.ring_of(old), self._index.ring_of(new)}
        elif old is not None:
            self.reconciler.peers.forget(old.uid)
            rings = self._index.remove(old)
        can_wait = new is None or (new.terminating_or_finished and not new.leader_label)
        self.enqueue(rings, min_delay=_TERMINATION_DEBOUNCE if can_wait else 0.0)
        for feature in self._features:
            feature.on_pod(old, new, rings)

    def _on_pods_relisted(self, namespace: str, listed_at: float) -> None:
        for written in self._index.expire_writes(listed_at, namespace):
            self._on_pod(written, self._pods.get(f"{written.namespace}/{written.name}"))

    def _on_service(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        if (current := new or old) and (ring := service.ring_of(current)):
            self.enqueue({ring})

    def _work(self) -> None:
        while (ring := self.queue.get()) is not None:
            with self._busy:
                self._in_progress += 1
            try:
                self.process(ring)
            finally:
                with self._busy:
                    self._in_progress -= 1
                    self._busy.notify_all()

    def process(self, ring: Ring) -> None:
        """Reconcile a ring that a worker has taken from the queue."""
        try:
            if not self.has_read(ring):
                self.queue.retry(ring)
            elif self._leading.is_set():
                self._reconcile(ring)
            else:
                self._stand_by(ring)
        finally:
            self.queue.done(ring)

    def _stand_by(self, ring: Ring) -> None:
        run = Reconciliation(ring, self._index.pods(ring))
        for step in () if ring.is_placeholder else self.reconciler.added.standby:
            step(run)
        if run.errors:
            self._log("debug", "ring key not loaded", ring=str(ring), error=str(run.errors[0]))
            self.queue.retry(ring)
        elif run.requeue_after is not None:
            self.queue.forget(ring)
            self.queue.add_after(ring, run.requeue_after)

    def _reconcile(self, ring: Ring) -> None:
        try:
            self.keyless.put(ring, listed=self._runs_without_key(ring))
            self.keyless.put_implicit(ring, listed=self._is_implicit(ring))
            reconciled = self.reconciler.reconcile(ring)
        except NotLeadingError:
            # A Lease that is renewed late comes back without a call of `on_started_leading`.
            self.queue.retry(ring)
            return
        except Exception as error:  # noqa: BLE001 -- an error in one ring must not end a shared worker
            self.metrics.failures.inc()
            delay = self.queue.retry(ring)
            self._log(
                "error", "ring not reconciled", ring=str(ring), again_in=round(delay, 2), exception=format_stack(error)
            )
            return
        if reconciled.error is not None:
            self.metrics.failures.inc()
            self._log("warning", "ring not reconciled", ring=str(ring), error=str(reconciled.error))
        if reconciled.pods_written:
            self.queue.forget(ring)
        else:
            self.queue.retry(ring)
        if reconciled.requeue_after is not None:
            self.queue.add_after(ring, reconciled.requeue_after)

    def _tick(self) -> None:
        while not self._stopping.wait(_TICK_SECONDS):
            self._update_gauges()
            for feature in self._features:
                if self.context.allowed():
                    feature.tick()
                elif not self._leading.is_set():
                    feature.clear()

    def _update_gauges(self) -> None:
        sizes, unseeded = [], 0
        for ring in self._index.rings():
            live = [pod for pod in self._index.pods(ring) if pod.live and pod.has_peers_file]
            if live and not ring.is_placeholder:
                addresses = {pod.address for pod in live}
                sizes.append(len(live))
                unseeded += sum(not has_live_peer(pod, addresses) for pod in live) if len(live) > 1 else 0
        self.metrics.rings.set(len(sizes))
        self.metrics.members.set(sum(sizes))
        self.metrics.largest.set(max(sizes, default=0))
        self.metrics.unseeded.set(unseeded)


def _project_pod(raw: dict[str, Any]) -> RingPod | None:
    """Return the fields to keep of a pod, or None if the webhook has not injected it, whatever its labels say."""
    pod = ring_pod(raw)
    return pod if pod.injected else None
