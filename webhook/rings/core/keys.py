"""The managed key of a ring (`habitat.sh/ring-key: managed`): its text, and its Secret.

The text is a file of Habitat's key cache (testbed/supervisor.md#ring-keys): `SYM-SEC-1`, the key's name with its
revision, an empty line, and 32 bytes in base64. A pod gets it as HAB_RING_KEY. All pods of a ring need the same key:
members with different keys never join, and nothing shows it from outside.

The key is named after its ring as other namespaces write it, such as `shared.infra`. So the revision in events and
annotations tells which ring it belongs to, and a key cache never mixes up two rings. Names of rings have no dot, and a
revision ends in exactly 14 digits, so the name and the revision can always be separated.

Each key is derived from the installation's master key, so a lost one can be derived again. No message quotes a key.
"""

import base64
import re
import secrets
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.rings import Ring
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.env import RING_KEY
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import KEY_REVISION, MANAGED_BY, Object, managed_labels

VERSION = "SYM-SEC-1"
KEY_BYTES = 32
DATA_KEY = RING_KEY[1]
_MASTER_DATA_KEY, _CREATED_DATA_KEY = "master", "made"
_TIME_FORMAT = "%Y%m%d%H%M%S"


@dataclass(frozen=True, slots=True)
class RingKey:
    """A ring key of 32 bytes. `repr` and `str` show only its revision, such as "shared.infra-20260301120000"."""

    revision: str
    material: bytes = field(repr=False)

    @property
    def text(self) -> str:
        """The value of HAB_RING_KEY.

        It has no final line break, because the Supervisor strips the fourth line (testbed/supervisor.md#ring-keys).
        """
        return "\n".join((VERSION, self.revision, "", base64.b64encode(self.material).decode()))


@dataclass(frozen=True, slots=True)
class MasterKey:
    """The 32 random bytes from which all ring keys are derived. `repr` and `str` do not show them."""

    created: str
    """The time of its creation in UTC, as 14 digits."""
    material: bytes = field(repr=False)

    @property
    def created_at(self) -> float:
        """The time of its creation, in seconds since the epoch."""
        return datetime.strptime(self.created, _TIME_FORMAT).replace(tzinfo=UTC).timestamp()

    def key_of(self, ring: Ring) -> RingKey:
        """Derive the ring's key with HKDF-SHA256 (RFC 5869). The result is repeatable, and reveals no other key."""
        derived = HKDF(SHA256(), KEY_BYTES, salt=None, info=str(ring).encode()).derive(self.material)
        return RingKey(f"{ring}-{self.created}", derived)


def new_master_key() -> MasterKey:
    return MasterKey(datetime.now(UTC).strftime(_TIME_FORMAT), secrets.token_bytes(KEY_BYTES))


def master_secret(namespace: str, name: str, key: MasterKey) -> Object:
    """Return the Secret to create. It is immutable: another master key would change the key of every ring."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": namespace, "labels": dict([MANAGED_BY])},
        "type": "Opaque",
        "immutable": True,
        "data": {
            _MASTER_DATA_KEY: base64.b64encode(key.material).decode(),
            _CREATED_DATA_KEY: base64.b64encode(key.created.encode()).decode(),
        },
    }


def read_master_key(stored: Mapping[str, Any]) -> MasterKey:
    """Return the master key in a Secret. Raise ValueError, without quoting the Secret, if it is invalid."""
    data = mapping(stored, "data")
    try:
        material = base64.b64decode(data.get(_MASTER_DATA_KEY) or "", validate=True)
        created = base64.b64decode(data.get(_CREATED_DATA_KEY) or "", validate=True).decode("ascii", "replace")
    except ValueError:
        material, created = b"", ""
    if len(material) != KEY_BYTES or not re.fullmatch("[0-9]{14}", created):
        raise ValueError(
            f"it needs the keys {_MASTER_DATA_KEY} ({KEY_BYTES} bytes) and {_CREATED_DATA_KEY} (14 digits); restore "
            "it from a backup, or delete it so that the controller creates another one"
        )
    return MasterKey(created, material)


def secret(ring: Ring, namespace: str, key: RingKey) -> Object:
    """Return the Secret for the pods of a namespace.

    It is immutable, so that no update can split the ring and the kubelet does not watch it. The result contains the
    key, so never log it, or the response of the API server to it.
    """
    manifest = dry_run_secret(ring, namespace)
    manifest["metadata"]["annotations"] = {KEY_REVISION: key.revision}
    manifest["data"][DATA_KEY] = base64.b64encode(key.text.encode()).decode()
    return manifest


def dry_run_secret(ring: Ring, namespace: str) -> Object:
    """Return a Secret whose creation with dryRun=All shows whether the key exists, without permission to read it.

    Status 409 means that it exists, and 201 that it does not. Any other status is inconclusive, because a quota or a
    policy can refuse the request first.

    The Secret is like the real one in everything that a policy may check, but its value is empty. Never create it
    without dryRun: an empty key ends a Supervisor with exit code 86 (testbed/supervisor.md#ring-keys).
    """
    return immutable_secret(ring, namespace, ring.key_secret_in(namespace), {DATA_KEY: ""})


def immutable_secret(ring: Ring, namespace: str, name: str, data: dict[str, str]) -> Object:
    """Return a Secret of a ring, in the form that the controller's admission policy allows."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": namespace, "labels": managed_labels(ring.label_in(namespace))},
        "type": "Opaque",
        "immutable": True,
        "data": data,
    }


def read_ring_key(stored: Mapping[str, Any], entry: str = DATA_KEY) -> RingKey | None:
    """Return the key in a ring's Secret, or None if it has none that a Supervisor can use."""
    try:
        text = base64.b64decode(mapping(stored, "data").get(entry) or "", validate=True).decode("ascii")
        version, revision, _, encoded = text.replace("\r\n", "\n").split("\n")[:4]
        material = base64.b64decode(encoded.strip(), validate=True)
    except ValueError:
        return None
    return RingKey(revision, material) if version == VERSION and len(material) == KEY_BYTES else None


def stored_at(stored: Mapping[str, Any], entry: str, *, has_changed: bool) -> float:
    """Return a time since which an entry of a Secret has had its value, in seconds since the epoch.

    managedFields has the time of each manager's last change to any of its fields, so the value may be older. An
    immutable Secret counts from its creation, unless it is known that the value `has_changed`.
    """
    metadata = mapping(stored, "metadata")
    times = [metadata["creationTimestamp"]]
    if has_changed or not stored.get("immutable"):
        for manager in sequence(metadata, "managedFields"):
            owned = mapping(manager, "fieldsV1")
            if manager.get("time") and any(f"f:{entry}" in mapping(owned, part) for part in ("f:data", "f:stringData")):
                times.append(manager["time"])
    return max(datetime.fromisoformat(text).timestamp() for text in times)


def unknown_revision(ring: Ring) -> str:
    """Return the revision to record for a key that was not derived from the master key."""
    return f"{ring}-{'0' * 14}"


def missing_key_note(ring: Ring, namespace: str, revision: str) -> str:
    """Return the note about a key that is missing and cannot be derived. It contains no part of the key."""
    return (
        f"New pods wait for the Secret {namespace}/{ring.key_secret_in(namespace)}, which is missing. Its key "
        f"{revision} cannot be derived again, because it comes from an earlier version or from another master key. "
        f"Create the Secret again: its key {DATA_KEY} is the variable HAB_RING_KEY of a running pod. Or move the "
        f"workloads to a ring with another name, which gets a new key. That loses all data that is not on claims. "
        f"See {DOCS_URL}/security.md#rotate-a-key"
    )


def foreign_secret_note(ring: Ring, namespace: str) -> str:
    """Return the note about a Secret that existed before the ring had a key."""
    return (
        f"The Secret {namespace}/{ring.key_secret_in(namespace)} existed before the ring {ring} got its key. If it "
        f"contains another key, the pods of namespace {namespace} cannot join the ring. Delete the Secret. The "
        "controller creates it with the ring's key within a few minutes. Then replace these pods."
    )


def mixed_keys_note(ring: Ring) -> str:
    """Return the note about a ring in which some pods have a key and others do not."""
    return (
        f"Some pods of the ring {ring} run without a ring key, and others wait for one, because they could not join "
        "them. Delete the pods that wait: the new ones start without a key, unless an annotation, a default or a "
        "policy requires it. To give all pods a key, scale the ring's workloads to 0, and up again when all pods are "
        "gone. That loses all data that is not on claims."
    )


def runs_without_key(ring: Ring, pods: Collection[RingPod], ring_service: Mapping[str, Any] | None) -> bool:
    """Return whether new pods must get no key to join a ring. The ring's Service shows whether it has a key.

    Only pods of the ring's own namespace count, because a guest must not keep the ring's owner from using a key.
    Terminating pods count, because their replacements are created at once and must all be treated alike. So the ring
    gets a key after it was scaled to 0, but not when all its pods are deleted.
    """
    own = [pod for pod in pods if pod.injected and pod.namespace == ring.namespace and not pod.finished]
    without_key = [pod for pod in own if not pod.key.present]
    with_key = [pod for pod in own if pod.key.secret == ring.key_secret_in(ring.namespace)]
    if (
        not without_key
        or any(pod.has_started for pod in with_key)
        or (ring_service and service.key_revision(ring_service))
    ):
        return False
    # The ring gets a key if pods need one before others have started without.
    return not with_key or any(pod.has_started for pod in without_key)
