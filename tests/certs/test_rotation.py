"""The table of certs/rotation.py, row by row."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from certs import bundle, leaf, rotation
from certs.authorities import Authorities
from certs.authority import Authority
from certs.rotation import RotationAction, Snapshot, Step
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
    "leaf of the old CA": (Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=28)), "wait"),
    "leaf of the old CA, settled": (
        Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=28), held=held(NEXT)),
        "issue",
    ),
    "leaf of the old CA outlives it": (Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=60)), "keep"),
    "leaf of an unknown CA": (Snapshot(LATER, Authorities(NEXT), by(CURRENT, STABLE, now=LATER)), "keep"),
    "leaf of a stranger": (Snapshot(NOW, STABLE, serving(authority(name="Acme"))), "issue"),
    "leaf of an unknown CA, not beside": (Snapshot(NOW, STABLE, serving(NEXT, now=NOW + 240 * DAY)), "wait"),
    "old CA's time not up": (fresh(SIGNED, now=NOW + 269 * DAY), "wait"),
    "old CA's time is up": (fresh(SIGNED, now=NOW + 270 * DAY), "retire"),
    "old CA's time is up, its leaf in use": (
        Snapshot(NOW + 270 * DAY, SIGNED, by(CURRENT, SIGNED, now=NOW + 260 * DAY, days=10)),
        "issue",
    ),
    "old CA expired": (
        fresh(Authorities(NEXT).keeping(CURRENT.certificate, NOW + 400 * DAY), now=NOW + 361 * DAY),
        "retire",
    ),
    "leaf due while published": (Snapshot(NOW + 20 * DAY, PUBLISHED, by(CURRENT, PUBLISHED)), "issue"),
    "no leaf": (Snapshot(NOW, STABLE, None), "issue"),
    "leaf expired": (Snapshot(NOW + 31 * DAY, STABLE, by(CURRENT, STABLE)), "issue"),
    "two thirds of the leaf": (Snapshot(NOW + 20 * DAY, STABLE, by(CURRENT, STABLE)), "issue"),
    "not yet two thirds of it": (Snapshot(NOW + 19 * DAY, STABLE, by(CURRENT, STABLE)), "wait"),
    "renewal asked for": (replace(WAITING, renew=True), "issue"),
    "renewal asked for, old CA": (Snapshot(LATER, SIGNED, by(CURRENT, SIGNED, now=LATER, days=28), renew=True), "wait"),
    "other names": (Snapshot(NOW, STABLE, by(CURRENT, STABLE, names=("other.svc",))), "issue"),
    "other bundle beside": (Snapshot(NOW, PUBLISHED, by(CURRENT, STABLE)), "bundle"),
}


@pytest.mark.parametrize("row", ROWS)
def test_decide_follows_the_table(row: str) -> None:
    view, expected = ROWS[row]
    assert rotation.decide(view, POLICY).action == expected


def test_new_ca_in_the_place_of_a_lost_one_leaves_trusted_who_was() -> None:
    view = Snapshot(LATER, None, by(NEXT, SIGNED, now=LATER))
    kept = rotation.authorities_after(rotation.decide(view, POLICY), view, POLICY)
    assert {old.fingerprint for old in kept.old} == {bundle.fingerprint(c) for c in SIGNED.certificates}
    assert rotation.decide(replace(view, authorities=kept), POLICY).action is RotationAction.BUNDLE


def test_new_ca_in_the_place_of_a_lost_one_trusts_no_stranger() -> None:
    acme = authority(name="Acme")
    for beside in (acme.certificate_pem(), CURRENT.certificate_pem(), b""):
        view = Snapshot(NOW, None, serving(acme, beside=beside))
        assert rotation.authorities_after(rotation.decide(view, POLICY), view, POLICY).old == ()


def test_new_ca_in_the_place_of_an_expired_one_drops_it() -> None:
    view = Snapshot(NOW + 400 * DAY, STABLE, by(CURRENT, STABLE))
    kept = rotation.authorities_after(rotation.decide(view, POLICY), view, POLICY)
    assert kept.old == ()
    assert kept.current.not_after == view.now + POLICY.authority


def test_signing_keeps_the_old_ca_for_the_life_of_a_leaf_and_no_byte_of_the_bundle_changes() -> None:
    view = replace(fresh(PUBLISHED, now=LATER), held=held(NEXT))
    step = rotation.decide(view, POLICY)
    kept = rotation.authorities_after(step, view, POLICY)
    assert step.settled == bundle.fingerprint(NEXT.certificate)
    assert (kept.current, kept.next) == (NEXT, None)
    assert kept.kept_until(CURRENT.certificate) == LATER + POLICY.leaf
    assert kept.bundle() == PUBLISHED.bundle()


def test_retiring_withdrawing_and_publishing_leave_the_rest_alone() -> None:
    both = SIGNED.keeping(authority(now=NOW - DAY).certificate, NOW + 280 * DAY)
    view = fresh(both, now=NOW + 270 * DAY)
    kept = rotation.authorities_after(rotation.decide(view, POLICY), view, POLICY)
    assert kept.old == tuple(old for old in both.old if old.until > view.now)
    published = rotation.authorities_after(Step(RotationAction.PUBLISH, ""), view, POLICY)
    assert (published.current, published.old) == (both.current, both.old)
    assert published.next is not None
    withdrawn = rotation.authorities_after(
        Step(RotationAction.WITHDRAW, ""), replace(view, authorities=published), POLICY
    )
    assert withdrawn == both


def test_steps_that_do_not_fit_are_refused() -> None:
    for action in RotationAction:
        if action is not RotationAction.CREATE:
            with pytest.raises(ValueError, match=action.value):
                rotation.authorities_after(Step(action, ""), Snapshot(NOW, None, None), POLICY)
            with pytest.raises(ValueError, match=action.value):
                rotation.leaf_after(Step(action, ""), Snapshot(NOW, None, None), POLICY)


def test_decide_says_when_the_next_ca_becomes_valid() -> None:
    assert rotation.decide(fresh(PUBLISHED), POLICY).why == "the next CA is not valid before 2026-10-27 11:55 UTC"
