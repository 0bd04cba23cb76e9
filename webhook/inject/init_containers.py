"""Build and add the injected init containers. They use the application's image, which the node needs anyway."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from webhook.common.objects.raw import sequence
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.filesystem import is_within
from webhook.inject.patch import Patch, covers
from webhook.inject.target import Target

INHERITED_FIELDS = ("imagePullPolicy", "resources")
"""Fields that an init container copies from the target container."""

USER_FIELDS = ("runAsUser", "runAsGroup")
SECURITY_FIELDS = (
    "allowPrivilegeEscalation",
    "capabilities",
    "readOnlyRootFilesystem",
    "runAsNonRoot",
    "seccompProfile",
    *USER_FIELDS,
)
"""The fields of an init container's securityContext that the webhook decides."""

Fields = Mapping[str, Any]


def build(name: str, target: Fields, command: list[str], security: Fields, mounts: Sequence[Fields]) -> dict[str, Any]:
    """Return an init container. Each of its mounts must be at a path that begins with /habitat-."""
    container = {
        "name": name,
        "image": target.get("image", ""),
        "command": command,
        "securityContext": security,
        "volumeMounts": mounts,
    }
    # Resources that differ from the target's could change the pod's QoS class, or violate a LimitRange.
    return container | {field: target[field] for field in INHERITED_FIELDS if target.get(field)}


def can_run(shell: str, own_mounts: Iterable[str]) -> bool:
    """Return whether an init container has the target's shell and packages. It lacks the user's volumes."""
    return bool(shell) and not any(is_within(path, folder) for folder in own_mounts for path in (shell, "/hab/pkgs"))


def is_injected_mount(mount: Fields) -> bool:
    """Return whether a mount of such a container is ours, and was not added by another webhook."""
    return str(mount["mountPath"]).startswith("/habitat-")


def write(
    patch: Patch,
    pod_spec: Fields,
    target: Target,
    containers: Sequence[Fields],
    collector: ProblemCollector,
    *,
    first: Fields | None,
) -> None:
    """Add the containers that the pod does not have yet, and report those whose name is taken.

    `first` runs before the user's init containers, too.
    """
    existing = {container.get("name"): container for container in sequence(pod_spec, "initContainers")}
    missing = []
    for container in filter(None, (first, *containers)):
        name = container["name"]
        if name not in existing:
            missing.append(container)
        elif not covers(existing[name], container):
            allowed = "rename it: the webhook needs the name"
            collector.add_problem("spec.initContainers", f"a container is already named {name}", allowed)
    leading = missing.pop(0) if existing and missing and missing[0] is first else None
    if target.native_sidecar:  # The files must exist before the sidecar starts.
        for container in reversed(missing):
            patch.insert(target.path, container)
    else:
        patch.append(pod_spec, "/spec", "initContainers", missing)
    if leading:
        patch.insert("/spec/initContainers/0", leading)
