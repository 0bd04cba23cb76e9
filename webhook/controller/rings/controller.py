"""Run the ring controller: informers fill the index and a queue of rings, and workers reconcile them.

A standby keeps the same index but writes nothing to the API server, so it can take over at once. The controller is
level-triggered: an event only names the ring to reconcile, so the next event makes up for a lost one.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from webhook.common.findings.writes import RING_CONTROLLER
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.events import Recorder
from webhook.common.kube.informer import Informer
from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring, is_shared
from webhook.common.runtime.log import format_stack
from webhook.controller.manager import ControllerContext
from webhook.controller.refusals import Refusals
from webhook.controller.rings.gossip.client import HttpGossipClient
from webhook.controller.rings.gossip.loop import HealingLoop
from webhook.controller.rings.gossip.workers import HealingWorkers
from webhook.controller.rings.group_metrics import GroupMetrics
from webhook.controller.rings.index import PodIndex
from webhook.controller.rings.keyless import KeylessRings
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.outages import OutageReporter
from webhook.controller.rings.reconcile.config_sources import ObjectVersion
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.reconciler import Reconciler
from webhook.controller.rings.reconcile.steps import Steps
from webhook.controller.rings.reconcile.writes import MAX_WORKERS_PER_NAMESPACE, WORKERS
from webhook.controller.rings.staleness import healing_fields, match_api_server, read_claim
from webhook.rings import service
from webhook.rings.bound_services import BoundService, bound_service
from webhook.rings.config_sources import Source
from webhook.rings.healing.healer import HealResult
from webhook.rings.keys import runs_without_key
from webhook.rings.leadership.evidence.status import can_lead
from webhook.rings.leadership.record import Phase, from_text
from webhook.rings.leadership.tracker import Cluster
from webhook.rings.peers import has_live_peer
from webhook.rings.pod_parser import ring_pod
from webhook.rings.pods import SELECTOR, RingPod, leader_groups

_DEBOUNCE_PODS = 20_000
_MAX_DEBOUNCE = 0.25
"""A ring of n pods is debounced for n/20,000 seconds, up to this limit, because each pod costs some microseconds."""

_TERMINATION_DEBOUNCE = 0.5
"""Terminating pods are debounced longer. When a node fails or a Deployment scales down, several end together, and
each peer list is then written once. The delay does no harm, because a Supervisor that knows other members reads no
list."""

_DRAIN_SECONDS = 2.0
_SYNC_CHECK_SECONDS = 0.5
_GAUGE_INTERVAL_SECONDS = 5.0


def _new_queue() -> WorkQueue[Ring]:
    return WorkQueue(lambda ring: ring.namespace, MAX_WORKERS_PER_NAMESPACE)


@dataclass(frozen=True, slots=True)
class Runtime:
    """The constructors of the parts that wait for sockets and timers. A simulation replaces them."""

    informer: Callable[..., Informer[Any]] = Informer
    queue: Callable[[], WorkQueue[Ring]] = _new_queue
    recorder: Callable[[ControllerContext, str], Recorder] = ControllerContext.recorder
    gossip_client: Callable[..., HttpGossipClient] = HttpGossipClient
    healing_workers: Callable[..., HealingWorkers] = HealingWorkers


class RingController:
    """The `Runnable` that reconciles and heals rings."""

    def __init__(self, context: ControllerContext, metrics: ControllerMetrics, runtime: Runtime | None = None) -> None:
        client, settings, log = context.client, context.settings, context.log
        self._context, self._log, self.metrics = context, log, metrics
        self._runtime = runtime = runtime or Runtime()
        self._queue = runtime.queue()
        self._index = PodIndex(settings.shared())
        self._events = runtime.recorder(context, RING_CONTROLLER)
        self._stopping = threading.Event()
        self._leading = threading.Event()
        self._busy = threading.Condition()
        self._in_progress = 0

        self._informers: list[Informer[Any]] = []
        self._pods = self._watch("pods", _project_pod, self._on_pod, labels=SELECTOR, on_relist=self._on_pods_relisted)
        services = self._watch("services", service.projection, self._on_service, labels="=".join(service.MANAGED_BY))
        others = "!=".join(service.MANAGED_BY)
        bound = self._watch("services", bound_service, self._on_bound_service, name="bound services", labels=others)
        versions = {
            kind: self._watch(
                f"{kind.lower()}s", _project_version, partial(self._on_config_source, kind), metadata_only=True
            )
            for kind in (("ConfigMap", "Secret") if settings.watch_secrets else ("ConfigMap",))
        }

        own_namespace, allowed, events = context.namespace, self._allowed, self._events
        shared = RingContext(
            client, settings, own_namespace, self._index, allowed, metrics, events, Refusals(events), log
        )
        self._reconciler = Reconciler(shared, services, versions, self._enqueue_healing)
        name, check = settings.keyless_rings, settings.key_check
        self._keyless = KeylessRings(client, own_namespace, name, check=check, allowed=allowed, log=log)
        self._healing = HealingLoop(
            runtime.gossip_client(self._reconciler.keys.material, metrics.probed, self._reconciler.tokens.of),
            self._index.pods,
            allowed=allowed,
            cluster=Cluster(
                is_current=partial(match_api_server, client, log, settings.shared()),
                read_claim=partial(read_claim, client, log),
                service_created=self._reconciler.services.created_at,
                store_record=self._reconciler.records.store,
                related=self._reconciler.records.related,
                is_shared=partial(is_shared, settings.shared()),
            ),
            read_records=self._reconciler.records.stored,
            can_probe=self._reconciler.tokens.are_loaded,
            find_service=lambda namespace, name: bound.get(f"{namespace}/{name}"),
            lease_is_vacant=context.lease_is_vacant,
            on_healed=self._on_healed,
            log=log,
            handover_delay=settings.handover_delay,
            new_workers=runtime.healing_workers,
        )
        self._threads = [threading.Thread(target=self._work, name=f"ring-{n}", daemon=True) for n in range(WORKERS)]
        self._threads.append(threading.Thread(target=self._update_gauges, name="ring-gauges", daemon=True))
        self._threads.append(threading.Thread(target=self._keyless.run, name="keyless rings", daemon=True))
        self._outages = OutageReporter(self._reconciler)
        self._groups = GroupMetrics(self._index, self.crash_looping, self._outages.current, allowed)
        metrics.groups.samples = self._groups.samples
        metrics.depth.set_function(lambda: len(self._queue))
        metrics.informer_silence.set_function(lambda: time.monotonic() - min(i.last_contact for i in self._informers))

    def crash_looping(self) -> list[RingPod]:
        """Return the pods whose service keeps restarting. Call it from any thread."""
        return self._reconciler.states.crash_looping()

    def not_listening(self) -> list[RingPod]:
        """Return the Ready pods whose service has stopped listening. Call it from any thread."""
        return self._reconciler.states.not_listening()

    def is_changing_a_leader(self) -> bool:
        """Return whether the clients of a group wait for this process to label a leader. Call it from any thread."""
        for ring in self._index.rings() if self._allowed() else ():
            groups = leader_groups(filter(can_lead, self._index.pods(ring)))
            unlabeled = {name for name, pods in groups.items() if not any(pod.leader_label for pod in pods)}
            records = from_text(self._reconciler.records.stored(ring)) if unlabeled else {}
            if any(records[name].phase not in (Phase.STARTING, Phase.WAITING) for name in unlabeled & records.keys()):
                return True
        return False

    def start(self) -> None:
        for informer in self._informers:
            informer.start()
        self._events.start()
        self._healing.workers.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        self._leading.clear()
        self._queue.shutdown()
        for informer in self._informers:
            informer.stop()
        self._healing.workers.stop()
        self._keyless.stop()
        self._reconciler.writer.stop()
        self._events.stop()
        for thread in self._threads:
            thread.join(5.0)

    def unsynced_watches(self) -> list[str]:
        return [i.name for i in self._informers if not i.synced]

    def on_started_leading(self) -> None:
        self._groups.clear()
        self._reconciler.clear()
        self._healing.forget_leaders()
        self._leading.set()
        self._keyless.reset([ring for ring in self._index.rings() if self._runs_without_key(ring)])
        for ring in {*self._index.rings(), *self._reconciler.services.rings()}:
            self._queue.add(ring)
            self._enqueue_healing(ring)

    def on_stopped_leading(self) -> None:
        self._leading.clear()
        with self._busy:
            if not self._busy.wait_for(lambda: self._in_progress == 0, timeout=_DRAIN_SECONDS):
                self._log("warning", "a write is still in progress after leadership has ended")
        self._reconciler.clear()
        self._healing.forget_leaders()
        self._enqueue_healing(*(r for r in self._index.rings() if any(p.service_binds for p in self._index.pods(r))))

    def _allowed(self) -> bool:
        return self._leading.is_set() and self._context.leading()

    def _runs_without_key(self, ring: Ring) -> bool:
        return bool(ring.name) and runs_without_key(
            ring, self._index.pods(ring), self._reconciler.services.cached(ring)
        )

    def _watch(self, resource: str, project: Any, changed: Any, **options: Any) -> Mapping[str, Any]:
        options = {"name": resource, "resync": self._context.settings.resync, "log": self._log} | options
        self._informers.append(
            self._runtime.informer(self._context.client, f"/api/v1/{resource}", project, changed, **options)
        )
        return self._informers[-1].store

    def _on_config_source(self, kind: str, old: ObjectVersion | None, new: ObjectVersion | None) -> None:
        current = new or old
        if new is None and old is not None:
            self._reconciler.sources.forget(Source(kind, old.namespace, old.name))
        if current is not None and old != new:
            self._enqueue(self._index.using(kind, current.namespace, current.name))

    def _on_pod(self, old: RingPod | None, new: RingPod | None) -> None:
        if new is None:
            if old is not None:
                self._reconciler.peers.forget(old.uid)
                self._reconciler.restores.forget(old.uid)
                rings = self._index.remove(old)
                self._enqueue(rings, min_delay=_TERMINATION_DEBOUNCE)
                self._enqueue_healing(*rings)
            return
        if new.live and new.has_peers_file and new.peers is None:
            self._reconciler.peers.address_seen(new.uid)
        rings = self._index.put(new)
        if old is not None and (old is new or self._index.ring_of(old) != self._index.ring_of(new)):
            # The index may already have the new ring from the response to a write.
            rings |= {self._index.ring_of(old), self._index.ring_of(new)}
        self._enqueue(
            rings, min_delay=_TERMINATION_DEBOUNCE if new.terminating_or_finished and not new.leader_label else 0.0
        )
        if old is None or healing_fields(old) != healing_fields(new):
            if new.leader_label:  # Its group may need another leader.
                self._queue.expedite(self._index.ring_of(new))
                self._healing.workers.queue.expedite(self._index.ring_of(new))
            self._enqueue_healing(*rings)

    def _on_pods_relisted(self, listed_at: float) -> None:
        for written in self._index.expire_writes(listed_at):
            self._on_pod(written, self._pods.get(f"{written.namespace}/{written.name}"))

    def _on_service(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        current = new or old
        ring = service.ring_of(current) if current else None
        if ring is not None:
            self._enqueue({ring})

    def _on_bound_service(self, old: BoundService | None, new: BoundService | None) -> None:
        if old != new and (current := new or old):
            self._enqueue_healing(*self._index.using("Service", current.namespace, current.name))

    def _enqueue(self, rings: set[Ring], *, min_delay: float = 0.0) -> None:
        for ring in rings:
            self._queue.add_after(ring, max(min_delay, min(_MAX_DEBOUNCE, self._index.size(ring) / _DEBOUNCE_PODS)))

    def _enqueue_healing(self, *rings: Ring) -> None:
        """Queue rings for a round of healing."""
        if self._context.settings.gossip == "managed":
            for ring in rings:
                self._healing.enqueue(ring)

    def _on_healed(self, ring: Ring, result: HealResult) -> None:
        pods = self._index.pods(ring)
        self._groups.record(ring, result.leadership)
        self._reconciler.keys.own.record(ring, pods, result)
        changed = self._reconciler.states.record(ring, pods, result)
        changed |= self._reconciler.waves.record(ring, result.supervisors)
        concerns_leader = self._reconciler.records.record(ring, result.leadership)
        concerns_leader |= self._reconciler.leaders.record(ring, result.leadership, pods)
        if concerns_leader:
            self._queue.expedite(ring)
        if concerns_leader or changed:
            self._queue.add(ring)

    def _work(self) -> None:
        while (ring := self._queue.get()) is not None:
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
            if self._leading.is_set():
                self._reconcile(ring)
            else:
                self._stand_by(ring)
        finally:
            self._queue.done(ring)

    def _stand_by(self, ring: Ring) -> None:
        """Have the key and the tokens of a ring at hand, to hold elections and repeat binds without the API server."""
        members = self._index.pods(ring)
        has_binds = any(pod.service_binds for pod in members)
        pods = [pod for pod in members if has_binds or pod.has_leader_topology]
        steps = Steps()

        def load_managed_key() -> None:
            if self._reconciler.keys.load(ring, pods):
                self._enqueue_healing(ring)

        def load_tokens() -> float | None:
            # The ring's Service names the key from which the tokens are derived.
            if any(pod.gateway.managed_token for pod in members) and "services" in self.unsynced_watches():
                return _SYNC_CHECK_SECONDS
            with contextlib.suppress(NotLeadingError):  # The master key is missing, so no Secret has a token yet.
                self._reconciler.tokens.load(ring, members)
            return None

        if ring.name:
            steps.run("key", load_managed_key)
            steps.run("gateway tokens", load_tokens)
            self._reconciler.keys.own.load(ring, pods, steps)
        if steps.errors:
            self._log("debug", "ring key not loaded", ring=str(ring), error=str(steps.errors[0]))
            self._queue.retry(ring)
        elif steps.requeue_delays:
            self._queue.forget(ring)
            self._queue.add_after(ring, min(steps.requeue_delays))

    def _reconcile(self, ring: Ring) -> None:
        try:
            self._keyless.put(ring, listed=self._runs_without_key(ring))
            reconciled = self._reconciler.reconcile(ring)
        except NotLeadingError:
            # A Lease that is renewed late comes back without a call of `on_started_leading`.
            self._queue.retry(ring)
            return
        except Exception as error:  # noqa: BLE001 -- an error in one ring must not end a shared worker
            self.metrics.failures.inc()
            delay = self._queue.retry(ring)
            self._log(
                "error", "ring not reconciled", ring=str(ring), again_in=round(delay, 2), exception=format_stack(error)
            )
            return
        if reconciled.error is not None:
            self.metrics.failures.inc()
            self._log("warning", "ring not reconciled", ring=str(ring), error=str(reconciled.error))
        if reconciled.pods_written:
            self._queue.forget(ring)
        else:
            self._queue.retry(ring)
        if reconciled.requeue_after is not None:
            self._queue.add_after(ring, reconciled.requeue_after)

    def _update_gauges(self) -> None:
        while not self._stopping.wait(_GAUGE_INTERVAL_SECONDS):
            sizes, unseeded = [], 0
            for ring in self._index.rings():
                live = [pod for pod in self._index.pods(ring) if ring.name and pod.live and pod.has_peers_file]
                if live:
                    addresses = {pod.address for pod in live}
                    sizes.append(len(live))
                    unseeded += sum(not has_live_peer(pod, addresses) for pod in live) if len(live) > 1 else 0
            self.metrics.rings.set(len(sizes))
            self.metrics.members.set(sum(sizes))
            self.metrics.largest.set(max(sizes, default=0))
            self.metrics.unseeded.set(unseeded)
            if self._allowed():
                self._outages.write_events()
            if not self._leading.is_set():
                self._reconciler.states.clear()  # A round of healing may have finished after leadership ended.
                self._reconciler.leaders.clear()
                self._reconciler.records.clear()
                self._groups.clear()


def _project_pod(raw: dict[str, Any]) -> RingPod | None:
    """Return the fields to keep of a pod, or None if the webhook has not injected it, whatever its labels say."""
    pod = ring_pod(raw)
    return pod if pod.injected else None


def _project_version(raw: dict[str, Any]) -> ObjectVersion:
    metadata = raw["metadata"]
    return ObjectVersion(metadata["namespace"], metadata["name"], metadata["resourceVersion"])
