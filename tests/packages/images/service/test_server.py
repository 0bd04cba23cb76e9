"""The image builder process: its probes, its metrics, and invalid requests."""

import http.client
import urllib.request
from collections.abc import Iterator

import pytest

from testbed.servers.builder import fake_builder
from tests.support.imagebuilder import ImageBuilderProcess, image_builder


@pytest.fixture(scope="module")
def process(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ImageBuilderProcess]:
    with fake_builder() as builder:
        flags = ("--origins=acme", f"--registries={builder.url}", f"--builder={builder.url}")
        with image_builder(tmp_path_factory.mktemp("process"), *flags) as started:
            yield started
            assert started.stop() == 0


@pytest.mark.parametrize("path", ["/livez", "/readyz", "/metrics"])
def test_probes_and_metrics_are_served(process: ImageBuilderProcess, path: str) -> None:
    with urllib.request.urlopen(process.health + path) as response:
        text = response.read().decode()
    assert text == "ok\n" if path != "/metrics" else 'habitat_webhook_images_total{result="made"} 0.0' in text


@pytest.mark.parametrize(
    ("method", "path", "body", "status", "message"),
    [
        ("GET", "/images", None, 405, "only POST /images is supported"),
        ("POST", "/", b"{}", 404, "only POST /images is supported"),
        ("POST", "/images", b"[]", 400, "allowed: a JSON object with the string fields image, package, channel"),
        ("POST", "/images", b'{"image": 1}', 400, "allowed: a JSON object"),
        ("POST", "/images", b" " * 4097, 413, "allowed: 4096 bytes"),
    ],
)
def test_invalid_request_gets_the_allowed_format(
    process: ImageBuilderProcess, method: str, path: str, body: bytes | None, status: int, message: str
) -> None:
    connection = http.client.HTTPConnection(process.url.partition("://")[2], timeout=10)
    connection.request(method, path, body)
    response = connection.getresponse()
    assert (response.status, message in response.read().decode()) == (status, True)
    connection.close()
