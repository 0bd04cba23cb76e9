"""Compare two pods as the kubelet would see them."""

from typing import Any

_NAMED = frozenset({"env", "ports", "volumeMounts", "volumes"})


def alike(left: Any, right: Any) -> bool:
    """Return whether two pods are equal, ignoring the record, the order of named entries, and null or empty fields."""
    return bool(_normalized(left) == _normalized(right))


def _normalized(value: Any) -> Any:
    if isinstance(value, dict):
        members = {key: _normalized(inner) for key, inner in value.items() if key != "habitat.sh/injected"}
        kept = {key: inner for key, inner in members.items() if inner not in (None, [], {})}
        return {key: sorted(inner, key=repr) if key in _NAMED else inner for key, inner in kept.items()}
    return [_normalized(item) for item in value] if isinstance(value, list) else value
