"""The master key of an installation. The key of each ring is derived from it, so a lost one can be made again.

No message quotes any part of a key.
"""

from __future__ import annotations

import base64
import binascii
import re
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from webhook.annotations.rings import Ring
from webhook.controller.rings.keys import KEY_BYTES, RingKey
from webhook.controller.rings.service import MANAGED_BY, Object

_KEY, _TIME = "master", "made"
_TIME_FORMAT = "%Y%m%d%H%M%S"


@dataclass(frozen=True, slots=True)
class MasterKey:
    """made: 14 digits, the time in UTC. material: 32 random bytes, which repr and str do not show."""

    made: str
    material: bytes = field(repr=False)

    @property
    def since(self) -> float:
        """Return when it was made, in seconds since the epoch."""
        return datetime.strptime(self.made, _TIME_FORMAT).replace(tzinfo=UTC).timestamp()

    def key_of(self, ring: Ring) -> RingKey:
        """Derive the ring's key by HKDF-SHA256 (RFC 5869): always the same one, which says nothing about others."""
        derived = HKDF(SHA256(), KEY_BYTES, salt=None, info=str(ring).encode()).derive(self.material)
        return RingKey(f"{ring}-{self.made}", derived)


def new() -> MasterKey:
    return MasterKey(datetime.now(UTC).strftime(_TIME_FORMAT), secrets.token_bytes(KEY_BYTES))


def secret(namespace: str, name: str, key: MasterKey) -> Object:
    """Return the Secret to create. It is immutable: another master key would change the key of every ring."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": namespace, "labels": dict([MANAGED_BY])},
        "type": "Opaque",
        "immutable": True,
        "data": {_KEY: base64.b64encode(key.material).decode(), _TIME: base64.b64encode(key.made.encode()).decode()},
    }


def read(found: Mapping[str, Any]) -> MasterKey:
    """Return the master key in a Secret. Raises ValueError, which quotes nothing of it."""
    data = found.get("data") or {}
    try:
        material = base64.b64decode(data.get(_KEY) or "", validate=True)
        made = base64.b64decode(data.get(_TIME) or "", validate=True).decode("ascii", "replace")
    except binascii.Error:
        material, made = b"", ""
    if len(material) != KEY_BYTES or not re.fullmatch("[0-9]{14}", made):
        raise ValueError(
            f"it needs the keys {_KEY} ({KEY_BYTES} bytes) and {_TIME} (14 digits); restore it from a backup, or "
            "delete it to have another one made"
        )
    return MasterKey(made, material)
