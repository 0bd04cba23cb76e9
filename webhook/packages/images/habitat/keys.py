"""Read the public keys that verify packages, and restrict origins to pinned keys."""

import base64
import hashlib
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from webhook.common.manifests.encoding import read_text
from webhook.common.text import quote_value
from webhook.packages.images.habitat.errors import PackageError

_FORMAT = "SIG-PUB-1"
_NAME = re.compile(r"(?P<origin>[a-z0-9][a-z0-9_-]*)-(?P<revision>[0-9]{14})", re.ASCII)
_SIGNATURE_BYTES = 64
_KEY_BYTES = 32
_PIN = re.compile(r"(?P<origin>[a-z0-9][a-z0-9_-]*)=(?P<fingerprint>[0-9a-fA-F]{64})", re.ASCII)


def parse_key_name(name: str) -> tuple[str, str]:
    """Return the origin and the revision in the name of a key. Raises PackageError."""
    match = _NAME.fullmatch(name)
    if not match:
        raise PackageError(f"{quote_value(name)} is not the name of a key; allowed: origin-revision, with 14 digits")
    return match["origin"], match["revision"]


@dataclass(frozen=True, slots=True)
class PublicKey:
    """An Ed25519 public key. Its name includes the revision, as in "core-20160810182414"."""

    name: str
    content: bytes

    @classmethod
    def read(cls, file: Path, name: str) -> PublicKey:
        """Read a key file, and check that it contains the key with this name. Raises PackageError."""
        lines = [line.strip() for line in read_text(file).splitlines() if line.strip()]
        try:
            file_format, stored_name, encoded = lines
            content = base64.b64decode(encoded, validate=True)
        except ValueError:
            file_format = stored_name = ""
            content = b""
        if (file_format, stored_name, len(content)) != (_FORMAT, name, _KEY_BYTES):
            raise PackageError(f"the key {name} is damaged or has another name; expected a public key ({_FORMAT})")
        return cls(name, content)

    @property
    def origin(self) -> str:
        return parse_key_name(self.name)[0]

    @property
    def fingerprint(self) -> str:
        """The SHA-256 hash of the raw key, without the other lines of its file."""
        return hashlib.sha256(self.content).hexdigest()

    def has_signed(self, signature: bytes, message: bytes) -> bool:
        """Verify a libsodium combined signature, which has the signed message appended to it."""
        try:
            Ed25519PublicKey.from_public_bytes(self.content).verify(signature[:_SIGNATURE_BYTES], message)
        except InvalidSignature:
            return False
        return signature[_SIGNATURE_BYTES:] == message


class PinnedKeys:
    """Restricts some origins to keys with known fingerprints. Other origins may use any key."""

    def __init__(self, pins: Iterable[str] = ()) -> None:
        """Parse pins of the form "core=<fingerprint>". Raises ValueError."""
        self._allowed: dict[str, set[str]] = {}
        self._checked: set[str] = set()
        for pin in pins:
            match = _PIN.fullmatch(pin)
            if not match:
                raise ValueError(
                    f"{quote_value(pin)} is not a fingerprint; allowed: ORIGIN=SHA256, with 64 hexadecimal digits"
                )
            self._allowed.setdefault(match["origin"], set()).add(match["fingerprint"].lower())

    @property
    def unused(self) -> Sequence[str]:
        """The pinned origins for which no key has been checked."""
        return sorted(self._allowed.keys() - self._checked)

    def check(self, key: PublicKey) -> None:
        """Raise PackageError if the key's origin is pinned to other keys."""
        self._checked.add(key.origin)
        allowed = self._allowed.get(key.origin)
        if allowed and key.fingerprint not in allowed:
            raise PackageError(
                f"the key {key.name} has the fingerprint {key.fingerprint}, which --key-fingerprint does not allow for "
                f"{key.origin}; add it only if the origin's owners confirm it"
            )
