"""The master key: every ring's key follows from it, by a construction that others can check."""

from __future__ import annotations

import base64
import hmac
import time
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.ring_keys import read
from webhook.annotations.rings import Ring
from webhook.controller.rings import keys, masterkey
from webhook.controller.rings.masterkey import MasterKey

MASTER = MasterKey("20260301120005", bytes(range(32)))
NAMES = st.from_regex(r"[a-z0-9]([-a-z0-9]{0,20}[a-z0-9])?", fullmatch=True)
RINGS = st.builds(Ring, NAMES, NAMES)


def test_key_of_a_ring_stays_what_it_is() -> None:
    """A release that derives another key splits every ring."""
    key = MASTER.key_of(Ring("infra", "shared"))
    assert key.revision == "shared.infra-20260301120005"
    assert key.material.hex() == "d759d07ffbd1150634a5a0c06547b3f095b810c25f25e8ac7d5ce08ba5ca8535"


@given(RINGS, st.binary(min_size=32, max_size=32))
def test_derivation_is_hkdf_sha256_without_salt(ring: Ring, material: bytes) -> None:
    """By the definition in RFC 5869: one block is as long as a key."""
    extracted = hmac.digest(bytes(32), material, "sha256")
    expanded = hmac.digest(extracted, str(ring).encode() + b"\x01", "sha256")
    assert MasterKey("20260301120005", material).key_of(ring).material == expanded


@given(RINGS, RINGS)
def test_two_rings_have_the_same_key_only_if_they_are_one(one: Ring, other: Ring) -> None:
    """Whatever the rings are called, also after a date, and in whatever namespaces."""
    ours, theirs = MASTER.key_of(one), MASTER.key_of(other)
    assert (ours.material == theirs.material) == (ours.revision == theirs.revision) == (one == other)


@given(RINGS)
def test_supervisor_accepts_every_key_under_the_ring_s_name(ring: Ring) -> None:
    key = MASTER.key_of(ring)
    assert read(keys.secret(ring, ring.namespace, key)) == key
    assert key.revision == f"{ring}-20260301120005"


def test_master_key_is_random_and_dated_in_utc() -> None:
    before = int(time.time())
    one, other = masterkey.new(), masterkey.new()
    assert one.material != other.material
    assert before <= one.since <= time.time()


def test_master_key_is_read_back_from_its_secret_which_nobody_can_change() -> None:
    made = masterkey.secret("habitat-webhook", "habitat-webhook-ring-keys", MASTER)
    assert masterkey.read(made) == MASTER
    assert made["immutable"] is True


def encoded(value: bytes) -> str:
    return base64.b64encode(value).decode()


@pytest.mark.parametrize(
    "data",
    [
        None,
        {},
        {"master": encoded(bytes(32))},
        {"master": encoded(bytes(31)), "made": encoded(b"20260301120005")},
        {"master": encoded(bytes(32)), "made": encoded(b"2026")},
        {"master": "%%%", "made": encoded(b"20260301120005")},
        {"master": encoded(bytes(32)), "made": encoded(b"\xff" * 14)},
    ],
)
def test_what_is_no_master_key_is_refused_without_quoting_it(data: Any) -> None:
    with pytest.raises(ValueError, match="restore it from a backup") as caught:
        masterkey.read({"data": data})
    assert not any(value in str(caught.value) for value in (data or {}).values())


def test_master_key_does_not_show_itself() -> None:
    shown = f"{MASTER} {MASTER!r} {[MASTER]}"
    assert MASTER.made in shown
    assert repr(MASTER.material)[2:10] not in shown
