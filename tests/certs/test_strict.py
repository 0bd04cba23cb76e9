"""Each issuer of the product and of the testbed passes strict verification."""

import contextlib
import ssl
from datetime import UTC, datetime, timedelta

import pytest

from certs.authority import Authority
from testbed.controlplane import pki
from testbed.installation.tls import CertificateFiles
from tests.common.kube.test_tls import issue_from_old_intermediate


def strict_context(protocol, trusted, pair):
    context = ssl.SSLContext(protocol)
    context.verify_flags |= ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
    context.set_ciphers("DEFAULT:@SECLEVEL=1")  # Only the strict checks can then refuse the control's short key.
    context.load_verify_locations(cadata=trusted)
    if pair:
        context.load_cert_chain(pair.certificate, pair.key)
    return context


def handshake(trusted, server_pair, client_pair=None, name="localhost"):
    """Return the version of TLS on which both ends have agreed."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    context = strict_context(ssl.PROTOCOL_TLS_SERVER, trusted, server_pair)
    context.verify_mode = ssl.CERT_REQUIRED if client_pair else ssl.CERT_NONE
    server = context.wrap_bio(up, down, server_side=True)
    client = strict_context(ssl.PROTOCOL_TLS_CLIENT, trusted, client_pair).wrap_bio(down, up, server_hostname=name)
    for end in (client, server) * 3:
        with contextlib.suppress(ssl.SSLWantReadError):
            end.do_handshake()
    return server.version()


@pytest.mark.parametrize("issuer", [0, 1])
@pytest.mark.parametrize("name", ["habitat-webhook.habitat-webhook.svc", f"{'a' * 63}.{'b' * 63}.svc", "127.0.0.1"])
def test_product_leaf_passes_while_two_cas_with_one_name_overlap(tmp_path, name, issuer):
    validity = {"now": datetime.now(UTC), "lifetime": timedelta(days=1)}
    cas = [Authority.create(**validity) for _ in range(2)]
    pair = pki.Pair(tmp_path / "tls.crt", tmp_path / "tls.key")
    certificate, key = cas[issuer].issue([name], **validity)
    pair.certificate.write_bytes(certificate)
    pair.key.write_bytes(key)
    assert handshake("".join(ca.certificate_pem().decode() for ca in cas), pair, name=name) == "TLSv1.3"


def test_control_plane_server_and_client_pass(tmp_path):
    ca = pki.Authority(tmp_path)
    server = ca.server("server", names=["localhost"], addresses=["127.0.0.1"])
    assert handshake(ca.certificate.read_text(), server, ca.client("client", user="admin")) == "TLSv1.3"


def test_certificate_without_key_identifiers_is_refused(tmp_path):
    files = CertificateFiles(tmp_path)
    files.issue()
    issue_from_old_intermediate(files)
    with pytest.raises(ssl.SSLCertVerificationError, match="Missing Authority Key Identifier"):
        handshake(files.ca.read_text(), files)
