"""Read fields of objects that may be malformed."""

from collections.abc import Mapping
from typing import Any


def mapping(parent: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    """Return parent[key] if it is an object, or else an empty one."""
    value = parent.get(key)
    return value if isinstance(value, dict) else {}


def sequence(parent: Mapping[str, Any], key: str) -> list[Any]:
    """Return parent[key] if it is a list, or else an empty one."""
    value = parent.get(key)
    return value if isinstance(value, list) else []


def objects(parent: Mapping[str, Any], key: str) -> list[Mapping[str, Any]]:
    """Return the objects in the list parent[key]."""
    return [item for item in sequence(parent, key) if isinstance(item, dict)]


def string(parent: Mapping[str, Any], key: str) -> str:
    """Return parent[key] if it is a string, or else an empty one."""
    value = parent.get(key)
    return value if isinstance(value, str) else ""


def annotations_of(value: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the annotations of an object."""
    return mapping(mapping(value, "metadata"), "annotations")


def is_annotated_by_webhook(pod: Mapping[str, Any], key: str) -> bool:
    """Return whether no client has written an annotation.

    The API server records a request's fields before it calls any webhook, and never adds theirs (kubernetes/apiserver,
    pkg/endpoints/handlers/create.go).
    """
    managers = objects(mapping(pod, "metadata"), "managedFields")
    written = [mapping(mapping(mapping(entry, "fieldsV1"), "f:metadata"), "f:annotations") for entry in managers]
    return any(written) and not any(f"f:{key}" in keys for keys in written)


def controller_of(value: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the reference to the controller that owns an object, or {}."""
    for reference in sequence(mapping(value, "metadata"), "ownerReferences"):
        if isinstance(reference, dict) and reference.get("controller"):
            return reference
    return {}


def containers_of(pod: Mapping[str, Any]) -> list[Any]:
    """Return the containers, and then the init containers."""
    spec = mapping(pod, "spec")
    return sequence(spec, "containers") + sequence(spec, "initContainers")


def running_containers(spec: Mapping[str, Any]) -> list[Any]:
    """Return the containers that run as long as the pod: the ordinary ones, and then the native sidecars."""
    sidecars = [
        container
        for container in sequence(spec, "initContainers")
        if isinstance(container, dict) and container.get("restartPolicy") == "Always"
    ]
    return [container for container in sequence(spec, "containers") if isinstance(container, dict)] + sidecars
