"""Decoding the stored leaf, and comparing its names."""

import pytest

from certs import leaf
from certs.authority import CertificateError
from tests.certs.factories import NAMES, authority, damaged, issue_leaf

CA = authority()
LEAF = issue_leaf(CA)
DATA = LEAF.encode(CA.certificate_pem())


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"tls.crt": b""}, "tls.crt: missing or empty"),
        ({"tls.crt": b" ", "tls.key": b""}, "tls.crt and tls.key: missing or empty"),
        ({"tls.crt": DATA["tls.crt"][:300]}, "tls.crt: a certificate is incomplete"),
        ({"tls.key": DATA["tls.key"][:100]}, "tls.key is not a private key in PEM"),
        ({"tls.key": issue_leaf(CA).key}, "tls.key does not belong to tls.crt"),
    ],
    ids=["no certificate", "nothing", "cut off", "key cut off", "another key"],
)
def test_invalid_pair_is_refused_and_not_quoted(change: dict[str, bytes], problem: str) -> None:
    with pytest.raises(CertificateError, match=problem) as caught:
        leaf.decode(DATA | change)
    assert caught.value.__cause__ is None


def test_leaf_with_any_byte_damaged_is_refused_or_usable() -> None:
    for decoded in damaged(LEAF.certificate, lambda pem: leaf.decode(DATA | {"tls.crt": pem})):
        assert leaf.names_differ(decoded.certificate, NAMES) in (True, False)


def test_names_are_compared_as_a_set() -> None:
    assert not leaf.names_differ(LEAF.certificate, NAMES[::-1])
    assert not leaf.names_differ(LEAF.certificate, [NAMES[0].upper(), NAMES[1]])
    assert leaf.names_differ(LEAF.certificate, NAMES[:1])
    assert leaf.names_differ(LEAF.certificate, (*NAMES, "127.0.0.1"))
    assert leaf.names_differ(CA.certificate, NAMES)
