"""Write Events about warnings that no user would see otherwise.

The API server returns warnings about a pod to the client that creates it, which is usually a controller. So the webhook
also writes them as Events on the pod's owner, where `kubectl describe` shows them. A refused pod needs no Event,
because its controller writes a FailedCreate.
"""

import re
from collections.abc import Mapping
from typing import Protocol

from webhook.admission.decision import Decision
from webhook.admission.request import ReviewRequest
from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import FindingKind
from webhook.common.names.keys import DEFAULT_PREFIX, PREFIX, WRITTEN
from webhook.common.objects.raw import controller_of
from webhook.inject.annotations.options import REGISTRY, WORKLOAD_OPTIONS
from webhook.inject.annotations.supervisor_env import STRICT_ENV
from webhook.inject.reasons import Reason

_UNTRUSTED_TEXT = re.compile(r'"[^"]*"?|\[(?!\d+])[^]]*]?|[\w.-]*[/_][\w./-]*\w', re.ASCII)
"""Matches the parts of a warning that may come from the pod: quoted text, containers, annotations, variables and paths.

Anyone who can reach the port can send a review about any namespace, so an Event must not contain their text. Warnings
may be truncated, so a closing quote may be missing.
"""

_TRUSTED_NAMES = frozenset(
    {
        *WRITTEN,
        *WORKLOAD_OPTIONS,
        *(prefix + option.name for option in REGISTRY for prefix in (PREFIX, DEFAULT_PREFIX)),
        *STRICT_ENV,
        *(name for option in REGISTRY for name in option.variables),
        *("POD_IP", "/hab", "/hab/pkgs", "/hab/sup"),
    }
)
"""Names that the webhook itself uses, which are safe in Events."""

_OBJECT_NAME = re.compile(r"[A-Za-z0-9][\w.-]{0,252}", re.ASCII)
"""A valid name of an object. The API server accepts no others."""


class EventSink(Protocol):
    """Writes Events, like `webhook.common.kube.events.Recorder`. A protocol avoids importing the API client."""

    def event(self, regarding: Mapping[str, str], kind: FindingKind, note: str) -> None: ...


class OwnerEvents:
    """Writes Events about reviews on the owners of pods."""

    def __init__(self, sink: EventSink) -> None:
        self._sink = sink

    def record(self, request: ReviewRequest, decision: Decision) -> None:
        """Write at most one Event. This never blocks and never raises.

        There is no Event for a dry run, which must have no side effects, or for a refused pod, which already gets one.
        Users who create a pod directly see the warnings themselves.
        """
        if request.dry_run or not decision.warnings or decision.decision == "deny":
            return
        owner = _owner_reference(request)
        if not owner or not (decision.container == "" or _OBJECT_NAME.fullmatch(decision.container)):
            return
        note = "; ".join(map(_redact, decision.warnings))
        kind = EventReason.INJECTION_WARNING
        if decision.reason == Reason.HAND_WRITTEN_SUPERVISOR.code:
            kind = EventReason.HAND_WRITTEN_SUPERVISOR
            note = f"{kind.meaning} {note}"
        self._sink.event(owner, kind, note)


def _redact(warning: str) -> str:
    """Return a warning without text that may come from the pod."""
    return _UNTRUSTED_TEXT.sub(lambda match: match[0] if match[0] in _TRUSTED_NAMES else '"…"', warning)


def _owner_reference(request: ReviewRequest) -> dict[str, str]:
    """Return a reference to the controller that owns the pod, or {}."""
    reference = controller_of(request.pod)
    fields = {name: str(reference.get(name) or "") for name in ("apiVersion", "kind", "name", "uid")}
    group, _, version = fields["apiVersion"].rpartition("/")
    names = (request.namespace, group or "core", version, fields["kind"], fields["name"], fields["uid"])
    return {"namespace": request.namespace, **fields} if all(map(_OBJECT_NAME.fullmatch, names)) else {}
