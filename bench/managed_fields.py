"""Build metadata.managedFields as the API server does: a tree of the fields that a manager owns (KEP-555)."""

import json
from typing import Any

_LIST_MAP_KEYS = {
    "containers": ("name",),
    "initContainers": ("name",),
    "env": ("name",),
    "volumes": ("name",),
    "volumeMounts": ("mountPath",),
    "ports": ("containerPort", "protocol"),
    "ownerReferences": ("uid",),
}
"""The lists of a pod that are merged by key (x-kubernetes-list-map-keys). Any other list is a single field."""

_ALWAYS_PRESENT = {"metadata", "spec", "containers"}
"""Fields that are never absent. No manager owns their presence, so they have no "." entry."""

_ATOMIC = {"secretKeyRef", "configMapKeyRef", "fieldRef", "ownerReferences"}
"""Fields that are owned as a whole (x-kubernetes-map-type: atomic)."""

_UNTRACKED = {"apiVersion", "kind", "name", "namespace", "managedFields"}


def managed_fields(pod: dict[str, Any], manager: str, timestamp: str) -> list[dict[str, Any]]:
    """Return the entry for a pod that `manager` has created with all of its fields. `timestamp` is in RFC 3339."""
    metadata = {name: value for name, value in pod["metadata"].items() if name not in _UNTRACKED}
    fields = _members({"metadata": metadata, "spec": pod["spec"]})
    return [
        {
            "manager": manager,
            "operation": "Update",
            "apiVersion": "v1",
            "time": timestamp,
            "fieldsType": "FieldsV1",
            "fieldsV1": fields,
        }
    ]


def _members(value: dict[str, Any]) -> dict[str, Any]:
    return {f"f:{name}": _field(name, value[name]) for name in sorted(value)}


def _field(name: str, value: Any) -> dict[str, Any]:
    if isinstance(value, dict) and value and name not in _ATOMIC:
        return _presence_marker(name) | _members(value)
    if isinstance(value, list) and name in _LIST_MAP_KEYS:
        items = {f"k:{_key(item, _LIST_MAP_KEYS[name])}": item for item in value}
        atomic = name in _ATOMIC
        return _presence_marker(name) | {k: {} if atomic else {".": {}} | _members(items[k]) for k in sorted(items)}
    return {}


def _presence_marker(name: str) -> dict[str, Any]:
    return {} if name in _ALWAYS_PRESENT else {".": {}}


def _key(item: dict[str, Any], names: tuple[str, ...]) -> str:
    return json.dumps({name: item[name] for name in names}, separators=(",", ":"))
