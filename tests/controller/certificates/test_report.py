"""The output of `certs status`, for the same in-memory cluster that the reconciler is tested on."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from certs.authority import Authority
from certs.stores import SecretContent
from tests.certs.factories import DAY, NAMES, authority, issue_leaf
from tests.controller.certificates.fake_cluster import CA, TLS, FakeCluster, ReconcilerHarness, reconcile_for
from webhook.common.findings.model import Severity
from webhook.diagnosis.certificates import (
    CertificateReport,
    ObservedCertificates,
    as_json,
    as_text,
    build_certificate_report,
)


@pytest.fixture
def fake_cluster() -> FakeCluster:
    """Return a cluster with valid certificates."""
    state = FakeCluster()
    state.register("habitat-webhook", "inject", "optin")
    ReconcilerHarness(state).reconcile()
    return state


def status_report(fake_cluster: FakeCluster, later: timedelta = timedelta(0)) -> CertificateReport:
    secrets = fake_cluster.secrets.get(CA), fake_cluster.secrets.get(TLS)
    return build_certificate_report(
        ObservedCertificates(
            fake_cluster.now + later, *secrets, fake_cluster.configurations(), "habitat/ca", "habitat/tls"
        )
    )


def codes(result: CertificateReport) -> str:
    return ", ".join(f"{f.kind.severity.value} {f.kind.code}" for f in result.findings)


def test_nothing_is_wrong_after_the_first_reconciliation(fake_cluster: FakeCluster) -> None:
    result = status_report(fake_cluster)
    assert (result.healthy, codes(result)) == (True, "")
    text = as_text(result)
    assert text.splitlines()[0].startswith("CA           360 days left     until 2027-02-24 12:00 UTC, signs  [")
    leaf = f"30 days left      until 2026-03-31 12:00 UTC, for {', '.join(NAMES)}, signed by the current CA"
    assert f"certificate  {leaf}" in text
    assert "caBundle     trusted           MutatingWebhookConfiguration/habitat-webhook inject" in text
    assert text.endswith("\n\nnothing is wrong")
    content = as_json(result)
    assert (content["version"], content["ok"], content["state"], content["findings"]) == (1, True, "stable", [])
    assert content["leaf"]["secondsLeft"] == 30 * 86400
    assert content["leaf"]["renewedFrom"] == "2026-03-21T11:58:20Z"
    assert [e["verifies"] for e in content["entries"]] == [True, True]
    assert "PRIVATE" not in f"{text} {json.dumps(content)} {result!r}"


def test_bundle_with_the_ca_of_the_former_issuer_is_current_only_for_a_while(fake_cluster: FakeCluster) -> None:
    fake_cluster.set_bundle("habitat-webhook", 0, authority(name="Acme CA").certificate_pem())
    del fake_cluster.secrets[TLS]
    ReconcilerHarness(fake_cluster).reconcile()
    assert codes(status_report(fake_cluster)) == ""
    assert [entry.is_current for entry in status_report(fake_cluster, later=DAY).entries] == [False, False]


def rotating(fake_cluster: FakeCluster) -> None:
    fake_cluster.request_renewal(CA)
    ReconcilerHarness(fake_cluster).reconcile()


def by_cert_manager(fake_cluster: FakeCluster) -> None:
    switched_to_cert_manager(fake_cluster)
    del fake_cluster.secrets[CA]


def switched_to_cert_manager(fake_cluster: FakeCluster) -> None:
    """Simulate a switch to cert-manager, after which the Secret of the controller's CA still exists."""
    fake_cluster.unregister_all()
    fake_cluster.secrets[TLS] = replace(fake_cluster.secrets[TLS], ours=False)


def leaf_without_names(ca: Authority) -> dict[str, bytes]:
    return {"tls.crt": ca.certificate_pem(), "tls.key": ca.key_pem(), "ca.crt": b""}


UNKNOWN = issue_leaf(authority()).encode(b"")
OTHER_CA = authority().certificate_pem()
FOREIGN = SecretContent({}, ours=False, requested=False, version="1")
CASES = {
    "spoiled": (lambda w: w.set_bundle("habitat-webhook", 1), "error NotTrusted"),
    "differing": (lambda w: w.set_bundle("habitat-webhook", 0, w.bundles()[0] + OTHER_CA), "note BundleDiffers"),
    "rotating": (rotating, "note Rotating"),
    "requested": (
        lambda w: (w.request_renewal(CA), w.request_renewal(TLS)),
        "note RotationRequested, note RenewalRequested",
    ),
    "no CA": (lambda w: w.secrets.pop(CA), "error NoCa"),
    "no leaf": (lambda w: w.secrets.pop(TLS), "error NoLeaf"),
    "foreign CA": (lambda w: w.secrets.update({CA: FOREIGN}), "error Foreign"),
    "foreign leaf": (lambda w: w.secrets.update({TLS: FOREIGN}), "error Foreign"),
    "damaged CA": (lambda w: w.damage(CA, {"ca.key": b"x"}), "error CaDamaged"),
    "damaged leaf": (lambda w: w.damage(TLS, {"tls.key": b"x"}), "error LeafDamaged"),
    "unknown signer": (lambda w: w.damage(TLS, UNKNOWN), "error LeafUnknown, error NotTrusted, error NotTrusted"),
    "no name": (
        lambda w: w.damage(TLS, leaf_without_names(w.authorities().current)),
        "error NotTrusted, error NotTrusted",
    ),
    "cert-manager": (by_cert_manager, "note NothingManaged"),
    "switched to cert-manager": (switched_to_cert_manager, "note NothingManaged"),
    "foreign and damaged": (
        lambda w: (by_cert_manager(w), w.damage(TLS, {"tls.key": b"x"})),
        "note NothingManaged, error LeafDamaged",
    ),
    "no configuration": (lambda w: w.unregister_all(), "note NothingManaged"),
}


@pytest.mark.parametrize("case", CASES)
def test_report_has_a_finding_for_each_fault_and_advice_for_errors(fake_cluster: FakeCluster, case: str) -> None:
    change, expected = CASES[case]
    change(fake_cluster)
    result = status_report(fake_cluster)
    assert codes(result) == expected
    assert result.healthy is ("error" not in expected)
    assert all(f.advice for f in result.findings if f.kind.severity is Severity.ERROR)
    text = as_text(result)
    for finding in result.findings:
        assert f"{finding.kind.code}:\x1b[0m {finding.sentence}" in text
    assert [f["code"] for f in as_json(result)["findings"]] == [f.kind.code for f in result.findings]


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        (-10 * DAY, ["ClockBehind", "ClockBehind", "NotTrusted", "NotTrusted"]),
        (20.1 * DAY, ["LeafOverdue"]),
        (31 * DAY, ["LeafExpired", "NotTrusted", "NotTrusted"]),
        (241 * DAY, ["CaOverdue", "LeafExpired", "NotTrusted", "NotTrusted"]),
        (361 * DAY, ["CaExpired", "LeafExpired", "NotTrusted", "NotTrusted"]),
    ],
)
def test_report_changes_as_certificates_age(fake_cluster: FakeCluster, later: timedelta, expected: list[str]) -> None:
    assert [f.kind.code for f in status_report(fake_cluster, later).findings] == expected


def test_certificate_of_cert_manager_is_shown_and_can_expire(fake_cluster: FakeCluster) -> None:
    by_cert_manager(fake_cluster)
    assert f"for {', '.join(NAMES)}  [" in as_text(status_report(fake_cluster))
    assert codes(status_report(fake_cluster, 31 * DAY)) == "note NothingManaged, error LeafExpired"


def test_old_and_next_cas_are_shown_with_their_roles(fake_cluster: FakeCluster) -> None:
    rotating(fake_cluster)
    assert "next CA " in as_text(status_report(fake_cluster))
    reconcile_for(fake_cluster, ReconcilerHarness(fake_cluster))
    text = as_text(status_report(fake_cluster))
    assert "old CA " in text
    assert "trusted until 2026-03-31" in text
    assert "next CA " not in text
