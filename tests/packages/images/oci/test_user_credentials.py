"""Find the user's credential in the files and credential helpers of Docker and Podman."""

import json
import os
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.processes.command_line import run
from testbed.samples.harts import Origins
from testbed.servers.fake_registry import FakeRegistry, fake_registry
from testbed.servers.scripted import Request
from tests.packages.images.oci.conftest import log_in
from webhook.packages.images.http import HttpClient
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.session import RegistrySession, encode_credential
from webhook.packages.images.oci.user_credentials import find_credential

HOST = "registry.example.com"


def write(file: Path, content: Any) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(content))


def auths(user: str, server: str = HOST) -> dict[str, Any]:
    return {"auths": {server: {"auth": encode_credential(user, "p")}}}


@pytest.fixture
def helper(home: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Install docker-credential-test, which knows one server."""
    program = home / "bin/docker-credential-test"
    program.parent.mkdir(parents=True)
    program.write_text(
        """#!/bin/sh
read -r server
case "$1 $server" in
  "get known.example.com" | "get https://index.docker.io/v1/") echo '{"Username": "helper", "Secret": "p"}' ;;
  "get locked.example.com") echo "the keychain is locked"; exit 1 ;;
  *) echo "credentials not found in native keychain"; exit 1 ;;
esac
"""
    )
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{program.parent}{os.pathsep}{os.environ['PATH']}")
    return program


def test_files_are_read_in_the_order_of_podman(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert find_credential(HOST, "core/redis") == ""
    places = {
        "docker": home / ".docker/config.json",
        "podman": home / ".config/containers/auth.json",
        "session": home / "run/containers/auth.json",
    }
    for user, file in places.items():
        write(file, auths(user))
        assert find_credential(HOST, "core/redis") == encode_credential(user, "p")
    write(home / "own/config.json", auths("own"))
    monkeypatch.setenv("DOCKER_CONFIG", str(home / "own"))
    assert find_credential(HOST, "core/redis") == encode_credential("own", "p")
    write(home / "named.json", auths("named", f"{HOST}/core"))
    monkeypatch.setenv("REGISTRY_AUTH_FILE", str(home / "named.json"))
    assert find_credential(HOST, "core/redis") == encode_credential("named", "p")
    assert find_credential(HOST, "other/redis") == ""


@pytest.mark.parametrize(
    ("config", "host", "user"),
    [
        ({"credHelpers": {"known.example.com": "test"}}, "known.example.com", "helper"),
        ({"credsStore": "test"}, "known.example.com", "helper"),
        ({"credsStore": "test"}, "docker.io", "helper"),
        ({"credsStore": "test"} | auths("file"), HOST, "file"),
        (
            {"credHelpers": {"other.example.com": "test"}} | auths("file", "known.example.com"),
            "known.example.com",
            "file",
        ),
    ],
)
@pytest.mark.usefixtures("helper")
def test_helper_is_used_for_its_registries(config: dict[str, Any], host: str, user: str, home: Path) -> None:
    write(home / ".docker/config.json", config)
    assert find_credential(host, "core/redis") == encode_credential(user, "p")


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (
            '{"credsStore": "test"}',
            "docker-credential-test has no credential for locked.example.com: the keychain is locked",
        ),
        (
            '{"credsStore": "absent"}',
            "docker-credential-absent, which .* names for locked.example.com, is not installed",
        ),
        (
            '{"auths": {"locked.example.com": {"auth": "c2VjcmV0"',
            "config.json is not JSON; log in to the registry again",
        ),
    ],
)
@pytest.mark.usefixtures("helper")
def test_unusable_login_is_reported(content: str, message: str, home: Path) -> None:
    (home / ".docker").mkdir()
    (home / ".docker/config.json").write_text(content)
    with pytest.raises(RegistryError, match=message) as error:
        find_credential("locked.example.com", "core/redis")
    assert "c2VjcmV0" not in str(error.value)


def test_identity_token_is_exchanged(registry: FakeRegistry, home: Path) -> None:
    """Azure's registry gives such a token to `docker login`, instead of keeping a password."""
    write(
        home / ".docker/config.json",
        {"auths": {registry.host: {"auth": encode_credential("0", ""), "identitytoken": "long"}}},
    )

    def exchange(request: Request) -> None:
        form = parse_qs(request.body.decode())
        assert (form["grant_type"], form["refresh_token"]) == (["refresh_token"], ["long"])
        request.send(200, {"access_token": form["scope"][0]})

    registry.faults.append(("POST", "/token", exchange))
    url, scopes = f"http://{registry.host}", ("repository:core/redis:pull,push",)
    session = RegistrySession(
        HttpClient(), url, lambda: find_credential(registry.host, "core/redis"), setting="", trust_advice=""
    )
    assert session.send(f"{url}/v2/core/redis/blobs/uploads/", {}, "POST", scopes, b"").status == 202


@pytest.mark.parametrize(
    ("logins", "user"),
    [
        ({f"{HOST}/team": "team", HOST: "host"}, "host"),
        ({HOST: "host", f"https://{HOST}": "stale"}, "host"),
        ({f"https://{HOST}/v1/": "stale", HOST: "host"}, "host"),
        ({f"{HOST}/team-b/": "team", HOST: "host"}, "team"),
    ],
)
def test_most_specific_login_is_used(logins: dict[str, str], user: str, home: Path) -> None:
    write(
        home / ".docker/config.json",
        {"auths": {key: {"auth": encode_credential(name, "p")} for key, name in logins.items()}},
    )
    assert find_credential(HOST, "team-b/core/redis") == encode_credential(user, "p")


@pytest.mark.parametrize("content", ["", "\n", "\ufeff{}", json.dumps({"auths": {HOST: {"auth": None}}})])
def test_empty_file_or_entry_has_no_login(content: str, home: Path) -> None:
    (home / ".docker").mkdir(parents=True)
    (home / ".docker/config.json").write_text(content)
    assert find_credential(HOST, "core/redis") == ""


def test_token_service_on_another_domain_gets_the_login_only_if_named(origins: Origins, home: Path) -> None:
    files = CertificateFiles(home)
    home.mkdir()
    files.issue()
    with fake_registry(files) as registry:
        log_in(home, registry.host)
        service = registry.host.replace("127.0.0.1", "localhost")

        def challenge(request: Request) -> bool:
            if "Authorization" not in request.headers:
                request.send(401, b"", **{"WWW-Authenticate": f'Bearer realm="https://{service}/token"'})
            return "Authorization" not in request.headers

        registry.quirk = challenge
        command = ("image", "core/redis", "--from", origins.folder, "--push", registry.host)
        assert "name its host with --token-service" in run(*command, SSL_CERT_FILE=str(files.ca)).stderr
        assert registry.requests_to("GET", "/token") == []
        assert run(*command, "--token-service", service, SSL_CERT_FILE=str(files.ca)).exit_code == 0


def test_folder_that_cannot_be_searched_has_no_credentials(home, monkeypatch):
    """A name that is too long fails like the folder of another user, also for root."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", "/" + "x" * 300)
    assert find_credential("registry.example.com", "web") == ""


def test_helper_is_found_behind_a_broken_one_and_may_print_any_bytes(
    home: Path, helper: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    helper.write_text(helper.read_text().replace("read -r", "printf 'Schl\\374ssel' >&2\nread -r"))
    broken = home / helper.name
    broken.write_text("#!/gone/python\n")
    broken.chmod(0o755)
    monkeypatch.setenv("PATH", f"{home}{os.pathsep}{os.environ['PATH']}")
    write(home / ".docker/config.json", {"credsStore": "test"})
    assert find_credential("known.example.com", "core/redis") == encode_credential("helper", "p")


LONG_LOGIN = encode_credential("robot", "p" * 80)


@pytest.mark.parametrize(
    ("file", "key", "auth", "expected"),
    [
        (".docker/config.json", HOST, f"{LONG_LOGIN[:76]}\n{LONG_LOGIN[76:]}\n", LONG_LOGIN),
        (".docker/config.json", f"{HOST}/team", LONG_LOGIN, LONG_LOGIN),
        (".config/containers/auth.json", f"https://{HOST}/artifactory/api/", LONG_LOGIN, LONG_LOGIN),
        (".config/containers/auth.json", f"{HOST}/team", LONG_LOGIN, ""),
        (".docker/config.json", f"other.example.com/{HOST}", LONG_LOGIN, ""),
    ],
)
def test_login_is_read_as_by_the_owner_of_its_file(file: str, key: str, auth: str, expected: str, home: Path) -> None:
    write(home / file, {"auths": {key: {"auth": auth}}})
    assert find_credential(HOST, "core/redis") == expected
