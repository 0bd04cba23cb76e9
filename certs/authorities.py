"""The CAs of an installation, and how they are stored in the CA's Secret.

key of the Secret     content
ca.crt, ca.key        The current CA, which signs the leaf.
next.crt, next.key    The next CA during a rotation. It is in every caBundle but does not sign yet.
old.crt               Previous CAs, without keys. They stay in every caBundle until their last leaf has expired.
until.json            Those times by fingerprint, in RFC 3339. A CA without an entry stays until it expires.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from cryptography import x509

from certs import bundle
from certs.authority import AUTHORITY_NAME, Authority, CertificateError

CURRENT_KEYS = ("ca.crt", "ca.key")
NEXT_KEYS = ("next.crt", "next.key")
OLD_KEY, UNTIL_KEY = "old.crt", "until.json"


@dataclass(frozen=True, slots=True)
class PreviousAuthority:
    """A CA that no longer signs. It stays trusted `until` the last leaf that it may have signed expires."""

    certificate: x509.Certificate
    until: datetime


@dataclass(frozen=True, slots=True)
class Authorities:
    """The current CA, the next one during a rotation, and the previous ones."""

    current: Authority
    next: Authority | None = None
    old: tuple[PreviousAuthority, ...] = ()

    @property
    def certificates(self) -> tuple[x509.Certificate, ...]:
        """All CAs that clients must trust."""
        upcoming = (self.next.certificate,) if self.next else ()
        return (self.current.certificate, *upcoming, *(old.certificate for old in self.old))

    def bundle(self) -> bytes:
        """Return the content of every caBundle."""
        return bundle.join(self.certificates)

    def trusted_until(self, certificate: x509.Certificate) -> datetime | None:
        """Return when a CA stops being trusted, or None if it is not one of these."""
        deadlines = {ca: ca.not_valid_after_utc for ca in self.certificates}
        deadlines |= {old.certificate: old.until for old in self.old}
        return deadlines.get(certificate)

    def with_previous(self, certificate: x509.Certificate, until: datetime) -> Authorities:
        """Return a copy that trusts a previous CA at least until the given time."""
        latest = max([until, *(old.until for old in self.old if old.certificate == certificate)])
        others = tuple(old for old in self.old if old.certificate != certificate)
        return replace(self, old=(*others, PreviousAuthority(certificate, latest)))


def encode(authorities: Authorities) -> dict[str, bytes]:
    """Return the content of the Secret, which includes private keys."""
    data = {CURRENT_KEYS[0]: authorities.current.certificate_pem(), CURRENT_KEYS[1]: authorities.current.key_pem()}
    if authorities.next:
        data |= {NEXT_KEYS[0]: authorities.next.certificate_pem(), NEXT_KEYS[1]: authorities.next.key_pem()}
    if authorities.old:
        data[OLD_KEY] = bundle.join(old.certificate for old in authorities.old)
        deadlines = {
            bundle.fingerprint(old.certificate): old.until.astimezone(UTC).isoformat() for old in authorities.old
        }
        data[UNTIL_KEY] = json.dumps(deadlines, sort_keys=True).encode()
    return data


def decode(data: Mapping[str, bytes]) -> Authorities:
    """Parse the content of the Secret. Raises CertificateError, which names the invalid key but no values."""
    current = _decode_authority(data, CURRENT_KEYS)
    if current is None:
        raise CertificateError(f"{' and '.join(CURRENT_KEYS)} are missing")
    return Authorities(current, _decode_authority(data, NEXT_KEYS), _decode_previous(data))


def _decode_authority(data: Mapping[str, bytes], keys: tuple[str, str]) -> Authority | None:
    present = [key for key in keys if data.get(key, b"").strip()]
    if not present:
        return None
    if missing := [key for key in keys if key not in present]:
        raise CertificateError(f"{missing[0]} is missing, but {present[0]} exists")
    certificate, key = (data[name] for name in keys)
    try:
        if len(bundle.parse(certificate)) != 1:
            raise CertificateError("it has more than one certificate")
        authority = Authority.load(certificate, key)
    except CertificateError as error:
        # Omit the cause, whose text may contain what was read.
        raise CertificateError(f"{keys[0]} and {keys[1]}: {str(error).partition(':')[0]}") from None
    _check_ours(authority.certificate, keys[0])
    return authority


def _decode_previous(data: Mapping[str, bytes]) -> tuple[PreviousAuthority, ...]:
    if not data.get(OLD_KEY, b"").strip():
        return ()
    try:
        certificates = bundle.parse(data[OLD_KEY])
    except CertificateError as error:
        raise CertificateError(f"{OLD_KEY}: {error}") from None
    for certificate in certificates:
        _check_ours(certificate, OLD_KEY)
    deadlines = _decode_deadlines(data.get(UNTIL_KEY, b""))
    return tuple(
        PreviousAuthority(ca, deadlines.get(bundle.fingerprint(ca), ca.not_valid_after_utc)) for ca in certificates
    )


def _decode_deadlines(text: bytes) -> dict[str, datetime]:
    if not text.strip():
        return {}
    try:
        deadlines = {str(key): datetime.fromisoformat(value) for key, value in json.loads(text).items()}
    except ValueError, TypeError, AttributeError:
        raise CertificateError(f"{UNTIL_KEY} is not a JSON object with fingerprints and times") from None
    if any(time.tzinfo is None for time in deadlines.values()):
        raise CertificateError(f"{UNTIL_KEY} has a time without a time zone")
    return deadlines


def _check_ours(certificate: x509.Certificate, key: str) -> None:
    if not is_ours(certificate):
        raise CertificateError(f"{key} is not a CA of habitat-webhook: its subject is not CN={AUTHORITY_NAME}")


def is_ours(certificate: x509.Certificate) -> bool:
    """Return whether a certificate looks like a CA of habitat-webhook: it is self-signed and has the expected name."""
    names = certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    return [name.value for name in names] == [AUTHORITY_NAME] and certificate.issuer == certificate.subject
