"""The CAs of an installation, and how they are stored in the CA's Secret.

key of the Secret     content
ca.crt, ca.key        the current CA, which signs the leaf
next.crt, next.key    the next CA during a rotation: it is in every caBundle but does not sign yet
old.crt               previous CAs, without keys: they stay in every caBundle until their last leaf has expired
until.json            when that is, by fingerprint, in RFC 3339; a CA without an entry stays until it expires
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from cryptography import x509

from certs import bundle
from certs.authority import AUTHORITY_NAME, Authority, CertificateError

CURRENT = ("ca.crt", "ca.key")
NEXT = ("next.crt", "next.key")
OLD, UNTIL = "old.crt", "until.json"


@dataclass(frozen=True, slots=True)
class Old:
    """A CA that no longer signs. until: when the last leaf that it may have signed expires."""

    certificate: x509.Certificate
    until: datetime


@dataclass(frozen=True, slots=True)
class Authorities:
    """The current CA, the next one during a rotation, and the previous ones."""

    current: Authority
    next: Authority | None = None
    old: tuple[Old, ...] = ()

    @property
    def certificates(self) -> tuple[x509.Certificate, ...]:
        """All CAs that clients must trust."""
        following = (self.next.certificate,) if self.next else ()
        return (self.current.certificate, *following, *(old.certificate for old in self.old))

    def bundle(self) -> bytes:
        """Return the content of every caBundle."""
        return bundle.join(self.certificates)

    def kept_until(self, certificate: x509.Certificate) -> datetime | None:
        """Return how long a CA stays trusted, or None if it is not one of these."""
        kept = {c: c.not_valid_after_utc for c in self.certificates} | {old.certificate: old.until for old in self.old}
        return kept.get(certificate)

    def keeping(self, certificate: x509.Certificate, until: datetime) -> Authorities:
        """Return the same CAs, but keep this one trusted at least until the given time."""
        latest = max([until, *(old.until for old in self.old if old.certificate == certificate)])
        others = tuple(old for old in self.old if old.certificate != certificate)
        return replace(self, old=(*others, Old(certificate, latest)))


def encode(authorities: Authorities) -> dict[str, bytes]:
    """Return the content of the Secret, which includes private keys."""
    data = {CURRENT[0]: authorities.current.certificate_pem(), CURRENT[1]: authorities.current.key_pem()}
    if authorities.next:
        data |= {NEXT[0]: authorities.next.certificate_pem(), NEXT[1]: authorities.next.key_pem()}
    if authorities.old:
        data[OLD] = bundle.join(old.certificate for old in authorities.old)
        times = {bundle.fingerprint(old.certificate): old.until.astimezone(UTC).isoformat() for old in authorities.old}
        data[UNTIL] = json.dumps(times, sort_keys=True).encode()
    return data


def decode(data: Mapping[str, bytes]) -> Authorities:
    """Parse the content of the Secret. Raises CertificateError, which names the wrong key but contains no values."""
    current = _authority(data, CURRENT)
    if current is None:
        raise CertificateError(f"{' and '.join(CURRENT)} are missing")
    return Authorities(current, _authority(data, NEXT), _old(data))


def _authority(data: Mapping[str, bytes], keys: tuple[str, str]) -> Authority | None:
    present = [key for key in keys if data.get(key, b"").strip()]
    if not present:
        return None
    if missing := [key for key in keys if key not in present]:
        raise CertificateError(f"{missing[0]} is missing, but {present[0]} exists")
    certificate, key = (data[k] for k in keys)
    try:
        if len(bundle.parse(certificate)) != 1:
            raise CertificateError("it has more than one certificate")
        authority = Authority.load(certificate, key)
    except CertificateError as error:
        # Omit the cause, whose text may contain what was read.
        raise CertificateError(f"{keys[0]} and {keys[1]}: {str(error).partition(':')[0]}") from None
    _check_ours(authority.certificate, keys[0])
    return authority


def _old(data: Mapping[str, bytes]) -> tuple[Old, ...]:
    if not data.get(OLD, b"").strip():
        return ()
    try:
        certificates = bundle.parse(data[OLD])
    except CertificateError as error:
        raise CertificateError(f"{OLD}: {error}") from None
    for certificate in certificates:
        _check_ours(certificate, OLD)
    times = _times(data.get(UNTIL, b""))
    return tuple(Old(c, times.get(bundle.fingerprint(c), c.not_valid_after_utc)) for c in certificates)


def _times(text: bytes) -> dict[str, datetime]:
    if not text.strip():
        return {}
    try:
        times = {str(key): datetime.fromisoformat(value) for key, value in json.loads(text).items()}
    except (ValueError, TypeError, AttributeError):
        raise CertificateError(f"{UNTIL} is not a JSON object with fingerprints and times") from None
    if any(time.tzinfo is None for time in times.values()):
        raise CertificateError(f"{UNTIL} has a time without a time zone")
    return times


def _check_ours(certificate: x509.Certificate, key: str) -> None:
    if not is_ours(certificate):
        raise CertificateError(f"{key} is not a CA of this program: its subject is not CN={AUTHORITY_NAME}")


def is_ours(certificate: x509.Certificate) -> bool:
    """Return whether this looks like a CA of this program: self-signed, with its name."""
    names = certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    return [name.value for name in names] == [AUTHORITY_NAME] and certificate.issuer == certificate.subject
