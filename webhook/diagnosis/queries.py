"""Read collections, namespaces and the current time from a cluster. Failed requests raise ApiError."""

import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from http import HTTPStatus
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects import implicit_rings
from webhook.inject.decide import INJECTION_LABEL

_MAX_FAILING_SECONDS = 15.0
"""One more request can take 30 seconds, so a command ends within a minute of the first failure."""


class FailureLimit:
    """Gives up on an API server once failed reads have taken too long, instead of waiting for each further one."""

    def __init__(self) -> None:
        self._seconds = 0.0
        self.error: ApiError | None = None
        """The error of every further read, once the limit is reached."""

    def call[T](self, read: Callable[[], T]) -> T:
        if self.error:
            raise self.error
        began = time.monotonic()
        try:
            return read()
        except ApiError as error:
            if error.status != HTTPStatus.FORBIDDEN:
                self._seconds += time.monotonic() - began
                self.error = error if self._seconds >= _MAX_FAILING_SECONDS else None
            raise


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


def read_implicit_rings(client: Client, namespace: str) -> frozenset[str]:
    """Return the name `default` if the workloads of a namespace share that ring, as far as the user may see that."""
    path = path_to("/api/v1/namespaces", namespace, "services", Ring(namespace, DEFAULT_RING).service)
    service = none_on_status(lambda: client.get(path, metadata_only=True), 403, 404)
    return implicit_rings.names_in([service] if service else [])
