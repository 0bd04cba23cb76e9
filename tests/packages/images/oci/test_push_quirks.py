"""Registries that behave differently from the usual one, but that Docker and go-containerregistry can push to."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from testbed.servers.fake_registry import FakeRegistry
from testbed.servers.scripted import Request
from tests.packages.images.random_images import random_image
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.push import push

Quirk = Callable[[FakeRegistry, Request], bool]
QUIRKS: list[Quirk] = []


def quirk(function: Quirk) -> Quirk:
    QUIRKS.append(function)
    return function


def send(request: Request, status: int, code: str = "", **headers: str) -> bool:
    request.send(status, {"errors": [{"code": code}]} if code else b"", **headers)
    return True


def challenge(registry: FakeRegistry, path: str = "/token") -> str:
    return f'Bearer realm="{registry.server.url}{path}"'


def is_anonymous(request: Request) -> bool:
    return "Authorization" not in request.headers


@quirk
def redirects_every_request(_registry: FakeRegistry, request: Request) -> bool:
    if "moved" in request.path or request.path.startswith("/token"):
        return False
    return send(request, 307, Location=f"{request.path}{'&' if '?' in request.path else '?'}moved=1")


@quirk
def redirects_to_storage_without_checking(_registry: FakeRegistry, request: Request) -> bool:
    if request.path == "/storage":
        return send(request, 404)
    return request.command == "HEAD" and "/blobs/" in request.path and send(request, 302, Location="/storage")


@quirk
def forbids_what_does_not_exist(_registry: FakeRegistry, request: Request) -> bool:
    is_lookup = request.command in ("HEAD", "GET") and request.path.startswith("/v2/core")
    return is_lookup and not is_anonymous(request) and send(request, 403)


@quirk
def offers_another_scheme_first(registry: FakeRegistry, request: Request) -> bool:
    return is_anonymous(request) and send(request, 401, **{"WWW-Authenticate": f"Negotiate, {challenge(registry)}"})


@quirk
def challenges_only_at_the_root(registry: FakeRegistry, request: Request) -> bool:
    if request.path == "/v2/":
        return send(request, 401, **{"WWW-Authenticate": challenge(registry)})
    return is_anonymous(request) and send(request, 403)


@quirk
def demands_another_scope(registry: FakeRegistry, request: Request) -> bool:
    if request.path.startswith("/token") or "registry:catalog:*" in request.headers.get("Authorization", ""):
        return False
    return send(request, 401, **{"WWW-Authenticate": f'{challenge(registry)}, scope="registry:catalog:*"'})


@quirk
def has_moved_its_token_service(registry: FakeRegistry, request: Request) -> bool:
    if request.path.startswith("/old"):
        return send(request, 302, Location=request.path.replace("/old", "/token"))
    return is_anonymous(request) and send(request, 401, **{"WWW-Authenticate": challenge(registry, "/old")})


@quirk
def has_a_busy_token_service(registry: FakeRegistry, request: Request) -> bool:
    return request.path.startswith("/token") and len(registry.requests_to("GET", "/token")) == 1 and send(request, 503)


@quirk
def takes_content_only_by_patch(_registry: FakeRegistry, request: Request) -> bool:
    return request.command == "PUT" and "/uploads/" in request.path and bool(request.body) and send(request, 400)


@quirk
def loses_uploads(registry: FakeRegistry, request: Request) -> bool:
    is_early = request.command == "PUT" and len(registry.requests_to("PUT")) <= 2
    return is_early and send(request, 404, "BLOB_UPLOAD_UNKNOWN")


@quirk
def times_out_in_a_proxy(registry: FakeRegistry, request: Request) -> bool:
    return request.command == "POST" and len(registry.requests_to("POST")) == 1 and send(request, 522)


@pytest.mark.parametrize("behavior", QUIRKS)
def test_push_stores_every_part(behavior: Quirk, registry: FakeRegistry, tmp_path: Path) -> None:
    registry.quirk = lambda request: behavior(registry, request)
    push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
    manifest = json.loads(registry.manifests["core/redis:1"])
    assert {
        f"core/redis/{blob['digest']}" for blob in (manifest["config"], *manifest["layers"])
    } <= registry.blobs.keys()


def test_registry_without_oci_manifests_gets_the_format_of_docker(registry: FakeRegistry, tmp_path: Path) -> None:
    registry.quirk = lambda request: "vnd.oci" in request.headers.get("Content-Type", "") and send(request, 415)
    image = random_image(tmp_path, 1)
    layers = [replace(layer, media_type=f"{layer.media_type}+gzip") for layer in image.layers]
    push(replace(image, layers=layers), f"{registry.host}/core/redis:1")
    assert "vnd.oci" not in registry.manifests["core/redis:1"].decode()


def test_sbom_is_pushed_after_the_image_and_retried(registry: FakeRegistry, tmp_path: Path) -> None:
    registry.faults.append(("PUT", "/manifests/sha256:", lambda request: request.send(400, b"")))
    assert push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1").sbom_problem
    assert registry.requests_to("PUT", "/manifests/")[0].path.endswith("/manifests/1")
    assert push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1").sbom_problem == ""
    assert len(registry.manifests) == 2


@pytest.mark.parametrize(
    ("status", "body", "message"),
    [
        (400, {"errors": [{"code": "A", "message": "b", "detail": "c"}, {"code": "D"}]}, "Bad Request: A: b: c; D)"),
        (409, b"<html><h1>Quota\nexceeded</h1></html>", "409 Conflict: Quota exceeded)"),
        (202, b"", "starts an upload without a Location header"),
    ],
)
def test_error_names_the_cause(status: int, body: object, message: str, registry: FakeRegistry, tmp_path: Path) -> None:
    registry.faults += [("POST", "", lambda request: request.send(status, body))] * 9
    with pytest.raises(RegistryError) as error:
        push(random_image(tmp_path, 1), f"{registry.host}/core/redis:1")
    assert message in str(error.value)
    assert not registry.manifests
