"""The files of `certs dev`, used by a TLS client and server, and renewed."""

import socket
import stat
from pathlib import Path

import pytest

from certs.authority import CertificateError
from certs.dev import load_authority
from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import Request, scripted
from tests.certs.factories import authority


@pytest.fixture
def files(tmp_path: Path) -> CertificateFiles:
    generated = CertificateFiles(tmp_path / "made" / "here")
    generated.issue()
    generated.authority = load_authority(generated.directory)
    return generated


def contents(files: CertificateFiles) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in files.directory.iterdir()}


def test_renewed_leaf_is_accepted_by_a_strict_client_that_trusts_the_first_ca(files: CertificateFiles) -> None:
    before, client = contents(files), files.client()
    files.issue()
    assert {name for name, content in contents(files).items() if content != before[name]} == {"tls.crt", "tls.key"}
    with scripted(Request.hang_up, files) as server:
        for name in files.names:
            with client.wrap_socket(socket.create_connection(server.server_address), server_hostname=name) as secure:
                assert secure.version() == "TLSv1.3"


def test_keys_are_readable_only_by_their_owner(files: CertificateFiles) -> None:
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in files.directory.iterdir()}
    assert modes == {"ca.crt": 0o644, "ca.key": 0o600, "tls.crt": 0o644, "tls.key": 0o600}


def test_write_replaces_files_atomically(files: CertificateFiles) -> None:
    before = files.certificate.read_bytes()
    with files.certificate.open("rb") as open_file:
        files.issue()
        assert open_file.read() == before != files.certificate.read_bytes()


def test_failed_write_changes_nothing_and_leaves_nothing_behind(files: CertificateFiles) -> None:
    before = contents(files)
    files.key.unlink()
    (files.key / "in the way").mkdir(parents=True)
    with pytest.raises(OSError, match=r"tls\.key"):
        files.issue()
    assert sorted(path.name for path in files.directory.iterdir()) == sorted(before)
    assert files.certificate.read_bytes() == before["tls.crt"]


def test_key_of_another_ca_is_refused_with_advice(files: CertificateFiles) -> None:
    (files.directory / "ca.key").write_bytes(authority().key_pem())
    with pytest.raises(CertificateError, match=r"does not belong to the CA certificate; remove both"):
        load_authority(files.directory)
