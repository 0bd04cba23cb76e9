"""The controller continues with the Secrets of the CA and of the webhook's certificate. Their keys are test data."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

from certs import authorities, bundle, leaf, rotation
from certs.stores import SecretStore
from tests.stored import load

POLICY = rotation.RotationPolicy(["habitat-webhook.habitat-system.svc"], timedelta(days=3650), timedelta(days=90))


def read(sample, now):
    def content(name):
        secret = load(sample)[name]
        secret["metadata"]["resourceVersion"] = "1"
        stored = SecretStore(SimpleNamespace(get=lambda *_, **__: secret), "habitat-system", name, "").read()
        assert (stored.ours, stored.requested) == (True, False)
        return stored.data

    cas, served = authorities.decode(content("habitat-webhook-ca")), leaf.decode(content("habitat-webhook-tls"))
    return rotation.Snapshot(now, cas, served)


def test_rotation_continues_with_the_stored_cas():
    snapshot = read("controller/certificates-d3daaa0.json", datetime(2026, 12, 21, tzinfo=UTC))
    cas, served = snapshot.authorities, snapshot.leaf
    assert [f"{cas.trusted_until(ca):%F}" for ca in cas.certificates] == ["2036-12-07", "2036-12-17", "2027-03-10"]
    assert bundle.find_issuer(served.certificate, cas.certificates, snapshot.now) == cas.current.certificate
    assert served.certificate.not_valid_after_utc == datetime(2027, 3, 10, tzinfo=UTC)
    assert rotation.state(cas, snapshot.now) == "published"
    assert rotation.next_step(snapshot, POLICY).action == "wait"
    assert rotation.desired_bundle(snapshot, cas) == served.bundle


def test_foreign_ca_stays_trusted_until_the_overlap_ends():
    def after(minutes):
        snapshot = read("controller/foreign-cas-204d4028.json", datetime(2026, 12, 20, 0, minutes, tzinfo=UTC))
        trusted = bundle.parse(rotation.desired_bundle(snapshot, snapshot.authorities))
        return [ca.subject.rfc4514_string() for ca in trusted], rotation.next_step(snapshot, POLICY).action

    assert after(9) == (["CN=Example Corp CA", "CN=habitat-webhook CA"], "wait")
    assert after(11) == (["CN=habitat-webhook CA"], "bundle")
