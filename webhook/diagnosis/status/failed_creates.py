"""Detect PodsRefused: the API server refuses the pods of a workload.

The controllers of Kubernetes quote the refusal in an Event FailedCreate, which stays for an hour. So the object that
creates the pods must still lack some. A ReplicaSet also has the condition ReplicaFailure until an attempt succeeds
(calculateStatus in pkg/controller/replicaset/replica_set_utils.go). For other kinds, a newer pod shows that.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload, template_label
from webhook.common.objects.raw import annotations_of, controller_of, mapping, sequence, string
from webhook.controller.detection.slipped_through import requests_injection
from webhook.diagnosis.status.events import ObjectEvent, parse_time
from webhook.inject.annotations.context import InjectionContext
from webhook.rings.core.pods import RingPod

Object = Mapping[str, Any]

_QUOTA_SECONDS = 5.0
"""A pod may wait this long for a quota, because the usage of a deleted pod is released with a delay."""

_PROGRESS_SECONDS = 15.0
"""The next pod of a rollout may wait this long for a quota after the rollout's last step."""

_DEFAULT_TERMINATION_SECONDS = 30
_REVISION = "deployment.kubernetes.io/revision"

# These texts are part of the messages of the admission plugins ResourceQuota and NamespaceLifecycle.
_QUOTA_TEXTS = ("exceeded quota: ", "status unknown for quota: ")
_TERMINATING_TEXT = "because it is being terminated"


@dataclass(frozen=True, slots=True)
class FailedCreate:
    """The Events FailedCreate of an object that lacks pods."""

    events: Sequence[ObjectEvent]
    """The newest is the last. Each attempt can have its own, because the message quotes the pod's generated name."""
    creator: Object
    """The object that creates the pods, such as a ReplicaSet."""
    deployment: Object | None = None
    """The Deployment of a ReplicaSet, if it has one that can be read."""

    @property
    def event(self) -> ObjectEvent:
        return self.events[-1]

    @property
    def workload(self) -> Workload:
        """The workload that the missing pods would belong to."""
        event, labels = self.event, mapping(mapping(self.creator, "metadata"), "labels")
        template = template_label(labels, event.name)
        return Workload.of_owner(event.namespace, event.api_version, event.kind, event.name, template)


def lacks_pods(kind: str, creator: Object) -> bool:
    """Return whether an object wants more pods than it has."""
    spec, status = mapping(creator, "spec"), mapping(creator, "status")
    if mapping(creator, "metadata").get("deletionTimestamp"):
        return False
    if kind == "DaemonSet":
        surge = mapping(mapping(spec, "updateStrategy"), "rollingUpdate").get("maxSurge") not in (None, 0, "0%")
        scheduled = status.get("updatedNumberScheduled" if surge else "currentNumberScheduled", 0)
        return bool(scheduled < status.get("desiredNumberScheduled", 0))
    if kind == "Job":
        return _job_lacks_pods(creator)
    is_failing = kind == "StatefulSet" or _condition(creator, "ReplicaFailure").get("status") == "True"
    return is_failing and status.get("replicas", 0) < spec.get("replicas", 1)


def failed_create_findings(failures: Iterable[FailedCreate], pods: Iterable[RingPod], now: float) -> Iterator[Finding]:
    """Yield one finding for each of our workloads that is held up by a refusal."""
    by_workload: dict[Workload, list[RingPod]] = defaultdict(list)
    for pod in pods:
        by_workload[pod.workload].append(pod)
    findings: dict[tuple[str, str], Finding] = {}
    # The newest ReplicaSet replaces the others.
    for failure in sorted(failures, key=lambda failure: _revision_of(failure.creator)):
        own = by_workload.get(failure.workload, [])
        if _is_ours(failure, own) and not _is_obsolete(failure, own) and not _waits_briefly(failure, own, now):
            finding = _describe(failure)
            findings[finding.namespace, finding.subject] = finding
    return (findings[key] for key in sorted(findings))


def _job_lacks_pods(job: Object) -> bool:
    spec, status = mapping(job, "spec"), mapping(job, "status")
    endings = ("Complete", "Failed", "FailureTarget", "SuccessCriteriaMet")
    if spec.get("suspend") or any(_condition(job, name).get("status") == "True" for name in endings):
        return False
    parallelism, succeeded = spec.get("parallelism", 1), status.get("succeeded", 0)
    # A Job without `completions` starts no more pods after the first has succeeded.
    remaining = spec["completions"] - succeeded if "completions" in spec else 0 if succeeded else parallelism
    return bool(status.get("active", 0) < min(parallelism, remaining))


def _is_ours(failure: FailedCreate, pods: Sequence[RingPod]) -> bool:
    """Return whether a workload requests injection. Only its pods or the refusal show that a policy has opted it in."""
    context = InjectionContext(namespace=failure.event.namespace, namespace_labels=None)
    template = mapping(mapping(failure.creator, "spec"), "template")
    return bool(pods) or 'habitat.sh"' in failure.event.message or requests_injection(template, context)


def _is_obsolete(failure: FailedCreate, pods: Sequence[RingPod]) -> bool:
    """Return whether the refusal no longer says anything about the pods that the workload needs."""
    event, deployment = failure.event, failure.deployment
    if _TERMINATING_TEXT in event.message:
        return True
    if deployment is not None:
        is_old = annotations_of(deployment).get(_REVISION) != annotations_of(failure.creator).get(_REVISION)
        return is_old and _condition(deployment, "Available").get("status") == "True"
    return event.kind != "ReplicaSet" and any(pod.created >= event.last for pod in pods)


def _waits_briefly(failure: FailedCreate, pods: Sequence[RingPod], now: float) -> bool:
    """Return whether new pods only wait for the quota that old ones are about to release."""
    if not any(text in failure.event.message for text in _QUOTA_TEXTS):
        return False
    if now - _refused_since(failure, pods) < _QUOTA_SECONDS:
        return True
    if any(pod.deletion_deadline is not None and now < pod.deletion_deadline + _PROGRESS_SECONDS for pod in pods):
        return True
    return failure.deployment is not None and _rollout_progresses(failure.creator, failure.deployment, now)


def _refused_since(failure: FailedCreate, pods: Sequence[RingPod]) -> float:
    """Return the time of the first refusal since the last pod was created."""
    if since := parse_time(string(_condition(failure.creator, "ReplicaFailure"), "lastTransitionTime")):
        return since
    created = max((pod.created for pod in pods), default=0.0)
    return min((event.first for event in failure.events if event.last > created), default=failure.event.first)


def _rollout_progresses(replica_set: Object, deployment: Object, now: float) -> bool:
    """Return whether a Deployment is replacing old pods, so that its surge pods get their turn."""
    own, total = mapping(replica_set, "status"), mapping(deployment, "status").get("replicas", 0)
    progress = _condition(deployment, "Progressing")
    if progress.get("status") != "True" or progress.get("reason") == "NewReplicaSetAvailable":
        return False
    has_old_pods, seconds = total > own.get("replicas", 0), _PROGRESS_SECONDS
    if has_old_pods and own.get("availableReplicas", 0) < own.get("replicas", 0):
        return True  # An old pod is removed when a new one becomes available.
    if _revision_of(replica_set) > 1 and 0 < total < mapping(deployment, "spec").get("replicas", 1):
        # The backoff of the ReplicaSet has doubled while an old pod was terminating.
        pod_spec = mapping(mapping(mapping(replica_set, "spec"), "template"), "spec")
        seconds += 2 * pod_spec.get("terminationGracePeriodSeconds", _DEFAULT_TERMINATION_SECONDS)
    return now - parse_time(string(progress, "lastUpdateTime")) < seconds


def _describe(failure: FailedCreate) -> Finding:
    event, owner = failure.event, controller_of(failure.creator)
    subject = f"{owner.get('kind')}/{owner.get('name')}" if owner else f"{event.kind}/{event.name}"
    reason = event.message.removeprefix("(combined from similar events): ").removeprefix("Error creating: ")
    creator = f"{event.kind.lower()}/{event.name}"
    retry = command('kubectl -n {} annotate --overwrite {} retried="$(date +%s)"', event.namespace, creator)
    advice = (
        f"{RingCode.PODS_REFUSED.advice.replace('KIND/NAME', command('{}', subject))} To retry at once, run: {retry}"
    )
    message = f"the API server refuses its pods: {reason}"
    return Finding(RingCode.PODS_REFUSED, message, subject=subject, namespace=event.namespace, advice=advice)


def _revision_of(replica_set: Object) -> int:
    text = string(annotations_of(replica_set), _REVISION)[:10]
    return int(text) if text.isdecimal() else 0


def _condition(raw: Object, name: str) -> Object:
    conditions = sequence(mapping(raw, "status"), "conditions")
    return next((condition for condition in conditions if condition.get("type") == name), {})
