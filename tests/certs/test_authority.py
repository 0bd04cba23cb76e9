"""The CA and its leaves, as an X.509 parser sees them."""

from datetime import datetime, timedelta
from ipaddress import ip_address
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID

from certs.authority import Authority, CertificateError, subject_alternative_names
from tests.certs.factories import DAY, NOW, authority, damaged, issue_leaf

CA = authority(days=7)
LEAF = issue_leaf(CA)


def extension(certificate: x509.Certificate, kind: type[x509.ExtensionType]) -> Any:
    return certificate.extensions.get_extension_for_class(kind).value


def test_ca_may_sign_leaves_only_and_leaf_may_serve_only() -> None:
    for certificate, is_ca, path_length in ((CA.certificate, True, 0), (LEAF.certificate, False, None)):
        usage = extension(certificate, x509.KeyUsage)
        assert (usage.key_cert_sign, usage.digital_signature) == (is_ca, not is_ca)
        assert extension(certificate, x509.BasicConstraints) == x509.BasicConstraints(is_ca, path_length)
        assert certificate.public_key().curve.name == "secp256r1"
    assert list(extension(LEAF.certificate, x509.ExtendedKeyUsage)) == [ExtendedKeyUsageOID.SERVER_AUTH]


def test_leaf_has_its_names_in_order_without_duplicates() -> None:
    long = ".".join(["a" * 60] * 4)
    leaf = issue_leaf(CA, names=(long, "127.0.0.1", "::1", "*.Example.com", "127.0.0.1")).certificate
    names = [name.value for name in extension(leaf, x509.SubjectAlternativeName)]
    assert names == [long, ip_address("127.0.0.1"), ip_address("::1"), "*.example.com"]
    assert leaf.subject.rfc4514_string() == f"CN={long[:64]}"


def test_leaf_is_backdated_and_never_outlives_its_ca() -> None:
    leaf = issue_leaf(CA, now=NOW + DAY, days=2).certificate
    assert (leaf.not_valid_before_utc, leaf.not_valid_after_utc) == (NOW + DAY - timedelta(minutes=5), NOW + 3 * DAY)
    assert LEAF.certificate.not_valid_after_utc == CA.not_after == NOW + 7 * DAY


def test_serial_numbers_are_unique() -> None:
    serials = {issue_leaf(CA).certificate.serial_number for _ in range(20)} | {CA.certificate.serial_number}
    assert len(serials) == 21
    assert all(0 < serial < 2**159 for serial in serials)


@pytest.mark.parametrize("when", [NOW - DAY, NOW + 8 * DAY])
def test_ca_refuses_to_sign_outside_its_validity(when: datetime) -> None:
    with pytest.raises(CertificateError, match=r"valid from 2026-03-01 11:55 to 2026-03-08 12:00 UTC, and it is"):
        issue_leaf(CA, now=when)


def test_load_refuses_an_invalid_ca_with_the_reason() -> None:
    rsa_key = rsa.generate_private_key(65537, 2048).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    for certificate, key, reason in (
        (b"nothing", CA.key_pem(), "not a PEM certificate"),
        (CA.certificate_pem(), b"nothing", "not a PEM private key"),
        (CA.certificate_pem(), rsa_key, "not an elliptic curve key"),
        (CA.certificate_pem(), authority().key_pem(), "does not belong to the CA certificate"),
        (LEAF.pem, LEAF.key, "is not a CA"),
    ):
        with pytest.raises(CertificateError, match=reason):
            Authority.load(certificate, key)


def test_ca_with_any_byte_damaged_is_refused_or_has_its_key() -> None:
    for loaded in damaged(CA.certificate, lambda pem: Authority.load(pem, CA.key_pem())):
        assert loaded.certificate.public_key() == CA.key.public_key()


def test_invalid_names_are_reported_together() -> None:
    bad = ["", " ", "a b", "c_d", "-a.svc", "a..svc", "a.*.svc", "*", "münchen.de", "10.0.0.256", "1.2.3"]
    bad += ["x" * 64, "a." * 127 + "aa"]
    with pytest.raises(CertificateError) as caught:
        subject_alternative_names(["good.svc", *bad])
    assert f"nor an IP address: {', '.join(map(repr, bad))}; a DNS name has labels" in str(caught.value)
    with pytest.raises(CertificateError, match="no names"):
        subject_alternative_names([])
