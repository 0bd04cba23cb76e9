"""The certificate reconciler against an in-memory cluster with a fake clock."""

import math
from dataclasses import replace

import pytest

from certs import authorities as cas
from certs import bundle, leaf
from certs.authority import AUTHORITY_NAME
from certs.rotation import FORMER_ISSUER_OVERLAP
from certs.stores import SecretContent
from tests.certs.factories import DAY, NAMES, POLICY, authority, cert_manager_authority, issue_leaf
from tests.controller.certificates.fake_cluster import CA, TLS, FakeCluster, ReconcilerHarness, reconcile_for
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.errors import ApiError

REPAIR_MUTATING = "patch mutatingwebhookconfigurations /mutating"
REPAIR_VALIDATING = "patch validatingwebhookconfigurations /validating"


def test_reconciler_creates_the_ca_writes_every_bundle_and_then_issues_the_leaf(fake_cluster: FakeCluster) -> None:
    calls: list[str] = []
    fake_cluster.api.on_call = calls.append
    harness = ReconcilerHarness(fake_cluster)
    assert harness.reconcile() is False
    writes = [c for c in calls if not c.startswith(("get", "list"))]
    assert writes == [f"create secrets {CA}", REPAIR_MUTATING, REPAIR_VALIDATING, f"create secrets {TLS}"]
    assert fake_cluster.is_consistent()
    assert not leaf.names_differ(fake_cluster.leaf().certificate, NAMES)
    assert harness.reasons() == ["CaCreated", "CaBundleRepaired", "CaBundleRepaired", "LeafIssued"]
    assert harness.events[0][2] == "A CA was created: there is no CA."
    calls.clear()
    harness.reconcile()
    assert calls == [f"get secrets {CA}", f"get secrets {TLS}"]


@pytest.mark.parametrize("how", ["blank", "cut off", "replaced", "lengthened"])
@pytest.mark.parametrize(("name", "index"), [("mutating", 1), ("validating", 0)])
def test_reconciler_repairs_only_the_wrong_bundle(
    fake_cluster: FakeCluster, harness: ReconcilerHarness, name: str, index: int, how: str
) -> None:
    before = {c.name: c.version for c in fake_cluster.configurations()}
    right, other = fake_cluster.bundles()[0], authority(name="Acme CA").certificate_pem()
    fake_cluster.set_bundle(
        name, index, {"blank": b"", "cut off": right[:99], "replaced": other, "lengthened": right + other}[how]
    )
    assert harness.reconcile() is False
    assert fake_cluster.is_consistent()
    assert {c.name for c in fake_cluster.configurations() if c.version != before[c.name]} == {name}
    assert harness.events[-1][:2] == (name, "CaBundleRepaired")
    assert fake_cluster.configuration(name).entries[index].name in harness.events[-1][2]
    assert harness.metric("ca_bundle_repairs_total", result="ok") == 3


def test_repair_is_retried_after_a_conflict(fake_cluster: FakeCluster, harness: ReconcilerHarness) -> None:
    fake_cluster.set_bundle("mutating", 0)

    def interfere(call: str) -> None:
        if call == REPAIR_MUTATING:
            fake_cluster.api.on_call = lambda _call: None
            fake_cluster.set_bundle("mutating", 1)

    fake_cluster.api.on_call = interfere
    assert harness.reconcile() is True
    assert not fake_cluster.is_consistent()
    assert harness.reconcile() is False
    assert fake_cluster.is_consistent()
    assert harness.metric("ca_bundle_repairs_total", result="conflict") == 1


def test_forbidden_repair_is_reported_and_keeps_the_next_ca_from_signing(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    fake_cluster.api.refusals["patch"] = ApiError(403, "Forbidden", "may not patch")
    fake_cluster.request_renewal(CA)
    reconcile_for(fake_cluster, harness, seconds=600)
    assert fake_cluster.authorities().next is not None
    assert harness.metric("ca_bundles_wrong") == 3
    assert harness.metric("ca_state", state="published") == 1
    assert "CaBundleNotRepaired" in harness.reasons()
    fake_cluster.api.refusals.clear()
    reconcile_for(fake_cluster, harness)
    assert fake_cluster.authorities().next is None
    assert harness.metric("ca_bundles_wrong") == 0


def test_rotation_publishes_waits_signs_renews_and_retires(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    first = fake_cluster.authorities().current
    old_leaf = fake_cluster.leaf()
    fake_cluster.request_renewal(CA)
    harness.reconcile()
    next_ca = fake_cluster.authorities().next
    assert (fake_cluster.leaf().pem, fake_cluster.leaf().bundle) == (old_leaf.pem, fake_cluster.bundles()[0])
    assert not fake_cluster.secrets[CA].requested
    assert all(bundle.fingerprint(next_ca.certificate) in bundle.fingerprints(text) for text in fake_cluster.bundles())
    fake_cluster.advance(40)
    harness.reconcile()
    assert fake_cluster.authorities().current.certificate == first.certificate
    fake_cluster.advance(30)
    writes = sum(len(history) for history in fake_cluster.history.values())
    harness.reconcile()
    assert fake_cluster.authorities().current.certificate == next_ca.certificate
    assert [old.certificate for old in fake_cluster.authorities().old] == [first.certificate]
    # The signing CA has changed but no caBundle has, so the API server keeps its connections.
    assert sum(len(history) for history in fake_cluster.history.values()) == writes
    harness.reconcile()
    assert bundle.find_issuer(fake_cluster.leaf().certificate, [next_ca.certificate])
    assert fake_cluster.trusts(old_leaf.certificate)
    for _ in range(31):
        fake_cluster.advance(0, jump=DAY)
        harness.reconcile()
    assert fake_cluster.authorities().old == ()
    assert {len(bundle.parse(text)) for text in fake_cluster.bundles()} == {1}
    reasons = [r for r in harness.reasons() if r.startswith("Ca") and r != "CaBundleRepaired"]
    assert reasons == ["CaCreated", "CaPublished", "CaSigns", "CaRetired"]


def test_next_ca_does_not_sign_while_a_stale_watch_hides_an_entry_without_it(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    without = fake_cluster.bundles()[0]
    fake_cluster.request_renewal(CA)
    reconcile_for(fake_cluster, harness, seconds=60)
    stale = fake_cluster.configurations()
    harness.configurations_client.cached = lambda: stale  # type: ignore[method-assign]
    harness.reconciler._listed_at = fake_cluster.elapsed
    fake_cluster.set_bundle("mutating", 1, without)  # A GitOps tool may restore an old value.
    fake_cluster.advance(5)
    assert harness.reconcile() is True
    assert fake_cluster.authorities().next is not None
    assert bundle.verifies(fake_cluster.leaf().certificate, bundle.parse(without), fake_cluster.now)


def test_leaf_is_renewed_on_request(fake_cluster: FakeCluster, harness: ReconcilerHarness) -> None:
    first = fake_cluster.leaf()
    fake_cluster.request_renewal(TLS)
    harness.reconcile()
    assert fake_cluster.leaf() != first
    assert not fake_cluster.secrets[TLS].requested
    assert harness.metric("leaf_expires_in_seconds") == POLICY.leaf_lifetime.total_seconds()


def test_clock_that_is_behind_changes_nothing_and_is_reported(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    before = dict(fake_cluster.secrets)
    fake_cluster.advance(0, jump=-10 * DAY)
    harness.reconcile()
    assert fake_cluster.secrets == before
    assert harness.metric("ca_state", state="early") == 1
    assert "the CA is not valid before 2026-03-01 11:55 UTC" in harness.text


def test_remaining_life_of_the_leaf_is_exported_while_the_ca_is_refused(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    fake_cluster.damage(CA, {"ca.crt": b"x"})
    fake_cluster.advance(0, jump=DAY)
    harness.reconcile()
    assert harness.metric("leaf_expires_in_seconds") == 29 * DAY.total_seconds()
    fake_cluster.advance(0, jump=30 * DAY)
    harness.reconcile()
    assert harness.metric("leaf_expires_in_seconds") == -DAY.total_seconds()
    del fake_cluster.secrets[TLS]
    harness.reconcile()
    assert math.isnan(harness.metric("leaf_expires_in_seconds") or 0)


def test_former_leader_writes_nothing(fake_cluster: FakeCluster) -> None:
    harness = ReconcilerHarness(fake_cluster)
    harness.leading = False
    with pytest.raises(NotLeadingError):
        harness.reconcile()
    assert fake_cluster.secrets == {}
    harness.leading = True
    harness.reconcile()
    fake_cluster.set_bundle("mutating", 0)
    harness.leading = False
    with pytest.raises(NotLeadingError):
        harness.reconcile()
    assert fake_cluster.bundles()[0] == b""


def test_no_key_is_in_any_log_line_or_event_or_metric(fake_cluster: FakeCluster, harness: ReconcilerHarness) -> None:
    fake_cluster.unregister_all()  # a rotation needs no configuration
    fake_cluster.request_renewal(CA)
    reconcile_for(fake_cluster, harness)
    assert harness.reasons()[-3:] == ["CaPublished", "CaSigns", "LeafIssued"]
    both = (*fake_cluster.secrets[CA].data.items(), *fake_cluster.secrets[TLS].data.items())
    keys = [text for name, text in both if name.endswith("key")]
    right = fake_cluster.secrets[CA]
    for change in ({"ca.key": right.data["ca.key"][:150]}, {"ca.crt": right.data["ca.key"]}):
        fake_cluster.put(CA, replace(right, data={**right.data, **change}))
        harness.reconcile()
    fake_cluster.put(CA, right)
    fake_cluster.damage(TLS, {"ca.crt": right.data["ca.key"]})
    harness.reconcile()
    secrets = dict(fake_cluster.secrets)
    objects = (harness.events, list(harness.registry.registry.collect()), secrets, cas.decode(right.data))
    output = harness.text + "".join(map(repr, objects))
    assert "PRIVATE" not in output
    for key in keys:
        assert not any(line in output for line in key.decode().splitlines()[1:-1])


# Secrets that are foreign, damaged or restored

ACME = authority(name="Acme CA")


@pytest.mark.parametrize("name", [CA, TLS])
def test_foreign_secret_is_refused_and_neither_it_nor_a_bundle_is_written(fake_cluster: FakeCluster, name: str) -> None:
    data = {"ca.crt": ACME.certificate_pem(), "ca.key": ACME.key_pem()}
    if name == TLS:
        data = issue_leaf(ACME).encode(ACME.certificate_pem())
    fake_cluster.secrets[name] = SecretContent(data, ours=False, requested=False, version="1")
    writes: list[str] = []
    fake_cluster.api.on_call = lambda call: None if call.startswith(("get", "list")) else writes.append(call)
    harness = ReconcilerHarness(fake_cluster)
    harness.reconcile()
    harness.reconcile()
    assert writes == []
    assert harness.metric("ca_state", state="refused") == 1
    assert set(harness.reasons()) == {"CertificatesRefused"}
    [logged] = [line for line in harness.log.lines if line["level"] == "error"]
    assert f"Secret {name} was not created by habitat-webhook" in logged["message"]
    assert "Delete it, or set other names" in logged["message"]


def test_damaged_ca_is_not_overwritten_and_bundles_come_from_the_leaf(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    right = fake_cluster.secrets[CA]
    fake_cluster.damage(CA, {"ca.key": b""})
    before = dict(fake_cluster.secrets)
    fake_cluster.set_bundle("mutating", 0)
    assert harness.reconcile() is False
    assert fake_cluster.secrets == before
    assert any(regarding == "ca" and "ca.key is missing" in note for regarding, _, note in harness.events)
    assert fake_cluster.trusts(fake_cluster.leaf().certificate)
    # Another process, which knows only what is stored, does the same.
    fake_cluster.set_bundle("validating", 0)
    ReconcilerHarness(fake_cluster).reconcile()
    assert fake_cluster.trusts(fake_cluster.leaf().certificate, 2)
    fake_cluster.put(CA, right)
    harness.reconcile()
    assert fake_cluster.is_consistent()
    assert harness.metric("ca_state", state="stable") == 1


@pytest.mark.parametrize(("name", "deleted"), [(AUTHORITY_NAME, [TLS]), (AUTHORITY_NAME, [CA, TLS]), ("Acme CA", [])])
@pytest.mark.usefixtures("harness")
def test_former_issuer_stays_trusted_until_the_pods_have_our_leaf(
    fake_cluster: FakeCluster, name: str, deleted: list[str]
) -> None:
    former = issue_leaf(cert_manager_authority(name))
    fake_cluster.damage(TLS, former.encode(former.bundle))  # cert-manager keeps the labels of a Secret that exists.
    for configuration in fake_cluster.configurations():
        for index, entry in enumerate(configuration.entries):
            fake_cluster.set_bundle(configuration.name, index, entry.bundle + former.bundle)
    for secret in deleted:
        del fake_cluster.secrets[secret]

    def assert_trusted(_call: str) -> None:
        assert all(fake_cluster.trusts(former.certificate, entry) for entry in range(3))

    fake_cluster.api.on_call = assert_trusted
    ReconcilerHarness(fake_cluster).reconcile()
    assert fake_cluster.leaf().certificate != former.certificate
    assert fake_cluster.trusts(fake_cluster.leaf().certificate)
    fake_cluster.advance(FORMER_ISSUER_OVERLAP.total_seconds() - 20)
    reconcile_for(fake_cluster, ReconcilerHarness(fake_cluster), seconds=20)

    fake_cluster.api.on_call = lambda _call: None
    fake_cluster.request_renewal(TLS)
    ReconcilerHarness(fake_cluster).reconcile()
    assert fake_cluster.is_consistent()
    assert not fake_cluster.trusts(former.certificate)


def test_deleting_both_secrets_revokes_our_ca_at_once(fake_cluster: FakeCluster, harness: ReconcilerHarness) -> None:
    leaked = fake_cluster.leaf().certificate
    fake_cluster.secrets.clear()
    harness.reconcile()
    assert fake_cluster.is_consistent()
    assert not fake_cluster.trusts(leaked)


def test_damaged_leaf_is_reissued(fake_cluster: FakeCluster, harness: ReconcilerHarness) -> None:
    fake_cluster.damage(TLS, {"tls.key": b"x"})
    assert harness.reconcile() is False
    assert fake_cluster.is_consistent()
    assert "has no valid certificate and is replaced" in harness.text


def test_ca_restored_from_before_a_rotation_keeps_the_leaf_trusted(
    fake_cluster: FakeCluster, harness: ReconcilerHarness
) -> None:
    backup = fake_cluster.secrets[CA]
    fake_cluster.request_renewal(CA)
    reconcile_for(fake_cluster, harness, seconds=200)
    served = fake_cluster.leaf().certificate
    fake_cluster.put(CA, backup)
    assert not bundle.find_issuer(served, fake_cluster.authorities().certificates)

    def fail(call: str) -> None:
        assert fake_cluster.trusts(served)
        if call == f"replace secrets {CA}":
            raise ApiError(500, "InternalError", "etcdserver: request timed out")

    fake_cluster.api.on_call = fail
    with pytest.raises(ApiError):
        harness.reconcile()
    assert fake_cluster.trusts(served)
    fake_cluster.api.on_call = lambda _call: None
    reconcile_for(fake_cluster, harness, seconds=200)
    assert fake_cluster.is_consistent()
    assert bundle.find_issuer(fake_cluster.leaf().certificate, [cas.decode(backup.data).current.certificate])
