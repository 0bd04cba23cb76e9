"""A kubeconfig, a ServiceAccount and an HTTPS proxy work with the certificates that kubectl accepts."""

import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from testbed.controlplane.pki import Authority
from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import Request, scripted, serving
from tests.common.kube.conftest import Connect, assert_api_error
from tests.common.kube.proxies import Http, Proxy
from tests.common.kube.test_kubeconfig import empty
from tests.common.kube.test_plugins import PAST, respond, shell
from webhook.common.kube import service_account
from webhook.common.kube.client import Client

pytestmark = pytest.mark.usefixtures("bare_environment")


def issue_from_old_intermediate(tls: CertificateFiles) -> None:
    """Replace the CA with an intermediate one that has a short key, and neither key usages nor key identifiers."""
    root_key, key = (rsa.generate_private_key(65537, 1024) for _ in range(2))
    root, middle, leaf = (x509.Name.from_rfc4514_string(f"CN={name}") for name in ("root", "middle", "leaf"))
    validity = datetime.now(UTC) - timedelta(days=1), datetime.now(UTC) + timedelta(days=1)
    ca = x509.CertificateBuilder(root, middle, key.public_key(), 1, *validity)
    ca = ca.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=False)
    tls.ca.write_bytes(ca.sign(root_key, SHA256()).public_bytes(Encoding.PEM))
    server_key = load_pem_private_key(tls.key.read_bytes(), None).public_key()
    server = x509.CertificateBuilder(middle, leaf, server_key, 2, *validity)
    server = server.add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), critical=False)
    tls.certificate.write_bytes(server.sign(key, SHA256()).public_bytes(Encoding.PEM))


@pytest.mark.parametrize("in_pod", [False, True])
@pytest.mark.parametrize("trust", ["own", "system", "none"])
def test_intermediate_ca_is_enough_wherever_it_is_configured(
    tmp_path: Path, tls: CertificateFiles, monkeypatch: pytest.MonkeyPatch, trust: str, in_pod: bool
) -> None:
    issue_from_old_intermediate(tls)
    damaged = "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"
    (tmp_path / "ca.crt").write_text(damaged + tls.ca.read_text() if trust == "own" else "")
    (tmp_path / "token").write_text("token")
    if trust == "system":
        monkeypatch.setenv("SSL_CERT_FILE", str(tls.ca))
    with scripted(empty, tls) as server:
        monkeypatch.setattr(service_account, "SERVICE_ACCOUNT_FOLDER", tmp_path)
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "localhost")
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.server_port))
        cluster = {"certificate-authority": "ca.crt", "tls-server-name": "localhost"}
        with closing(Client.connect(None if in_pod else server.kubeconfig(tmp_path / "config", cluster))) as client:
            if trust == "none":
                assert "certificate verify failed" in str(assert_api_error(client.get, "/version"))
            else:
                assert client.get("/version") == {}


@pytest.mark.parametrize("from_plugin", [False, True])
def test_renewed_client_certificate_is_used_once_its_key_matches(
    connect: Connect, tmp_path: Path, tls: CertificateFiles, from_plugin: bool
) -> None:
    authority = Authority(tmp_path)
    old, new = (authority.client(name, user=name, groups=[]) for name in ("old", "new"))

    def write(certificate: Path, key: Path) -> None:
        status = {"clientCertificateData": certificate.read_text(), "clientKeyData": key.read_text()}
        for name, text in (status | {"plugin": respond(expirationTimestamp=PAST, **status)}).items():
            (tmp_path / name).write_text(text)

    def common_name(request: Request) -> None:
        request.send(200, request.connection.getpeercert()["subject"][0][0][1])

    write(old.certificate, old.key)
    files = {"client-certificate": "clientCertificateData", "client-key": "clientKeyData"}
    client, server = connect(common_name, tls, **(shell(args=[str(tmp_path / "plugin")]) if from_plugin else files))
    server.socket.context.load_verify_locations(authority.certificate)
    server.socket.context.verify_mode = ssl.CERT_REQUIRED
    write(new.certificate, old.key)
    assert client.get("/version") == "old"
    write(new.certificate, new.key)
    assert client.get("/version") == "new"


def test_https_proxy_may_have_the_ca_of_the_cluster_and_its_watches_stop(tmp_path: Path, tls: CertificateFiles) -> None:
    with scripted(lambda request: request.stream([]), tls) as server:
        proxy = Proxy(Http, server.server_port)
        proxy.socket = server.socket.context.wrap_socket(proxy.socket, server_side=True)
        kubeconfig = server.kubeconfig(tmp_path / "config", {"proxy-url": f"https://{proxy.place}"})
        with (
            serving(proxy),
            closing(Client.connect(kubeconfig)) as client,
            client.watch("/api/v1/pods", "1", seconds=60) as watch,
            ThreadPoolExecutor() as executor,
        ):
            events = executor.submit(list, watch)
            watch.stop()
            assert events.result(timeout=60) == []
    assert len(proxy.asked) == 1
