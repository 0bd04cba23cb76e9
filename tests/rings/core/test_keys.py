"""Test how managed ring keys are derived and stored in Secrets, and that no message contains a key."""

import base64
import hmac
import time
from typing import Any

import pytest

from webhook.common.names.rings import Ring
from webhook.inject.env import RING_KEY as INJECTED
from webhook.rings.core import keys
from webhook.rings.core.keys import RingKey

RING = Ring("infra", "shared")
KEY = RingKey("shared.infra-20260301120005", bytes(range(32)))
MASTER = keys.MasterKey("20260301120005", KEY.material)
ENCODED = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="


def test_text_has_four_lines_in_habitats_format() -> None:
    assert KEY.text == f"SYM-SEC-1\nshared.infra-20260301120005\n\n{ENCODED}"


@pytest.mark.parametrize("key", [KEY, MASTER])
def test_key_material_is_not_in_str_or_repr(key: object) -> None:
    text = f"{key} {key!r} {[key]}"
    assert "20260301120005" in text
    assert not any(part in text for part in (ENCODED, repr(KEY.material)[2:10], KEY.material.hex()))


def test_secret_has_all_fields_and_the_text_of_the_key() -> None:
    secret = keys.secret(RING, "infra", KEY)
    assert base64.b64decode(secret["data"]["ring-key"]).decode() == KEY.text
    assert secret | {"data": None} == {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": "habitat-ring-shared-key",
            "namespace": "infra",
            "labels": {"app.kubernetes.io/managed-by": "habitat-webhook", "habitat.sh/ring": "shared"},
            "annotations": {"habitat.sh/ring-key-revision": "shared.infra-20260301120005"},
        },
        "type": "Opaque",
        "immutable": True,
        "data": None,
    }
    assert list(secret["data"]) == [INJECTED[1]]


def test_secret_for_another_namespace_has_the_name_that_its_pods_use() -> None:
    secret = keys.secret(RING, "shop", KEY)
    assert secret["metadata"]["name"] == "habitat-ring-shared.infra-key"
    assert secret["metadata"]["namespace"] == "shop"
    assert secret["metadata"]["labels"]["habitat.sh/ring"] == "shared.infra"
    assert secret["data"] == keys.secret(RING, "infra", KEY)["data"]


def test_dry_run_secret_differs_only_in_holding_no_key() -> None:
    secret, probe = keys.secret(RING, "shop", KEY), keys.dry_run_secret(RING, "shop")
    del secret["metadata"]["annotations"]
    assert probe == secret | {"data": {"ring-key": ""}}


def test_messages_say_what_to_do_and_fit_an_event() -> None:
    note = keys.missing_key_note(RING, "shop", KEY.revision)
    parts = ("shop/habitat-ring-shared.infra-key", KEY.revision, "Create the Secret again", "HAB_RING_KEY")
    assert all(part in note for part in (*parts, "security.md#rotate-a-key"))
    longest_ring = Ring("n" * 12, "r" * 50)
    assert len(keys.missing_key_note(longest_ring, "x" * 63, f"{longest_ring}-20260101000000")) <= 1024
    assert "Delete the pods that wait" in keys.mixed_keys_note(RING)
    assert len(keys.mixed_keys_note(longest_ring)) <= 1024
    assert len(keys.foreign_secret_note(longest_ring, "x" * 63)) <= 1024


def test_derived_key_is_that_of_earlier_releases() -> None:
    """A release that derives another key splits every ring."""
    key = MASTER.key_of(RING)
    assert key.revision == KEY.revision
    assert key.material.hex() == "d759d07ffbd1150634a5a0c06547b3f095b810c25f25e8ac7d5ce08ba5ca8535"
    extracted = hmac.digest(bytes(32), MASTER.material, "sha256")  # RFC 5869 without a salt
    assert key.material == hmac.digest(extracted, b"shared.infra\x01", "sha256")


def test_master_key_is_random_dated_in_utc_and_immutable() -> None:
    before, master = int(time.time()), keys.new_master_key()
    assert master.material != keys.new_master_key().material
    assert before <= master.created_at <= time.time()
    secret = keys.master_secret("habitat-webhook", "habitat-webhook-ring-keys", master)
    assert (keys.read_master_key(secret), secret["immutable"]) == (master, True)


VALID = keys.master_secret("", "", MASTER)["data"]
DAMAGE = [{"master": ENCODED[:40]}, {"master": "%%%"}, {"made": "MjAyNg=="}, {"made": "/" * 18 + "8="}]


@pytest.mark.parametrize("data", [None, {}, {"master": ENCODED}, *(VALID | damage for damage in DAMAGE)])
def test_invalid_master_key_is_refused_and_not_quoted(data: Any) -> None:
    with pytest.raises(ValueError, match="restore it from a backup") as caught:
        keys.read_master_key({"data": data})
    assert not any(value in str(caught.value) for value in (data or {}).values())
