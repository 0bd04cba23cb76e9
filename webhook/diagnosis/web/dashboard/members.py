"""Describe one pod for the dashboard."""

from collections.abc import Sequence
from typing import Any

from webhook.common.findings.model import Finding, Severity
from webhook.diagnosis.status.report import PodState, PodStatus
from webhook.rings.core.pods import full_name

_DESCRIPTIONS = {
    PodState.RUNNING: "The pod is Ready.",
    PodState.RESTARTING: "Its Supervisor has exited, and is being restarted.",
    PodState.STARTING: "Its Supervisor has not started yet.",
    PodState.WAITS_FOR_KEY: "The pod is waiting for the Secret with the ring key.",
    PodState.TERMINATING: "The pod is terminating, or has finished.",
    PodState.NOT_INJECTED: "The pod has the label of the ring, but was not injected.",
    PodState.NODE_LOST: "The pod's node does not answer.",
}
_UNREADY_DESCRIPTION = "Its Supervisor is running, but the pod is not Ready."
_NO_KNOWN_PROBLEM = "No problem is known. A new pod needs a few seconds."

_UNREADY = "not ready"
"""The state of a pod that is not Ready although its Supervisor runs."""


def member_json(status: PodStatus, findings: Sequence[Finding]) -> dict[str, Any]:
    """Return what the page shows of a pod, given the findings that name it."""
    pod = status.pod
    errors = [finding for finding in findings if finding.kind.severity is Severity.ERROR]
    unready = state_of(status) == _UNREADY
    waits = unready or status.state in (PodState.RESTARTING, PodState.STARTING, PodState.WAITS_FOR_KEY)
    sentences = [
        _UNREADY_DESCRIPTION if unready else _DESCRIPTIONS[status.state],
        *([_NO_KNOWN_PROBLEM] if waits and not findings else []),
    ]
    return {
        "id": full_name(pod),
        "look": "going"
        if status.state is PodState.TERMINATING
        else "error"
        if errors
        else "waiting"
        if waits
        else "ready",
        "state": state_of(status),
        "follows": status.role == "follower",
        "said": " ".join(sentences),
        "findings": [finding.kind.code for finding in findings],
        "since": pod.created,
        "address": pod.address,
        "node": pod.node,
    }


def state_of(status: PodStatus) -> str:
    """Return the state in one or two words."""
    return _UNREADY if status.state is PodState.RUNNING and not status.pod.ready else status.state.value
