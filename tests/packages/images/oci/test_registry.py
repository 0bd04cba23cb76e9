"""Check whether images exist, contact only allowed registries, and send credentials only to trusted hosts."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.servers.fake_registry import BASIC, PASSWORD, USER, FakeRegistry, fake_registry
from testbed.servers.scripted import Request, RequestHandler, scripted
from webhook.common.objects.image_reference import ImageReference
from webhook.packages.images.http import HttpClient
from webhook.packages.images.oci.realms import realm_is_trusted
from webhook.packages.images.oci.registry import ImageChecker, RegistryEndpoint, load_allowed_registries
from webhook.packages.images.oci.session import encode_credential


@pytest.fixture
def registry() -> Iterator[FakeRegistry]:
    with fake_registry() as fake:
        fake.images |= {"acme/web:1.0-1", "library/web:1.0-1"}
        yield fake


def checker_for(registry: FakeRegistry, config: str = "", *trusted: str) -> ImageChecker:
    return ImageChecker(load_allowed_registries([registry.server.url, *trusted], config), HttpClient())


def check_against(handler: RequestHandler, tags: int = 1) -> tuple[str, int]:
    """Check several tags. Return their common problem, with HOST for the registry, and the number of requests."""
    with scripted(handler) as server:
        images, host = (
            ImageChecker(load_allowed_registries([server.url]), HttpClient()),
            server.url.removeprefix("http://"),
        )
        [message] = {images.problem(f"{host}/acme/web:{tag}") for tag in range(tags)}
    return message.replace(host, "HOST"), len(server.requests)


def write_config(folder: Path, auths: dict[str, dict[str, str]]) -> str:
    (folder / "config.json").write_text(json.dumps({"auths": auths}))
    return str(folder / "config.json")


def test_image_is_found_with_a_token_and_checked_once(registry: FakeRegistry) -> None:
    images = checker_for(registry)
    for _ in range(3):
        assert images.problem(f"{registry.host}/acme/web:1.0-1") == ""
        assert images.problem(f"{registry.host}/acme/web:2.0-1") == f"{registry.host} has no image acme/web:2.0-1"
    assert registry.asked == ["acme/web:1.0-1", "acme/web:2.0-1"]


@pytest.mark.parametrize(
    "entry", [{"username": USER, "password": PASSWORD}, {"auth": BASIC.removeprefix("Basic ")}], ids=["names", "auth"]
)
@pytest.mark.parametrize("server", ["{}", "http://{}/v2/"])
def test_private_image_needs_the_credential(
    entry: dict[str, str], server: str, registry: FakeRegistry, tmp_path: Path
) -> None:
    registry.private.add("acme/web")
    image = f"{registry.host}/acme/web:1.0-1"
    assert "returned 401 Unauthorized, without a token; check follow.registrySecret" in checker_for(registry).problem(
        image
    )
    config = write_config(tmp_path, {server.format(registry.host): entry})
    assert checker_for(registry, config).problem(image) == ""


def test_only_listed_registries_are_contacted(registry: FakeRegistry) -> None:
    images = ImageChecker(load_allowed_registries(["docker.io", "ghcr.io"]), HttpClient())
    message = images.problem(f"{registry.host}/acme/web:1.0-1")
    assert message == f'the registry "{registry.host}" is not allowed (follow.registries has docker.io, ghcr.io)'
    assert registry.server.requests == []


@pytest.mark.parametrize("path", ["acme/../../v1/secret", "acme/web?x=", "acme/web#", "acme//web", "Acme/web", "a b"])
def test_invalid_image_name_is_not_requested(path: str, registry: FakeRegistry) -> None:
    assert "is not the name of an image" in checker_for(registry).problem(f"{registry.host}/{path}:1.0-1")
    assert registry.server.requests == []


def test_redirects_are_not_followed(registry: FakeRegistry) -> None:
    message, _ = check_against(lambda request: request.send(307, b"", Location=f"{registry.server.url}/v2/"))
    assert message == "HOST returned 307 Temporary Redirect for acme/web"
    assert registry.server.requests == []


def test_credential_goes_elsewhere_only_if_that_is_listed(registry: FakeRegistry, tmp_path: Path) -> None:
    config = write_config(tmp_path, {registry.host: {"username": USER, "password": PASSWORD}})
    image = f"{registry.host}/acme/web:1.0-1"
    with scripted(lambda request: request.send(200, {"token": "repository:acme/web:pull"})) as other:
        registry.realm = other.url.replace("127.0.0.1", "localhost")
        message = checker_for(registry, config).problem(image)
        assert message.endswith("which is not on its domain; if you trust it, add its host to follow.registries")
        assert other.requests == []
        assert checker_for(registry, config, registry.realm).problem(image) == ""
        assert [request.headers["Authorization"] for request in other.requests] == [BASIC]


@pytest.mark.parametrize(
    ("realm", "registry", "allowed"),
    [
        ("https://auth.docker.io/token", "https://registry-1.docker.io", True),
        ("https://gitlab.com/jwt/auth", "https://registry.gitlab.com", True),
        ("https://ghcr.io/token", "https://ghcr.io", True),
        ("http://auth.docker.io/token", "https://registry-1.docker.io", False),
        ("https://169.254.169.254/latest", "https://registry-1.docker.io", False),
        ("https://10.0.0.2/token", "https://10.0.0.1:5000", False),
        ("https://evildocker.io/token", "https://registry-1.docker.io", False),
        ("https://a:b@auth.docker.io/token", "https://registry-1.docker.io", False),
        ("file:///etc/passwd", "http://registry.example.com", False),
        ("", "https://ghcr.io", False),
        ("https://other.co.uk/token", "https://registry.example.co.uk", False),
        ("https://auth.example.co.uk/token", "https://registry.example.co.uk", True),
        ("https://other.com.au/token", "https://example.com.au", False),
        ("https://other.herokuapp.com/token", "https://registry.herokuapp.com", False),
        ("https://acme.azurecr.io/oauth2/token", "https://acme.azurecr.io", True),
    ],
)
def test_token_service_has_to_be_on_the_domain_of_its_registry(realm: str, registry: str, allowed: bool) -> None:
    assert realm_is_trusted(realm, registry) is allowed


def test_long_address_of_a_token_service_is_cut() -> None:
    """The message is stored in an annotation of the workload, so it must be short."""

    def handler(request: Request) -> None:
        realm = f"http://{request.headers['Host']}/token?a={'x' * 50_000}"
        request.send(401, b"{}", **{"WWW-Authenticate": f'Bearer realm="{realm}",service="s"'})

    message, _ = check_against(handler)
    assert "without a token" in message
    assert len(message) < 200


@pytest.mark.parametrize("challenge", ["Bearer", "Bearer realm=", "Bearer x", 'Bearer realm="https://[/"', "Negotiate"])
def test_malformed_challenge_is_reported(challenge: str) -> None:
    assert check_against(lambda request: request.send(401, b"", **{"WWW-Authenticate": challenge}))[0]


def test_unresponsive_registry_is_contacted_once() -> None:
    message, requests = check_against(Request.hang_up, tags=5)
    assert (message.partition(" (")[0], requests) == ("the registry HOST does not respond", 1)


def test_docker_hub_has_several_names(tmp_path: Path) -> None:
    config = write_config(tmp_path, {"https://index.docker.io/v1/": {"auth": "eA=="}})
    for name in ("docker.io", "index.docker.io"):
        allowed = load_allowed_registries([name], config)
        assert allowed.find("docker.io", "acme/web") == RegistryEndpoint("https://registry-1.docker.io", "eA==")
        assert "eA==" not in repr((allowed, allowed.find("docker.io", "acme/web")))
    for name in ("redis:7", "acme/web:1", "docker.io/acme/web:1", "index.docker.io/acme/web:1"):
        image = ImageReference.parse(name)
        assert (image.registry, image.path) == ("docker.io", "redis" if "redis" in name else "acme/web")
    assert ImageReference.parse("localhost/web:1").registry == "localhost"


@pytest.mark.parametrize(
    ("reference", "credential"),
    [
        ("registry.example.com/team-a/web", "a"),
        ("registry.example.com/team-a/private/web", "private"),
        ("registry.example.com/team-b/web", "host"),
        ("registry.example.com/team-ab/web", "host"),
        ("registry.example.com:5000/team-a/web", None),
        ("eu.corp.example/web", "any"),
        ("us.corp.example/web", "us"),
        ("corp.example/web", None),
        ("a.eu.corp.example/web", None),
        ("eu.corp.example.org/web", None),
        ("x@eu.corp.example/web", None),
    ],
)
def test_credential_is_the_one_that_the_kubelet_takes(reference: str, credential: str | None, tmp_path: Path) -> None:
    """Several credentials for one registry, and wildcards."""
    entries = {
        "registry.example.com": "host",
        "https://registry.example.com/team-a": "a",
        "registry.example.com/v2/team-a/private": "private",
        "*.corp.example": "any",
        "us.corp.example": "us",
    }
    auths = {place: {"username": "u", "password": password} for place, password in entries.items()}
    config = write_config(tmp_path, auths)
    parsed = ImageReference.parse(reference)
    endpoint = load_allowed_registries([], config).find(parsed.registry, parsed.path)
    assert endpoint == (
        credential and RegistryEndpoint(f"https://{parsed.registry}", encode_credential("u", credential))
    )
