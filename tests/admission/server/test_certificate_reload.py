"""Test that the certificate can be replaced while the server runs, which affects only new handshakes."""

import contextlib
import ssl
from collections.abc import Callable
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from testbed.installation.tls import CertificateFiles, serial
from testbed.processes.server import WebhookServer, client_hello, exchange_review, patched_program, repeating


def served_serial(server: WebhookServer) -> int:
    with server.connect() as connection:
        return serial(connection)


def test_reloads_under_load_lose_no_request_and_no_connection(tmp_path: Path) -> None:
    # The two files are not replaced atomically, and a check between the writes would rightly refuse half a pair. So
    # the periodic check is disabled, and only the handshakes of this test read the files.
    program = patched_program(
        "from webhook.admission.server.service import WebhookService as S; S.on_tick = lambda self: None"
    )
    with WebhookServer(tmp_path, program=program) as server, contextlib.ExitStack() as stack:
        kept = [stack.enter_context(server.connect()) for _ in range(4)]
        with repeating(*(partial(exchange_review, connection) for connection in kept)) as wait_for_more_calls:
            for _ in range(10):
                assert server.files.issue() == served_serial(server)
                wait_for_more_calls()
        assert server.metric("certificate_loads_total", result="refused") == 0
        assert server.metric("certificate_loads_total", result="loaded") == 11
        assert server.wait_for_line("certificate loaded")["path"] == str(server.files.certificate)


def _foreign_key(files: CertificateFiles) -> None:
    certificate = files.certificate.read_bytes()
    files.issue()
    files.certificate.write_bytes(certificate)


def _corrupt_version(files: CertificateFiles) -> None:
    """Change the byte that has the X.509 version, which OpenSSL does not check."""
    der = ssl.PEM_cert_to_DER_cert(files.certificate.read_text())
    files.certificate.write_text(ssl.DER_cert_to_PEM_cert(der.replace(VERSION_3, VERSION_10, 1)))


VERSION_3, VERSION_10 = b"\xa0\x03\x02\x01\x02", b"\xa0\x03\x02\x01\x09"
CORRUPTIONS: dict[str, Callable[[CertificateFiles], object]] = {
    "certificate cut short": lambda f: f.certificate.write_bytes(f.certificate.read_bytes()[:100]),
    "certificate empty": lambda f: f.certificate.write_bytes(b""),
    "certificate damaged in one byte": _corrupt_version,
    "certificate is something else": lambda f: f.certificate.write_bytes(b"\0\xff" * 100),
    "key cut short": lambda f: f.key.write_bytes(f.key.read_bytes()[:100]),
    "key of another certificate": _foreign_key,
    "key gone": lambda f: f.key.unlink(),
    "key is encrypted": lambda f: f.key.write_bytes(_encrypted_key()),
}


def _encrypted_key() -> bytes:
    return ec.generate_private_key(ec.SECP256R1()).private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.BestAvailableEncryption(b"passphrase"),
    )


def test_unusable_pair_is_ignored_counted_and_logged_once(tmp_path: Path) -> None:
    with WebhookServer(tmp_path) as server:
        for number, (what, corrupt) in enumerate(CORRUPTIONS.items(), start=1):
            good = served_serial(server)
            corrupt(server.files)
            assert served_serial(server) == good, what
            assert served_serial(server) == good, what
            assert server.metric("certificate_loads_total", result="refused") >= number, what
            assert server.get("/readyz") == (200, "ok\n"), what
            assert server.serves_review(), what
            renewed = server.files.issue()
            assert served_serial(server) == renewed != good, what
        refusals = [line for line in server.lines() if line["message"].startswith("certificate not loaded")]
        assert len(refusals) == server.metric("certificate_loads_total", result="refused")
        assert all("the previous certificate stays in use" in line["message"] for line in refusals)


def test_pair_is_reloaded_when_its_symlink_is_switched(tmp_path: Path) -> None:
    """In a Secret's volume, tls.crt links to ..data/tls.crt, and the kubelet replaces the link ..data by a rename."""
    for name in ("one", "two"):
        (tmp_path / name).mkdir()
    one, two = CertificateFiles(tmp_path / "one"), CertificateFiles(tmp_path / "two")
    one.issue()
    two.authority = one.authority
    expected = two.issue()
    volume = tmp_path / "volume"
    volume.mkdir()
    (volume / "..data").symlink_to(tmp_path / "one")
    for name in ("tls.crt", "tls.key", "ca.crt"):
        (volume / name).symlink_to(Path("..data") / name)
    with WebhookServer(tmp_path, files=CertificateFiles(volume)) as server:
        first = served_serial(server)
        (volume / "..new").symlink_to(tmp_path / "two")
        (volume / "..new").rename(volume / "..data")
        assert served_serial(server) == expected != first


def test_server_without_certificate_starts_and_becomes_ready_with_it(tmp_path: Path) -> None:
    files = CertificateFiles(tmp_path)
    with WebhookServer(tmp_path, files=files) as server:
        status, text = server.get("/readyz")
        assert status == 503
        assert "certificate" in text
        assert str(files.certificate) in text
        assert server.get("/livez") == (200, "ok\n")
        with server.connect_plain() as connection:
            connection.sendall(client_hello())
            server.wait_for_line("connection failed during its handshake: no certificate has been loaded yet")
        assert server.errors("tls") == 1
        files.issue()
        server.trust = files.client()
        assert server.get("/readyz") == (200, "ok\n")
        assert server.serves_review()


@pytest.mark.parametrize(("age", "valid"), [(timedelta(0), True), (timedelta(days=31), False)])
def test_time_until_expiry_is_a_metric(tmp_path: Path, age: timedelta, valid: bool) -> None:
    files = CertificateFiles(tmp_path)
    files.issue(days=30, ago=age)
    with WebhookServer(tmp_path, files=files) as server:
        seconds = server.metric("certificate_expires_in_seconds")
        assert (seconds > 0) == valid
        assert abs(seconds - (timedelta(days=30) - age).total_seconds()) < 3600
