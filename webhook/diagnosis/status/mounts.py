"""Find the Secrets and ConfigMaps that a pod mounts, and that keep it from starting.

The status of such a pod only says ContainerCreating. The kubelet names the cause in a FailedMount Event.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping, sequence, string
from webhook.diagnosis.status.causes import LACKS_KEY, UnreadyReason, missing_reference, reason_from_reference

_KINDS = {"secret": "Secret", "configMap": "ConfigMap"}


class Mount(NamedTuple):
    """An object that a volume of a pod requires."""

    kind: str
    name: str


def required_mounts(pod_spec: Mapping[str, Any]) -> Iterator[Mount]:
    """Yield the Secrets and ConfigMaps of all volumes, including projected ones, unless they are optional."""
    for volume in sequence(pod_spec, "volumes"):
        for source in (volume, *sequence(mapping(volume, "projected"), "sources")):
            for field, kind in _KINDS.items():
                reference = mapping(source, field)
                name = string(reference, "secretName") or string(reference, "name")
                if name and not reference.get("optional"):
                    yield Mount(kind, name)


def reason_from_mounts(
    mounts: Sequence[Mount], exists: Callable[[Mount], bool | None], failures: Iterable[str]
) -> UnreadyReason | None:
    """Return which object or key is missing, or None if none is known to be.

    `exists` returns None if the user may not read the object. `failures` are the messages of the pod's FailedMount
    Events, which remain after the object was created.
    """
    reasons = set(map(reason_from_reference, failures))
    for mount in mounts:
        is_present, reason = exists(mount), missing_reference(mount.kind, mount.name)
        if is_present is False or (is_present is None and reason in reasons):
            return reason
    return LACKS_KEY if LACKS_KEY in reasons else None
