"""Define the feature that runs a round whenever a ring has changed."""

import contextlib
from collections import Counter
from collections.abc import Callable, Sequence

from webhook.common.kube.election import NotLeadingError
from webhook.common.names.rings import Ring
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature, Steps
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.manager import ControllerContext
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.client import HttpGossipClient
from webhook.controller.rounds.loop import RoundLoop
from webhook.controller.rounds.own_keys import OwnKeys
from webhook.controller.rounds.workers import RoundWorkers
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.rounds.result import RoundResult

_SYNC_CHECK_SECONDS = 0.5

Listener = Callable[[Ring, RoundResult], bool]
"""It gets the result of a round, and returns whether its feature has something to write."""


class Rounds(Feature):
    def __init__(
        self,
        core: RingController,
        metrics: ControllerMetrics,
        context: ControllerContext,
        new_client: Callable[..., HttpGossipClient],
        new_workers: Callable[..., RoundWorkers],
    ) -> None:
        self._core, self._index, self._metrics, self._log = core, core.context.index, metrics, context.log
        self._tokens = core.reconciler.tokens
        self._listeners: Sequence[Listener] = ()
        self.keys = OwnKeys(core.context, core.reconciler.keys, self.request)
        self.loop = RoundLoop(
            new_client(self.keys.material, metrics.probed, self._tokens.of),
            self._index.pods,
            allowed=core.context.allowed,
            on_round=self.on_round,
            log=context.log,
            can_probe=self._tokens.are_loaded,
            has_read=core.has_read,
            lease_is_vacant=context.lease_is_vacant,
            handover_delay=context.settings.handover_delay,
            new_workers=new_workers,
        )
        self.steps = Steps(before_peers=[lambda run: self.keys.load(run, run.pods)], standby=[self._load_credentials])

    def connect(
        self,
        *,
        cluster: Cluster,
        read_records: Callable[[Ring], str],
        neighbors: Neighbors,
        listeners: Sequence[Listener],
    ) -> None:
        """Say what a round reads from the other features, and which of them get its result. Call it before `start`."""
        self.loop.cluster, self.loop.read_records, self.loop.neighbors = cluster, read_records, neighbors
        self._listeners = listeners

    def request(self, *rings: Ring) -> None:
        """Run a round in these rings soon."""
        for ring in rings:
            self.loop.enqueue(ring)

    def start(self) -> None:
        self.loop.workers.start()

    def stop(self) -> None:
        self.loop.workers.stop()

    def on_lease_moved(self, **_: bool) -> None:
        self.loop.forget_leaders()

    def on_ring(self, ring: Ring) -> None:
        self.request(ring)

    def on_pod(self, old: RingPod | None, new: RingPod | None, rings: set[Ring]) -> None:
        if old is None or new is None or _shared_state(old) != _shared_state(new):
            if new and new.leader_label:  # Its group may need another leader.
                self._core.queue.expedite(self._index.ring_of(new))
                self.loop.workers.queue.expedite(self._index.ring_of(new))
            self.request(*rings)

    def on_round(self, ring: Ring, result: RoundResult) -> None:
        for message in result.sent:
            self._metrics.messages[message.kind].inc()
        if kinds := Counter(str(message.kind) for message in result.sent):
            self._log("info", "gossip messages sent", ring=str(ring), members=len(result.supervisors), **kinds)
        self.keys.observe(ring, self._index.pods(ring), result)
        needs_write = [listener(ring, result) for listener in self._listeners]
        if any(needs_write):
            self._core.queue.add(ring)

    def _load_credentials(self, run: Reconciliation) -> None:
        """Have the keys and the tokens of a ring at hand, to hold elections and repeat binds without the API server."""
        has_binds = any(pod.service_binds for pod in run.pods)
        pods = [pod for pod in run.pods if has_binds or pod.has_leader_topology]

        def load_managed_key() -> None:
            if self._core.reconciler.keys.load(run.ring, pods):
                self.request(run.ring)

        def load_tokens() -> float | None:
            # The ring's Service names the key from which the tokens are derived.
            if any(pod.gateway.managed_token for pod in run.pods) and "services" in self._core.unsynced_watches():
                return _SYNC_CHECK_SECONDS
            with contextlib.suppress(NotLeadingError):  # The master key is missing, so no Secret has a token yet.
                self._tokens.load(run.ring, run.pods)
            return None

        run.attempt("key", load_managed_key)
        run.attempt("gateway tokens", load_tokens)
        self.keys.load(run, pods)


def _shared_state(pod: RingPod) -> tuple[object, ...]:
    """Return the fields whose changes concern the other members of the ring.

    A pod may lead when it is Ready, and its service may have crashed when it is no longer Ready. A new
    configuration may change its exports.
    """
    role = pod.has_leader_topology and (pod.leader_label, pod.switchover, pod.node_lost)
    return pod.lifecycle_state, pod.ready, pod.config.generation, role
