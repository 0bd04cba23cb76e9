"""The table of certs/rotation.py, row by row."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from certs import bundle, leaf, rotation
from certs.authorities import Authorities, PreviousAuthority, decode, encode
from certs.authority import Authority
from certs.rotation import RotationAction, Snapshot
from tests.certs.factories import DAY, NOW, POLICY, authority, issue_leaf

CURRENT, NEXT = authority(), authority(now=NOW + 240 * DAY)
STABLE = Authorities(CURRENT)
PUBLISHED = Authorities(CURRENT, NEXT)
SIGNED = Authorities(NEXT).with_previous(CURRENT.certificate, NOW + 270 * DAY)
LATER = NOW + 241 * DAY


def leaf_from(signer: Authority, authorities: Authorities, *, now: datetime = NOW, **options: object) -> leaf.Leaf:
    return issue_leaf(signer, now=now, beside=authorities.bundle(), **options)  # type: ignore[arg-type]


def in_bundles(*cas: Authority, seconds: float = 60) -> dict[str, timedelta]:
    return {bundle.fingerprint(ca.certificate): timedelta(seconds=seconds) for ca in cas}


def with_fresh_leaf(authorities: Authorities, *, now: datetime = NOW) -> Snapshot:
    """Return a snapshot whose leaf was just issued by the current CA."""
    return Snapshot(now, authorities, leaf_from(authorities.current, authorities, now=now))


WAITING = with_fresh_leaf(STABLE)
OLD_LEAF = Snapshot(LATER, SIGNED, leaf_from(CURRENT, SIGNED, now=LATER, days=28))

ROWS = {
    "nothing is due": (WAITING, "wait"),
    "clock behind": (Snapshot(NOW - DAY, STABLE, None), "wait"),
    "leaf of tomorrow": (Snapshot(NOW, STABLE, leaf_from(CURRENT, STABLE, now=NOW + DAY)), "wait"),
    "leaf of tomorrow, renewal requested": (
        Snapshot(NOW, STABLE, leaf_from(CURRENT, STABLE, now=NOW + DAY), renewal_requested=True),
        "issue",
    ),
    "expired": (Snapshot(NOW + 360 * DAY, STABLE, None), "create"),
    "expired, next valid": (Snapshot(NOW + 361 * DAY, PUBLISHED, None), "sign"),
    "two thirds of the CA": (with_fresh_leaf(STABLE, now=NOW + 240 * DAY), "publish"),
    "not yet two thirds": (with_fresh_leaf(STABLE, now=NOW + 239 * DAY), "wait"),
    "rotation requested": (replace(WAITING, rotation_requested=True), "publish"),
    "published, not seen": (with_fresh_leaf(PUBLISHED, now=LATER), "wait"),
    "published, requested again": (replace(with_fresh_leaf(PUBLISHED, now=LATER), rotation_requested=True), "wait"),
    "published, seen just now": (
        replace(with_fresh_leaf(PUBLISHED, now=LATER), time_in_bundles=in_bundles(NEXT, seconds=59)),
        "wait",
    ),
    "published, only the current CA settled": (
        replace(with_fresh_leaf(PUBLISHED, now=LATER), time_in_bundles=in_bundles(CURRENT)),
        "wait",
    ),
    "published and settled": (replace(with_fresh_leaf(PUBLISHED, now=LATER), time_in_bundles=in_bundles(NEXT)), "sign"),
    "published, settled, of a clock ahead": (
        Snapshot(NOW, PUBLISHED, leaf_from(CURRENT, PUBLISHED), time_in_bundles=in_bundles(NEXT)),
        "wait",
    ),
    "next expired first": (
        with_fresh_leaf(Authorities(authority(days=900), authority(days=10)), now=NOW + 11 * DAY),
        "withdraw",
    ),
    "leaf of the old CA": (OLD_LEAF, "wait"),
    "leaf of the old CA, settled": (replace(OLD_LEAF, time_in_bundles=in_bundles(NEXT)), "issue"),
    "leaf of the old CA outlives it": (Snapshot(LATER, SIGNED, leaf_from(CURRENT, SIGNED, now=LATER, days=60)), "keep"),
    "leaf of an unknown CA": (Snapshot(LATER, Authorities(NEXT), leaf_from(CURRENT, STABLE, now=LATER)), "keep"),
    "leaf of a foreign CA": (Snapshot(NOW, STABLE, issue_leaf(authority(name="Acme"))), "issue"),
    "leaf of an unknown CA, not in its bundle": (Snapshot(NOW, STABLE, issue_leaf(NEXT, now=NOW + 240 * DAY)), "wait"),
    "old CA's time not up": (with_fresh_leaf(SIGNED, now=NOW + 269 * DAY), "wait"),
    "old CA's time is up": (with_fresh_leaf(SIGNED, now=NOW + 270 * DAY), "retire"),
    "old CA's time is up, its leaf in use": (replace(OLD_LEAF, now=NOW + 270 * DAY), "issue"),
    "old CA expired": (
        with_fresh_leaf(SIGNED.with_previous(CURRENT.certificate, NOW + 400 * DAY), now=NOW + 361 * DAY),
        "retire",
    ),
    "leaf due while published": (Snapshot(NOW + 20 * DAY, PUBLISHED, leaf_from(CURRENT, PUBLISHED)), "issue"),
    "no leaf": (Snapshot(NOW, STABLE, None), "issue"),
    "leaf expired": (Snapshot(NOW + 31 * DAY, STABLE, leaf_from(CURRENT, STABLE)), "issue"),
    "two thirds of the leaf": (Snapshot(NOW + 20 * DAY, STABLE, leaf_from(CURRENT, STABLE)), "issue"),
    "not yet two thirds of it": (Snapshot(NOW + 19 * DAY, STABLE, leaf_from(CURRENT, STABLE)), "wait"),
    "renewal requested": (replace(WAITING, renewal_requested=True), "issue"),
    "renewal requested, old CA": (replace(OLD_LEAF, renewal_requested=True), "wait"),
    "other names": (Snapshot(NOW, STABLE, leaf_from(CURRENT, STABLE, names=("other.svc",))), "issue"),
    "outdated bundle in the leaf's Secret": (Snapshot(NOW, PUBLISHED, leaf_from(CURRENT, STABLE)), "bundle"),
}


@pytest.mark.parametrize("row", ROWS)
def test_next_step_follows_the_table(row: str) -> None:
    snapshot, expected = ROWS[row]
    assert rotation.next_step(snapshot, POLICY).action == expected


def authorities_after_step(snapshot: Snapshot) -> Authorities:
    return decode(rotation.next_step(snapshot, POLICY).data)


def test_create_keeps_the_cas_of_a_lost_secret_trusted() -> None:
    snapshot = Snapshot(LATER, None, leaf_from(NEXT, SIGNED, now=LATER))
    authorities = authorities_after_step(snapshot)
    assert {old.certificate for old in authorities.old} == set(SIGNED.certificates)
    assert rotation.next_step(replace(snapshot, authorities=authorities), POLICY).action is RotationAction.BUNDLE


def test_create_keeps_no_foreign_and_no_expired_ca() -> None:
    acme = authority(name="Acme")
    for beside in (acme.certificate_pem(), CURRENT.certificate_pem(), b""):
        assert authorities_after_step(Snapshot(NOW, None, issue_leaf(acme, beside=beside))).old == ()
    authorities = authorities_after_step(Snapshot(NOW + 400 * DAY, STABLE, leaf_from(CURRENT, STABLE)))
    assert (authorities.old, authorities.current.not_after) == ((), NOW + 400 * DAY + POLICY.ca_lifetime)


def test_sign_keeps_the_old_ca_for_one_leaf_lifetime_and_the_bundle_unchanged() -> None:
    step = rotation.next_step(ROWS["published and settled"][0], POLICY)
    assert step.required_ca == bundle.fingerprint(NEXT.certificate)
    assert step.data == encode(
        Authorities(NEXT, old=(PreviousAuthority(CURRENT.certificate, LATER + POLICY.leaf_lifetime),))
    )
    assert decode(step.data).bundle() == PUBLISHED.bundle()


def test_retire_publish_and_withdraw_leave_the_other_cas_alone() -> None:
    both = SIGNED.with_previous(authority(now=NOW - DAY).certificate, NOW + 280 * DAY)
    assert authorities_after_step(with_fresh_leaf(both, now=NOW + 270 * DAY)).old == both.old[1:]
    published = authorities_after_step(replace(with_fresh_leaf(both, now=LATER), rotation_requested=True))
    assert published.next is not None
    assert encode(replace(published, next=None)) == encode(both)
    assert encode(authorities_after_step(with_fresh_leaf(replace(both, next=authority(days=10)), now=LATER))) == encode(
        both
    )


def test_next_step_says_when_the_next_ca_becomes_valid() -> None:
    assert (
        rotation.next_step(with_fresh_leaf(PUBLISHED), POLICY).reason
        == "the next CA is not valid before 2026-10-27 11:55 UTC"
    )
