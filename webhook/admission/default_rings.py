"""Watch the Services of the rings `default`, to know the namespaces whose workloads keep sharing that ring.

The webhook reads them itself, so that it decides correctly with a controller of any version, or without one.
"""

from collections.abc import Collection
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.scope import ScopedInformer, collection_paths
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects import implicit_rings
from webhook.common.runtime.log import Log

_SERVICE = Ring("", DEFAULT_RING).service


class DefaultRings:
    """A cache that stays in force while the API server is unreachable. Without `namespaces`, it has all of them."""

    def __init__(self, client: Client, namespaces: Collection[str], log: Log) -> None:
        self._informer = ScopedInformer[frozenset[str]](
            client,
            collection_paths("/api/v1", "services", namespaces),
            _implicit_ring,
            lambda _old, _new: None,
            name="default rings",
            fields=f"metadata.name={_SERVICE}",  # RBAC allows a watch of one name only with this selector
            metadata_only=True,
            log=log,
        )
        self.start, self.wait = self._informer.start, self._informer.wait_synced

    def implicit_in(self, namespace: str) -> frozenset[str] | None:
        """Return the name `default` if that ring is implicit in a namespace, or None if that is not known yet."""
        is_known = not (self._informer.lacks("") or self._informer.lacks(namespace))
        return self._informer.store.get(f"{namespace}/{_SERVICE}", frozenset()) if is_known else None

    def not_ready_reason(self) -> str | None:
        if self._informer.synced:
            return None
        is_forbidden = any(each.is_forbidden for each in self._informer.informers.values())
        advice = "; upgrade the installation, which grants the permission" if is_forbidden else ""
        return f"the Services {_SERVICE} have not been read from the API server yet{advice}"


def _implicit_ring(service: dict[str, Any]) -> frozenset[str]:
    return implicit_rings.names_in([service])
