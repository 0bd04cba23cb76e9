"""Create a test pod as a dry run, to see whether the webhook injects it."""

import re
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_RESPONSE, ApiError
from webhook.common.kube.paths import path_to
from webhook.common.names.keys import PREFIX, SERVICE_USER
from webhook.common.objects.raw import annotations_of
from webhook.common.runtime.build import version_text
from webhook.inject import record
from webhook.inject.record import InjectionRecord

# The API server says only in its message which webhook failed or denied a request, and other webhooks can do both, too.
# It uses fixed formats for that (k8s.io/apiserver, pkg/admission/plugin/webhook/errors).
_OUR_WEBHOOK = r'"(optin\.)?inject\.habitat\.sh"'
_CALL_FAILED = re.compile(f"failed calling webhook {_OUR_WEBHOOK}")
_DENIED = re.compile(f"admission webhook {_OUR_WEBHOOK} denied the request")


class DryRunOutcome(Enum):
    """What happened to the test pod."""

    INJECTED = auto()
    """The webhook injected it."""

    REFUSED = auto()
    """The webhook refused it, which also proves that the webhook responds."""

    UNCHANGED = auto()
    """The API server accepted it without an injection."""

    CALL_FAILED = auto()
    """The API server could not call the webhook."""

    REJECTED_EARLIER = auto()
    """Something else rejected it, such as missing permissions, a quota or another webhook."""


@dataclass(frozen=True, slots=True)
class DryRunResult:
    """The result of creating the test pod."""

    outcome: DryRunOutcome
    namespace: str
    record: InjectionRecord | None = None
    """The record of the injection, if the pod was injected."""

    message: str = ""
    """The API server's message, if it rejected the pod."""

    pod: dict[str, Any] = field(default_factory=dict)
    """The pod as the API server would have stored it."""

    @property
    def restart_obstacle(self) -> str:
        """Why restarting workloads is pointless, or "" unless new pods are known not to be injected."""
        if self.outcome in (DryRunOutcome.UNCHANGED, DryRunOutcome.CALL_FAILED):
            return "its new pods would not be injected either: `habitat-webhook check` says why"
        return ""

    @property
    def webhook_version(self) -> str:
        """The version and commit of the webhook that injected the pod, or "" if none did."""
        return version_text(self.record.version, self.record.commit) if self.record else ""


NOT_RUN = DryRunResult(DryRunOutcome.REJECTED_EARLIER, "")
"""The result to assume when no test pod was created."""


def dry_run_pod() -> dict[str, Any]:
    """Return a pod that is injected in every namespace that allows it, and meets Pod Security `restricted`."""
    resources = {"cpu": "1m", "memory": "1Mi"}
    container = {
        "name": "check",
        "image": "habitat-webhook.invalid/check:never-pulled",
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
        "resources": {"requests": resources, "limits": resources},
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "generateName": "habitat-webhook-check-",
            "annotations": {f"{PREFIX}service": "check", f"{PREFIX}inject": "true"},
        },
        "spec": {
            "containers": [container],
            "automountServiceAccountToken": False,
            "securityContext": {
                "runAsNonRoot": True,
                "runAsUser": SERVICE_USER,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
        },
    }


def create_test_pod(client: Client, namespace: str) -> DryRunResult:
    """Create the test pod as a dry run. Raises ApiError if the API server fails, or rejects the credentials."""
    try:
        pod = client.create(path_to("/api/v1/namespaces", namespace, "pods"), dry_run_pod(), dry_run=True)
    except ApiError as error:
        if error.status in (NO_RESPONSE, 401) or ((error.status == 429 or error.status >= 500) and not error.refused):
            raise
        return DryRunResult(_classify_rejection(error), namespace, message=error.message)
    injection = record.read(annotations_of(pod))
    return DryRunResult(DryRunOutcome.INJECTED if injection else DryRunOutcome.UNCHANGED, namespace, injection, pod=pod)


def _classify_rejection(error: ApiError) -> DryRunOutcome:
    if _CALL_FAILED.search(error.message):
        return DryRunOutcome.CALL_FAILED
    return DryRunOutcome.REFUSED if _DENIED.search(error.message) else DryRunOutcome.REJECTED_EARLIER
