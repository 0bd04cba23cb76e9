"""Certificates for development and tests: a CA and one leaf, as PEM or as files in a directory.

Do not use them in production, where the controller rotates certificates (docs/runbook.md#certificates).
"""

import os
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path

from certs.authority import Authority, CertificateError
from certs.bundle import parse

LEAF_DAYS = 30
AUTHORITY_DAYS = 3650

CA_CERTIFICATE, CA_KEY = "ca.crt", "ca.key"
CERTIFICATE, KEY = "tls.crt", "tls.key"
_PUBLIC_MODE, _PRIVATE_MODE = 0o644, 0o600


@dataclass(frozen=True, slots=True)
class Bundle:
    """The CA certificate, the leaf certificate and its key in PEM. `authority` can issue more."""

    ca: bytes
    certificate: bytes
    key: bytes = field(repr=False)
    not_after: datetime
    authority: Authority


def issue(names: Sequence[str], *, now: datetime, ca: Authority | None = None, days: int = LEAF_DAYS) -> Bundle:
    """Issue a leaf certificate with the given CA or a new one. Raises CertificateError like `Authority.issue`."""
    authority = ca or Authority.create(now=now, lifetime=timedelta(days=AUTHORITY_DAYS))
    certificate, key = authority.issue(names, now=now, lifetime=timedelta(days=days))
    not_after = parse(certificate)[0].not_valid_after_utc
    return Bundle(authority.certificate_pem(), certificate, key, not_after, authority)


def load_authority(directory: Path) -> Authority | None:
    """Load the CA from an earlier run, or return None if the directory has none.

    Raises CertificateError if one file is missing or the two do not match.
    """
    certificate, key = directory / CA_CERTIFICATE, directory / CA_KEY
    if not certificate.exists() and not key.exists():
        return None
    if not certificate.exists() or not key.exists():
        present, missing = (key, certificate) if key.exists() else (certificate, key)
        raise CertificateError(
            f"{present} exists but {missing} does not; restore the file, or remove both to create a new CA"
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
    with tempfile.TemporaryDirectory(prefix=".", dir=directory) as staging:
        for name, content in files.items():
            with Path(staging, name).open("wb") as file:
                Path(file.name).chmod(_PRIVATE_MODE if name.endswith(".key") else _PUBLIC_MODE)
                file.write(content)
                file.flush()
                os.fsync(file.fileno())
        for name in files:
            Path(staging, name).replace(directory / name)
