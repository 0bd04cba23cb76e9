"""Find objects in a manifest that depend on the old operator."""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence

GROUP, KIND = "habitat.sh", "Habitat"

_DROPPED_LABELS = ("habitat", "topology", "operator.habitat.sh/topology")
"""Labels of the operator's pods that converted pods do not have."""
_SELECTOR_FIELDS = ("selector", "matchLabels")
_OBSOLETE_KINDS: Mapping[str, str] = {
    "ServiceGroup": "only the operator's first releases supported it; use a Habitat with its `habitat` as `service`",
    "HabitatPromotion": "the operator never supported it",
}


def advice_for_other_kind(kind: str) -> str:
    """Return what to do with another kind in the operator's API group."""
    return _OBSOLETE_KINDS.get(kind, "the operator does not know this kind")


def lost_selectors(value: Any) -> list[str]:
    """Return warnings about selectors in an object that will not match converted pods."""
    return [
        f"{path} selects by the label {label}, which converted pods do not have: use habitat-name instead"
        for path, labels in _find_selectors(value, "")
        for label in _DROPPED_LABELS
        if label in labels
    ]


def owning_habitat(value: Mapping[str, Any]) -> str:
    """Return the name of the Habitat object that owns an object, or ""."""
    for reference in sequence(mapping(value, "metadata"), "ownerReferences"):
        if isinstance(reference, dict) and reference.get("kind") == KIND:
            return str(reference.get("name"))
    return ""


def _find_selectors(value: Any, path: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _find_selectors(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        for key, child in value.items():
            child_path = f"{path}.{key}".removeprefix(".")
            if key in _SELECTOR_FIELDS and isinstance(child, dict):
                yield child_path, child
            yield from _find_selectors(child, child_path)
