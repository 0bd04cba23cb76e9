"""No admission and no TLS handshake fails while certificates are renewed and rotated under load."""

from datetime import UTC, datetime, timedelta

import pytest

from certs import bundle
from testbed.controlplane.suspension import suspended
from testbed.processes.controller import ControllerProcess
from tests.certs.factories import authority
from tests.controller.certificates.live.installation import CA, TLS, Installation


def certs(installation: Installation, *arguments: str) -> str:
    """Run `habitat-webhook certs`, assert that it succeeds, and return its output."""
    result = installation.certs(*arguments)
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.mark.usefixtures("leader")
def test_renewal_and_rotation_under_load_fail_no_admission(installation: Installation) -> None:
    first = installation.authorities().current.certificate
    leaves = [installation.leaf().certificate.serial_number]
    with installation.load() as load:
        installation.wait("the first leaf to be served", lambda: load.handshakes)
        certs(installation, "renew", "--wait=30")
        installation.wait_until_settled()
        leaves.append(installation.leaf().certificate.serial_number)
        installation.wait("the renewed leaf to be served", lambda: leaves[-1] in load.handshakes)
        assert "the new CA has signed" in certs(installation, "rotate", "--wait=60")
        installation.wait_until_settled()
        leaves.append(installation.leaf().certificate.serial_number)
        installation.wait("the new leaf to be served", lambda: leaves[-1] in load.handshakes)
        installation.wait("enough admissions", lambda: load.admissions > 100)
    assert set(load.handshakes) == set(leaves)
    assert len(set(leaves)) == 3
    status = certs(installation, "status")
    assert status.endswith("nothing is wrong\n")
    assert status.count("trusted") >= 4
    authorities = installation.authorities()
    assert authorities.current.certificate != first
    until = authorities.trusted_until(first)
    assert until is not None
    assert timedelta(days=29) < until - datetime.now(UTC) <= timedelta(days=30)
    assert bundle.find_issuer(installation.leaf().certificate, [authorities.current.certificate])


def test_damaged_leaf_is_replaced_and_the_old_one_served_until_then(
    installation: Installation, leader: ControllerProcess
) -> None:
    before = installation.leaf()
    with suspended(leader.pid):
        damaged = {"tls.crt": before.pem, "tls.key": before.key[:100], "ca.crt": before.bundle}
        installation.write(TLS, damaged, kind="kubernetes.io/tls")
        installation.server.wait_for_line("certificate not loaded")
        assert installation.handshake(installation.bundles()[0]) == before.certificate.serial_number
        installation.assert_admits()
    installation.wait_until_settled()
    assert installation.leaf() != before


def test_foreign_ca_is_refused_and_not_overwritten_and_admissions_continue(
    installation: Installation, leader: ControllerProcess
) -> None:
    acme = authority(now=datetime.now(UTC), name="Acme CA")
    data = {"ca.crt": acme.certificate_pem(), "ca.key": acme.key_pem()}
    installation.write(CA, data, ours=False)
    installation.wait("it to be refused", lambda: leader.metric("ca_state", state="refused") == 1)
    written = installation.secret(CA)
    installation.set_bundles("mutating", {0: b"", 1: b""})
    installation.wait(
        "the caBundles to be repaired", lambda: set(installation.bundles()) == {installation.leaf().bundle}
    )
    installation.sync_admission_cache()
    installation.assert_admits()
    result = installation.certs("status")
    assert result.exit_code == 1
    assert "habitat-webhook did not create it" in result.stdout
    assert installation.secret(CA) == written
    # Follow the advice in the message. A new CA is created, and the leaf of the lost one stays trusted.
    with installation.load():
        installation.delete(CA)
        installation.wait_until_settled()
        current = [installation.authorities().current.certificate]
        installation.wait("the new CA to sign", lambda: bundle.find_issuer(installation.leaf().certificate, current))
        installation.wait_until_settled()
