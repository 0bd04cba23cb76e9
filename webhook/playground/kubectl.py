"""The text that `kubectl apply` prints."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from webhook.objects.workloads import KubeObject


def refused(status: Mapping[str, Any]) -> str:
    """Return the message about a refused object."""
    details = status.get("details")
    if not details:
        return f"Error from server ({status['reason']}): {status['message']}"
    causes = [f"{cause['field']}: {cause['message']}" for cause in details["causes"]]
    said = causes[0] if len(causes) == 1 else "".join(f"\n* {cause}" for cause in causes)
    return f'The {details["kind"]} "{details["name"]}" is invalid: {said}'


def created(found: KubeObject) -> str:
    """Return the line about a created object."""
    resource = ".".join(filter(None, (found.kind.lower(), found.group)))
    return f"{resource}/{found.name} created"
