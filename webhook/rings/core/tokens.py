"""The managed token of a ring's HTTP gateways (`habitat.sh/gateway-auth: managed`), and its Secret.

A token is derived, so a deleted Secret comes back the same, and the controller never reads one. Each namespace of a
ring has its own. The derivation is a stored format: running Supervisors accept only the token that they started with.
"""

import base64

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from webhook.common.names.rings import Ring
from webhook.inject.gateway import TOKEN_ENTRY
from webhook.rings.core.keys import KEY_BYTES, MasterKey, RingKey, immutable_secret
from webhook.rings.core.service import Object


def derive(master: MasterKey, key: RingKey | None, ring: Ring, namespace: str, *, shared: bool) -> tuple[str, str]:
    """Return the token for a new Secret, and the other one that an existing Secret may have.

    The token comes from the ring's managed `key`, because the controller can adopt that after the master key was lost.
    It comes from the master key if no such key is known, or if the ring is `shared`, so that every namespace can get
    its key. Both conditions can change while pods run.
    """
    from_master = _derive(master.material, ring, namespace)
    from_key = _derive((key or master.key_of(ring)).material, ring, namespace)
    return (from_key, from_master) if key and not shared else (from_master, from_key)


def _derive(material: bytes, ring: Ring, namespace: str) -> str:
    purpose = f"gateway token of {ring} in {namespace}"  # That of a ring key has no spaces, so the two never collide.
    return HKDF(SHA256(), KEY_BYTES, salt=None, info=purpose.encode()).derive(material).hex()


def secret(ring: Ring, namespace: str, token: str) -> Object:
    """Return the Secret for the pods of a namespace. Never log it, or the response of the API server to it."""
    data = {TOKEN_ENTRY: base64.b64encode(token.encode()).decode()}
    return immutable_secret(ring, namespace, ring.token_secret_in(namespace), data)


def dry_run_secret(ring: Ring, namespace: str) -> Object:
    """Return a Secret whose creation with dryRun=All shows whether the real one exists. Its token never matches."""
    return secret(ring, namespace, "dry run")
