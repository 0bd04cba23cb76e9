"""Members of a ring, by number."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime

from webhook.annotations.rings import Ring
from webhook.controller.rings.pods import Member, Owner

NOW = 1_800_000_000.0
RING, SHARED = Ring("shop", "default"), Ring("infra", "shared")
_PLAIN = Member(
    namespace="shop",
    name="web",
    uid="",
    ring=RING,
    label="default",
    managed=True,
    injected=True,
    service="web.default",
    leader=False,
    address="",
    created=0.0,
    gone=False,
    running_since=NOW - 3600,
    started=True,
    ready=True,
    node="n1",
    peers=None,
    since=0.0,
    generation=None,
    config_map="",
    config_secret="",
    key_secret="",
    keyed=False,
    owner=Owner("apps/v1", "ReplicaSet", "web-1", "u-web"),
)


def member(number: int, **fields: object) -> Member:
    """The pod of a number, the older the smaller: pod 3 is web-3 with 10.0.0.3."""
    said = {
        "name": f"web-{number}",
        "uid": f"u{number:05}",
        "address": f"10.0.{number >> 8}.{number & 255}",
        "created": NOW - 7200 + number,
    }
    return replace(_PLAIN, **(said | fields))  # type: ignore[arg-type]


def key_user(namespace: str = "infra", ring: Ring = SHARED, **fields: object) -> Member:
    """A pod that uses the ring's managed key, and has just started: the age of a master key is real time."""
    said = {"namespace": namespace, "ring": ring, "key_secret": ring.key_secret_in(namespace), "keyed": True}
    usual = {"uid": f"{namespace} {ring} {fields}", "managed": False, "running_since": datetime.now(UTC).timestamp()}
    return member(1, **(said | usual | fields))
