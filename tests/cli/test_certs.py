"""`habitat-webhook certs`. tests/certs and tests/controller/certificates test the certificates themselves."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509

from certs.dev import issue, write
from certs.stores import RENEWAL_ANNOTATION
from testbed.compatibility.certificates import certificate_objects, secret
from testbed.processes.command_line import error_message, run
from testbed.servers.apiserver import FakeApiServer


def test_certs_status_reads_the_named_secrets(api: FakeApiServer) -> None:
    api.update(certificate_objects())
    result = api.run("certs", "status")
    assert (result.exit_code, result.stderr, api.patches) == (0, "", [])
    assert result.stdout.endswith("nothing is wrong\n")
    assert api.json("certs", "status")["ok"] is True
    result = api.run("certs", "status", "-n", "elsewhere", "--ca-secret=a", "--tls-secret=b")
    assert result.exit_code == 1
    assert "error NoCa: Secret/a in namespace elsewhere: the Secret is missing" in result.stdout
    assert "error NoLeaf: Secret/b in namespace elsewhere: the Secret is missing" in result.stdout
    assert "kubectl -n elsewhere logs" in result.stdout


@pytest.mark.parametrize(("command", "name"), [("rotate", "habitat-webhook-ca"), ("renew", "habitat-webhook-tls")])
def test_certs_request_annotates_only_our_secret_and_waits(api: FakeApiServer, command: str, name: str) -> None:
    assert "is missing. The controller creates it if it runs with" in error_message(api.run("certs", command))
    api[name] = secret({}, managed=False)
    assert "was not created by habitat-webhook, so it is not changed" in error_message(api.run("certs", command))
    api.update(certificate_objects())
    assert api.run("certs", command).stdout.startswith("requested a new ")
    [(_, patch)] = api.patches
    assert api.calls[-1] == f"patch secrets habitat-webhook/{name}"
    assert api.requests[-1][0] == f"/api/v1/namespaces/habitat-webhook/secrets/{name}"
    assert list(patch["metadata"]["annotations"]) == [RENEWAL_ANNOTATION]
    timed_out = api.run("certs", command, "--wait=1")
    assert timed_out.exit_code == 2
    assert "not done after 1 s; `habitat-webhook certs status` shows what is wrong" in timed_out.stderr
    api.on_call = lambda call: call.startswith("patch") and api.update(certificate_objects())
    completed = api.run("certs", command, "--wait=5")
    assert (completed.exit_code, len(completed.stdout.splitlines())) == (0, 2)


def test_certs_rotate_is_refused_during_a_rotation(api: FakeApiServer) -> None:
    api.update(certificate_objects(rotating=True))
    assert "the CA is already being replaced" in error_message(api.run("certs", "rotate"))
    assert api.patches == []


def test_certs_dev_creates_a_ca_and_renews_under_it(tmp_path: Path) -> None:
    assert "ca.crt: new CA, valid until " in run("certs", "dev", "--dns=a.svc", "--out", tmp_path).stdout
    ca = (tmp_path / "ca.crt").read_bytes()
    second = run("certs", "dev", "--dns=b.svc", "--dns=c.svc", "--ip=127.0.0.1", "--days=3", "--out", tmp_path)
    assert "ca.crt: existing CA, valid until " in second.stdout
    assert (tmp_path / "ca.crt").read_bytes() == ca
    leaf = x509.load_pem_x509_certificate((tmp_path / "tls.crt").read_bytes())
    names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert [str(name.value) for name in names] == ["b.svc", "c.svc", "127.0.0.1"]
    assert leaf.not_valid_after_utc - leaf.not_valid_before_utc == timedelta(days=3, minutes=5)


def test_certs_dev_refuses_an_expired_or_incomplete_ca(tmp_path: Path) -> None:
    write(issue(["a.svc"], now=datetime.now(UTC) - timedelta(days=4000)), tmp_path)
    assert "the CA is valid from " in error_message(run("certs", "dev", "--dns=a.svc", "--out", tmp_path))
    (tmp_path / "ca.key").unlink()
    assert "restore the file, or remove both" in error_message(run("certs", "dev", "--dns=a.svc", "--out", tmp_path))
