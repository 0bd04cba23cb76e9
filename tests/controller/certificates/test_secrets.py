"""Secrets that are foreign, damaged, deleted or restored."""

from __future__ import annotations

from dataclasses import replace

import pytest

from certs import authorities as cas
from certs import bundle
from certs.stores import Stored
from tests.certs.making import authority, serving
from tests.controller.certificates.world import CA, TLS, Kept, World, settled
from webhook.kube.errors import ApiError

ACME = authority(name="Acme CA")


@pytest.mark.parametrize("name", [CA, TLS])
def test_foreign_secret_is_refused_and_neither_it_nor_a_bundle_is_written(world: World, name: str) -> None:
    data = {"ca.crt": ACME.certificate_pem(), "ca.key": ACME.key_pem()}
    if name == TLS:
        data = serving(ACME).encode(ACME.certificate_pem())
    world.secrets[name] = Stored(data, ours=False, requested=False, version="1")
    writes: list[str] = []
    world.call = lambda what: None if what.startswith(("read", "list")) else writes.append(what)
    kept = Kept(world)
    kept.reconcile()
    kept.reconcile()
    assert writes == []
    assert kept.metric("ca_state", state="refused") == 1
    assert set(kept.reasons()) == {"CertificatesRefused"}
    [said] = [line for line in kept.log.lines if line["level"] == "error"]
    assert f"{name} was not created by this program" in said["message"]
    assert "Delete it, or set other names" in said["message"]


def test_ca_that_is_damaged_stays_and_the_leaf_decides_the_bundles(world: World, kept: Kept) -> None:
    right = world.secrets[CA]
    world.put(CA, replace(right, data={**right.data, "ca.key": b""}))
    before = dict(world.secrets)
    world.spoil("mutating", 0)
    assert kept.reconcile() is False
    assert world.secrets == before
    assert any(about == CA and "ca.key is missing" in note for about, _, note in kept.events)
    assert bundle.verifies(world.leaf().certificate, bundle.parse(world.bundles()[0]), world.now)
    # Another process knows nothing but what is kept, and does the same.
    world.spoil("validating", 0)
    Kept(world).reconcile()
    assert bundle.verifies(world.leaf().certificate, bundle.parse(world.bundles()[2]), world.now)
    world.put(CA, right)
    kept.reconcile()
    assert world.well()
    assert kept.metric("ca_state", state="stable") == 1


def test_leaf_that_is_damaged_is_issued_anew(world: World, kept: Kept) -> None:
    right = world.secrets[TLS]
    world.secrets[TLS] = replace(right, data={**right.data, "tls.key": b"x"})
    assert kept.reconcile() is False
    assert world.well()
    assert "has no valid certificate and is replaced" in kept.text


def test_ca_restored_from_before_a_rotation_leaves_the_served_leaf_trusted_at_every_moment(
    world: World, kept: Kept
) -> None:
    backup = world.secrets[CA]
    world.ask(CA)
    settled(world, kept, seconds=200)
    served = world.leaf().certificate
    world.put(CA, backup)
    assert not bundle.issuer(served, world.authorities().certificates)

    def fail(what: str) -> None:
        assert bundle.verifies(served, bundle.parse(world.bundles()[0]), world.now)
        if what == f"replace {CA}":
            raise ApiError(500, "InternalError", "etcdserver: request timed out")

    world.call = fail
    with pytest.raises(ApiError):
        kept.reconcile()
    assert bundle.verifies(served, bundle.parse(world.bundles()[0]), world.now)
    world.call = lambda _what: None
    settled(world, kept, seconds=200)
    assert world.well()
    assert bundle.issuer(world.leaf().certificate, [cas.decode(backup.data).current.certificate])
