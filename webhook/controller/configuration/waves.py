"""Deliver a changed configuration to running pods, in the waves that `rings/configuration/waves.py` plans."""

import time
from collections.abc import Iterable, Mapping, Sequence

from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.text import join_names
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.core.writes import DONE, AnnotationChange, PodWriter
from webhook.rings.configuration.pace import Pace
from webhook.rings.configuration.sources import Versions, config_source
from webhook.rings.configuration.waves import ConfigPod, WaveState, plan_wave
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.reconfiguration import Outcome
from webhook.rings.observation.supervisors import LiveSupervisor

_RETRY_SECONDS = 1.0
_WAVE_SECONDS = 1.0
"""The writes of a wave may take this long, because new pods of the ring wait meanwhile. A later wave has the rest."""

_MIN_SECONDS = 0.05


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
