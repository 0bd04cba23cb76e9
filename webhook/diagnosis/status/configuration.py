"""Find configuration that is missing or invalid, that breaks new pods, or that running pods do not have."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from webhook.common.commands import command
from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.causes import UnreadyReason, missing_reference
from webhook.diagnosis.status.passwords import password_findings
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.update_strategy import Strategies, has_strategy, successors
from webhook.diagnosis.variables import describe_false_text
from webhook.rings.configuration.copies import outdated_sources, pods_needing_rollout
from webhook.rings.configuration.sources import Source, Versions, by_workload, config_source, pods_of_current_template
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.config_findings import as_supervisors_read, source_findings
from webhook.rings.reporting.service_state import ServiceState

_START_SECONDS = 60.0
"""A pod with a new configuration counts as failing if it is not Ready for this long."""


def configuration_findings(
    pods: Sequence[RingPod], evidence: Evidence, state: ServiceState, name: Callable[[RingPod], str]
) -> Iterator[Finding]:
    """Yield the findings about active pods. `state` is what the controller reports about their service groups."""
    next_pods = successors(pods, evidence.update_strategies)
    versions = as_supervisors_read(evidence.config_versions, next_pods, state)
    problems = source_findings(next_pods, versions, partial(_missing_secrets, evidence))
    problems += _variable_findings(pods, evidence, name)
    yield from problems
    yield from _false_text_findings(pods, evidence, name)
    yield from password_findings(pods, evidence, name)
    irreplaceable = {pod for finding in problems if finding.kind.severity is Severity.ERROR for pod in finding.pods}
    crashing = {pod for group in state.values() if group.crashing for pod in group.crashing.pods.first}

    def is_failing(pod: RingPod) -> bool:
        since = max(pod.running_since or evidence.now, pod.unready_since or 0.0)
        return name(pod) in crashing or (not pod.ready and evidence.now - since > _START_SECONDS)

    for workload in by_workload(pods):
        if not irreplaceable.isdisjoint(map(full_name, workload)):
            continue
        older = {pod.uid: _older_sources(pod, versions) for pod in workload}
        changed = sorted({source for found in older.values() for source in found})
        has_worked = any(pod.ready and older[pod.uid] for pod in workload)
        if has_worked and (failing := [pod for pod in workload if not older[pod.uid] and is_failing(pod)]):
            message = f"{join_names(list(map(name, failing)))}: failing with the current {_describe(changed)}"
            advice = f"{RingCode.CONFIGURATION_STALLS.advice} {renewal_advice(failing, evidence.update_strategies)}"
            yield Finding(RingCode.CONFIGURATION_STALLS, message, tuple(map(full_name, failing)), advice=advice)
        elif outdated := [pod for pod in workload if outdated_sources(pod, versions)]:
            changed = sorted({source for pod in outdated for source in outdated_sources(pod, versions)})
            message = f"{join_names(list(map(name, outdated)))}: started before the last change of the "
            has_begun = not pods_needing_rollout(workload, versions)
            advice = renewal_advice(outdated, evidence.update_strategies, has_begun=has_begun)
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


def _variable_findings(
    pods: Sequence[RingPod], evidence: Evidence, name: Callable[[RingPod], str]
) -> Iterator[Finding]:
    """Report the running containers that would not start again. The others have a cause of their own."""
    affected: dict[UnreadyReason, list[RingPod]] = defaultdict(list)
    for pod in (pod for workload in by_workload(pods) for pod in pods_of_current_template(workload)):
        reported = {missing_reference(source.kind, source.name) for source in _missing_secrets(evidence, pod)}
        for reason in dict.fromkeys(evidence.unusable_variables.get(pod.uid, ())):
            if pod.running_since is not None and reason not in reported and reason != evidence.reasons.get(pod.uid):
                affected[reason].append(pod)
    for reason, found in affected.items():
        message = f"{join_names(list(map(name, found)))}: no new or restarted container can start: {reason.message}"
        yield Finding(reason.cause, message, tuple(map(full_name, found)))


def _false_text_findings(
    pods: Sequence[RingPod], evidence: Evidence, name: Callable[[RingPod], str]
) -> Iterator[Finding]:
    affected: dict[str, list[RingPod]] = defaultdict(list)
    for pod in pods:
        for variable in evidence.false_variables.get(pod.uid, ()):
            affected[variable].append(pod)
    for variable, found in affected.items():
        message = f"{join_names(list(map(name, found)))}: {describe_false_text(variable)}"
        yield Finding(RingCode.CONFIG_VARIABLE_UNTYPED, message, tuple(map(full_name, found)))


def _missing_secrets(evidence: Evidence, pod: RingPod) -> list[Source]:
    names = evidence.safeguards[pod.uid].required_secrets if pod.uid in evidence.safeguards else ()
    return [Source("Secret", pod.namespace, n) for n in names if (pod.namespace, n) in evidence.missing_secrets]


def _older_sources(pod: RingPod, versions: Versions) -> list[Source]:
    """Return the sources of which a pod has an older copy, or whose last change no wave has brought to it."""
    source, generation = config_source(pod), pod.config.generation
    outdated = outdated_sources(pod, versions)
    if source is None or pod.config.by_rollout or not (version := versions.get(source)):
        return outdated
    return outdated if generation in (None, version.generation) else [source, *outdated]


def _describe(sources: Sequence[Source]) -> str:
    return join_names([str(source) for source in sources])


def renewal_advice(pods: Sequence[RingPod], strategies: Strategies, *, has_begun: bool = False) -> str:
    """Say how to replace these pods of one workload. `has_begun` says that all of them have an older template."""
    first = min(pods, key=lambda pod: (pod.ready, bool(pod.leader_label), -pod.created))
    kubectl, workload = command("kubectl -n {}", first.namespace), first.workload
    if workload.is_argo_rollout:
        step = f"promote the new revision of {workload}" if has_begun else workload.restart_advice
        return f"To use the current version, {step}."
    strategy = strategies.get(workload)
    rolls_out = strategy and strategy.replaces_pods if has_strategy(workload) else workload.is_restartable
    if rolls_out and (first.ready or workload.kind != "StatefulSet"):  # That may wait for a pod that is not Ready.
        rollout = command("{} rollout {} {}", kubectl, "status" if has_begun else "restart", workload.argument)
        purpose = "A rollout is replacing them. To follow it" if has_begun else "To use the current version"
        return f"{purpose}, run: {rollout}"
    delete = command("{} delete pod {}", kubectl, first.name)
    if len(pods) > 1:
        return f"Delete them one at a time, and wait until each replacement is Ready. Next, run: {delete}"
    return f"To use the current version, run: {delete}" + (", and create it again" * (first.owner.kind == "Pod"))
