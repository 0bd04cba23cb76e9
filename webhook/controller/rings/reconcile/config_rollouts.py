"""Record what pods with `config-update: rollout` have copied, and start a rollout when that is outdated.

With --start-rollouts, the controller sets one annotation of the pod template to a checksum of the sources. It needs no
watch of workloads, because the pods show whether one is outdated, and the same patch twice changes nothing.

Argo CD and Flux leave a field alone that their manifests do not have. A tool that removes the annotation gets it back
only for the next change, so the two never take turns.
"""

from __future__ import annotations

import hashlib
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from webhook.annotations.keys import CONFIG_CHECKSUM
from webhook.annotations.ring_names import Ring
from webhook.controller.rings.reconcile.context import owners_of, patch_result
from webhook.controller.rings.reconcile.steps import Steps
from webhook.controller.rings.reconcile.writes import CONFIG_MANAGER, AnnotationChange, PodWriter
from webhook.findings.event_reasons import EventReason
from webhook.findings.writes import Write
from webhook.kube.client import ApiError
from webhook.kube.paths import path_to
from webhook.rings import config_sources
from webhook.rings.config_sources import GENERATION_LENGTH, Versions
from webhook.rings.pods import Owner, RingPod
from webhook.text import join_names

DEBOUNCE_SECONDS = 5.0
"""One rollout covers sources that change together, and none starts if the same `helm upgrade` has started one."""

_RETRY_SECONDS = 1.0


@dataclass(slots=True)
class _Change:
    checksum: str
    due: float
    is_started: bool = False


class RolloutReconciler:
    """Writes the generations of their copies to pods, and the checksum to their workloads."""

    def __init__(self, writer: PodWriter) -> None:
        self.context, self.writer = writer.context, writer
        self._changes: dict[Ring, dict[tuple[str, str, str], _Change]] = {}

    def clear(self) -> None:
        self._changes.clear()

    def reconcile(self, ring: Ring, pods: Sequence[RingPod], versions: Versions, steps: Steps) -> None:
        """Reconcile the active pods of a ring. A workload whose patch is refused does not delay the others."""
        steps.run("copied generations", lambda: self._record_generations(pods, versions))
        if not self.context.settings.start_rollouts:
            return
        before, changes = self._changes.pop(ring, {}), {}
        for workload in config_sources.by_workload(pods):
            outdated = config_sources.pods_needing_rollout(workload, versions)
            pod = outdated[0] if outdated else max(workload, key=lambda pod: pod.created)
            checksum, change = _checksum(pod, versions), before.get(pod.workload)
            if change and change.checksum == checksum and (outdated or change.is_started):
                changes[pod.workload] = change
            elif checksum and outdated and pod.rollout_kind:
                changes[pod.workload] = change = _Change(checksum, time.monotonic() + DEBOUNCE_SECONDS)
            else:
                continue
            if not change.is_started:
                steps.run(f"rollout of {'/'.join(pod.workload)}", partial(self._start, pod, change, versions))
        if changes:
            self._changes[ring] = changes

    def _record_generations(self, pods: Sequence[RingPod], versions: Versions) -> float | None:
        unrecorded = (pod for pod in pods if pod.config.by_rollout and pod.config.generation is None)
        found = ((pod, config_sources.copied_generations(pod, versions)) for pod in unrecorded)
        changes = [AnnotationChange(pod, generation=generations) for pod, generations in found if generations]
        if not changes:
            return None
        batch = self.writer.write(changes)
        return None if batch.succeeded and not batch.should_continue else _RETRY_SECONDS

    def _start(self, pod: RingPod, change: _Change, versions: Versions) -> float | None:
        """Patch the workload of an outdated pod, or return the seconds until that is due."""
        if (wait := change.due - time.monotonic()) > 0:
            return wait
        namespace, _, name = pod.workload
        path = path_to("/apis/apps/v1/namespaces", namespace, f"{pod.rollout_kind.lower()}s", name)
        patch = {"spec": {"template": {"metadata": {"annotations": {CONFIG_CHECKSUM: change.checksum}}}}}
        changed = join_names([f"the {source}" for source in config_sources.outdated_sources(pod, versions)])
        ring, refusals = self.context.index.ring_of(pod), self.context.refusals
        try:
            raw = self.context.write(
                "config", lambda: self.context.client.patch(path, patch, manager=CONFIG_MANAGER), patch_result
            )
        except ApiError as error:
            if error.not_found:  # The workload is being deleted, or the ReplicaSet belongs to something else.
                change.is_started = True
                return None
            note = f"The controller cannot start a rollout for {changed}, and tries again: {error.message}"
            refusals.report(ring, Write.ROLLOUT, path, owners_of([pod]), note)
            raise
        refusals.end(ring, Write.ROLLOUT, path)
        change.is_started = True
        workload = Owner("apps/v1", pod.rollout_kind, name, raw["metadata"]["uid"]).reference(namespace)
        self.context.events.event(workload, EventReason.CONFIGURATION_CHANGED, f"Started a rollout for {changed}.")
        return None


def _checksum(pod: RingPod, versions: Versions) -> str:
    """Return the checksum of the sources that a pod copies, or "" if no new pod could start with them."""
    if not pod.config.by_rollout or config_sources.invalid_sources([pod], versions):
        return ""
    generations = [versions[source].generation for source in config_sources.sources(pod) if source in versions]
    return hashlib.sha256(" ".join(generations).encode()).hexdigest()[:GENERATION_LENGTH]
