"""Read the ConfigMaps and Secrets that configure pods, and report those with invalid TOML."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from webhook.annotations.ring_names import Ring
from webhook.controller.rings.reconcile.services import ServiceReconciler
from webhook.kube.errors import none_on_status
from webhook.rings.config_sources import Source, SourceVersion, Versions, config_source, invalid_sources, sources
from webhook.rings.pods import RingPod, full_name


@dataclass(frozen=True, slots=True)
class ObjectVersion:
    """The name and the resourceVersion of an object, without its content."""

    namespace: str
    name: str
    version: str


class SourceReader:
    """Reads each version of a source once.

    `watched` has the cached objects by kind and "namespace/name". It lacks the kind "Secret" unless Secrets are
    watched.
    """

    def __init__(self, services: ServiceReconciler, watched: Mapping[str, Mapping[str, ObjectVersion]]) -> None:
        self.services, self.watched = services, watched
        self._versions: dict[Source, tuple[str, SourceVersion]] = {}  # The text is a resourceVersion.
        self._reported: dict[Source, str] = {}  # The text is a generation.

    def forget(self, source: Source) -> None:
        self._versions.pop(source, None)
        self._reported.pop(source, None)

    def read(self, ring: Ring, pods: Sequence[RingPod]) -> Versions:
        """Return the sources of these pods that the controller may read, and write an Event about an invalid one."""
        needed = {source for pod in pods if pod.config.by_rollout for source in sources(pod)}
        needed.update(filter(None, map(config_source, pods)))
        versions = {source: version for source in sorted(needed) if (version := self._read(source))}
        for source, finding in invalid_sources(pods, versions).items():
            if self._reported.get(source) != versions[source].generation:
                self._reported[source], names = versions[source].generation, set(finding.pods)
                users = [pod for pod in pods if full_name(pod) in names]
                note = f"{finding.message}. {finding.kind.meaning} {finding.advice}"
                self.services.event(ring, users, finding.kind, note)
        return versions

    def _read(self, source: Source) -> SourceVersion | None:
        current = self.watched.get(source.kind, {}).get(f"{source.namespace}/{source.name}")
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
        if not version.toml_error:
            self._reported.pop(source, None)
        return version
