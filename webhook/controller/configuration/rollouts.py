"""Record what pods with `config-update: rollout` have copied, and start a rollout when that is outdated.

With --start-rollouts, the controller sets one annotation of the pod template to a checksum of the sources. It needs no
watch of workloads, because the pods show whether one is outdated, and the same patch twice changes nothing. The
checksum includes the template of those pods, so it differs from the one that they were created with.

A pod can name any workload as its owner, so the patch tests that the template names the changed sources.

Argo CD and Flux leave a field alone that their manifests do not have. A tool that removes the annotation gets it back
only for the next change, so the two never take turns.
"""

import hashlib
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from typing import Any

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.writes import Write
from webhook.common.kube.client import ApiError
from webhook.common.kube.paths import path_to
from webhook.common.names.keys import CONFIG_CHECKSUM, PREFIX
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import mapping
from webhook.common.text import join_names
from webhook.controller.core.context import owners_of, patch_result
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.writes import CONFIG_MANAGER, AnnotationChange, PodWriter
from webhook.rings.configuration import copies
from webhook.rings.configuration.sources import (
    GENERATION_LENGTH,
    Source,
    Versions,
    by_workload,
    config_source,
    pods_of_current_template,
    sources,
)
from webhook.rings.core.pods import Owner, RingPod
from webhook.rings.reporting.config_findings import can_start

DEBOUNCE_SECONDS = 5.0
"""One rollout covers sources that change together, and none starts if the same `helm upgrade` has started one."""

_RETRY_SECONDS = 1.0


@dataclass(slots=True)
class _Change:
    """A state of the sources of a workload, which gets at most one rollout."""

    versions: Sequence[tuple[str, float]]
    """The generation of each source, and the time of its last change."""
    due: float
    is_started: bool = False

    def checksum(self, pod: RingPod) -> str:
        text = " ".join((pod.template_hash, *(generation for generation, _ in self.versions)))
        return hashlib.sha256(text.encode()).hexdigest()[:GENERATION_LENGTH]


class RolloutReconciler:
    """Writes the generations of their copies to pods, and the checksum to their workloads."""

    def __init__(self, writer: PodWriter, *, starts_rollouts: bool) -> None:
        self.context, self.writer, self.starts_rollouts = writer.context, writer, starts_rollouts
        self._changes: dict[Ring, dict[Workload, _Change]] = {}
        self._digests: dict[Ring, copies.Digests] = {}

    def clear(self) -> None:
        self._changes.clear()
        self._digests.clear()

    def reconcile(self, run: Reconciliation, versions: Versions) -> None:
        """Reconcile the active pods of a ring. A workload whose patch is refused does not delay the others."""
        ring, pods = run.ring, run.active
        generations = self._new_generations(ring, [pod for pod in pods if pod.config.by_rollout], versions)
        run.attempt("copied generations", lambda: self._write_generations(pods, generations))
        if self.starts_rollouts:
            pods = [_with_generation(pod, generations[pod.uid]) if pod.uid in generations else pod for pod in pods]
            self._start_rollouts(ring, pods, versions, run)

    def _new_generations(self, ring: Ring, pods: Sequence[RingPod], versions: Versions) -> dict[str, str]:
        """Return the annotation of each pod that needs another one, by uid."""
        if digests := copies.updated_digests(pods, versions, self._digests.pop(ring, {})):
            self._digests[ring] = digests
        desired = ((pod, copies.copied_generations(pod, versions, digests)) for pod in pods)
        return {pod.uid: text for pod, text in desired if text and text != pod.config.generation}

    def _write_generations(self, pods: Sequence[RingPod], generations: Mapping[str, str]) -> float | None:
        changes = [AnnotationChange(pod, generation=generations[pod.uid]) for pod in pods if pod.uid in generations]
        if not changes:
            return None
        batch = self.writer.write(changes)
        return None if batch.succeeded and not batch.should_continue else _RETRY_SECONDS

    def _start_rollouts(self, ring: Ring, pods: Sequence[RingPod], versions: Versions, run: Reconciliation) -> None:
        before, changes = self._changes.pop(ring, {}), {}
        for workload in by_workload(pods):
            outdated = copies.pods_needing_rollout(workload, versions)
            pod = (outdated or pods_of_current_template(workload))[0]
            if not (pod.config.by_rollout and pod.workload.has_rollouts and can_start(pod, versions)):
                continue
            current = [(v.generation, v.changed_at) for source in sources(pod) if (v := versions.get(source))]
            change = before.get(pod.workload)
            if change and change.versions == current and (outdated or change.is_started):
                changes[pod.workload] = change
            elif outdated:
                changes[pod.workload] = change = _Change(current, time.monotonic() + DEBOUNCE_SECONDS)
            else:
                continue
            if not change.is_started:
                run.attempt(f"rollout of {pod.namespace}/{pod.workload}", partial(self._start, pod, change, versions))
        if changes:
            self._changes[ring] = changes

    def _start(self, pod: RingPod, change: _Change, versions: Versions) -> float | None:
        """Patch the workload of an outdated pod, or return the seconds until that is due."""
        if (wait := change.due - time.monotonic()) > 0:
            return wait
        outdated = copies.outdated_sources(pod, versions)
        changed = join_names([f"the {source}" for source in outdated])
        namespace, _, kind, name = pod.workload
        if not pod.workload.is_restartable:
            self._decline(pod, change, f"The controller may not change a {kind}. To use {changed}")
            return None
        path = path_to("/apis/apps/v1/namespaces", namespace, f"{kind.lower()}s", name)
        patch = [_operation("test", _annotation_naming(source, pod), source.name) for source in outdated]
        patch.append(_operation("add", CONFIG_CHECKSUM, change.checksum(pod)))
        ring, refusals = self.context.index.ring_of(pod), self.context.refusals
        try:
            raw = self.context.write(
                "config", lambda: self.context.client.patch(path, patch, manager=CONFIG_MANAGER), patch_result
            )
        except ApiError as error:
            if error.not_found:  # The workload is being deleted, or the ReplicaSet belongs to something else.
                change.is_started = True
                return None
            if error.status == HTTPStatus.UNPROCESSABLE_ENTITY and error.conflict:
                self._decline(pod, change, f"The pod template does not name {changed}. If a policy adds that")
                return None
            note = f"The controller cannot start a rollout for {changed}, and tries again: {error.message}"
            refusals.report(ring, Write.ROLLOUT, path, owners_of([pod]), note)
            raise
        refusals.end(ring, Write.ROLLOUT, path)
        change.is_started = True
        workload = Owner("apps/v1", kind, name, raw["metadata"]["uid"]).reference(namespace)
        self.context.events.event(workload, EventReason.CONFIGURATION_CHANGED, _describe_rollout(raw, changed))
        return None

    def _decline(self, pod: RingPod, change: _Change, reason: str) -> None:
        change.is_started = True
        note = f"{reason}, {pod.workload.restart_advice}."
        self.context.events.event(pod.owner.reference(pod.namespace), EventReason.ROLLOUT_NOT_STARTED, note)


def _annotation_naming(source: Source, pod: RingPod) -> str:
    if source != config_source(pod):
        return PREFIX + "files-secret"
    return PREFIX + ("config-map" if source.kind == "ConfigMap" else "config-secret")


def _operation(operation: str, key: str, value: str) -> dict[str, Any]:
    return {"op": operation, "path": f"/spec/template/metadata/annotations/{key.replace('/', '~1')}", "value": value}


def _with_generation(pod: RingPod, generation: str) -> RingPod:
    return replace(pod, config=replace(pod.config, generation=generation))


def _describe_rollout(workload: Mapping[str, Any], changed: str) -> str:
    """Return the note of the Event about a patched workload."""
    if mapping(mapping(workload, "spec"), "updateStrategy").get("type") == "OnDelete":
        return f"Updated the pod template for {changed}. The strategy is OnDelete, so delete the pods one at a time."
    return f"Started a rollout for {changed}."
