"""Create CAs and leaves for tests, at fixed times."""

import ssl
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from certs import leaf
from certs.authority import AUTHORITY_NAME, Authority, CertificateError
from certs.leaf import Leaf
from certs.rotation import RotationPolicy

NOW = datetime(2026, 3, 1, 12, 0, tzinfo=UTC)
DAY = timedelta(days=1)
NAMES = ("webhook.habitat.svc", "webhook.habitat.svc.cluster.local")
POLICY = RotationPolicy(NAMES, ca_lifetime=360 * DAY, leaf_lifetime=30 * DAY)


def authority(*, now: datetime = NOW, days: float = 360, name: str = AUTHORITY_NAME) -> Authority:
    return Authority.create(now=now, lifetime=days * DAY, name=name)


def cert_manager_authority(name: str = AUTHORITY_NAME) -> Authority:
    """Return a CA without a path length, as cert-manager 1.19 issues it. The chart gives it the name of ours."""
    ca = authority(name=name)
    subject = ca.certificate.subject
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(subject).public_key(ca.key.public_key())
    builder = builder.serial_number(1).not_valid_before(NOW).not_valid_after(NOW + 3650 * DAY)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
    return Authority(builder.sign(ca.key, hashes.SHA256()), ca.key)


def issue_leaf(
    by: Authority, *, now: datetime = NOW, days: float = 30, names: tuple[str, ...] = NAMES, beside: bytes | None = None
) -> Leaf:
    """Return a leaf that `by` has signed. `beside` is the bundle stored with it, by default only its CA."""
    pem, key = by.issue(names, now=now, lifetime=days * DAY)
    return leaf.decode({"tls.crt": pem, "tls.key": key, "ca.crt": by.certificate_pem() if beside is None else beside})


def damaged[T](certificate: x509.Certificate, read: Callable[[bytes], T]) -> Iterator[T]:
    """Corrupt each byte of a certificate in turn, and yield the results of `read` for those that it accepts."""
    original, refused = certificate.public_bytes(serialization.Encoding.DER), 0
    for position, byte in enumerate(original):
        der = original[:position] + bytes([byte ^ 0x15]) + original[position + 1 :]
        try:
            yield read(ssl.DER_cert_to_PEM_cert(der).encode())
        except CertificateError:
            refused += 1
    assert refused > 100
