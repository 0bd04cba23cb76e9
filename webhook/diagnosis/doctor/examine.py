"""Examine the objects of a cluster one at a time, so that only the findings stay in memory."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any

from webhook.admission.policy.policy import Policy
from webhook.common.findings.doctor_codes import FIXED_BY_RESTART, DoctorCode
from webhook.common.findings.model import Finding
from webhook.common.names.keys import PREFIX, WRITTEN
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, controller_of, mapping, sequence, string
from webhook.common.runtime.build import is_same_build, version_text
from webhook.common.text import closest_match, join_names, quote_value
from webhook.controller.detection.slipped_through import has_slipped_through, is_live, requests_injection
from webhook.diagnosis import old_pods
from webhook.diagnosis.check.dry_run import DryRunResult
from webhook.diagnosis.doctor.policy_preview import PolicyPreview
from webhook.diagnosis.doctor.restart_targets import RestartTargets
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.explanation import (
    Explanation,
    Result,
    Subject,
    compare_with_new_injection,
    explain,
    injected_today,
)
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.explain.matching import Match
from webhook.diagnosis.explain.resources import POD, RESOURCES, Resource
from webhook.diagnosis.moved_groups import moving_options
from webhook.inject import record
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.namespaces import Namespace
from webhook.inject.record import InjectionRecord
from webhook.inject.unread_labels import settings_in_labels
from webhook.inject.workloads import KubeObject

_ADVISES_RESTART = (DoctorCode.SLIPPED_THROUGH, DoctorCode.STALE, DoctorCode.RESTART_ERASES_FILES)
_WORKLOAD_KINDS = {(resource.group, resource.kind) for resource in RESOURCES if resource is not POD}
"""The kinds whose pod templates are examined. The annotations of their pods do not have to be examined again."""

Object = Mapping[str, Any]


class Examiner:
    """Collects findings about the objects that it is given.

    `namespaces` has the namespaces that could be read, by name. `injects_like_webhook` says whether this program
    injects what the running webhook injects, and is None if that is unknown. `candidate` is a policy to try instead of
    the installed one.
    """

    def __init__(
        self,
        entries: Sequence[WebhookEntry],
        installation: InstallationContext,
        namespaces: Mapping[str, Namespace],
        dry_run: DryRunResult,
        *,
        injects_like_webhook: bool | None,
        candidate: Policy | None = None,
    ) -> None:
        self._entries = [entry for entry in entries if entry.mutating]
        self._installation = installation
        self._namespaces = namespaces
        self._dry_run = dry_run
        self._injects_like_webhook = injects_like_webhook
        self._pods_by_finding: dict[Finding, list[str]] = {}
        self._refusals_of_pods: dict[tuple[str, str], dict[str, set[Finding]]] = {}
        """What the policy would refuse in live pods, by namespace and "Kind/name", and then by revision."""
        installed = installation.policy
        if candidate is None and installed and not all(rule.enforced for rule in installed.document.rules):
            candidate = installed
        self._preview = PolicyPreview(candidate, self._entries, installation, namespaces) if candidate else None

        self.uncompared_pods = 0
        """The number of injected pods that could not be compared with a new injection."""

        self.restart_targets = RestartTargets()
        """The workloads with outdated pods, by namespace and "Kind/name"."""

    @property
    def findings(self) -> list[Finding]:
        """All findings, errors first. Pods of one workload that have the same problem share a finding."""
        codes = [kind.code for kind in DoctorCode]
        pods_by_finding = dict(self._pods_by_finding)
        for by_revision in self._refusals_of_pods.values():
            for finding in chain.from_iterable(by_revision.values()):
                pods_by_finding.setdefault(finding, [])
        return sorted(
            (self._with_pods(finding, pods) for finding, pods in pods_by_finding.items()),
            key=lambda f: (f.kind.severity.value, codes.index(f.kind.code), f.namespace, f.subject, f.message),
        )

    def examine_pod(self, pod: Object) -> None:
        """Examine a pod as the API server lists it."""
        metadata = mapping(pod, "metadata")
        if not is_live(pod):
            return
        workload = Workload.of_pod(metadata)
        namespace = workload.namespace
        if is_top_level(pod):
            self._find_unknown_annotations(pod, f"Pod/{metadata.get('name')}", namespace)
            self._find_unread_labels(pod, pod, f"Pod/{metadata.get('name')}", namespace)
        # A template does not show what other webhooks add to its pods.
        typed = {"apiVersion": "v1", "kind": "Pod", **pod}
        for message in self._preview_policy(Subject(str(workload), POD, typed, typed, namespace, stored=True)):
            by_revision = self._refusals_of_pods.setdefault((namespace, str(workload)), defaultdict(set))
            revision = string(mapping(metadata, "labels"), "controller-revision-hash")
            finding = Finding(DoctorCode.POLICY_WOULD_REFUSE, message, subject=str(workload), namespace=namespace)
            by_revision[revision].add(finding)
        if erases_files := old_pods.erased_files(pod):
            finding = replace(erases_files, subject=str(workload), namespace=workload.namespace)
            self._pods_by_finding.setdefault(finding, []).append(str(pod["metadata"]["name"]))
        if diagnosis := self._diagnose_pod(typed, namespace):
            code, message = diagnosis
            if not (code is DoctorCode.OTHER_VERSION and erases_files):  # It would advise no action.
                self._add(code, message, str(workload), namespace).append(str(metadata["name"]))
            if code in FIXED_BY_RESTART:
                would_move = code is DoctorCode.STALE and self._would_move(typed, namespace)
                self.restart_targets.add_pod(workload, code, pod, would_move=would_move)

    def examine_workload(self, resource: Resource, workload: KubeObject) -> None:
        """Examine a top-level workload. Examine all pods first, so that their findings are not repeated."""
        metadata = mapping(workload.value, "metadata")
        namespace, label = str(metadata.get("namespace") or ""), f"{resource.kind}/{metadata.get('name')}"
        self.restart_targets.add_workload((namespace, label), workload.value, self._dry_run.restart_obstacle)
        self._find_unknown_annotations(workload.template or {}, label, namespace)
        self._find_unread_labels(workload.template or {}, workload.value, label, namespace)
        for name, path in workload.misplaced_annotations().items():
            self._add(DoctorCode.MISPLACED_ANNOTATION, f"{name} has no effect in {path}", label, namespace)
        if workload.pod and not _is_finished(workload.value) and not self._is_skipped(workload.pod, namespace):
            self._examine_new_pods(Subject.from_object(workload, resource, namespace), label)
        if workload.pod and not _is_finished(workload.value):
            for message in self._preview_policy(Subject.from_object(workload, resource, namespace)):
                self._add(DoctorCode.POLICY_WOULD_REFUSE, message, label, namespace)
        by_revision = self._refusals_of_pods.get((namespace, label))
        if by_revision and (revision := _revision_of_new_pods(workload.value)):
            self._refusals_of_pods[namespace, label] = {revision: by_revision.get(revision, set())}

    def examine_namespace(self, namespace: Namespace) -> None:
        """Examine the default annotations of a namespace."""
        for message in namespace.describe_ignored_defaults():
            self._add(DoctorCode.UNKNOWN_ANNOTATION, message, f"Namespace/{namespace.name}")

    def add(self, finding: Finding) -> None:
        """Add a finding from elsewhere, so that it is sorted with the others."""
        self._pods_by_finding.setdefault(finding, [])

    def _add(self, code: DoctorCode, message: str, label: str, namespace: str = "") -> list[str]:
        """Add a finding unless it exists, and return the list of its pods."""
        return self._pods_by_finding.setdefault(Finding(code, message, subject=label, namespace=namespace), [])

    def _with_pods(self, finding: Finding, pods: Sequence[str]) -> Finding:
        """Add the names of its pods to a finding, and adapt its advice to their workload."""
        if not pods:
            return finding
        target, advice = self.restart_targets.get((finding.namespace, finding.subject)), finding.advice
        if target and finding.kind in _ADVISES_RESTART:
            advice = target.advice(advice)
        names = tuple(f"{finding.namespace}/{pod}" for pod in pods)
        return replace(finding, message=f"{join_names(pods)}: {finding.message}", pods=names, advice=advice)

    def _preview_policy(self, subject: Subject) -> list[str]:
        """Return the problems for which the enforced policy would refuse a workload or a pod."""
        return [str(problem) for problem in self._preview.new_problems(subject)] if self._preview else []

    def _find_unknown_annotations(self, pod: Object, label: str, namespace: str) -> None:
        for key in annotations_of(pod):
            name = key.removeprefix(PREFIX)
            if key.startswith(PREFIX) and key not in WRITTEN and name not in BY_NAME:
                suggestion = closest_match(name, BY_NAME)
                hint = f"; did you mean {PREFIX}{suggestion}?" if suggestion else ""
                message = f"{quote_value(key)[1:-1]} is unknown and has no effect{hint}"
                self._add(DoctorCode.UNKNOWN_ANNOTATION, message, label, namespace)

    def _find_unread_labels(self, pod: Object, workload: Object, label: str, namespace: str) -> None:
        for key in settings_in_labels(pod, workload):
            self._add(DoctorCode.SETTING_IN_LABEL, f"the label {key} has no effect", label, namespace)

    def _diagnose_pod(self, pod: dict[str, Any], namespace: str) -> tuple[DoctorCode, str] | None:
        """Return the code and message of a pod that differs from what the webhook would make of it today."""
        injection = record.read(annotations_of(pod))
        if injection is None:
            return self._diagnose_uninjected(pod, namespace)
        return self._diagnose_injected(pod, injection, namespace)

    def _diagnose_injected(
        self, pod: dict[str, Any], injection: InjectionRecord, namespace: str
    ) -> tuple[DoctorCode, str] | None:
        if self._injects_like_webhook is False:
            return None
        if self._injects_like_webhook is None and not is_same_build(injection.commit):
            self.uncompared_pods += 1
            return None
        comparison = compare_with_new_injection(pod, self._context(pod, namespace))
        if comparison.problems:
            return DoctorCode.REFUSED_TODAY, "the webhook would refuse the pod today"
        if not comparison.differences:
            return None
        if not comparison.has_same_settings or is_same_build(injection.commit):
            return DoctorCode.STALE, "a new pod would be injected with different settings"
        injected_by, running = version_text(injection.version, injection.commit), self._dry_run.webhook_version
        if injected_by == running:  # only this program would inject the pod differently
            return None
        return DoctorCode.OTHER_VERSION, f"injected by version {injected_by}; the webhook is version {running}"

    def _diagnose_uninjected(self, pod: dict[str, Any], namespace: str) -> tuple[DoctorCode, str] | None:
        if self._is_skipped(pod, namespace):
            return None
        explanation = self._explain(Subject("", POD, pod, pod, namespace, stored=True))
        if all(verdict.match is Match.NOT_SENT for verdict in explanation.verdicts):
            return None
        if explanation.outcome.problems:
            return DoctorCode.REFUSED_TODAY, "not injected, and the webhook would refuse such a pod today"
        if has_slipped_through(explanation.outcome):
            return DoctorCode.SLIPPED_THROUGH, "not injected"
        return None

    def _examine_new_pods(self, subject: Subject, label: str) -> None:
        """Report a workload whose new pods the webhook refuses."""
        explanation, namespace = self._explain(subject), subject.namespace
        is_refused = explanation.result is Result.REFUSED and bool(explanation.outcome.problems)
        if is_refused and not _is_idle(subject.object) and not self._has_refused_pods(label, namespace):
            self._add(DoctorCode.REFUSED, "the webhook refuses its new pods", label, namespace)

    def _has_refused_pods(self, label: str, namespace: str) -> bool:
        return any(
            (finding.kind, finding.subject, finding.namespace) == (DoctorCode.REFUSED_TODAY, label, namespace)
            for finding in self._pods_by_finding
        )

    def _would_move(self, pod: dict[str, Any], namespace: str) -> bool:
        return bool(moving_options(pod, injected_today(pod, self._context(pod, namespace))))

    def _is_skipped(self, pod: dict[str, Any], namespace: str) -> bool:
        return not requests_injection(pod, self._context(pod, namespace))

    def _context(self, pod: dict[str, Any], namespace: str) -> InjectionContext:
        return self._installation.webhook_context(namespace, self._namespaces.get(namespace), pod)

    def _explain(self, subject: Subject) -> Explanation:
        return explain(subject, self._entries, self._installation, self._namespaces.get(subject.namespace))


def is_top_level(workload: Object) -> bool:
    """Return whether a workload is not just part of another one, as a ReplicaSet is of its Deployment."""
    owner = controller_of(workload)
    return (string(owner, "apiVersion").rpartition("/")[0], owner.get("kind")) not in _WORKLOAD_KINDS


def _is_idle(workload: Object) -> bool:
    """Return whether a workload creates no pods, because it is scaled to zero or is a finished Job."""
    return _is_finished(workload) or mapping(workload, "spec").get("replicas") == 0


def _is_finished(workload: Object) -> bool:
    return any(
        condition.get("type") in ("Complete", "Failed") and condition.get("status") == "True"
        for condition in sequence(mapping(workload, "status"), "conditions")
    )


def _revision_of_new_pods(workload: Object) -> str:
    """Return the revision from which a StatefulSet creates all its pods, or "" if older ones can return."""
    strategy = mapping(mapping(mapping(workload, "spec"), "updateStrategy"), "rollingUpdate")
    return "" if strategy.get("partition") else string(mapping(workload, "status"), "updateRevision")
