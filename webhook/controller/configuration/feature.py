"""Watch the sources of configuration, and add the steps that read and deliver them."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from webhook.common.kube.errors import none_on_status
from webhook.common.names.rings import Ring
from webhook.controller.configuration.rollouts import RolloutReconciler
from webhook.controller.configuration.waves import WaveReconciler, desired_generations
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.settings import ControllerSettings
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, sources
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting import service_state
from webhook.rings.reporting.config_findings import as_supervisors_read, source_findings
from webhook.rings.rounds.result import RoundResult


class Configuration(Feature):
    """Delivers the objects of some `kinds`, which are "ConfigMap" and "Secret"."""

    def __init__(self, core: RingController, settings: ControllerSettings, kinds: Collection[str]) -> None:
        self._core, self._index, reconciler = core, core.context.index, core.reconciler
        watched = {
            kind: core.watch(f"{kind.lower()}s", _project, partial(self._on_source, kind), metadata_only=True)
            for kind in kinds
        }
        self.sources = _SourceReader(reconciler.services, watched)
        self.waves = WaveReconciler(reconciler.services, reconciler.writer, settings.pace())
        self.rollouts = RolloutReconciler(reconciler.writer, starts_rollouts=settings.start_rollouts)
        self._versions: dict[Ring, Versions] = {}  # An entry lasts from one of the two steps to the other.
        reconciler.added.before_peers.append(self._read)  # A new pod gets its generation and its peers in one write.
        reconciler.added.last.append(self._deliver)
        reconciler.added.without_ring.extend((self._read, self._deliver))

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


def _project(raw: dict[str, Any]) -> ObjectVersion:
    metadata = raw["metadata"]
    return ObjectVersion(metadata["namespace"], metadata["name"], metadata["resourceVersion"])


@dataclass(frozen=True, slots=True)
class ObjectVersion:
    """The name and the resourceVersion of an object, without its content."""

    namespace: str
    name: str
    version: str


class _SourceReader:
    """Reads each version of a source once.

    `watched` has the cached objects by kind and "namespace/name". It has only the kinds that are watched.
    """

    def __init__(self, services: ServiceReconciler, watched: Mapping[str, Mapping[str, ObjectVersion]]) -> None:
        self.services, self.watched = services, watched
        self._versions: dict[Source, tuple[str, SourceVersion]] = {}  # The text is a resourceVersion.
        self._reported: dict[Ring, set[str]] = {}  # These are the messages of findings.

    def forget(self, source: Source) -> None:
        self._versions.pop(source, None)

    def read(self, ring: Ring, pods: Sequence[RingPod]) -> Versions:
        """Return the sources of these pods that the controller may read, and write an Event about each new problem."""
        needed = sorted({source for pod in pods for source in sources(pod) if source.kind in self.watched})
        reported = self._reported.get(ring, set())
        if not needed and not reported:
            return {}
        state = service_state.from_text(self.services.annotation(ring, service.SERVICE_STATE))
        versions = as_supervisors_read({source: self._read(source) for source in needed}, pods, state)
        findings = source_findings(pods, versions)
        for finding in findings:
            if finding.message not in reported:
                names = set(finding.pods)
                users = [pod for pod in pods if full_name(pod) in names]
                self.services.event(ring, users, finding.kind, f"{finding.message}. {finding.advice}")
        if findings:
            self._reported[ring] = {finding.message for finding in findings}
        else:
            self._reported.pop(ring, None)
        return versions

    def _read(self, source: Source) -> SourceVersion | None:
        current = self.watched[source.kind].get(f"{source.namespace}/{source.name}")
        if current is None:
            return None
        cached = self._versions.get(source)
        if cached and cached[0] == current.version:
            return cached[1]
        path = f"/api/v1/namespaces/{source.namespace}/{source.kind.lower()}s/{source.name}"
        raw = none_on_status(lambda: self.services.context.client.get(path), 404)
        if raw is None:
            return None
        version = SourceVersion.read(source.kind, raw)
        self._versions[source] = raw["metadata"]["resourceVersion"], version
        return version
