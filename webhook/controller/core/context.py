"""Provide what the parts of the reconciler share, and the checks that all their writes go through."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.model import FindingKind
from webhook.common.findings.writes import Write
from webhook.common.kube.client import ApiError, Client
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.events import Recorder
from webhook.common.runtime.log import Log
from webhook.controller.core.index import PodIndex
from webhook.controller.core.metrics import CoreMetrics, Kind, Result
from webhook.controller.core.settings import CoreSettings
from webhook.controller.refusals import Reference, Refusals
from webhook.rings.core.pods import RingPod


@dataclass(frozen=True, slots=True)
class RingContext:
    """The dependencies of the reconciler."""

    client: Client
    settings: CoreSettings
    namespace: str
    """The controller's own namespace."""
    index: PodIndex
    allowed: Callable[[], bool]
    """This returns whether the process may write now."""
    metrics: CoreMetrics
    events: Recorder
    refusals: Refusals
    log: Log

    def check_leading(self) -> None:
        if not self.allowed():
            raise NotLeadingError

    def write[T](self, kind: Kind, call: Callable[[], T], result_of: Callable[[ApiError], Result]) -> T:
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

    def report_patch(self, pod: RingPod, kind: Kind, error: ApiError | None) -> None:
        """Report on the owner of a pod that the cluster refuses a change of it, or no longer does."""
        ring, subject = self.index.ring_of(pod), f"{kind} of {pod.uid}"
        if error is None or error.not_found:
            self.refusals.end(ring, Write.POD, subject)
        elif error.refused:
            note = (
                f"The API server refuses the controller's update of pod {pod.name} ({kind}). Make the pod pass this "
                f"check, or exempt the controller from it: {error.message}"
            )
            self.refusals.report(ring, Write.POD, subject, owners_of([pod]), note)

    def event_on_owners(self, pods: Iterable[RingPod], reason: FindingKind, note: str) -> None:
        for owner in owners_of(pods):
            self.events.event(owner, reason, note)


def owners_of(pods: Iterable[RingPod]) -> list[Reference]:
    """Return a reference to each owner of these pods, in a stable order."""
    owners = {(pod.namespace, pod.owner) for pod in pods}
    ordered = sorted(owners, key=lambda pair: (pair[0], pair[1].kind, pair[1].name))
    return [owner.reference(namespace) for namespace, owner in ordered]


def patch_result(error: ApiError) -> Result:
    """Return how a failed patch of a pod is counted. A refusal is an error, whatever its status."""
    return "gone" if error.not_found else "conflict" if error.conflict else "error"
