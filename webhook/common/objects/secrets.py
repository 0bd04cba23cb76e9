"""Find the Secrets that a pod uses."""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence, string


def secret_names(pod: Mapping[str, Any]) -> set[str]:
    """Return the Secrets that any container of a pod reads as variables or files, including optional ones."""
    references = _references(mapping(pod, "spec"))
    return {string(reference, "secretName") or string(reference, "name") for reference in references} - {""}


def _references(spec: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    for kind in ("containers", "initContainers", "ephemeralContainers"):
        for container in sequence(spec, kind):
            yield from (mapping(mapping(entry, "valueFrom"), "secretKeyRef") for entry in sequence(container, "env"))
            yield from (mapping(source, "secretRef") for source in sequence(container, "envFrom"))
    for volume in sequence(spec, "volumes"):
        yield from (
            mapping(source, "secret") for source in (volume, *sequence(mapping(volume, "projected"), "sources"))
        )
