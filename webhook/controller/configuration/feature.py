"""Define the feature that brings a changed ConfigMap or Secret to the pods that use it."""

from collections.abc import Collection
from functools import partial

from webhook.common.names.rings import Ring
from webhook.controller.configuration.rollouts import RolloutReconciler
from webhook.controller.configuration.sources import ObjectVersion, SourceReader, object_version
from webhook.controller.configuration.waves import WaveReconciler, desired_generations
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature, Steps
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.settings import ControllerSettings
from webhook.rings.configuration.sources import Source, Versions
from webhook.rings.rounds.result import RoundResult


class Configuration(Feature):
    """Delivers the objects of some `kinds`, which are "ConfigMap" and "Secret"."""

    def __init__(self, core: RingController, settings: ControllerSettings, kinds: Collection[str]) -> None:
        self._core, self._index, reconciler = core, core.context.index, core.reconciler
        watched = {
            kind: core.watch(f"{kind.lower()}s", object_version, partial(self._on_source, kind), metadata_only=True)
            for kind in kinds
        }
        self.sources = SourceReader(reconciler.services, watched)
        self.waves = WaveReconciler(reconciler.services, reconciler.writer, settings.pace())
        self.rollouts = RolloutReconciler(reconciler.writer, starts_rollouts=settings.start_rollouts)
        self._versions: dict[Ring, Versions] = {}  # An entry lasts from one of the two steps to the other.
        # The sources are read before the peers, so that a new pod gets its generation and its peers in one write.
        self.steps = Steps(before_peers=[self._read], last=[self._deliver], without_ring=[self._read, self._deliver])

    def clear(self) -> None:
        for part in (self.waves, self.rollouts, self._versions):
            part.clear()

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        return self.waves.observe(ring, result.supervisors)

    def _on_source(self, kind: str, old: ObjectVersion | None, new: ObjectVersion | None) -> None:
        if new is None and old is not None:
            self.sources.forget(Source(kind, old.namespace, old.name))
        if old != new and (current := new or old):
            self._core.enqueue(self._index.using(kind, current.namespace, current.name))

    def _read(self, run: Reconciliation) -> None:
        def read() -> None:
            versions = self._versions[run.ring] = self.sources.read(run.ring, run.active)
            run.generations = desired_generations(run.active, versions)

        self._versions.pop(run.ring, None)
        run.attempt("configurations", read)

    def _deliver(self, run: Reconciliation) -> None:
        if (versions := self._versions.pop(run.ring, None)) is None:
            return  # Otherwise, a wave that waits for its pods would be forgotten.
        pods = run.active
        if pods and not run.ring.is_placeholder:
            # Pods without an address are left out of the waves, because they get their generation with their peers.
            addressed, current = {pod.uid for pod in pods if pod.address}, self._index.pods(run.ring)
            pods = [pod for pod in current if pod.uid in addressed or pod.config.generation or not pod.has_peers_file]
        run.attempt("waves", lambda: self.waves.reconcile(run.ring, pods, run.generations))
        self.rollouts.reconcile(run, versions)
