"""Read the ConfigMaps and Secrets that pods use. Each version is read once, and each new problem gets an Event."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from webhook.common.kube.errors import none_on_status
from webhook.common.names.rings import Ring
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, sources
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting import service_state
from webhook.rings.reporting.config_findings import as_supervisors_read, source_findings


def object_version(raw: dict[str, Any]) -> ObjectVersion:
    metadata = raw["metadata"]
    return ObjectVersion(metadata["namespace"], metadata["name"], metadata["resourceVersion"])


@dataclass(frozen=True, slots=True)
class ObjectVersion:
    """The name and the resourceVersion of an object, without its content."""

    namespace: str
    name: str
    version: str


class SourceReader:
    """Reads each version of a source once.

    `watched` has the cached objects by kind and "namespace/name". It has only the kinds that are watched.
    """

    def __init__(self, services: ServiceReconciler, watched: Mapping[str, Mapping[str, ObjectVersion]]) -> None:
        self.services, self.watched = services, watched
        self._versions: dict[Source, tuple[str, SourceVersion]] = {}  # The text is a resourceVersion.
        self._reported: dict[Ring, set[str]] = {}  # These are the messages of findings.

    def forget(self, source: Source) -> None:
        self._versions.pop(source, None)

    def read(self, ring: Ring, pods: Sequence[RingPod]) -> Versions:
        """Return the sources of these pods that the controller may read, and write an Event about each new problem."""
        needed = sorted({source for pod in pods for source in sources(pod) if source.kind in self.watched})
        reported = self._reported.get(ring, set())
        if not needed and not reported:
            return {}
        state = service_state.from_text(self.services.annotation(ring, service.SERVICE_STATE))
        versions = as_supervisors_read({source: self._read(source) for source in needed}, pods, state)
        findings = source_findings(pods, versions)
        for finding in findings:
            if finding.message not in reported:
                names = set(finding.pods)
                users = [pod for pod in pods if full_name(pod) in names]
                self.services.event(ring, users, finding.kind, f"{finding.message}. {finding.advice}")
        if findings:
            self._reported[ring] = {finding.message for finding in findings}
        else:
            self._reported.pop(ring, None)
        return versions

    def _read(self, source: Source) -> SourceVersion | None:
        current = self.watched[source.kind].get(f"{source.namespace}/{source.name}")
        if current is None:
            return None
        cached = self._versions.get(source)
        if cached and cached[0] == current.version:
            return cached[1]
        path = f"/api/v1/namespaces/{source.namespace}/{source.kind.lower()}s/{source.name}"
        raw = none_on_status(lambda: self.services.context.client.get(path), 404)
        if raw is None:
            return None
        version = SourceVersion.read(source.kind, raw)
        self._versions[source] = raw["metadata"]["resourceVersion"], version
        return version
