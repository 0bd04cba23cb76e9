"""Read collections and namespaces from a cluster. Everything raises ApiError."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from webhook.kube.client import Client
from webhook.kube.paths import path_to


def items(client: Client, path: str, labels: str = "", *, metadata_only: bool = False) -> Iterator[dict[str, Any]]:
    """Yield the objects of a collection, with one page in memory at a time."""
    for page, _ in client.list(path, labels=labels, metadata_only=metadata_only):
        yield from page


def read_namespace(client: Client, name: str) -> dict[str, Any]:
    return client.get(path_to("/api/v1/namespaces", name), metadata_only=True)
