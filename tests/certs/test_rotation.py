"""The table of certs/rotation.py, row by row."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from certs import bundle, leaf, rotation
from certs.authorities import Authorities, Old, decode, encode
from certs.authority import Authority
from certs.rotation import RotationAction, Snapshot
from tests.certs.making import DAY, NOW, POLICY, authority, serving

CURRENT, NEXT = authority(), authority(now=NOW + 240 * DAY)
STABLE = Authorities(CURRENT)
PUBLISHED = Authorities(CURRENT, NEXT)
SIGNED = Authorities(NEXT).keeping(CURRENT.certificate, NOW + 270 * DAY)
LATER = NOW + 241 * DAY


def by(signer: Authority, kept: Authorities, *, now: datetime = NOW, **options: object) -> leaf.Leaf:
    return serving(signer, now=now, beside=kept.bundle(), **options)  # type: ignore[arg-type]


def held(*authorities_: Authority, seconds: float = 60) -> dict[str, timedelta]:
    return {bundle.fingerprint(a.certificate): timedelta(seconds=seconds) for a in authorities_}


def fresh(kept: Authorities, *, now: datetime = NOW) -> Snapshot:
    """With a leaf of the current CA that was issued just now."""
    return Snapshot(now, kept, by(kept.current, kept, now=now))


WAITING = fresh(STABLE)
OLD_LEAF = Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=28))

ROWS = {
    "well": (WAITING, "wait"),
    "clock behind": (Snapshot(NOW - DAY, STABLE, None), "wait"),
    "leaf of tomorrow": (Snapshot(NOW, STABLE, by(CURRENT, STABLE, now=NOW + DAY)), "wait"),
    "leaf of tomorrow, asked": (Snapshot(NOW, STABLE, by(CURRENT, STABLE, now=NOW + DAY), renew=True), "issue"),
    "expired": (Snapshot(NOW + 360 * DAY, STABLE, None), "create"),
    "expired, next valid": (Snapshot(NOW + 361 * DAY, PUBLISHED, None), "sign"),
    "two thirds of the CA": (fresh(STABLE, now=NOW + 240 * DAY), "publish"),
    "not yet two thirds": (fresh(STABLE, now=NOW + 239 * DAY), "wait"),
    "rotation asked for": (replace(WAITING, rotate=True), "publish"),
    "published, not seen": (fresh(PUBLISHED, now=LATER), "wait"),
    "published, asked again": (replace(fresh(PUBLISHED, now=LATER), rotate=True), "wait"),
    "published, seen just now": (replace(fresh(PUBLISHED, now=LATER), held=held(NEXT, seconds=59)), "wait"),
    "published, the other held": (replace(fresh(PUBLISHED, now=LATER), held=held(CURRENT)), "wait"),
    "published and settled": (replace(fresh(PUBLISHED, now=LATER), held=held(NEXT)), "sign"),
    "published, settled, of a clock ahead": (Snapshot(NOW, PUBLISHED, by(CURRENT, PUBLISHED), held=held(NEXT)), "wait"),
    "next expired first": (fresh(Authorities(authority(days=900), authority(days=10)), now=NOW + 11 * DAY), "withdraw"),
    "leaf of the old CA": (OLD_LEAF, "wait"),
    "leaf of the old CA, settled": (replace(OLD_LEAF, held=held(NEXT)), "issue"),
    "leaf of the old CA outlives it": (Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=60)), "keep"),
    "leaf of an unknown CA": (Snapshot(LATER, Authorities(NEXT), by(CURRENT, STABLE, now=LATER)), "keep"),
    "leaf of a stranger": (Snapshot(NOW, STABLE, serving(authority(name="Acme"))), "issue"),
    "leaf of an unknown CA, not beside": (Snapshot(NOW, STABLE, serving(NEXT, now=NOW + 240 * DAY)), "wait"),
    "old CA's time not up": (fresh(SIGNED, now=NOW + 269 * DAY), "wait"),
    "old CA's time is up": (fresh(SIGNED, now=NOW + 270 * DAY), "retire"),
    "old CA's time is up, its leaf in use": (replace(OLD_LEAF, now=NOW + 270 * DAY), "issue"),
    "old CA expired": (fresh(SIGNED.keeping(CURRENT.certificate, NOW + 400 * DAY), now=NOW + 361 * DAY), "retire"),
    "leaf due while published": (Snapshot(NOW + 20 * DAY, PUBLISHED, by(CURRENT, PUBLISHED)), "issue"),
    "no leaf": (Snapshot(NOW, STABLE, None), "issue"),
    "leaf expired": (Snapshot(NOW + 31 * DAY, STABLE, by(CURRENT, STABLE)), "issue"),
    "two thirds of the leaf": (Snapshot(NOW + 20 * DAY, STABLE, by(CURRENT, STABLE)), "issue"),
    "not yet two thirds of it": (Snapshot(NOW + 19 * DAY, STABLE, by(CURRENT, STABLE)), "wait"),
    "renewal asked for": (replace(WAITING, renew=True), "issue"),
    "renewal asked for, old CA": (replace(OLD_LEAF, renew=True), "wait"),
    "other names": (Snapshot(NOW, STABLE, by(CURRENT, STABLE, names=("other.svc",))), "issue"),
    "other bundle beside": (Snapshot(NOW, PUBLISHED, by(CURRENT, STABLE)), "bundle"),
}


@pytest.mark.parametrize("row", ROWS)
def test_decide_follows_the_table(row: str) -> None:
    view, expected = ROWS[row]
    assert rotation.decide(view, POLICY).action == expected


def after(view: Snapshot) -> Authorities:
    return decode(rotation.decide(view, POLICY).data)


def test_create_keeps_the_cas_of_a_lost_secret_trusted() -> None:
    view = Snapshot(LATER, None, by(NEXT, SIGNED, now=LATER))
    kept = after(view)
    assert {old.certificate for old in kept.old} == set(SIGNED.certificates)
    assert rotation.decide(replace(view, authorities=kept), POLICY).action is RotationAction.BUNDLE


def test_create_keeps_no_foreign_and_no_expired_ca() -> None:
    acme = authority(name="Acme")
    for beside in (acme.certificate_pem(), CURRENT.certificate_pem(), b""):
        assert after(Snapshot(NOW, None, serving(acme, beside=beside))).old == ()
    kept = after(Snapshot(NOW + 400 * DAY, STABLE, by(CURRENT, STABLE)))
    assert (kept.old, kept.current.not_after) == ((), NOW + 400 * DAY + POLICY.authority)


def test_sign_keeps_the_old_ca_for_the_life_of_a_leaf_and_the_bundle_as_it_is() -> None:
    step = rotation.decide(ROWS["published and settled"][0], POLICY)
    assert step.settled == bundle.fingerprint(NEXT.certificate)
    assert step.data == encode(Authorities(NEXT, old=(Old(CURRENT.certificate, LATER + POLICY.leaf),)))
    assert decode(step.data).bundle() == PUBLISHED.bundle()


def test_retire_publish_and_withdraw_leave_the_other_cas_alone() -> None:
    both = SIGNED.keeping(authority(now=NOW - DAY).certificate, NOW + 280 * DAY)
    assert after(fresh(both, now=NOW + 270 * DAY)).old == both.old[1:]
    published = after(replace(fresh(both, now=LATER), rotate=True))
    assert published.next is not None
    assert encode(replace(published, next=None)) == encode(both)
    assert encode(after(fresh(replace(both, next=authority(days=10)), now=LATER))) == encode(both)


def test_decide_says_when_the_next_ca_becomes_valid() -> None:
    assert rotation.decide(fresh(PUBLISHED), POLICY).why == "the next CA is not valid before 2026-10-27 11:55 UTC"
