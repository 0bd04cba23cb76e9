"""Bundles are parsed strictly, and always written in the same form."""

import ssl

import pytest

from certs import bundle
from certs.authorities import is_ours
from certs.authority import CertificateError
from tests.certs.factories import DAY, NOW, authority, damaged, issue_leaf

OLDER, NEWER = authority(now=NOW - DAY), authority()
CERTIFICATES = (OLDER.certificate, NEWER.certificate)
BOTH = bundle.join(CERTIFICATES)


def test_join_ignores_order_and_duplicates() -> None:
    assert bundle.join([NEWER.certificate, OLDER.certificate, NEWER.certificate]) == BOTH
    assert OLDER.certificate_pem() + NEWER.certificate_pem() == BOTH


def test_text_between_certificates_is_allowed() -> None:
    assert bundle.parse(b"# ours\n" + BOTH.replace(b"-----BEGIN", b"\nnext:\n-----BEGIN")) == CERTIFICATES


@pytest.mark.parametrize(
    ("pem", "problem"),
    [
        (b"", "it is empty"),
        (b" \n", "it is empty"),
        (b"Cg==", "it has no certificate in PEM"),
        (BOTH[: len(BOTH) // 4], "incomplete"),
        (BOTH[:-40], "incomplete"),
        (BOTH.replace(b"MII", b"AAA", 1), "incomplete or damaged"),
        (BOTH + NEWER.key_pem(), "something other than certificates"),
        (NEWER.key_pem(), "something other than certificates"),
    ],
    ids=["nothing", "blank", "text", "first cut off", "last cut off", "damaged", "with a key", "a key alone"],
)
def test_invalid_bundle_is_refused_and_counts_as_empty(pem: bytes, problem: str) -> None:
    with pytest.raises(CertificateError, match=problem) as caught:
        bundle.parse(pem)
    assert "MII" not in str(caught.value)
    assert bundle.fingerprints(pem) == frozenset()


def test_certificate_with_any_byte_damaged_is_refused_or_usable() -> None:
    """Many parts of a certificate are parsed only when they are read."""
    leaf = issue_leaf(NEWER).certificate
    for [ca] in damaged(NEWER.certificate, bundle.parse):
        assert bundle.find_issuer(leaf, [ca]) in (None, ca)
        assert isinstance(is_ours(ca), bool)


def test_verifies_checks_the_issuer_and_the_dates() -> None:
    leaf = issue_leaf(NEWER).certificate
    assert bundle.verifies(leaf, bundle.parse(BOTH), NOW)
    assert bundle.find_issuer(leaf, bundle.parse(BOTH)) == NEWER.certificate
    assert not bundle.verifies(leaf, [OLDER.certificate], NOW)
    assert not bundle.verifies(leaf, bundle.parse(BOTH), NOW + 30 * DAY)
    assert not bundle.verifies(leaf, bundle.parse(BOTH), NOW - DAY)
    assert bundle.find_issuer(leaf, bundle.parse(BOTH), NOW + 400 * DAY) is None


def test_openssl_accepts_a_bundle_of_cas_with_the_same_name() -> None:
    context = ssl.create_default_context(cadata=BOTH.decode())
    assert len(context.get_ca_certs()) == 2
