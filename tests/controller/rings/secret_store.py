"""An API server for Secrets as the ring controller sees it, and what keeps keys there."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import Any, cast

from tests.controller.rings import members
from webhook.annotations.rings import Ring
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.keys import Keys
from webhook.controller.rings.reconcile.master import Master
from webhook.kube.client import Client
from webhook.kube.errors import ApiError

MASTER = "habitat-webhook/habitat-webhook-ring-keys"


@dataclass(slots=True)
class Secrets:
    """held: "namespace/name" -> the Secret. asked: each call, in order."""

    held: dict[str, dict[str, Any]] = field(default_factory=dict)
    asked: list[str] = field(default_factory=list)

    def get(self, path: str, **_options: Any) -> dict[str, Any]:
        place = f"{path.split('/')[4]}/{path.split('/')[6]}"
        self.asked.append(f"get {place}")
        if place not in self.held:
            raise ApiError(404, "NotFound", f"{place} not found")
        return self.held[place]

    def create(self, path: str, body: dict[str, Any], *, dry_run: bool = False, **_options: Any) -> dict[str, Any]:
        place = f"{path.split('/')[4]}/{body['metadata']['name']}"
        self.asked.append(f"{'probe' if dry_run else 'create'} {place}")
        if place in self.held:
            raise ApiError(409, "AlreadyExists", f"{place} already exists")
        if not dry_run:
            self.held[place] = body
        return body


def keeper(
    server: object, *, check: float = 0.0, said: list[tuple[str, str]] | None = None, adopted: Collection[str] = ()
) -> tuple[Keys, ControllerMetrics]:
    """Return what keeps ring keys there, looking each time by default. said: reason and note of each warning."""
    metrics, client = ControllerMetrics(), cast("Client", server)
    master = Master(client, *MASTER.split("/"), check=check, allowed=lambda: True)
    heard = [] if said is None else said

    def tell(_ring: Any, _members: Any, kind: str, reason: str, note: str) -> None:
        if kind == "Warning":
            heard.append((reason, note))

    keys = Keys(client, master, check=check, allowed=lambda: True, metrics=metrics, tell=tell, adopted=adopted)
    return keys, metrics


def user(ring: Ring, namespace: str = "", **fields: Any) -> Member:
    """Return a pod that takes the ring's managed key."""
    namespace = namespace or ring.namespace
    said = {"namespace": namespace, "ring": ring, "key_secret": ring.key_secret_in(namespace), "keyed": True}
    return replace(members.member(1), **(said | fields))
