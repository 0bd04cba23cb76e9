"""A certificate authority for one TLS server, as pure functions of keys, names and the time.

All keys are EC P-256. The API server compares `<service>.<namespace>.svc` with the subject alternative names and
ignores the common name (testbed/admission.md#connections).
"""

import ipaddress
import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Self

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

BACKDATE = timedelta(minutes=5)
"""New certificates are valid from this long ago, so that clients with a slow clock accept them."""

PARSE_ERRORS = (
    ValueError,
    UnsupportedAlgorithm,
    x509.InvalidVersion,
    x509.DuplicateExtension,
    x509.UnsupportedGeneralNameType,
)
"""The exceptions that `cryptography` raises for invalid certificates, sometimes only when a field is read."""

AUTHORITY_NAME = "habitat-webhook CA"
_MAX_COMMON_NAME_LENGTH = 64  # X.520 ub-common-name
_DNS_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_DNS_NAME = re.compile(rf"(?:\*\.)?{_DNS_LABEL}(?:\.{_DNS_LABEL})*", re.ASCII)
_MAX_DNS_NAME_LENGTH = 253


class CertificateError(ValueError):
    """A name, a certificate or a key is invalid."""


@dataclass(frozen=True, slots=True)
class Authority:
    """A CA certificate with its private key."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @classmethod
    def create(cls, *, now: datetime, lifetime: timedelta, name: str = AUTHORITY_NAME) -> Self:
        """Create a self-signed CA that can only sign leaf certificates (path length 0)."""
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        builder = (
            _certificate_builder(
                subject=subject, issuer=subject, key=key.public_key(), not_before=now, not_after=now + lifetime
            )
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(_key_usage(sign_certificates=True), critical=True)
        )
        return cls(builder.sign(key, hashes.SHA256()), key)

    @classmethod
    def load(cls, certificate: bytes, key: bytes) -> Self:
        """Load a CA from PEM. Raises CertificateError unless the arguments are an EC CA and its key."""
        try:
            loaded = x509.load_pem_x509_certificate(certificate)
            public_key, may_sign = loaded.public_key(), _is_authority(loaded)
        except PARSE_ERRORS as error:
            raise CertificateError(f"the CA certificate is not a PEM certificate: {error}") from error
        try:
            private_key = serialization.load_pem_private_key(key, password=None)
        except (ValueError, TypeError, UnsupportedAlgorithm) as error:
            raise CertificateError(f"the CA key is not a PEM private key without a password: {error}") from error
        if not isinstance(private_key, ec.EllipticCurvePrivateKey):
            raise CertificateError("the CA key is not an elliptic curve key")
        if private_key.public_key() != public_key:
            raise CertificateError("the CA key does not belong to the CA certificate")
        if not may_sign:
            raise CertificateError("the certificate is not a CA, so it cannot sign others")
        return cls(loaded, private_key)

    @property
    def not_after(self) -> datetime:
        return self.certificate.not_valid_after_utc

    def certificate_pem(self) -> bytes:
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    def key_pem(self) -> bytes:
        return _key_pem(self.key)

    def issue(self, names: Sequence[str], *, now: datetime, lifetime: timedelta) -> tuple[bytes, bytes]:
        """Return a server certificate that never outlives the CA, and its new key, in PEM.

        Raises CertificateError for invalid or missing names, and if the CA is not valid at `now`.
        """
        if not self.certificate.not_valid_before_utc <= now < self.not_after:
            raise CertificateError(
                f"the CA is valid from {self.certificate.not_valid_before_utc:%Y-%m-%d %H:%M} to "
                f"{self.not_after:%Y-%m-%d %H:%M} UTC, and it is {now:%Y-%m-%d %H:%M} now"
            )
        alternatives = subject_alternative_names(names)
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names[0][:_MAX_COMMON_NAME_LENGTH])])
        not_after = min(now + lifetime, self.not_after)
        builder = (
            _certificate_builder(
                subject=subject,
                issuer=self.certificate.subject,
                key=key.public_key(),
                not_before=now,
                not_after=not_after,
            )
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_key_usage(sign_certificates=False), critical=True)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
            .add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key()), critical=False)
        )
        return builder.sign(self.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM), _key_pem(key)


def subject_alternative_names(names: Sequence[str]) -> list[x509.GeneralName]:
    """Parse DNS names and IP addresses, and remove duplicates. A DNS name can begin with a wildcard.

    Raises CertificateError, which lists all invalid names.
    """
    if not names:
        raise CertificateError("there are no names: a server certificate needs at least one DNS name or IP address")
    alternatives = [_parse_general_name(name) for name in names]
    if invalid := [repr(name) for name, parsed in zip(names, alternatives, strict=True) if parsed is None]:
        raise CertificateError(
            f"neither a DNS name nor an IP address: {', '.join(invalid)}; a DNS name has labels of letters, digits and "
            "hyphens, at most 63 characters each, and * only as its first label"
        )
    return list(dict.fromkeys(filter(None, alternatives)))


def _parse_general_name(name: str) -> x509.GeneralName | None:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        mistyped = name.rpartition(".")[2].isdigit()  # 10.0.0.256: no top-level domain is a number (RFC 3696 §2)
        valid = len(name) <= _MAX_DNS_NAME_LENGTH and _DNS_NAME.fullmatch(name) and not mistyped
        return x509.DNSName(name.lower()) if valid else None


def _certificate_builder(
    *, subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, not_before: datetime, not_after: datetime
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(not_before - BACKDATE)
        .not_valid_after(not_after)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _key_usage(*, sign_certificates: bool) -> x509.KeyUsage:
    """Return the key usage. A leaf only signs, which is enough for ECDHE with ECDSA (RFC 8422 §5.3)."""
    return x509.KeyUsage(
        digital_signature=not sign_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=sign_certificates,
        crl_sign=sign_certificates,
        encipher_only=False,
        decipher_only=False,
    )


def is_issued_here(ca: x509.Certificate) -> bool:
    """Return whether `Authority.create` has made a CA. The chart's CA for cert-manager has only the same name."""
    constraints = x509.BasicConstraints(ca=True, path_length=0)
    return ca.subject.rfc4514_string() == f"CN={AUTHORITY_NAME}" and any(e.value == constraints for e in ca.extensions)


def _is_authority(certificate: x509.Certificate) -> bool:
    try:
        return certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except x509.ExtensionNotFound:
        return False


def _key_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
