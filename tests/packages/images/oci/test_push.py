"""Push to registries that are busy, interrupted, limited, or misconfigured, without leaking the password."""

from collections.abc import Callable
from pathlib import Path

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.servers.fake_registry import BASIC, PASSWORD, FakeRegistry, fake_registry
from testbed.servers.scripted import Request, scripted
from tests.packages.images.oci.conftest import log_in
from tests.packages.images.random_images import random_image
from webhook.packages.images.oci import upload
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.mounts import MountCache
from webhook.packages.images.oci.push import push


def test_transient_errors_are_retried(registry: FakeRegistry, tmp_path: Path) -> None:
    registry.faults += [
        ("HEAD", "/blobs/", lambda request: request.send(429, b"", **{"Retry-After": "0"})),
        ("POST", "/uploads/", lambda request: request.send(503, b"")),
        ("PUT", "/manifests/", Request.hang_up),
    ]
    result = push(random_image(tmp_path, 1, 2), f"{registry.host}/core/redis:1")
    assert (result.layers, result.present) == (2, 0)
    assert registry.manifests["core/redis:1"] == random_image(tmp_path, 1, 2).manifest()


def test_interrupted_layer_continues_where_it_ended(registry: FakeRegistry, tmp_path: Path) -> None:
    image = random_image(tmp_path, 1)
    registry.faults.append(("PUT", image.layers[0].digest.replace(":", "%3A"), registry.lose_half))
    progress: list[int] = []
    push(image, f"{registry.host}/core/redis:1", advance=progress.append)
    assert sum(progress) == 100_000
    assert registry.received == sum(map(len, registry.blobs.values()))


def test_layer_is_not_sent_again_if_only_the_response_was_lost(registry: FakeRegistry, tmp_path: Path) -> None:
    image = random_image(tmp_path, 1)

    def lose_response(request: Request) -> None:
        request.send = lambda *_, **__: request.hang_up()
        registry.handle(request)

    registry.faults.append(("PUT", image.layers[0].digest.replace(":", "%3A"), lose_response))
    push(image, f"{registry.host}/core/redis:1")
    assert registry.received == sum(map(len, registry.blobs.values()))


def test_layer_is_sent_in_parts_if_it_is_too_long_for_one_request(
    registry: FakeRegistry, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(upload, "_MIN_REQUEST_BYTES", 1000)
    registry.max_request_bytes = 30_000
    push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
    assert [request.headers["Content-Range"] for request in registry.requests_to("PATCH")] == [
        *("0-24999", "25000-49999", "50000-74999", "75000-99999")
    ]


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (Path.unlink, "2.tar cannot be read: No such file"),
        (lambda file: file.write_bytes(b"short"), "ends after 5 bytes"),
    ],
    ids=["deleted", "short"],
)
def test_file_that_has_changed_is_reported(
    damage: Callable[[Path], object], message: str, registry: FakeRegistry, tmp_path: Path
) -> None:
    image = random_image(tmp_path, 1, 2)
    damage(image.layers[1].file)
    with pytest.raises(RegistryError, match=message):
        push(image, f"{registry.host}/core/redis:1")
    assert not registry.manifests


def test_layer_that_cannot_be_mounted_is_sent(registry: FakeRegistry, tmp_path: Path) -> None:
    image = random_image(tmp_path, 1)
    layer = image.layers[0].digest
    MountCache(registry.host).add([layer], "core/other")
    assert push(image, f"{registry.host}/core/redis:1").present == 0
    [mount_request] = registry.requests_to("POST", "from=core%2Fother")
    assert "repository:core/other:pull" in mount_request.headers["Authorization"]
    assert f"core/redis/{layer}" in registry.blobs


def test_password_reaches_only_the_token_service(registry: FakeRegistry, tmp_path: Path) -> None:
    """The registry directs uploads to another host, which must receive neither the password nor the token."""
    with scripted(lambda request: request.send(201, b"")) as storage:
        registry.upload_prefix = f"{storage.url.replace('127.0.0.1', 'localhost')}/"
        push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
    assert storage.requests
    assert {request.headers.get("Authorization") for request in storage.requests} == {None}
    assert {
        request.path.partition("?")[0] for request in registry.server.requests if BASIC in request.headers.values()
    } == {"/token"}


def test_upload_without_tls_is_refused(home: Path, tmp_path: Path) -> None:
    files = CertificateFiles(tmp_path)
    files.issue()
    with fake_registry(files) as registry:
        log_in(home, registry.host)
        with pytest.raises(RegistryError, match=r"has a certificate that is not trusted.*add its CA to SSL_CERT_FILE"):
            push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
        authority = home / ".config/containers/certs.d" / registry.host / "ca.crt"
        authority.parent.mkdir(parents=True)
        authority.write_bytes(files.ca.read_bytes())
        push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
        for address, message in (
            (f"http://{registry.host}/v2/", "not encrypted; correct the external URL"),
            ("//[/", "not a valid URL"),
        ):
            registry.upload_prefix = address
            with pytest.raises(RegistryError, match=message):
                push(random_image(tmp_path, 2), f"{registry.host}/core/redis:1")


@pytest.mark.parametrize(
    ("status", "code", "message"),
    [
        (403, "DENIED", "does not let you push to core/redis (403 Forbidden: DENIED); log in with `docker login "),
        (404, "NAME_UNKNOWN", "has no repository core/redis (404 Not Found: NAME_UNKNOWN); create it first"),
        (400, "TAG_INVALID", "did not store the image in core/redis (400 Bad Request: TAG_INVALID)"),
        (500, "UNKNOWN", "did not store the image in core/redis (500 Internal Server Error: UNKNOWN)"),
    ],
)
def test_refusal_has_the_reason_of_the_registry(
    status: int, code: str, message: str, registry: FakeRegistry, tmp_path: Path
) -> None:
    body = {"errors": [{"code": code}]}
    registry.faults += [("POST", "", lambda request: request.send(status, body))] * 9
    with pytest.raises(RegistryError) as error:
        push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
    assert message in str(error.value)
    assert PASSWORD not in str(error.value)


@pytest.mark.parametrize(
    "name",
    [
        *("{}/core/Redis:1", "{}/core/redis", "{}/core/redis:a b", "{}/core/redis:1@sha256:0", "{}/../redis:1"),
        *("{}99/core/redis:1", "me@{}/core/redis:1"),
    ],
)
def test_invalid_image_name_is_rejected(name: str, registry: FakeRegistry, tmp_path: Path) -> None:
    with pytest.raises(RegistryError, match="is not a valid push destination"):
        push(random_image(tmp_path, 1), name.format(registry.host))
    assert registry.server.requests == []
