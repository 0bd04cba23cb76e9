"""The HTTP client with TLS, with a proxy, and with a server that responds early."""

import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import scripted
from tests.common.kube.proxies import Http, proxy
from webhook.packages.images.http import HttpClient, HttpRequestError


def test_server_with_a_custom_ca_is_reached_directly_and_through_a_proxy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    files = CertificateFiles(tmp_path)
    files.issue()
    with scripted(lambda r: r.send(200, ["well"]), files) as server, proxy(Http, server.server_port) as forwarder:
        url = f"https://localhost:{server.server_port}/"
        with pytest.raises(HttpRequestError, match="a certificate that is not trusted") as error:
            HttpClient(setting="follow.caConfigMap").send(url, {})
        assert error.value.advice == "add its CA to follow.caConfigMap"
        assert HttpClient(str(files.ca)).send(url, {}).json() == ["well"]
        monkeypatch.delenv("NO_PROXY")
        monkeypatch.delenv("no_proxy", raising=False)
        monkeypatch.setenv("https_proxy", f"http://{forwarder.place}")
        assert HttpClient(str(files.ca)).send(url, {}).json() == ["well"]
        assert forwarder.asked


def test_download_uses_the_custom_ca_and_the_proxy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = CertificateFiles(tmp_path)
    files.issue()
    chunks: list[bytes] = []
    with scripted(lambda r: r.send(200, b"hart"), files) as server, proxy(Http, server.server_port) as forwarder:
        monkeypatch.delenv("NO_PROXY")
        monkeypatch.delenv("no_proxy", raising=False)
        monkeypatch.setenv("https_proxy", f"http://{forwarder.place}")
        url = f"https://localhost:{server.server_port}/"
        response = HttpClient(str(files.ca)).download(url, {}, chunks.append, lambda _: None)
        assert (response.status, b"".join(chunks)) == (200, b"hart")
        assert forwarder.asked


def test_early_response_to_an_oversized_body_is_read() -> None:
    """Proxies answer after the headers, and close the connection while the body is still coming."""
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:

        def refuse() -> None:
            connection, _ = server.accept()
            with connection:
                connection.recv(65536)
                connection.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 5\r\n\r\nlimit")

        refused = pool.submit(refuse)
        response = HttpClient().send(f"http://127.0.0.1:{server.getsockname()[1]}/", {}, "PUT", bytes(50_000_000))
        refused.result()
    assert (response.status, response.body) == (413, b"limit")


def test_plain_request_reaches_a_proxy_with_its_login_and_an_unchanged_url(monkeypatch: pytest.MonkeyPatch) -> None:
    url = "http://localhost:1/a/../b?signature=%2f[|]"
    with scripted(lambda r: r.send(200, [r.path, r.headers["Host"], r.headers["Proxy-Authorization"]])) as forwarder:
        monkeypatch.setenv("no_proxy", "")
        monkeypatch.setenv("http_proxy", f"me:s%40#/@127.0.0.1:{forwarder.server_port}")
        assert HttpClient().send(url, {}).json() == [url, "localhost:1", "Basic bWU6c0AjLw=="]
