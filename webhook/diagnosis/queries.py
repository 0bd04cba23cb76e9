"""Read collections, namespaces and the current time from a cluster. Failed requests raise ApiError."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.paths import path_to
from webhook.inject.decide import INJECTION_LABEL


def list_objects(
    client: Client, path: str, labels: str = "", *, fields: str = "", metadata_only: bool = False
) -> Iterator[dict[str, Any]]:
    """Yield the objects of a collection, with one page in memory at a time."""
    for page, _ in client.list(path, labels=labels, fields=fields, metadata_only=metadata_only):
        yield from page


def read_namespace(client: Client, name: str) -> dict[str, Any]:
    """Return the metadata of a namespace."""
    return client.get(path_to("/api/v1/namespaces", name), metadata_only=True)


def labeled_namespaces(client: Client) -> list[str]:
    """Return the namespaces that are enabled for injection, except for those that are being deleted."""
    labels, fields = f"{INJECTION_LABEL}=enabled", "status.phase=Active"
    listed = list_objects(client, "/api/v1/namespaces", labels, fields=fields, metadata_only=True)
    return [raw["metadata"]["name"] for raw in listed]


def collection_path(root: str, resource: str, namespace: str) -> str:
    """Return the path of a collection below `root`, such as "/api/v1". An empty namespace means all namespaces."""
    return path_to(f"{root}/namespaces", namespace, resource) if namespace else f"{root}/{resource}"


def server_time(client: Client) -> datetime:
    """Return the API server's time if it is known, because the local clock may be wrong."""
    return client.clock() or datetime.now(UTC)
