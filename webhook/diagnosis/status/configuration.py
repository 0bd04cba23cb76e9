"""Find configuration that is invalid, that breaks new pods, or that running pods do not have."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Sequence

from webhook.diagnosis.status.services import Evidence
from webhook.findings.model import Finding
from webhook.findings.ring_codes import RingCode
from webhook.rings import config_sources
from webhook.rings.config_sources import Source, Versions, config_source, outdated_sources
from webhook.rings.pods import RingPod, full_name
from webhook.text import join_names

_START_SECONDS = 60.0
"""A pod with a new configuration counts as failing if it is not Ready for this long."""

_MAX_PODS_IN_COMMAND = 5


def configuration_findings(
    pods: Sequence[RingPod], evidence: Evidence, crashing: Container[str], name: Callable[[RingPod], str]
) -> Iterator[Finding]:
    """Yield the findings about active pods. `crashing` has the names of those that the controller has seen crash."""
    versions = evidence.config_versions
    invalid = config_sources.invalid_sources(pods, versions)
    yield from invalid.values()

    def is_failing(pod: RingPod) -> bool:
        since = max(pod.running_since or evidence.now, pod.unready_since or 0.0)
        return name(pod) in crashing or (not pod.ready and evidence.now - since > _START_SECONDS)

    for workload in config_sources.by_workload(pods):
        if any(config_source(pod) in invalid for pod in workload):
            continue
        older = {pod.uid: _older_sources(pod, versions) for pod in workload}
        changed = sorted({source for found in older.values() for source in found})
        has_worked = any(pod.ready and older[pod.uid] for pod in workload)
        if has_worked and (failing := [pod for pod in workload if not older[pod.uid] and is_failing(pod)]):
            message = f"{join_names(list(map(name, failing)))}: failing with the current {_describe(changed)}"
            yield Finding(RingCode.CONFIGURATION_STALLS, message, tuple(map(full_name, failing)))
        elif outdated := config_sources.pods_needing_rollout(workload, versions):
            changed = sorted({source for pod in outdated for source in outdated_sources(pod, versions)})
            message = f"{join_names(list(map(name, outdated)))}: started before the last change of the "
            advice = f"To use the current version, run: {_renewal_command(outdated)}"
            names = tuple(map(full_name, outdated))
            yield Finding(RingCode.CONFIGURATION_OUTDATED, message + _describe(changed), names, advice=advice)


def waves_in_progress(pods: Sequence[RingPod], name: Callable[[RingPod], str]) -> Iterator[Finding]:
    """Report pods that mount the same configuration, but have different generations of it."""
    by_source: dict[Source, dict[str, list[RingPod]]] = defaultdict(lambda: defaultdict(list))
    for pod in pods:
        if (source := config_source(pod)) and pod.config.generation is not None and not pod.config.by_rollout:
            by_source[source][pod.config.generation].append(pod)
    for source, by_generation in sorted(by_source.items()):
        if len(by_generation) > 1:
            groups = sorted(by_generation.items())
            parts = ", ".join(f"{generation}: {join_names(list(map(name, group)))}" for generation, group in groups)
            names = sorted(full_name(pod) for _, group in groups for pod in group)
            yield Finding(RingCode.ROLLOUT, f"{len(groups)} versions of the {source} ({parts})", tuple(names))


def _older_sources(pod: RingPod, versions: Versions) -> list[Source]:
    """Return the sources of which a pod has an older copy, or whose last change no wave has brought to it."""
    source, generation = config_source(pod), pod.config.generation
    outdated = outdated_sources(pod, versions)
    if source is None or source not in versions or pod.config.by_rollout:
        return outdated
    return outdated if generation in (None, versions[source].generation) else [source, *outdated]


def _describe(sources: Sequence[Source]) -> str:
    return join_names([str(source) for source in sources])


def _renewal_command(pods: Sequence[RingPod]) -> str:
    """Return the command that replaces these pods of one workload. A StatefulSet may wait for one that is not Ready."""
    namespace, _, workload = pods[0].workload
    kind = pods[0].rollout_kind
    if kind and (kind != "StatefulSet" or any(pod.ready for pod in pods)):
        return f"kubectl -n {namespace} rollout restart {kind.lower()}/{workload}"
    command = f"kubectl -n {namespace} delete pod {' '.join(pod.name for pod in pods[:_MAX_PODS_IN_COMMAND])}"
    return f"{command}, and create it again" if pods[0].owner.kind == "Pod" else command
