"""The master key: every ring's key follows from it, by a construction that others can check."""

from __future__ import annotations

import base64
import hmac
import time
from typing import Any

import pytest

from webhook.annotations.rings import Ring
from webhook.controller.rings import masterkey
from webhook.controller.rings.masterkey import MasterKey

MASTER = MasterKey("20260301120005", bytes(range(32)))


def test_key_of_a_ring_stays_what_it_is() -> None:
    """A release that derives another key splits every ring."""
    key = MASTER.key_of(Ring("infra", "shared"))
    assert key.revision == "shared.infra-20260301120005"
    assert key.material.hex() == "d759d07ffbd1150634a5a0c06547b3f095b810c25f25e8ac7d5ce08ba5ca8535"
    extracted = hmac.digest(bytes(32), MASTER.material, "sha256")  # RFC 5869 without a salt
    assert key.material == hmac.digest(extracted, b"shared.infra\x01", "sha256")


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
def test_invalid_master_key_is_refused_and_not_quoted(data: Any) -> None:
    with pytest.raises(ValueError, match="restore it from a backup") as caught:
        masterkey.read({"data": data})
    assert not any(value in str(caught.value) for value in (data or {}).values())


def test_master_key_does_not_show_itself() -> None:
    shown = f"{MASTER} {MASTER!r} {[MASTER]}"
    assert MASTER.made in shown
    assert repr(MASTER.material)[2:10] not in shown
