"""The webhook's certificate as it is stored: tls.crt, tls.key, and ca.crt with the CAs that verify it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization

from certs import bundle
from certs.authority import CertificateError, subject_alternative_names

CERTIFICATE, KEY, BUNDLE = "tls.crt", "tls.key", "ca.crt"


@dataclass(frozen=True, slots=True)
class Leaf:
    """A server certificate with its key in PEM, and the CA bundle stored with it."""

    certificate: x509.Certificate
    pem: bytes
    key: bytes = field(repr=False)
    bundle: bytes

    def trusted_cas(self) -> tuple[x509.Certificate, ...]:
        """Return the certificates in the bundle, or none if it is invalid."""
        return bundle.parse_if_valid(self.bundle)

    def encode(self, ca_bundle: bytes) -> dict[str, bytes]:
        """Return the content of the Secret for this leaf and the given CA bundle."""
        return {BUNDLE: ca_bundle, KEY: self.key, CERTIFICATE: self.pem}


def decode(data: Mapping[str, bytes]) -> Leaf:
    """Parse the stored content. Raises CertificateError if it is invalid; the message contains no values."""
    missing = [key for key in (CERTIFICATE, KEY) if not data.get(key, b"").strip()]
    if missing:
        raise CertificateError(f"{' and '.join(missing)}: missing or empty")
    try:
        certificate = bundle.parse(data[CERTIFICATE])[0]
    except CertificateError as error:
        raise CertificateError(f"{CERTIFICATE}: {error}") from None
    try:
        key = serialization.load_pem_private_key(data[KEY], password=None)
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise CertificateError(f"{KEY} is not a private key in PEM without a password") from None
    if key.public_key() != certificate.public_key():
        raise CertificateError(f"{KEY} does not belong to {CERTIFICATE}")
    return Leaf(certificate, data[CERTIFICATE], data[KEY], data.get(BUNDLE, b""))


def renewal_time(certificate: x509.Certificate) -> datetime:
    """Return when a certificate must be renewed: after two thirds of its lifetime."""
    not_before = certificate.not_valid_before_utc
    return not_before + (certificate.not_valid_after_utc - not_before) * 2 / 3


def names_differ(certificate: x509.Certificate, names: Sequence[str]) -> bool:
    """Return whether the names in the certificate differ from the given ones. Their order does not matter."""
    try:
        extension = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except x509.ExtensionNotFound:
        return True
    return set(extension.value) != set(subject_alternative_names(names))


def remaining_lifetime(certificate: x509.Certificate, now: datetime) -> timedelta:
    """Return how long the certificate is still valid. Negative if it has expired."""
    return certificate.not_valid_after_utc - now
