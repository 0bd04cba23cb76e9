"""Decide the next step for the CA and the webhook's certificate (the leaf), from what is stored and what was observed.

The table follows from two rules. A leaf is served only if all clients already trust its CA, and a CA stays trusted
until all its leaves have expired. Each step is one write to one object. If the process stops between two steps, or
another process takes the same step, the table continues from the resulting state. The first row whose condition holds
is the next step.

    state     | condition                                                      | step
    ----------|----------------------------------------------------------------|------------------------------------
    empty     | there is no CA                                                 | CREATE one; old CAs stay trusted
    early     | the current CA is not valid yet                                | WAIT: a clock is wrong
    expired   | the current CA has expired, and the next one is valid          | SIGN with the next one immediately
    expired   | the current CA has expired, and there is no next one           | CREATE one
    any other | the leaf's CA is not stored, or not for the leaf's lifetime    | KEEP that CA for this time
    any other | an old CA has expired, or its time is up and the current CA    | RETIRE it from every caBundle
              |   has signed the leaf                                          |
    published | the next CA has expired                                        | WITHDRAW it
    published | the next CA is valid, and every caBundle has had it for the    | SIGN: the next one becomes current
              |   settling time                                                |
    stable    | the CA is past two thirds of its lifetime, or a new CA was     | PUBLISH: create the next CA
              |   requested                                                    |
    ----------|----------------------------------------------------------------|------------------------------------
    any other | the leaf is not valid yet, and no new one was requested        | WAIT: a clock is wrong
    any other | there is no leaf, or no stored CA verifies it                  | ISSUE one immediately
    any other | the current CA has signed it, and two thirds of its lifetime   | ISSUE one
              |   are over, its names differ, or a new one was requested       |
    any other | an old CA has signed it, and every caBundle has had the        | ISSUE one
              |   current CA for the settling time                             |
    any other | the CA bundle stored with the leaf is outdated                 | BUNDLE: update it
    any other | none of these                                                  | WAIT

"Every caBundle" means those of all managed webhook configurations, observed without a gap. The settling time is
necessary because there can be several API servers, each with a slightly outdated cache.

A leaf that replaces one of another issuer, such as cert-manager, is stored with that issuer's CAs for a short time.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import StrEnum

from cryptography import x509

from certs import bundle, leaf
from certs.authorities import Authorities, encode, is_ours
from certs.authority import BACKDATE, Authority, is_issued_here
from certs.leaf import Leaf

FORMER_ISSUER_OVERLAP = timedelta(minutes=10)
"""How long the CAs of another issuer outlast its leaf. A kubelet needs a minute or two to update a mounted Secret."""


class RotationAction(StrEnum):
    """What a step does. BUNDLE and ISSUE write the leaf, WAIT writes nothing, and the others write the CAs."""

    CREATE = "create"
    KEEP = "keep"
    RETIRE = "retire"
    WITHDRAW = "withdraw"
    SIGN = "sign"
    PUBLISH = "publish"
    ISSUE = "issue"
    BUNDLE = "bundle"
    WAIT = "wait"


class CaState(StrEnum):
    """The state of the CA, as in the first column of the table."""

    EMPTY = "empty"
    EARLY = "early"
    EXPIRED = "expired"
    PUBLISHED = "published"
    STABLE = "stable"


LEAF_ACTIONS = frozenset({RotationAction.ISSUE, RotationAction.BUNDLE})
"""The actions that write the Secret of the leaf."""


@dataclass(frozen=True, slots=True)
class RotationPolicy:
    """The settings for issuing and rotating certificates."""

    names: Sequence[str]
    """The DNS names and IP addresses of the leaf."""

    ca_lifetime: timedelta
    leaf_lifetime: timedelta
    settle_time: timedelta = timedelta(seconds=60)
    """How long a CA must be in every caBundle before it signs."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The input of `next_step`. `authorities` and `leaf` are None if they are missing or invalid."""

    now: datetime
    authorities: Authorities | None
    leaf: Leaf | None
    rotation_requested: bool = False
    renewal_requested: bool = False
    time_in_bundles: Mapping[str, timedelta] = field(default_factory=dict)
    """How long each CA has been in every caBundle, by fingerprint."""
    bundles: Sequence[bytes] = ()
    """The current content of each caBundle."""


@dataclass(frozen=True, slots=True)
class Step:
    """One write to one of the two Secrets, or the decision to wait."""

    action: RotationAction
    reason: str
    """The explanation for logs and Events. It is empty if nothing is due or in progress."""

    data: Mapping[str, bytes] = field(default_factory=dict, repr=False)
    """The new content of the Secret."""

    required_ca: str = ""
    """The fingerprint of a CA that must be in every caBundle. The caller verifies this again before it writes."""


def state(authorities: Authorities | None, now: datetime) -> CaState:
    """Return the state of the stored CAs at the given time."""
    if authorities is None:
        return CaState.EMPTY
    current = authorities.current.certificate
    if now < current.not_valid_before_utc:
        return CaState.EARLY
    if now >= current.not_valid_after_utc:
        return CaState.EXPIRED
    return CaState.PUBLISHED if authorities.next else CaState.STABLE


def next_step(snapshot: Snapshot, policy: RotationPolicy) -> Step:
    """Return the first step in the table whose condition holds. Creates the key of a new CA or leaf."""
    authorities = snapshot.authorities
    if authorities is None:
        return _create_ca(snapshot, policy, "there is no CA")
    ca_state = state(authorities, snapshot.now)
    if ca_state is CaState.EARLY:
        return _wait_until_valid("CA", authorities.current.certificate)
    if ca_state is CaState.EXPIRED:
        if authorities.next and bundle.is_valid_at(authorities.next.certificate, snapshot.now):
            promoted = Authorities(authorities.next, old=authorities.old)
            return Step(RotationAction.SIGN, "the current CA has expired", encode(promoted))
        return _create_ca(snapshot, policy, "the CA has expired")
    return (
        _keep_issuer(snapshot, authorities, policy)
        or _retire_old_cas(snapshot, authorities)
        or _rotate_ca(snapshot, authorities, policy)
        or _leaf_step(snapshot, authorities, policy)
    )


def _create_ca(snapshot: Snapshot, policy: RotationPolicy, reason: str) -> Step:
    updated = Authorities(Authority.create(now=snapshot.now, lifetime=policy.ca_lifetime))
    for ca in _inherited_cas(snapshot):
        updated = updated.with_previous(ca, snapshot.now + policy.leaf_lifetime)
    return Step(RotationAction.CREATE, reason, encode(updated))


def _keep_issuer(snapshot: Snapshot, authorities: Authorities, policy: RotationPolicy) -> Step | None:
    """Keep the CA that verifies the current leaf: a stored one, or one from the bundle that is stored with the leaf."""
    if snapshot.leaf is None or not bundle.is_valid_at(snapshot.leaf.certificate, snapshot.now):
        return None
    candidates = (*authorities.certificates, *filter(is_ours, snapshot.leaf.trusted_cas()))
    ca = bundle.find_issuer(snapshot.leaf.certificate, candidates, snapshot.now)
    if ca is None:
        return None
    trusted_until = authorities.trusted_until(ca)
    needed_until = min(snapshot.leaf.certificate.not_valid_after_utc, ca.not_valid_after_utc)
    if trusted_until is None:
        reason = "the certificate in use was signed by a CA that is not stored"
    elif trusted_until < needed_until:
        reason = "the certificate in use is valid longer than its CA would stay trusted"
    else:
        return None
    updated = authorities.with_previous(ca, needed_until)
    for other in _unstored_cas(snapshot, authorities):
        updated = updated.with_previous(other, snapshot.now + policy.leaf_lifetime)
    return Step(RotationAction.KEEP, reason, encode(updated))


def _inherited_cas(snapshot: Snapshot) -> list[x509.Certificate]:
    """Return the CAs that must stay trusted when a new CA is created.

    Their leaves may still be in use. They come from the bundle that is stored with the current leaf, and are ignored if
    that bundle does not verify the leaf.
    """
    served = snapshot.leaf
    if served is None or not bundle.verifies(served.certificate, served.trusted_cas(), snapshot.now):
        return []
    return [ca for ca in served.trusted_cas() if is_ours(ca) and bundle.is_valid_at(ca, snapshot.now)]


def _unstored_cas(snapshot: Snapshot, authorities: Authorities) -> list[x509.Certificate]:
    """Return the CAs that must be trusted but are not stored, because an older CA Secret was restored."""
    if snapshot.leaf is None or bundle.verifies(snapshot.leaf.certificate, authorities.certificates, snapshot.now):
        return []
    return _inherited_cas(snapshot)


def desired_bundle(snapshot: Snapshot, authorities: Authorities) -> bytes:
    """Return the content of every caBundle. It verifies the current leaf even before KEEP has stored its CA."""
    others = (*_unstored_cas(snapshot, authorities), *_cas_of_former_issuer(snapshot, authorities))
    return bundle.join((*authorities.certificates, *others))


def _cas_of_former_issuer(snapshot: Snapshot, authorities: Authorities) -> list[x509.Certificate]:
    """Return the CAs of another issuer, whose leaf the webhook's pods may still serve.

    Its Secret is usually deleted, so only the caBundles have them. Our own CAs never count, because deleting both
    Secrets must revoke those at once.
    """
    served = snapshot.leaf
    if served is None or bundle.find_issuer(served.certificate, authorities.certificates) is None:
        bundles = snapshot.bundles
    else:
        age = snapshot.now - served.certificate.not_valid_before_utc - BACKDATE
        bundles = [served.bundle] if age < FORMER_ISSUER_OVERLAP else []
    return [ca for pem in set(bundles) for ca in bundle.parse_if_valid(pem) if not is_issued_here(ca)]


def _retire_old_cas(snapshot: Snapshot, authorities: Authorities) -> Step | None:
    """Remove the previous CAs that no valid leaf depends on."""
    renewed = snapshot.leaf is not None and _is_signed_by_current_ca(snapshot.leaf, authorities)
    needed = tuple(
        old
        for old in authorities.old
        if snapshot.now < old.certificate.not_valid_after_utc and (not renewed or snapshot.now < old.until)
    )
    if needed == authorities.old:
        return None
    reason = f"no valid certificate needs {len(authorities.old) - len(needed)} old CA(s)"
    return Step(RotationAction.RETIRE, reason, encode(replace(authorities, old=needed)))


def _rotate_ca(snapshot: Snapshot, authorities: Authorities, policy: RotationPolicy) -> Step | None:
    """Publish, withdraw or promote the next CA."""
    if authorities.next is None:
        if snapshot.rotation_requested:
            reason = "a new CA was requested"
        elif snapshot.now >= leaf.renewal_time(authorities.current.certificate):
            reason = "two thirds of the CA's lifetime have passed"
        else:
            return None
        next_ca = Authority.create(now=snapshot.now, lifetime=policy.ca_lifetime)
        return Step(RotationAction.PUBLISH, reason, encode(replace(authorities, next=next_ca)))
    if snapshot.now >= authorities.next.not_after:
        reason = "the next CA has expired before it was used"
        return Step(RotationAction.WITHDRAW, reason, encode(replace(authorities, next=None)))
    required_ca = _settled_fingerprint(snapshot, authorities.next, policy)
    if required_ca and bundle.is_valid_at(authorities.next.certificate, snapshot.now):
        # Another process that has read the old CAs may still issue a leaf with this lifetime.
        updated = Authorities(authorities.next, old=authorities.old).with_previous(
            authorities.current.certificate, snapshot.now + policy.leaf_lifetime
        )
        return Step(RotationAction.SIGN, "every caBundle has the next CA", encode(updated), required_ca)
    return None


def _leaf_step(snapshot: Snapshot, authorities: Authorities, policy: RotationPolicy) -> Step:
    """Issue a leaf, update the bundle that is stored with it, or wait."""
    trusted = bundle.join((*authorities.certificates, *_cas_of_former_issuer(snapshot, authorities)))

    def issue(reason: str, required_ca: str = "") -> Step:
        pem, key = authorities.current.issue(policy.names, now=snapshot.now, lifetime=policy.leaf_lifetime)
        data = {leaf.CERTIFICATE: pem, leaf.KEY: key, leaf.BUNDLE: trusted}
        return Step(RotationAction.ISSUE, reason, data, required_ca)

    served = snapshot.leaf
    if served is None:
        return issue("there is no valid certificate")
    if snapshot.now < served.certificate.not_valid_before_utc and not snapshot.renewal_requested:
        return _wait_until_valid("certificate", served.certificate)
    if not bundle.verifies(served.certificate, authorities.certificates, snapshot.now):
        return issue("no trusted CA verifies the certificate")
    if is_from_current_ca := _is_signed_by_current_ca(served, authorities):
        if snapshot.renewal_requested:
            return issue("a new certificate was requested")
        if leaf.names_differ(served.certificate, policy.names):
            return issue("the names in the settings have changed")
        if snapshot.now >= leaf.renewal_time(served.certificate):
            return issue("two thirds of the certificate's lifetime have passed")
    elif required_ca := _settled_fingerprint(snapshot, authorities.current, policy):
        return issue("the certificate was signed by an old CA, and every caBundle has the current one", required_ca)
    if served.bundle != trusted:
        reason = "the CA bundle stored with the certificate is outdated"
        return Step(RotationAction.BUNDLE, reason, served.encode(trusted))
    if authorities.next and snapshot.now < authorities.next.certificate.not_valid_before_utc:
        return _wait_until_valid("next CA", authorities.next.certificate)
    if not authorities.next and is_from_current_ca:
        return Step(RotationAction.WAIT, "")
    pending = (
        "the next CA is published and will sign" if authorities.next else "the current CA will sign a new certificate"
    )
    return Step(RotationAction.WAIT, f"{pending} after it has been in every caBundle for the settling time")


def _is_signed_by_current_ca(served: Leaf, authorities: Authorities) -> bool:
    return bundle.find_issuer(served.certificate, [authorities.current.certificate]) is not None


def _settled_fingerprint(snapshot: Snapshot, authority: Authority, policy: RotationPolicy) -> str:
    """Return the fingerprint of a CA if it has been in every caBundle for the settling time, or else ""."""
    fingerprint = bundle.fingerprint(authority.certificate)
    duration = snapshot.time_in_bundles.get(fingerprint)
    return fingerprint if duration is not None and duration >= policy.settle_time else ""


def _wait_until_valid(subject: str, certificate: x509.Certificate) -> Step:
    not_before = certificate.not_valid_before_utc
    return Step(RotationAction.WAIT, f"the {subject} is not valid before {not_before:%Y-%m-%d %H:%M} UTC")
