"""Derive the cause of a pod that is not ready from what the kubelet reports.

`log_patterns` derives them from the Supervisor's log.
"""

import re
from dataclasses import dataclass, field

from webhook.common.findings.pod_causes import Cause

MAX_LINE_LENGTH = 1000
"""Only this much of a log line or message is searched, because some patterns take quadratic time."""


@dataclass(frozen=True, slots=True)
class UnreadyReason:
    """Why one pod is not ready. A finding shows `message` after the names of the pods."""

    cause: Cause
    message: str
    container: str = field(default="", compare=False)
    """The container whose log may say more, if that is not the Supervisor's."""

    advice: str = ""
    """What the user should do, unless that is the advice of the cause."""


CANNOT_START = UnreadyReason(Cause.NOT_CREATED, "the container cannot be started")
LACKS_KEY = UnreadyReason(Cause.REFERENCE, "a Secret or ConfigMap lacks a key")

_EXIT_CODES = {
    0: (Cause.EXITS, "stopped or killed from outside"),
    1: (Cause.EXITS, "no license is accepted, or a folder is not writable"),
    2: (Cause.ARGUMENTS, "it refuses its arguments"),
    86: (Cause.EXITS, "a bind, the ring key or a peer is wrong"),
    101: (Cause.NOT_WRITABLE, "its launcher cannot write to /tmp"),
    137: (Cause.EXITS, "it was killed"),
}
"""The usual cause of each exit code of a Supervisor."""

_WAITING_REASONS = {
    "CreateContainerConfigError": UnreadyReason(Cause.NOT_CREATED, "the container cannot be configured"),
    "ErrImageNeverPull": UnreadyReason(Cause.IMAGE, "the image is not on the node, and imagePullPolicy is Never"),
    "ErrImagePull": UnreadyReason(Cause.IMAGE, "the image cannot be pulled"),
    "ImagePullBackOff": UnreadyReason(Cause.IMAGE, "the image cannot be pulled"),
    "InvalidImageName": UnreadyReason(Cause.IMAGE, "the image's name is not valid"),
    "CreateContainerError": UnreadyReason(Cause.NOT_CREATED, "the container cannot be created"),
    "RunContainerError": CANNOT_START,
}
"""The reasons by the kubelet's `state.waiting.reason`."""

_OBJECT_NOT_FOUND = re.compile(r'(secret|configmap|persistentvolumeclaim) "([\w.-]{1,253})" not found', re.ASCII)
_KEY_NOT_FOUND = re.compile(r"couldn't find key |references non-existent (?:secret|config) key")
"""These are in the messages of the kubelet and the scheduler (kubernetes/kubernetes: pkg/kubelet/kubelet_pods.go,
`MakePayload` in pkg/volume/secret and pkg/volume/configmap, and pkg/scheduler/framework/plugins/volumebinding)."""
_RUNS_AS_ROOT = "container has runAsNonRoot and image"
"""The image has no numeric USER (kubernetes/kubernetes, pkg/kubelet/kuberuntime, `verifyRunAsNonRoot`)."""
_NO_ENTRYPOINT = re.compile(r'exec: \\?"(?:--[a-z]|run\\?")')
_UNUSABLE_VALUES = {
    "string field contains invalid UTF-8": "is not UTF-8",
    "environment variable value can't contain null": "contains a NUL byte",
}
"""The messages of kubelet 1.34 and of runc 1.1."""
_KINDS = {"secret": "Secret", "configmap": "ConfigMap", "persistentvolumeclaim": "PersistentVolumeClaim"}


def reason_from_exit_code(exit_code: int, *, has_output: bool) -> UnreadyReason:
    """Return what the exit code of the Supervisor's container says. The container's own output beats a guess."""
    cause, guess = _EXIT_CODES.get(exit_code, (Cause.EXITS, ""))
    if guess and not has_output:
        return UnreadyReason(cause, f"the Supervisor exits with {exit_code}: {guess}")
    return UnreadyReason(cause, f"the Supervisor's container exits with {exit_code}")


def reason_from_waiting_state(kubelet_reason: str, kubelet_message: str) -> UnreadyReason | None:
    """Return why the kubelet does not start a container, or None if it may only need more time."""
    if kubelet_reason == "CreateContainerConfigError":
        if reason := reason_from_reference(kubelet_message):
            return reason
        if kubelet_message.startswith(_RUNS_AS_ROOT):
            return UnreadyReason(Cause.NOT_CREATED, "runAsNonRoot needs a user with this image: set runAsUser: 42")
    return _reason_from_variable(kubelet_message) or _WAITING_REASONS.get(kubelet_reason)


def reason_from_reference(message: str) -> UnreadyReason | None:
    """Return a reason if a message of Kubernetes says that an object, or a key of one, is missing."""
    if match := _OBJECT_NOT_FOUND.search(message[:MAX_LINE_LENGTH]):
        return missing_reference(_KINDS[match[1]], match[2])
    lacks_key = _KEY_NOT_FOUND.search(message[:MAX_LINE_LENGTH])
    return LACKS_KEY if lacks_key else None


def missing_key(kind: str, name: str, key: str) -> UnreadyReason:
    """Return the reason for a pod whose variable refers to a key that its Secret or ConfigMap lacks."""
    return UnreadyReason(Cause.REFERENCE, f"the {kind} {name} has no key {key}")


def reason_from_runtime_error(message: str) -> UnreadyReason | None:
    """Return a reason if the container runtime has refused a variable, or tried to execute an argument."""
    if _NO_ENTRYPOINT.search(message[:MAX_LINE_LENGTH]):
        return UnreadyReason(Cause.NO_HABITAT, "the image has no entrypoint that starts a Supervisor")
    return _reason_from_variable(message)


def may_quote_secret(message: str) -> bool:
    """Return whether a message of the container runtime may have the value of a variable."""
    return _reason_from_variable(message) is not None


def _reason_from_variable(message: str) -> UnreadyReason | None:
    """Return a reason if the value of a variable cannot be passed to a container. The message may quote that value."""
    for text, what in _UNUSABLE_VALUES.items():
        if text in message[:MAX_LINE_LENGTH]:
            return UnreadyReason(Cause.NOT_CREATED, f"the value of a variable {what}")
    return None


def missing_reference(kind: str, name: str) -> UnreadyReason:
    """Return the reason for a pod that refers to an object that does not exist."""
    return UnreadyReason(Cause.REFERENCE, f"there is no {kind} {name}")
