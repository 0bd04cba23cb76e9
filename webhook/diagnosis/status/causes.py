"""Derive the cause of a pod that is not ready from what the kubelet reports.

`log_patterns` derives them from the Supervisor's log.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from webhook.common.findings.pod_causes import Cause

MAX_LINE_LENGTH = 1000
"""Only this much of a log line or message is searched, because some patterns take quadratic time."""


@dataclass(frozen=True, slots=True)
class UnreadyReason:
    """Why one pod is not ready. A finding shows `message` after the names of the pods."""

    cause: Cause
    message: str


_EXIT_CODES = {
    0: UnreadyReason(Cause.EXITS, "the Supervisor exits with 0: stopped or killed from outside"),
    1: UnreadyReason(Cause.EXITS, "the Supervisor exits with 1: no license is accepted, or a folder is not writable"),
    2: UnreadyReason(Cause.ARGUMENTS, "the Supervisor exits with 2: it refuses its arguments"),
    86: UnreadyReason(Cause.EXITS, "the Supervisor exits with 86: a bind, the ring key or a peer is wrong"),
    101: UnreadyReason(Cause.NOT_WRITABLE, "the launcher crashes with 101: /tmp is not writable"),
    137: UnreadyReason(Cause.EXITS, "the container was killed (137)"),
}

_WAITING_REASONS = {
    "CreateContainerConfigError": UnreadyReason(Cause.REFERENCE, "a Secret or ConfigMap is missing"),
    "ErrImageNeverPull": UnreadyReason(Cause.IMAGE, "the image is not on the node, and imagePullPolicy is Never"),
    "ErrImagePull": UnreadyReason(Cause.IMAGE, "the image cannot be pulled"),
    "ImagePullBackOff": UnreadyReason(Cause.IMAGE, "the image cannot be pulled"),
    "InvalidImageName": UnreadyReason(Cause.IMAGE, "the image's name is not valid"),
    "CreateContainerError": UnreadyReason(Cause.NOT_CREATED, "the container cannot be created"),
    "RunContainerError": UnreadyReason(Cause.NOT_CREATED, "the container cannot be started"),
}
"""The reasons by the kubelet's `state.waiting.reason`."""

_OBJECT_NAME = r"([\w.-]{1,253})"
_OBJECT_NOT_FOUND = re.compile(rf'(secret|configmap) "{_OBJECT_NAME}" not found', re.ASCII)
_KEY_NOT_FOUND = re.compile(
    rf"couldn't find key {_OBJECT_NAME} in (Secret|ConfigMap) [\w-]{{1,63}}/{_OBJECT_NAME}", re.ASCII
)
_RUNS_AS_ROOT = "container has runAsNonRoot and image"
"""The image has no numeric USER (kubernetes/kubernetes, pkg/kubelet/kuberuntime, `verifyRunAsNonRoot`)."""
_NO_ENTRYPOINT = re.compile(r'exec: \\?"(?:--[a-z]|run\\?")')
_UNUSABLE_VALUES = {
    "string field contains invalid UTF-8": "is not UTF-8",
    "environment variable value can't contain null": "contains a NUL byte",
}
"""The messages of kubelet 1.34 and of runc 1.1."""
_KINDS = {"secret": "Secret", "configmap": "ConfigMap"}


def reason_from_exit_code(exit_code: int) -> UnreadyReason:
    """Return what the exit code of the Supervisor's container says, for when its log does not help."""
    return _EXIT_CODES.get(exit_code) or UnreadyReason(
        Cause.EXITS, f"the Supervisor's container exits with {exit_code}"
    )


def reason_from_waiting_state(kubelet_reason: str, kubelet_message: str) -> UnreadyReason | None:
    """Return why the kubelet does not start a container, or None if it may only need more time."""
    if kubelet_reason == "CreateContainerConfigError":
        if match := _OBJECT_NOT_FOUND.match(kubelet_message):
            return missing_reference(_KINDS[match[1]], match[2])
        if match := _KEY_NOT_FOUND.match(kubelet_message):
            return missing_key(match[2], match[3], match[1])
        if kubelet_message.startswith(_RUNS_AS_ROOT):
            return UnreadyReason(Cause.NOT_CREATED, "runAsNonRoot needs a user with this image: set runAsUser: 42")
    return _reason_from_variable(kubelet_message) or _WAITING_REASONS.get(kubelet_reason)


def missing_key(kind: str, name: str, key: str) -> UnreadyReason:
    """Return the reason for a pod whose variable refers to a key that its Secret or ConfigMap lacks."""
    return UnreadyReason(Cause.REFERENCE, f"the {kind} {name} has no key {key}")


def reason_from_runtime_error(message: str) -> UnreadyReason | None:
    """Return a reason if the container runtime has refused a variable, or tried to execute an argument."""
    if _NO_ENTRYPOINT.search(message[:MAX_LINE_LENGTH]):
        return UnreadyReason(Cause.NO_HABITAT, "the image has no entrypoint that starts a Supervisor")
    return _reason_from_variable(message)


def _reason_from_variable(message: str) -> UnreadyReason | None:
    """Return a reason if the value of a variable cannot be passed to a container. The message may quote that value."""
    for text, what in _UNUSABLE_VALUES.items():
        if text in message[:MAX_LINE_LENGTH]:
            return UnreadyReason(Cause.NOT_CREATED, f"the value of a variable {what}")
    return None


def missing_reference(kind: str, name: str) -> UnreadyReason:
    """Return the reason for a pod that refers to an object that does not exist."""
    return UnreadyReason(Cause.REFERENCE, f"there is no {kind} {name}")
