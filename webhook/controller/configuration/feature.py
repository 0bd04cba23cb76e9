"""Watch the sources of configuration, and add the steps that read and deliver them."""

import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.errors import none_on_status
from webhook.common.names.rings import Ring
from webhook.common.text import join_names
from webhook.controller.configuration.rollouts import RolloutReconciler
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.core.writes import DONE, AnnotationChange, PodWriter
from webhook.controller.settings import ControllerSettings
from webhook.rings.configuration.pace import Pace
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, config_source, sources
from webhook.rings.configuration.waves import ConfigPod, WaveState, plan_wave
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.observation.reconfiguration import Outcome
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting import service_state
from webhook.rings.reporting.config_findings import as_supervisors_read, source_findings
from webhook.rings.rounds.result import RoundResult

_RETRY_SECONDS = 1.0
_WAVE_SECONDS = 1.0
"""The writes of a wave may take this long, because new pods of the ring wait meanwhile. A later wave has the rest."""

_MIN_SECONDS = 0.05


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


def desired_generations(pods: Iterable[RingPod], versions: Versions) -> dict[str, str]:
    """Return the generation of the user.toml that each pod mounts, by uid, if it is known and valid."""
    mounted = ((pod, source) for pod in pods if not pod.config.by_rollout and (source := config_source(pod)))
    return {pod.uid: v.generation for pod, source in mounted if (v := versions.get(source)) and v.is_readable}


class WaveReconciler:
    """Writes the generation of their configuration to pods."""

    def __init__(self, services: ServiceReconciler, writer: PodWriter, pace: Pace) -> None:
        self.services, self.writer, self.pace = services, writer, pace
        self._states: dict[Ring, WaveState] = {}
        self._outcomes: dict[Ring, dict[str, tuple[str | None, Outcome | None]]] = {}  # The text is a generation.

    def clear(self) -> None:
        self._states.clear()
        self._outcomes.clear()

    def observe(self, ring: Ring, supervisors: Iterable[LiveSupervisor]) -> bool:
        """Store what the Supervisors report after a round, and return whether that has changed."""
        configured = (s for s in supervisors if s.pod.config.generation and not s.pod.config.by_rollout)
        outcomes = {s.pod.uid: (s.pod.config.generation, s.reconfiguration) for s in configured}
        has_changed = outcomes != self._outcomes.get(ring, {})
        if outcomes:
            self._outcomes[ring] = outcomes
        else:
            self._outcomes.pop(ring, None)
        return has_changed

    def reconcile(self, ring: Ring, pods: Sequence[RingPod], generations: Mapping[str, str]) -> float | None:
        """Patch the pods whose turn it is, and return the seconds until the next wave.

        Omit pods that get their generation with their first peers. The next wave repeats a failed write.
        """
        by_uid = {pod.uid: pod for pod in pods if not pod.terminating_or_finished and pod.uid in generations}
        if not by_uid:
            self._states.pop(ring, None)
            return None
        config_pods = [self._config_pod(ring, pod, generations[pod.uid]) for pod in by_uid.values()]
        state = self._states.get(ring, WaveState())
        plan = plan_wave(config_pods, state, time.monotonic(), self.pace)
        state, failed = plan.state, False
        for generation in sorted({pod.desired_generation for pod in plan.failed}):
            self._report_stall(ring, [by_uid[pod.uid] for pod in plan.failed if pod.desired_generation == generation])
        if plan.patch:
            changes = [AnnotationChange(by_uid[p.uid], generation=p.desired_generation) for p in plan.patch]
            results = self.writer.write(changes, seconds=_WAVE_SECONDS).results
            for pod in plan.patch:
                if results.get(pod.uid) not in DONE:
                    state, failed = state.without(pod.uid), True
        self._states[ring] = state
        if failed:
            return _RETRY_SECONDS
        return None if plan.next_at is None else max(_MIN_SECONDS, plan.next_at - time.monotonic())

    def _config_pod(self, ring: Ring, pod: RingPod, desired_generation: str) -> ConfigPod:
        generation, outcome = self._outcomes.get(ring, {}).get(pod.uid, (pod.config.generation, None))
        return ConfigPod(
            uid=pod.uid,
            name=pod.name,
            generation=pod.config.generation,
            desired_generation=desired_generation,
            running=pod.running_since is not None,
            ready=pod.ready,
            has_leader_topology=pod.has_leader_topology,
            created=pod.created,
            outcome=outcome if generation == pod.config.generation else Outcome.PENDING,
        )

    def _report_stall(self, ring: Ring, pods: Sequence[RingPod]) -> None:
        note = (
            f"The service in {join_names([pod.name for pod in pods])} has not stayed up since the "
            f"{config_source(pods[0])} changed. The controller passes the change on to no further pod. Revert it now, "
            "because the kubelets deliver it to all pods after about a minute."
        )
        self.services.event(ring, pods, RingCode.CONFIGURATION_STALLS, note)
