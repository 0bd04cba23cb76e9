"""Test --client-ca, with which only clients that present a certificate are served."""

import ssl
from pathlib import Path

import pytest

from testbed.controlplane.pki import Authority, Pair
from testbed.processes.admission import served_namespace
from testbed.processes.server import WebhookServer
from testbed.samples.reviews import encode_json, review
from tests.admission.server.audited import Audited


def review_status(server: WebhookServer, pair: Pair | None) -> int:
    """Return the status of an ordinary review that is sent with this client certificate."""
    server.trust = server.files.client()
    if pair:
        server.trust.load_cert_chain(pair.certificate, pair.key)
    return server.post(encode_json(review()))[0]


def test_client_without_the_right_certificate_is_refused(tmp_path_factory: pytest.TempPathFactory) -> None:
    ours, other = (Authority(tmp_path_factory.mktemp("ca")) for _ in range(2))
    known, stranger = (ca.client("client", user="api-server") for ca in (ours, other))
    with WebhookServer(tmp_path_factory.mktemp("server"), f"--client-ca={ours.certificate}") as server:
        assert review_status(server, known) == 200
        for certificate in (None, stranger):
            with pytest.raises((ssl.SSLError, ConnectionError)):
                review_status(server, certificate)
        assert server.errors("tls") == 2
        assert server.get("/readyz")[0] == 200, "probes and metrics need none"


def test_invalid_client_ca_is_logged_and_no_client_is_served(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text("nothing")
    with WebhookServer(tmp_path, "--client-ca", str(tmp_path / "ca.pem")) as server:
        assert "ca.pem has no CA certificate" in server.wait_for_line("certificate not loaded")["message"]
        assert server.get("/readyz")[0] == 503


def test_client_ca_admits_a_real_api_server(audited: Audited, tmp_path: Path) -> None:
    with (
        WebhookServer(tmp_path, f"--client-ca={audited.directory}/ca.crt") as server,
        served_namespace(audited.cluster, server.url, server.files.ca),
    ):
        assert server.reviews_seen() > 0
        assert server.errors("tls") == 0
