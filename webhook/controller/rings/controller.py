"""Run the ring controller: informers fill the index and a queue of rings, and workers reconcile them.

A standby keeps the same index but writes nothing, so it can take over at once. The controller is level-triggered: an
event only names the ring to reconcile, so a lost event is made up for by the next one.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.gossip.healer import HealResult
from webhook.controller.rings.gossip.line import KeyUnknownError, Network
from webhook.controller.rings.gossip.report import Reports
from webhook.controller.rings.gossip.rounds import Rounds
from webhook.controller.rings.index import Index
from webhook.controller.rings.keyless import KeylessRings, runs_without_key
from webhook.controller.rings.membership import seeded
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import SELECTOR, Member, member
from webhook.controller.rings.reconcile import Reconciler
from webhook.controller.rings.reconcile.configs import Configs, Version
from webhook.controller.rings.reconcile.keys import Keys
from webhook.controller.rings.reconcile.leaders import Leaders
from webhook.controller.rings.reconcile.master import Master
from webhook.controller.rings.reconcile.peers import Peers
from webhook.controller.rings.reconcile.services import Services
from webhook.controller.rings.reconcile.states import States
from webhook.controller.rings.reconcile.tell import tell_owners
from webhook.controller.rings.reconcile.writes import Writer
from webhook.controller.rings.settings import RingSettings
from webhook.controller.rings.staleness import life, match_api_server
from webhook.kube.client import Client
from webhook.kube.election import NotLeadingError
from webhook.kube.events import EventType, Recorder
from webhook.kube.informer import Informer
from webhook.kube.queue import WorkQueue
from webhook.runtime.log import Log, trace

LOOKERS = 4
"""How many rings are reconciled at the same time."""

_GATHER_PODS = 20_000
_GATHER_MOST = 0.25
"""Debounce interval: n/20,000 seconds for a ring of n pods, but at most 0.25. Each reconciliation takes some
microseconds per pod."""

_GATHER_DEATHS = 0.5
"""Debounce interval for pods that end. When a node fails or a Deployment is scaled down, several end together, and each
peer list is written once. The delay does no harm, because a Supervisor that knows other members reads no list."""

_PAUSE_SECONDS = 2.0
_COUNT_SECONDS = 5.0


class Controller:
    """A component of the process (webhook.controller.process.Component). leading: checked before each write."""

    def __init__(
        self,
        client: Client,
        settings: RingSettings,
        *,
        leading: Callable[[], bool],
        identity: str,
        metrics: ControllerMetrics,
        log: Log,
    ) -> None:
        self._settings = settings
        self._log = log
        self.metrics = metrics
        self._queue: WorkQueue[Ring] = WorkQueue()
        self._stopping = threading.Event()
        self._index = Index(settings.shared())
        self._informers: list[Informer[Any]] = []
        self._leading = leading

        self._informer(client, "pods", _injected, self._pod, labels=SELECTOR)
        ours = "=".join(service.MANAGED_BY)
        services = self._informer(client, "services", service.projection, self._service, labels=ours)
        kinds = ("ConfigMap", "Secret") if settings.watch_secrets else ("ConfigMap",)
        versions = {kind: self._versions(client, kind).store for kind in kinds}

        self._events = Recorder(
            client,
            controller="habitat.sh/ring-controller",
            instance=identity,
            log=log,
            dropped=metrics.exposition.events_dropped.inc,
        )
        self._acting = threading.Event()
        self._busy = threading.Condition()
        self._looks = 0  # looks under way
        self._writer = Writer(
            client, workers=settings.workers, rings=LOOKERS, allowed=self._allowed, metrics=metrics, log=log
        )
        self._services = Services(
            client,
            services.store,
            linger=settings.ring_linger,
            allowed=self._allowed,
            metrics=metrics,
            events=self._events,
        )
        self._peers = Peers(self._writer, self._index, metrics, log)
        self._configs = Configs(client, self._writer, versions, settings.pace(), self._tell)
        home, check = settings.namespace or client.namespace, settings.key_check
        self._keyless = KeylessRings(client, home, settings.keyless_rings, check=check, allowed=self._allowed, log=log)
        master = Master(client, home, settings.ring_keys_secret, check=check, allowed=self._allowed)
        self.keys = Keys(
            client,
            master,
            check=check,
            allowed=self._allowed,
            metrics=metrics,
            tell=self._tell,
            adopted=settings.adopted(),
        )
        self._reports = Reports(
            self._index, self._key, changed=self._queue.add, tell=self._tell, metrics=metrics, log=log
        )
        self._leaders = Leaders(
            client,
            self._services,
            self._index,
            follows=settings.gossip == "managed",
            ask=lambda ring: self._heal({ring}),
            allowed=self._allowed,
            metrics=metrics,
            tell=self._tell,
        )
        self._reconciler = Reconciler(
            self._index,
            leaders=self._leaders,
            peers=self._peers,
            keys=self.keys,
            services=self._services,
            states=States(self._services, self._state, self._tell),
            configs=self._configs,
            events=self._events,
            log=log,
        )
        self._rounds = Rounds(
            Network(self._key, metrics.probed),
            self._index.members,
            allowed=self._allowed,
            current=partial(match_api_server, client, log, settings.shared()),
            looked=self._looked,
            log=log,
        )
        self._threads = [threading.Thread(target=self._work, name=f"look-{n}", daemon=True) for n in range(LOOKERS)]
        self._threads.append(threading.Thread(target=self._count, name="count", daemon=True))
        self._threads.append(threading.Thread(target=self._keyless.run, name="keyless rings", daemon=True))
        metrics.depth.set_function(lambda: len(self._queue))
        metrics.informer_silence.set_function(lambda: time.monotonic() - min(i.contact for i in self._informers))

    # -- life ---------------------------------------------------------------------------------------------------------
    def start(self) -> None:
        """Start the watches. Nothing is written before `begin`. Call this only once."""
        for informer in self._informers:
            informer.start()
        self._events.start()
        self._rounds.start()
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Stop everything. Call this only once."""
        self._stopping.set()
        self._acting.clear()
        self._queue.shutdown()
        for informer in self._informers:
            informer.stop()
        self._rounds.stop()
        self._keyless.stop()
        self._writer.stop()
        self._events.stop()
        for thread in self._threads:
            thread.join(5.0)

    def waiting(self) -> list[str]:
        """Return the names of the watches that have not listed everything yet."""
        return [i.name for i in self._informers if not i.synced]

    def begin(self) -> None:
        """Start to write, because leadership has begun."""
        self._reconciler.clear()
        self._rounds.clear()
        self._reports.clear()
        self._acting.set()
        self._keyless.begin([ring for ring in self._index.rings() if self._runs_without_key(ring)])
        for ring in {*self._index.rings(), *self._services.rings()}:
            self._queue.add(ring)
            self._heal({ring})

    def pause(self) -> None:
        """Stop writing, because leadership has ended. Return when no write is in progress."""
        self._acting.clear()
        with self._busy:
            if not self._busy.wait_for(lambda: self._looks == 0, timeout=_PAUSE_SECONDS):
                self._log("warning", "a write is still under way, though leadership has ended")
        self._reconciler.clear()

    def _allowed(self) -> bool:
        return self._acting.is_set() and self._leading()

    def _runs_without_key(self, ring: Ring) -> bool:
        return bool(ring.name) and runs_without_key(ring, self._index.members(ring), self._services.of(ring))

    # -- what happens -------------------------------------------------------------------------------------------------
    def _informer(self, client: Client, name: str, project: Any, changed: Any, **options: Any) -> Informer[Any]:
        informer: Informer[Any] = Informer(
            client,
            f"/api/v1/{name}",
            project,
            changed,
            name=name,
            resync=self._settings.resync,
            log=self._log,
            **options,
        )
        self._informers.append(informer)
        return informer

    def _versions(self, client: Client, kind: str) -> Informer[Any]:
        def changed(old: Version | None, new: Version | None) -> None:
            about = new or old
            if new is None and old is not None:
                self._configs.forget(kind, old.namespace, old.name)
            if about is not None and old != new:
                self._enqueue(self._index.mounting(kind, about.namespace, about.name))

        return self._informer(client, f"{kind.lower()}s", _version, changed, metadata_only=True)

    def _pod(self, old: Member | None, new: Member | None) -> None:
        if new is None:
            if old is not None:
                self._peers.forget(old.uid)
                rings = self._index.remove(old)
                self._enqueue(rings, least=_GATHER_DEATHS)
                self._heal(rings)
            return
        if new.live and new.managed and new.peers is None:
            self._peers.address_seen(new.uid)
        rings = self._index.put(new)
        if old is not None and (old is new or self._index.ring_of(old) != self._index.ring_of(new)):
            # The index may have known of the new ring already, by the answer to a write.
            rings |= {self._index.ring_of(old), self._index.ring_of(new)}
        self._enqueue(rings, least=_GATHER_DEATHS if new.gone and not new.mark else 0.0)
        if old is None or _life(old) != _life(new):
            self._heal(rings)

    def _key(self, pod: Member) -> bytes | None:
        """Return the key to speak with to a pod, None for none. Raises KeyUnknownError."""
        key = self.keys.material(pod)
        if pod.keyed and key is None:
            raise KeyUnknownError
        return key

    def _service(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        about = new or old
        ring = service.ring_of(about) if about else None
        if ring is not None:
            self._enqueue({ring})

    def _enqueue(self, rings: set[Ring], *, least: float = 0.0) -> None:
        for ring in rings:
            self._queue.add_after(ring, max(least, min(_GATHER_MOST, self._index.size(ring) / _GATHER_PODS)))

    def _heal(self, rings: set[Ring]) -> None:
        """Have the Supervisors of rings asked soon. `begin` does so for all rings."""
        if self._settings.gossip == "managed" and self._acting.is_set():
            for ring in rings:
                self._rounds.enqueue(ring)

    def _looked(self, ring: Ring, look: HealResult) -> None:
        self._reports.looked(ring, look)
        if self._leaders.heard(ring, look.standings, [m for m in self._index.members(ring) if m.injected]):
            self._queue.add(ring)

    def _state(self, ring: Ring) -> str | None:
        return self._reports.state(ring) if self._settings.gossip == "managed" else ""

    def _tell(self, ring: Ring, members: Sequence[Member], kind: EventType, reason: str, note: str) -> None:
        self._services.say(ring, kind, reason, note)
        tell_owners(self._events, members, kind, reason, note)

    # -- workers ------------------------------------------------------------------------------------------------------
    def _work(self) -> None:
        while (ring := self._queue.get()) is not None:
            try:
                with self._busy:
                    self._looks += 1
                if self._acting.is_set():
                    self._reconcile(ring)
            finally:
                with self._busy:
                    self._looks -= 1
                    self._busy.notify_all()
                self._queue.done(ring)

    def _reconcile(self, ring: Ring) -> None:
        try:
            self._keyless.put(ring, listed=self._runs_without_key(ring))
            outcome = self._reconciler.reconcile(ring)
        except NotLeadingError:
            # A lease that is renewed late is back in a moment, without a new beginning.
            self._queue.retry(ring)
            return
        except Exception as error:  # noqa: BLE001 -- one ring's trouble must not end the worker of all
            self.metrics.failures.inc()
            delay = self._queue.retry(ring)
            self._log("error", "ring not reconciled", ring=str(ring), again_in=round(delay, 2), exception=trace(error))
            return
        if outcome.error is not None:
            self.metrics.failures.inc()
            self._log("warning", "ring not reconciled", ring=str(ring), error=str(outcome.error))
        if outcome.well:
            self._queue.forget(ring)
        else:
            self._queue.retry(ring)
        if outcome.again is not None:
            self._queue.add_after(ring, outcome.again)

    # -- numbers ------------------------------------------------------------------------------------------------------
    def _count(self) -> None:
        while not self._stopping.wait(_COUNT_SECONDS):
            sizes, unseeded = [], 0
            for ring in self._index.rings():
                live = [m for m in self._index.members(ring) if ring.name and m.live and m.managed and m.injected]
                if live:
                    addresses = {m.address for m in live}
                    sizes.append(len(live))
                    unseeded += sum(not seeded(m, addresses) for m in live) if len(live) > 1 else 0
            self.metrics.rings.set(len(sizes))
            self.metrics.members.set(sum(sizes))
            self.metrics.largest.set(max(sizes, default=0))
            self.metrics.unseeded.set(unseeded)
            if not self._acting.is_set():
                self._reports.clear()  # here, since a look may end after the leadership
                self._leaders.clear()
            self._reports.count()
            self._leaders.count()


def _injected(pod: dict[str, Any]) -> Member | None:
    """Return what to keep of a pod: nothing unless the webhook has injected it, whatever its labels say."""
    found = member(pod)
    return found if found.injected else None


def _life(pod: Member) -> tuple[Any, ...]:
    """Return the fields whose changes concern the other members of the ring. A pod may lead when it is ready."""
    return life(pod), pod.leader and (pod.ready, pod.mark)


def _version(raw: dict[str, Any]) -> Version:
    metadata = raw["metadata"]
    return Version(metadata["namespace"], metadata["name"], metadata["resourceVersion"])
