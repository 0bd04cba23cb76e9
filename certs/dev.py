"""Certificates for development and tests: a CA and one leaf, as PEM or as files in a directory.

Do not use them in production, where the controller rotates certificates (docs/certificates.md).
"""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path

from certs.authority import Authority, CertificateError

LEAF_DAYS = 30
AUTHORITY_DAYS = 3650

CA_CERTIFICATE, CA_KEY = "ca.crt", "ca.key"
CERTIFICATE, KEY = "tls.crt", "tls.key"
_PUBLIC, _PRIVATE = 0o644, 0o600


@dataclass(frozen=True, slots=True)
class Bundle:
    """The CA certificate, the leaf certificate and its key in PEM. `authority` can issue more."""

    ca: bytes
    certificate: bytes
    key: bytes = field(repr=False)
    not_after: datetime
    authority: Authority


def issue(names: Sequence[str], *, now: datetime, ca: Authority | None = None, days: int = LEAF_DAYS) -> Bundle:
    """Issue a leaf certificate with the given CA or a new one.

    names: DNS names and IP addresses.

    Raises CertificateError for invalid names, for days < 1, and if the CA has expired.
    """
    authority = ca or Authority.create(now=now, lifetime=timedelta(days=AUTHORITY_DAYS))
    leaf = authority.issue(names, now=now, lifetime=timedelta(days=days))
    return Bundle(authority.certificate_pem(), leaf.certificate, leaf.key, leaf.not_after, authority)


def load_authority(directory: Path) -> Authority | None:
    """Load the CA from an earlier run, or return None if the directory has none.

    Raises CertificateError if one file is missing or the two do not match.
    """
    certificate, key = directory / CA_CERTIFICATE, directory / CA_KEY
    present = [path for path in (certificate, key) if path.exists()]
    if not present:
        return None
    if len(present) == 1:
        missing = key if present == [certificate] else certificate
        raise CertificateError(
            f"{present[0]} exists but {missing} does not; restore the file, or remove both to create a new CA"
        )
    try:
        return Authority.load(certificate.read_bytes(), key.read_bytes())
    except CertificateError as error:
        raise CertificateError(f"{certificate} and {key}: {error}; remove both to create a new CA") from error


def write(bundle: Bundle, directory: Path) -> None:
    """Write ca.crt, ca.key, tls.crt and tls.key. Each file is replaced atomically.

    The leaf's key is written just before its certificate. A server that reads the files in between sees that they do
    not match, and keeps its old certificate. Raises OSError.
    """
    directory.mkdir(parents=True, exist_ok=True)
    files = {
        CA_KEY: bundle.authority.key_pem(),
        CA_CERTIFICATE: bundle.ca,
        KEY: bundle.key,
        CERTIFICATE: bundle.certificate,
    }
    with contextlib.ExitStack() as staged:
        ready = [
            _stage(staged, directory / name, content, _PRIVATE if name.endswith(".key") else _PUBLIC)
            for name, content in files.items()
        ]
        for temporary, target in ready:
            temporary.replace(target)


def _stage(staged: contextlib.ExitStack, target: Path, content: bytes, mode: int) -> tuple[Path, Path]:
    """Write the content to a temporary file next to the target. It is removed if a later step fails."""
    handle, name = tempfile.mkstemp(prefix=f".{target.name}.", dir=target.parent)
    temporary = Path(name)
    staged.callback(temporary.unlink, missing_ok=True)
    with os.fdopen(handle, "wb") as file:
        os.fchmod(file.fileno(), mode)
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    return temporary, target
