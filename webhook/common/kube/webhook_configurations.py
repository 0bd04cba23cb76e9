"""Watch and patch the webhook configurations whose caBundles are managed, which are those with our label.

The label is the owner's consent. It is part of every request, so configurations without it are never read or written.
"""

import base64
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from certs.stores import from_base64
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log

LABEL, MANAGED = "habitat.sh/ca-bundle", "managed"
SELECTOR = f"{LABEL}={MANAGED}"
KINDS = {
    "MutatingWebhookConfiguration": "mutatingwebhookconfigurations",
    "ValidatingWebhookConfiguration": "validatingwebhookconfigurations",
}
FIELD_MANAGER = "habitat-webhook-ca-bundle"
_API_VERSION = "admissionregistration.k8s.io/v1"
_TIMEOUT_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class WebhookEntry:
    """One webhook in a configuration. `bundle` is its caBundle, or b"" if that is missing or invalid."""

    name: str
    bundle: bytes


@dataclass(frozen=True, slots=True)
class Configuration:
    """The fields of a mutating or validating webhook configuration that the controller needs."""

    kind: str
    name: str
    uid: str
    version: str
    entries: tuple[WebhookEntry, ...]

    @property
    def reference(self) -> dict[str, str]:
        """The object reference for Events."""
        return {"apiVersion": _API_VERSION, "kind": self.kind, "name": self.name, "uid": self.uid}


def _collection_path(kind: str) -> str:
    return f"/apis/{_API_VERSION}/{KINDS[kind]}"


def _parse_configuration(kind: str, raw: Mapping[str, Any]) -> Configuration:
    metadata = raw["metadata"]
    entries = tuple(
        WebhookEntry(webhook["name"], from_base64(webhook["clientConfig"].get("caBundle") or ""))
        for webhook in raw.get("webhooks") or ()
    )
    return Configuration(kind, metadata["name"], metadata["uid"], metadata["resourceVersion"], entries)


def list_configurations(client: Client) -> list[Configuration]:
    """List all configurations with our label. Raises ApiError."""
    return [
        _parse_configuration(kind, raw)
        for kind in KINDS
        for page, _ in client.list(_collection_path(kind), labels=SELECTOR)
        for raw in page
    ]


class WebhookConfigurations:
    """Watches all configurations with our label, and calls `on_change` on an informer's thread."""

    def __init__(self, client: Client, on_change: Callable[[], None], *, resync: float, log: Log) -> None:
        self._client = client
        self.informers: list[Informer[Configuration]] = [
            Informer(
                client,
                _collection_path(kind),
                partial(_parse_configuration, kind),
                lambda _old, _new: on_change(),
                name=resource,
                labels=SELECTOR,
                resync=resync,
                log=log,
            )
            for kind, resource in KINDS.items()
        ]

    def cached(self) -> list[Configuration]:
        """Return the configurations from the informers' caches, which may be stale."""
        return [configuration for informer in self.informers for configuration in informer.store.values()]

    def fetch(self) -> list[Configuration]:
        """List the configurations from the API server. Raises ApiError."""
        return list_configurations(self._client)

    def repair(self, configuration: Configuration, bundles: Mapping[int, bytes]) -> Configuration:
        """Set the caBundles of some webhooks, by index. Raises ApiError, with 409 if `configuration` is stale."""
        patch = [{"op": "replace", "path": "/metadata/resourceVersion", "value": configuration.version}]
        for index, bundle in bundles.items():
            value = base64.b64encode(bundle).decode()
            patch.append({"op": "add", "path": f"/webhooks/{index}/clientConfig/caBundle", "value": value})
        path = f"{_collection_path(configuration.kind)}/{configuration.name}"
        return _parse_configuration(
            configuration.kind, self._client.patch(path, patch, manager=FIELD_MANAGER, seconds=_TIMEOUT_SECONDS)
        )
