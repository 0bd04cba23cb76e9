"""Limit the size of pods. The time and memory that an injection takes are linear in this size."""

from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence
from webhook.common.text import quote_value
from webhook.inject.annotations.problems import Problem

MAX_ITEMS = 10_000
"""The maximum number of containers, args, variables, ports, mounts, volumes, labels and annotations in total."""

MAX_CONTAINERS = 200
"""The maximum number of containers, because each policy rule checks the image of every one."""

MAX_ANNOTATIONS_BYTES = 256 * 1024
"""The maximum size of all annotations. The API server has the same limit, but checks it after the webhooks."""

_MAX_NAME_LENGTH = 63
_CHARACTERS_PER_ENTRY = 20
"""The cost of a list entry, in characters."""

_CONTAINER_LISTS = ("command", "args", "env", "ports", "volumeMounts")


def approximate_size(pod: Mapping[str, Any]) -> int:
    """Return approximately how many characters an injection reads."""
    annotations = annotations_of(pod)
    containers = containers_of(pod)
    args = (len(arg) for container in containers for name in ("command", "args") for arg in sequence(container, name))
    env = (len(variable.get("value") or "") for container in containers for variable in sequence(container, "env"))
    return (
        sum(map(len, annotations.values()))
        + sum(args)
        + sum(env)
        + _CHARACTERS_PER_ENTRY * _count_list_entries(containers)
    )


def _count_list_entries(containers: list[Any]) -> int:
    count = 0
    for container in containers:
        if isinstance(container, dict):
            for name in _CONTAINER_LISTS:
                if name in container and isinstance(container[name], list):
                    count += len(container[name])
    return count


def count_items(pod: Mapping[str, Any]) -> int:
    """Return the number of items that count toward MAX_ITEMS. The pod may be malformed."""
    return _count_items(pod, annotations_of(pod), containers_of(pod))


def _count_items(pod: Mapping[str, Any], annotations: Mapping[str, Any], containers: list[Any]) -> int:
    labels, volumes = mapping(mapping(pod, "metadata"), "labels"), sequence(mapping(pod, "spec"), "volumes")
    return len(annotations) + len(labels) + len(volumes) + len(containers) + _count_list_entries(containers)


def too_many_containers(pod: Mapping[str, Any]) -> bool:
    """Return whether the pod has more containers than policy rules may check."""
    return len(containers_of(pod)) > MAX_CONTAINERS


def size_problem(pod: Mapping[str, Any]) -> Problem | None:
    """Return a problem if the pod is too large to inject."""
    annotations = annotations_of(pod)
    annotations_size = sum(map(len, annotations)) + sum(map(len, annotations.values()))
    if annotations_size > MAX_ANNOTATIONS_BYTES:
        what = f"names and values have {annotations_size} characters in total"
        return Problem(
            "metadata.annotations",
            what,
            f"Kubernetes allows {MAX_ANNOTATIONS_BYTES} bytes: move long text into a ConfigMap",
        )
    containers = containers_of(pod)
    if len(containers) > MAX_CONTAINERS:
        what = f"the pod has {len(containers)} containers"
        return Problem("spec.containers", what, f"at most {MAX_CONTAINERS} are allowed")
    seen: set[str] = set()
    for container in containers:
        name = container.get("name") or ""
        if name in seen or len(name) > _MAX_NAME_LENGTH:
            what = f"{quote_value(name)} is too long or used twice"
            return Problem("spec.containers", what, f"use unique names of at most {_MAX_NAME_LENGTH} characters")
        seen.add(name)
    if (count := _count_items(pod, annotations, containers)) > MAX_ITEMS:
        lists = "containers, command, args, env, ports, mounts, volumes, labels, annotations"
        what = f"its lists have {count} entries ({lists})"
        return Problem("spec", what, f"at most {MAX_ITEMS} are allowed: move settings into files")
    return None
