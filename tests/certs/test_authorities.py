"""Storing the CAs, and refusing Secrets that are foreign or damaged."""

import json

import pytest

from certs import authorities as cas
from certs.authorities import Authorities
from certs.authority import CertificateError
from tests.certs.factories import DAY, NOW, authority

CURRENT, NEXT, OLD = authority(), authority(now=NOW + DAY), authority(now=NOW - DAY)
ALL_CAS = Authorities(CURRENT, NEXT).with_previous(OLD.certificate, NOW + 30 * DAY)
DATA = cas.encode(ALL_CAS)
ACME = authority(name="Acme CA")


def test_authorities_round_trip() -> None:
    decoded = cas.decode(DATA)
    assert decoded.certificates == ALL_CAS.certificates
    assert decoded.old == ALL_CAS.old
    assert (decoded.current.key_pem(), decoded.next and decoded.next.key_pem()) == (CURRENT.key_pem(), NEXT.key_pem())
    assert cas.encode(decoded) == DATA
    assert "PRIVATE" not in repr(decoded)


def test_with_previous_keeps_the_later_deadline() -> None:
    later = ALL_CAS.with_previous(OLD.certificate, NOW + 40 * DAY)
    assert later.trusted_until(OLD.certificate) == NOW + 40 * DAY
    assert later.with_previous(OLD.certificate, NOW) == later
    assert ALL_CAS.trusted_until(CURRENT.certificate) == CURRENT.not_after
    assert ALL_CAS.trusted_until(authority().certificate) is None


def test_decode_trusts_an_old_ca_without_a_deadline_until_it_expires() -> None:
    data = {key: value for key, value in DATA.items() if key != "until.json"}
    assert [old.until for old in cas.decode(data).old] == [OLD.not_after]


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"ca.crt": b"", "ca.key": b""}, "ca.crt and ca.key are missing"),
        ({"ca.key": b" "}, "ca.key is missing, but ca.crt exists"),
        ({"ca.crt": b""}, "ca.crt is missing, but ca.key exists"),
        ({"ca.crt": DATA["ca.crt"][:200]}, "ca.crt and ca.key: a certificate is incomplete"),
        ({"ca.key": DATA["ca.key"][:100]}, "ca.crt and ca.key: the CA key is not a PEM private key"),
        ({"ca.key": DATA["next.key"]}, "the CA key does not belong to the CA certificate"),
        ({"ca.crt": DATA["ca.crt"] * 2}, "more than one certificate"),
        ({"next.key": b"x"}, "next.crt and next.key: the CA key is not"),
        ({"ca.crt": ACME.certificate_pem(), "ca.key": ACME.key_pem()}, "ca.crt is not a CA of habitat-webhook"),
        ({"next.crt": ACME.certificate_pem(), "next.key": ACME.key_pem()}, "next.crt is not a CA of habitat-webhook"),
        ({"old.crt": ACME.certificate_pem()}, "old.crt is not a CA of habitat-webhook"),
        ({"old.crt": b"x"}, "old.crt: it has no certificate"),
        ({"until.json": b"{"}, "until.json is not a JSON object"),
        ({"until.json": b"[]"}, "until.json is not a JSON object"),
        ({"until.json": json.dumps({"a": "2026-01-01T00:00:00"}).encode()}, "without a time zone"),
    ],
    ids=lambda value: ",".join(value) if isinstance(value, dict) else "",
)
def test_decode_names_the_invalid_key(change: dict[str, bytes], problem: str) -> None:
    with pytest.raises(CertificateError, match=problem) as caught:
        cas.decode(DATA | change)
    assert "MI" not in str(caught.value)
    assert caught.value.__cause__ is None
