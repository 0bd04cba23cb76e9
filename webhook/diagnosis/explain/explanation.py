"""Explain why the pods of a workload are injected or not: what the API server decides, and what the webhook does.

This module does no I/O. The caller provides the objects, the webhook entries and the settings.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any, NamedTuple

from webhook.admission.warnings import ReviewedWorkload
from webhook.common.findings.doctor_codes import DoctorCode, ExplainCode
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import AWAITED_MEMBERS, CONFIG_GENERATION, PEERS, SWITCHOVER, SWITCHOVER_REFUSED
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, mapping
from webhook.diagnosis.before_apply import warnings_at_apply
from webhook.diagnosis.explain.entries import WebhookEntry, watched_namespaces
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.explain.matching import ApiRequest, Match, Verdict, match_entries
from webhook.diagnosis.explain.parts import Lines, injected_parts
from webhook.diagnosis.explain.resources import POD, Resource
from webhook.diagnosis.related_objects import RelatedObjects
from webhook.diagnosis.restarts import replacement_advice
from webhook.inject import record
from webhook.inject.annotations.context import BUILT_IN, InjectionContext
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.annotations.problems import Problem
from webhook.inject.annotations.shape import type_problems
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.decide import decide, has_habitat_annotations
from webhook.inject.engine import inject
from webhook.inject.membership import ROLE_LABELS
from webhook.inject.namespaces import Namespace
from webhook.inject.outcome import Outcome
from webhook.inject.patch import Pod, apply
from webhook.inject.reasons import Reason
from webhook.inject.record import InjectionRecord
from webhook.inject.workloads import KubeObject

_INJECTED_REASONS = (Reason.INJECTED, Reason.ALREADY_CURRENT)
_POD_SPEC_DEFAULTS = {
    "dnsPolicy": "ClusterFirst",
    "enableServiceLinks": True,
    "restartPolicy": "Always",
    "schedulerName": "default-scheduler",
    "securityContext": {},
    "serviceAccountName": "default",
    "terminationGracePeriodSeconds": 30,
}
"""The fields that the API server sets in a pod's spec before it calls a webhook. Conditions may refer to them."""


class Result(Enum):
    """What happens to the pods of a workload."""

    INJECTED = "injected"
    LEFT_ALONE = "left alone"
    REFUSED = "refused"
    UNKNOWN = "unknown"
    """The result depends on a condition that cannot be evaluated here, or on labels that could not be read."""


class Conclusion(NamedTuple):
    """The result for a workload, with its explanation and what to do about it."""

    result: Result
    code: str
    """The code of a `Reason` or of an `ExplainCode`, SlippedThrough, or NamespaceNotWatched."""

    message: str
    advice: str


@dataclass(frozen=True, slots=True)
class Subject:
    """The workload or pod to explain."""

    label: str
    """The kind and name, such as "Deployment/web"."""

    resource: Resource
    object: Mapping[str, Any]
    template: Pod
    """The pod template, or the pod itself."""

    namespace: str
    claims: frozenset[str] = frozenset()
    """The names of the workload's volumeClaimTemplates."""

    workload: KubeObject | None = None
    """The workload or pod as it is applied, or None if the subject is a pod that already exists."""

    stored: bool = False
    """Whether the subject is a pod that already exists in the cluster."""

    @classmethod
    def from_object(cls, source: KubeObject, resource: Resource, namespace: str, *, stored: bool = False) -> Subject:
        """Return the subject for a workload or pod from a manifest or from the API server."""
        workload = None if stored else source
        return cls(
            source.label, resource, source.value, source.pod, namespace, source.claim_templates, workload, stored
        )

    def requests(self, namespace_labels: Mapping[str, str] | None) -> list[ApiRequest]:
        """Return the requests that the API server would get: one to create the pod, and one to create the workload."""
        metadata = {**mapping(self.template, "metadata"), "namespace": self.namespace}
        spec = _POD_SPEC_DEFAULTS | dict(mapping(self.template, "spec"))
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
        requests = [ApiRequest(POD, self.namespace, namespace_labels, pod)]
        if self.resource is not POD:
            requests.append(ApiRequest(self.resource, self.namespace, namespace_labels, self.object))
        return requests


@dataclass(frozen=True, slots=True)
class Setting:
    """The effective value of an option. `source` is "pod", "args", "env", "built-in", or names a namespace or rule."""

    option: str
    value: str
    source: str


@dataclass(frozen=True, slots=True)
class PodComparison:
    """How an existing pod compares with a new injection."""

    record: InjectionRecord | None
    """The record of the pod's own injection, or None if it was not injected."""

    new_digest: str
    differences: tuple[str, ...] | None
    """JSON Pointers to what a new injection would change, or None if a new pod would not be injected."""

    problems: tuple[Problem, ...] = ()
    """Why a new pod would be refused."""

    has_same_settings: bool = False
    """Whether a new pod would get the settings that the record names, whichever version has written it."""


@dataclass(frozen=True, slots=True)
class Explanation:
    """Everything that `explain` says about one workload."""

    subject: Subject
    namespace_labels: Mapping[str, str] | None
    verdicts: Sequence[Verdict]
    result: Result
    code: str
    message: str
    advice: str
    outcome: Outcome
    """What the engine makes of the pod, whether or not the API server would call the webhook."""

    context: InjectionContext
    settings: Sequence[Setting]
    injected_parts: Lines
    comparison: PodComparison | None
    policy_rules: Sequence[tuple[str, str]] = ()
    """The name of each rule of the policy, and why it does not match, or "" if it does."""

    related: RelatedObjects | None = None
    """The other objects of the files, if the subject is from a file."""

    @property
    def problems(self) -> list[str]:
        """The reasons for refusing the pod, worded as in the API server's response."""
        return [f"{problem.where}: {self.outcome.explained(problem)}" for problem in self.outcome.problems]

    @property
    def warnings(self) -> list[str]:
        """The warnings about the workload, followed by those about its pods."""
        workload = self.subject.workload
        if workload is None:
            return list(self.outcome.warnings)
        reviewed = ReviewedWorkload(workload, self.context, _run_engine(workload.pod, self.context))
        return list(warnings_at_apply(reviewed, self.outcome.problems, self.related))

    @property
    def needs_attention(self) -> bool:
        """Whether the pods are refused, their result is unknown, or they request an injection and do not get it."""
        if self.result is not Result.LEFT_ALONE:
            return self.result is not Result.INJECTED
        misplaced = self.subject.workload and self.subject.workload.misplaced_annotations()
        is_annotated = has_habitat_annotations(self.subject.template) or bool(misplaced)
        return is_annotated and self.code != Reason.OPTED_OUT.code


def explain(
    subject: Subject, entries: Sequence[WebhookEntry], installation: InstallationContext, namespace: Namespace | None
) -> Explanation:
    """Explain one workload. `namespace` is None if it could not be read."""
    labels = namespace.labels if namespace else None
    verdicts = match_entries([entry for entry in entries if entry.reviews_new_pods], subject.requests(labels))
    pod_verdicts = [verdict for verdict in verdicts if verdict.entry.mutating and verdict.request.resource is POD]
    # If the API server does not call the webhook, the namespace's labels say why, even if the webhook ignores them.
    build_context = (
        installation.webhook_context if _first_with(Match.SENT, pod_verdicts) else installation.injection_context
    )
    context = build_context(subject.namespace, namespace, subject.template, subject.claims)
    pod = _without_controller_writes(subject.template)
    outcome = _run_engine(pod, replace(context, pod_exists=subject.stored))
    conclusion = _conclude(pod_verdicts, outcome)
    if subject.stored and conclusion.result is Result.INJECTED and record.read(annotations_of(pod)) is None:
        conclusion = _slipped_through(pod)
    is_injected = outcome.reason in _INJECTED_REASONS
    return Explanation(
        subject,
        labels,
        verdicts,
        *conclusion,
        outcome=outcome,
        context=context,
        settings=effective_settings(outcome.spec) if outcome.spec else (),
        injected_parts=injected_parts(apply(pod, outcome.operations), outcome.container) if is_injected else {},
        comparison=_compare(pod, outcome) if subject.stored else None,
        policy_rules=_policy_rules(installation, context, subject.template),
    )


def compare_with_new_injection(stored_pod: Pod, context: InjectionContext) -> PodComparison:
    """Compare a pod from the API server with what the engine would make of it today."""
    return _compare(stored_pod, _outcome_today(stored_pod, context))


def _outcome_today(stored_pod: Pod, context: InjectionContext) -> Outcome:
    """Return the outcome of the engine for a pod from the API server."""
    return _run_engine(_without_controller_writes(stored_pod), replace(context, pod_exists=True))


def injected_today(stored_pod: Pod, context: InjectionContext) -> Pod:
    """Return what the engine would make of a pod from the API server today."""
    return apply(_without_controller_writes(stored_pod), _outcome_today(stored_pod, context).operations)


def effective_settings(spec: SupervisorSpec) -> list[Setting]:
    """Return every option that has a value, in the order of the documentation."""
    settings = [Setting("service", spec.service, spec.sources.get("service") or spec.sources.get("package", BUILT_IN))]
    for option in REGISTRY:
        value = getattr(spec.options, option.field)
        if option.name != "service" and value not in (None, "", ()):
            settings.append(Setting(option.name, _format_value(value), spec.sources.get(option.field, BUILT_IN)))
    return settings


def _format_value(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    return ", ".join(value) if isinstance(value, tuple) else str(value)


def _compare(pod: Pod, outcome: Outcome) -> PodComparison:
    injection = record.read(annotations_of(pod))
    if outcome.record is None or outcome.spec is None:
        return PodComparison(injection, "", None, problems=outcome.problems)
    differences = tuple(str(operation["path"]) for operation in outcome.operations)
    has_same_settings = injection is not None and injection.digest in outcome.spec.digests()
    return PodComparison(injection, outcome.record.digest, differences, has_same_settings=has_same_settings)


def _run_engine(pod: Pod, context: InjectionContext) -> Outcome:
    """Inject the pod. A manifest can have fields of the wrong type, which are reported as problems instead."""
    if decide(pod, context) is None and (problems := tuple(type_problems(pod, ""))):
        return Outcome(Reason.INVALID, [], problems=problems, docs_url=context.settings.docs_url)
    return inject(pod, context)


def _conclude(pod_verdicts: Sequence[Verdict], outcome: Outcome) -> Conclusion:
    """Combine the API server's verdicts on the mutating entries with the engine's outcome."""
    if failed := _first_with(Match.REFUSED, pod_verdicts):
        message = f"Entry {failed.entry.name}: {failed.reason}."
        return Conclusion(
            Result.REFUSED, ExplainCode.CONDITION_FAILED.code, message, ExplainCode.CONDITION_FAILED.advice
        )
    reason = outcome.reason
    if outcome.problems:
        result = Result.REFUSED
    else:
        result = Result.INJECTED if reason in _INJECTED_REASONS else Result.LEFT_ALONE
    # A pod that the engine would skip is left alone whether or not the API server calls the webhook.
    if result is Result.LEFT_ALONE or _first_with(Match.SENT, pod_verdicts):
        return Conclusion(result, reason.code, reason.sentence, reason.advice)
    if unknown := _first_with(Match.UNKNOWN, pod_verdicts):
        message = f"It is not known whether the API server calls the webhook: {unknown.entry.name}: {unknown.reason}."
        advice = f"If it does, the result is {reason.code}: {reason.sentence}"
        return Conclusion(Result.UNKNOWN, ExplainCode.NOT_KNOWN.code, message, advice)
    not_asked = ExplainCode.NOT_ASKED
    if not pod_verdicts:
        message = "There is no webhook entry for pods."
        return Conclusion(Result.LEFT_ALONE, not_asked.code, message, not_asked.advice)
    watched, namespace = (
        watched_namespaces(verdict.entry for verdict in pod_verdicts),
        pod_verdicts[0].request.namespace,
    )
    if watched and namespace not in watched:
        kind, message = RingCode.NAMESPACE_NOT_WATCHED, f"Namespace {namespace} is not in watchNamespaces."
        return Conclusion(Result.LEFT_ALONE, kind.code, message, kind.advice)
    message = "The API server does not call the webhook, because no entry selects the pod."
    return Conclusion(Result.LEFT_ALONE, not_asked.code, message, "The requirements of each entry are listed below.")


def _slipped_through(pod: Pod) -> Conclusion:
    restart = "Restart its workload with kubectl rollout restart. `habitat-webhook doctor` finds all such pods."
    return Conclusion(
        Result.LEFT_ALONE,
        DoctorCode.SLIPPED_THROUGH.code,
        "The pod was not injected when it was created, but a new one would be.",
        replacement_advice(Workload.of_pod(mapping(pod, "metadata")), restart),
    )


def _first_with(match: Match, verdicts: Sequence[Verdict]) -> Verdict | None:
    return next((verdict for verdict in verdicts if verdict.match is match), None)


def _policy_rules(installation: InstallationContext, context: InjectionContext, pod: Pod) -> list[tuple[str, str]]:
    if installation.policy is None:
        return []
    verdicts = installation.policy.verdicts(pod, context.namespace, context.namespace_labels)
    return [(rule.name, mismatch) for rule, mismatch in verdicts]


def _without_controller_writes(pod: Pod) -> Pod:
    """Return a copy of the pod without the labels and annotations that were added after its injection."""
    metadata = dict(mapping(pod, "metadata"))
    labels, annotations = dict(mapping(metadata, "labels")), dict(annotations_of(pod))
    if annotations.get(PEERS):
        annotations[PEERS] = ""
    for name in (AWAITED_MEMBERS, CONFIG_GENERATION, SWITCHOVER, SWITCHOVER_REFUSED):
        annotations.pop(name, None)
    for name in ROLE_LABELS:
        labels.pop(name, None)
    return {**pod, "metadata": {**metadata, "labels": labels, "annotations": annotations}}
