"""Parse, write and check bundles of CA certificates in PEM.

When a single byte of a webhook's caBundle changes, the API server creates a new client with new connections
(testbed/admission.md#connections). A bundle therefore always has the same order and format. The oldest CA comes
first, so that a CA can change its role without changing the bundle.
"""

from collections.abc import Iterable
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization

from certs.authority import PARSE_ERRORS, CertificateError

_BEGIN = b"-----BEGIN "
_BEGIN_CERTIFICATE = b"-----BEGIN CERTIFICATE-----"


def parse(pem: bytes) -> tuple[x509.Certificate, ...]:
    """Return the certificates of a bundle in their order. Other text between them is allowed.

    Raises CertificateError if there is no certificate, if one is incomplete or invalid, or if the bundle has another
    PEM block, such as a key. The message never quotes the bundle.
    """
    block_count = pem.count(_BEGIN)
    if not block_count:
        raise CertificateError("it has no certificate in PEM" if pem.strip() else "it is empty")
    if block_count != pem.count(_BEGIN_CERTIFICATE):
        raise CertificateError("it has something other than certificates")
    try:
        certificates = x509.load_pem_x509_certificates(pem)
        for certificate in certificates:  # Fields are parsed lazily, so read them now to detect damage.
            _ = certificate.subject, certificate.issuer, certificate.extensions, certificate.public_key()
    except PARSE_ERRORS:
        # Omit the cause, whose text may contain what it could not read.
        raise CertificateError("a certificate is incomplete or damaged") from None
    if len(certificates) != block_count:
        raise CertificateError("a certificate is incomplete")
    return tuple(certificates)


def join(certificates: Iterable[x509.Certificate]) -> bytes:
    """Return the bundle of these certificates. The same certificates always result in the same bytes."""
    unique = {fingerprint(ca): ca for ca in certificates}
    ordered = sorted(unique.items(), key=lambda item: (item[1].not_valid_before_utc, item[0]))
    return b"".join(ca.public_bytes(serialization.Encoding.PEM) for _, ca in ordered)


def parse_if_valid(pem: bytes) -> tuple[x509.Certificate, ...]:
    """Return the certificates of a bundle, or none if any part of it is invalid."""
    try:
        return parse(pem)
    except CertificateError:
        return ()


def fingerprints(pem: bytes) -> frozenset[str]:
    """Return the fingerprints of the certificates in a bundle."""
    return frozenset(fingerprint(ca) for ca in parse_if_valid(pem))


def fingerprint(certificate: x509.Certificate) -> str:
    """Return the SHA-256 fingerprint in hex."""
    return certificate.fingerprint(hashes.SHA256()).hex()


def find_issuer(
    leaf: x509.Certificate, trusted: Iterable[x509.Certificate], now: datetime | None = None
) -> x509.Certificate | None:
    """Return the CA that signed the leaf, or None. If `now` is given, ignore CAs that are not valid then."""
    return next((ca for ca in trusted if _is_signed_by(leaf, ca) and (now is None or is_valid_at(ca, now))), None)


def _is_signed_by(leaf: x509.Certificate, ca: x509.Certificate) -> bool:
    try:
        leaf.verify_directly_issued_by(ca)
    except ValueError, TypeError, InvalidSignature:
        return False
    return True


def is_valid_at(certificate: x509.Certificate, now: datetime) -> bool:
    return certificate.not_valid_before_utc <= now < certificate.not_valid_after_utc


def verifies(leaf: x509.Certificate, trusted: Iterable[x509.Certificate], now: datetime) -> bool:
    """Return whether a client that trusts these CAs accepts the signature and the dates of the leaf."""
    return is_valid_at(leaf, now) and find_issuer(leaf, trusted, now) is not None
