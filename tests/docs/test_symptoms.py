"""Check that the runbook's table of symptoms quotes the API server's error messages exactly."""

import contextlib
import re
import ssl
import threading
from collections.abc import Iterator
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.tls import CertificateFiles
from testbed.manual.page import DOCS
from testbed.processes.server import WebhookServer
from tests.docs.shop import admission_error, register
from tests.support.relay import relay

TABLE = (DOCS / "runbook.md").read_text().partition("## Symptoms")[2].partition("\n## ")[0]
SYMPTOMS = [row.split("|")[1] for row in TABLE.splitlines() if row.startswith("| `")]
SERVICE = {"namespace": "habitat-webhook", "name": "habitat-webhook", "path": "/mutate", "port": 443}


def assert_documented_error(cluster: Cluster, *words: str) -> None:
    """Check that exactly one row has these phrases in this order, and wait for an error that contains them."""
    rows = [row for row in SYMPTOMS if re.search(".*".join(map(re.escape, words)), row)]
    assert len(rows) == 1, f"{words} are in {len(rows)} rows"
    cluster.wait(f"the words {words}", lambda: all(word in admission_error(cluster) for word in words))


@contextlib.contextmanager
def stub_webhook(files: CertificateFiles, status: int, *, release: threading.Event | None = None) -> Iterator[str]:
    """Run a webhook that responds with `status`, and yield its URL. If `release` is given, responses wait for it."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            if release is not None:
                release.wait()
            with contextlib.suppress(OSError):  # The client may have disconnected.
                self.send_error(status)

        def log_message(self, format: str, *args: object) -> None:  # noqa: A002 - the name in the base class
            """Keep requests out of the test output."""

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(files.certificate, files.key)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"https://127.0.0.1:{server.server_port}"
        finally:
            if release is not None:
                release.set()
            server.shutdown()
            thread.join()


@pytest.fixture
def files(tmp_path: Path) -> CertificateFiles:
    tls_files = CertificateFiles(tmp_path)
    tls_files.issue()
    return tls_files


def test_webhook_refuses_connections(webhook_down: Cluster) -> None:
    assert_documented_error(webhook_down, "failed calling webhook", "connection refused")


def test_webhook_times_out(webhook_down: Cluster, files: CertificateFiles) -> None:
    with stub_webhook(files, 200, release=threading.Event()) as url:
        register(webhook_down, url, files.ca.read_bytes())
        assert_documented_error(webhook_down, "failed calling webhook", "context deadline exceeded")


def test_service_is_missing(webhook_down: Cluster) -> None:
    register(webhook_down, service=SERVICE)
    assert_documented_error(webhook_down, "failed calling webhook", 'service "habitat-webhook" not found')


def test_ca_bundle_does_not_match_the_certificate(webhook_down: Cluster, files: CertificateFiles) -> None:
    with stub_webhook(files, 200) as url:
        register(webhook_down, url)
        assert_documented_error(webhook_down, "x509: certificate signed by unknown authority")


def test_certificate_has_expired(webhook_down: Cluster, tmp_path: Path) -> None:
    files = CertificateFiles(tmp_path)
    files.issue(days=1, ago=timedelta(days=2))
    with stub_webhook(files, 200) as url:
        register(webhook_down, url, files.ca.read_bytes())
        assert_documented_error(webhook_down, "x509: certificate has expired or is not yet valid")


def test_webhook_returns_an_internal_error(webhook_down: Cluster, files: CertificateFiles) -> None:
    with stub_webhook(files, 500) as url:
        register(webhook_down, url, files.ca.read_bytes())
        assert_documented_error(webhook_down, "failed calling webhook", "an error on the server")


def test_webhook_cannot_read_a_namespace(webhook_down: Cluster, tmp_path: Path) -> None:
    """The cached labels say that the namespace is not enabled, so the webhook has to read it again."""
    webhook_down.kubectl("label", "namespace", "shop", "habitat.sh/injection-")
    port = webhook_down.url.rpartition(":")[2]
    kubeconfig = tmp_path / "kubeconfig"
    with contextlib.ExitStack() as stack:
        with relay(int(port)) as proxy:
            kubeconfig.write_text(webhook_down.kubeconfig.read_text().replace(f":{port}", f":{proxy.port}"))
            server = stack.enter_context(WebhookServer(tmp_path, f"--kubeconfig={kubeconfig}"))
            server.wait_ready()
        webhook_down.kubectl("label", "namespace", "shop", "habitat.sh/injection=enabled")
        register(webhook_down, server.url, server.files.ca.read_bytes())
        assert_documented_error(
            webhook_down, "failed calling webhook", "or its label is new, and reading it from the API server failed"
        )


def test_webhook_denies_an_invalid_pod(webhook_down: Cluster, tmp_path: Path) -> None:
    with WebhookServer(tmp_path) as server:
        register(webhook_down, server.url, server.files.ca.read_bytes())
        words = 'admission webhook "inject.habitat.sh" denied the request'
        assert any(words in row for row in SYMPTOMS)
        webhook_down.wait(
            "the words", lambda: words in admission_error(webhook_down, **{"habitat.sh/topology": "circle"})
        )
