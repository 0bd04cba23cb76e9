"""Provide what the parts of the reconciler share, and the checks that all their writes go through."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypeVar

from webhook.controller.rings.index import PodIndex
from webhook.controller.rings.metrics import ControllerMetrics, Kind, Result
from webhook.controller.settings import ControllerSettings
from webhook.findings.event_reasons import EventReason
from webhook.findings.model import FindingKind
from webhook.kube.client import ApiError, Client
from webhook.kube.election import NotLeadingError
from webhook.kube.events import Recorder
from webhook.rings.pods import RingPod
from webhook.runtime.log import Log

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class RingContext:
    """The dependencies of the reconciler."""

    client: Client
    settings: ControllerSettings
    namespace: str
    """The controller's own namespace."""
    index: PodIndex
    allowed: Callable[[], bool]
    """This returns whether the process may write now."""
    metrics: ControllerMetrics
    events: Recorder
    log: Log

    def check_leading(self) -> None:
        if not self.allowed():
            raise NotLeadingError

    def write(self, kind: Kind, call: Callable[[], T], result_of: Callable[[ApiError], Result]) -> T:
        """Call a write if this process leads, and count its result. Raise ApiError or NotLeadingError."""
        self.check_leading()
        try:
            response = call()
        except ApiError as error:
            self.metrics.writes[kind, result_of(error)].inc()
            raise
        self.metrics.writes[kind, "ok"].inc()
        return response

    def patch_pod(self, kind: Kind, path: str, operations: list[dict[str, Any]], manager: str) -> dict[str, Any]:
        """Apply a JSON Patch to a pod, and return the pod. Raise ApiError or NotLeadingError."""
        return self.write(kind, lambda: self.client.patch(path, operations, manager=manager), patch_result)

    def report_denial(self, pod: RingPod, kind: Kind, error: ApiError) -> None:
        """Write an Event on the owner of a pod if a policy of the cluster has refused a change of it."""
        if error.denied and "NamespaceTerminating" not in error.causes:
            note = (
                f"The API server refuses the controller's update of pod {pod.name} ({kind}). Make the pod pass this "
                f"check, or exempt the controller from it: {error.message}"
            )
            self.event_on_owners([pod], EventReason.POD_UPDATE_DENIED, note)

    def event_on_owners(self, pods: Iterable[RingPod], reason: FindingKind, note: str) -> None:
        owners = {(pod.namespace, pod.owner) for pod in pods}
        for namespace, owner in sorted(owners, key=lambda pair: (pair[0], pair[1].kind, pair[1].name)):
            self.events.event(owner.reference(namespace), reason, note)


def patch_result(error: ApiError) -> Result:
    """Return how a failed patch of a pod is counted. A refusal is an error, whatever its status."""
    return "gone" if error.not_found else "conflict" if error.conflict else "error"
