"""Test the loading of certificates without a server. tests/admission/server has the tests with connections."""

import errno
import ssl
from pathlib import Path
from unittest.mock import Mock

import pytest

from testbed.installation.tls import CertificateFiles
from webhook.common.runtime.http.tls import Certificate


@pytest.mark.parametrize(("owner", "function"), [(ssl.SSLContext, "load_cert_chain"), (Path, "read_bytes")])
def test_renewed_certificate_that_could_not_be_read_is_read_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, owner: type, function: str
) -> None:
    files, loaded, refused = CertificateFiles(tmp_path), Mock(), Mock()
    files.issue()
    certificate = Certificate(files.certificate, files.key, loaded=loaded, refused=refused)
    old = certificate.current()
    files.issue()
    with monkeypatch.context() as outage:
        outage.setattr(owner, function, Mock(side_effect=OSError(errno.EMFILE, "Too many open files")))
        assert certificate.current() is certificate.current() is old
    assert certificate.current() is certificate.current() is not old
    assert (loaded.call_count, refused.call_count) == (2, 1)
    assert "cannot be read: Too many open files" in refused.call_args.args[0]
