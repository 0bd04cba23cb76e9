"""Authenticating with a kubeconfig. No message may contain a credential."""

import json
import sys
import time
from base64 import b64encode, urlsafe_b64encode
from contextlib import closing
from pathlib import Path
from typing import Any
from unittest.mock import Mock
from urllib.parse import parse_qsl

import pytest
import yaml

from testbed.controlplane.client import Cluster
from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import Request, scripted
from tests.common.kube.conftest import SECRET, Connect, assert_api_error
from webhook.common.kube.client import Client, ConfigError
from webhook.common.runtime.files import replacing


def echo(request: Request) -> None:
    request.send(200, request.headers["Authorization"])


def authorization_header(connect: Connect, tls: CertificateFiles | None, user: dict[str, Any]) -> object:
    """Return the Authorization header that a server receives from this user."""
    return connect(echo, tls, **user)[0].get("/version")


@pytest.mark.parametrize(
    ("user", "authorization"),
    [
        ({}, None),
        ({"token": SECRET, "as": "another"}, f"Bearer {SECRET}"),
        ({"username": "jürgen", "password": "x"}, "Basic " + b64encode("jürgen:x".encode()).decode()),
        ({"token": SECRET, "exec": {"command": "false"}}, f"Bearer {SECRET}"),
    ],
)
def test_credentials_are_sent_only_by_tls(
    connect: Connect, tls: CertificateFiles, user: dict[str, Any], authorization: str | None
) -> None:
    assert authorization_header(connect, tls, user) == authorization
    assert authorization_header(connect, None, user) is None


def test_login_in_the_address_of_the_server_is_sent_and_never_named(tmp_path: Path, tls: CertificateFiles) -> None:
    with scripted(echo, tls) as server:
        cluster = {"server": server.url.replace("//", f"//me:{SECRET}%40@"), "certificate-authority": str(tls.ca)}
        server.kubeconfig(tmp_path / "config", cluster, token="loses")
        with closing(Client.connect(tmp_path / "config")) as client:
            assert client.url == server.url
            assert client.get("/version") == "Basic " + b64encode(f"me:{SECRET}@".encode()).decode()


PLUGIN = """
import json, pathlib, sys
count = pathlib.Path(sys.argv[1])
count.write_text(str(int(count.read_text()) + 1) if count.exists() else "1")
status = {"token": "token-" + count.read_text()} | json.loads(sys.argv[2])
print(json.dumps({"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": status}))
"""


def plugin(*arguments: str, command: str = sys.executable) -> dict[str, Any]:
    api = "client.authentication.k8s.io/v1"
    return {"exec": {"apiVersion": api, "command": command, "args": list(arguments), "interactiveMode": "Never"}}


@pytest.mark.parametrize("status", [{}, {"expirationTimestamp": "2020-01-01T00:00:00Z"}])
def test_credential_plugin_runs_again_when_its_token_is_refused_or_has_expired(
    connect: Connect, tmp_path: Path, tls: CertificateFiles, status: dict[str, str]
) -> None:
    def second_token_only(request: Request) -> None:
        good = request.headers["Authorization"] == "Bearer token-2"
        request.send(200 if good else 401, {"good": good})

    user = plugin("-c", PLUGIN, str(tmp_path / "count"), json.dumps(status))
    client, server = connect(second_token_only, tls, **user)
    assert client.get("/api/v1/nodes") == {"good": True}
    tokens = [request.headers["Authorization"] for request in server.requests]
    assert tokens == (["Bearer token-2"] if status else ["Bearer token-1", "Bearer token-2"])


def test_client_certificate_of_a_credential_plugin_is_used(
    connect: Connect, tmp_path: Path, tls: CertificateFiles
) -> None:
    pair = {"clientCertificateData": tls.certificate.read_text(), "clientKeyData": tls.key.read_text(), "token": ""}
    user = plugin("-c", PLUGIN, str(tmp_path / "count"), json.dumps(pair))
    assert authorization_header(connect, tls, user) is None
    with pytest.raises(ConfigError, match="a certificate or key of the cluster 'here' or the user 'me' is invalid"):
        authorization_header(
            connect, tls, plugin("-c", PLUGIN, str(tmp_path / "count"), json.dumps(pair | {"clientKeyData": "x"}))
        )


def id_token(expires: float) -> str:
    parts = ({"alg": "none"}, {"exp": expires}, {})
    return ".".join(urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)


@pytest.mark.parametrize("trusted", [True, False])
def test_token_of_an_identity_provider_is_renewed_and_saved(
    connect: Connect, tmp_path: Path, tls: CertificateFiles, monkeypatch: pytest.MonkeyPatch, *, trusted: bool
) -> None:
    new = id_token(time.time() + 3600)

    def provider(request: Request) -> None:
        url = f"https://127.0.0.1:{request.server.server_port}/token"
        tokens = {"access_token": "a", "token_type": "Bearer", "id_token": new, "refresh_token": "second"}
        request.send(200, tokens if request.command == "POST" else {"token_endpoint": url})

    with scripted(provider, tls) as server:
        settings = {"client-id": "c", "client-secret": "s", "refresh-token": "first", "id-token": id_token(1)}
        settings |= {"idp-issuer-url": server.url} | ({"idp-certificate-authority": str(tls.ca)} if trusted else {})
        user = {"auth-provider": {"name": "oidc", "config": settings}}
        if not trusted:
            with pytest.raises(ConfigError, match=r"got no token from its identity provider .*; log in again"):
                authorization_header(connect, tls, user)
            assert server.requests == [], "nothing is sent to a provider that is not verified"
            return
        replace = Mock(wraps=replacing)
        monkeypatch.setattr("webhook.common.kube.saved_tokens.replacing", replace)
        assert authorization_header(connect, tls, user) == f"Bearer {new}"
        replace.assert_called_once()
    [saved] = yaml.safe_load((tmp_path / "config").read_text())["users"]
    assert saved["user"]["auth-provider"]["config"] == settings | {"refresh-token": "second", "id-token": new}


def test_public_client_of_an_identity_provider_saves_each_renewal(
    connect: Connect, tmp_path: Path, tls: CertificateFiles
) -> None:
    """It has no secret or ID token. The provider expects the client in the form, and its tokens have expired."""

    def provider(request: Request) -> None:
        form = dict(parse_qsl(request.body.decode()))
        if request.path == "/realm/.well-known/openid-configuration":
            request.send(302, {}, Location="/moved")
        elif request.path == "/moved":
            request.send(200, {"token_endpoint": f"{request.server.url}/old-token"})
        elif request.path == "/old-token":
            request.send(308, {}, Location=f"{request.server.url}/token")
        elif form.get("client_id") == "c" and form["refresh_token"] != "r++":
            request.send(200, {"id_token": id_token(1), "refresh_token": form["refresh_token"] + "+"})
        else:
            request.send(400, {"error": SECRET})

    with scripted(provider, tls) as server:
        settings = {"client-id": "c", "refresh-token": "r", "idp-issuer-url": f"{server.url}/realm/"}
        settings["idp-certificate-authority"] = str(tls.ca)
        client, _ = connect(echo, tls, **{"auth-provider": {"name": "oidc", "config": settings}})
        assert client.get("/version") == f"Bearer {id_token(1)}"
        assert "status 400, and no ID token); log in again" in str(assert_api_error(client.get, "/version"))
    [saved] = yaml.safe_load((tmp_path / "config").read_text())["users"]
    assert saved["user"]["auth-provider"]["config"]["refresh-token"] == "r++"


def test_refresh_token_is_not_redirected_to_plain_http(connect: Connect, tls: CertificateFiles) -> None:
    def provider(request: Request) -> None:
        if request.command == "GET":
            request.send(200, {"token_endpoint": f"{request.server.url}/token"})
        else:
            request.send(307, {}, Location=plain.url)

    with scripted(echo, None) as plain, scripted(provider, tls) as server:
        settings = {"refresh-token": SECRET, "idp-issuer-url": server.url, "idp-certificate-authority": str(tls.ca)}
        with pytest.raises(ConfigError, match="status 307"):
            connect(echo, tls, **{"auth-provider": {"name": "oidc", "config": settings}})
    assert plain.requests == []


def test_kubectl_reads_the_same_values_after_a_renewal(cluster: Cluster, tmp_path: Path, tls: CertificateFiles) -> None:
    """Without their quotes, kubectl takes these values for numbers and booleans, although PyYAML does not."""

    def provider(request: Request) -> None:
        tokens = {"id_token": id_token(time.time() + 3600), "refresh_token": "0999"}
        request.send(200, tokens if request.command == "POST" else {"token_endpoint": f"{request.server.url}/token"})

    def as_kubectl_reads() -> Any:
        return json.loads(cluster.kubectl("config", "view", "--raw", "-o", "json", f"--kubeconfig={file}"))

    with scripted(provider, tls) as server:
        file = tmp_path / "config"
        file.write_text(f"""
            current-context: "y"
            contexts: [{{name: "y", context: {{cluster: "n", user: "1e3"}}}}]
            clusters: [{{name: "n", cluster: {{server: "{server.url}", certificate-authority: "{tls.ca}"}}}}]
            users:
              - name: "0o17"
                user:
                  exec: {{command: aws, env: [{{name: AWS_PROFILE, value: "012345678901"}}], provideClusterInfo: y}}
              - name: "1e3"
                user:
                  auth-provider:
                    name: oidc
                    config:
                      {{idp-issuer-url: "{server.url}", idp-certificate-authority: "{tls.ca}", refresh-token: "1"}}
            """)
        before = as_kubectl_reads()
        with closing(Client.connect(file, user_agent="test")) as client:
            client.get("/version")
    after = as_kubectl_reads()
    settings = after["users"][1]["user"]["auth-provider"]["config"]
    assert settings.pop("id-token")
    assert settings["refresh-token"] == "0999"
    settings["refresh-token"] = "1"
    assert after == before


def test_token_file_wins_and_is_read_for_each_request(connect: Connect, tmp_path: Path, tls: CertificateFiles) -> None:
    file = tmp_path / "token"
    file.write_text("first")
    client, _ = connect(echo, tls, tokenFile="token", token="old")
    alone, _ = connect(lambda request: request.send(401, {"kind": "Status", "code": 401}), tls, tokenFile=str(file))
    for token in ("second", SECRET):
        file.write_text(token + "\n")
        assert client.get("/version") == f"Bearer {token}"
    file.unlink()
    assert str(assert_api_error(alone.get, "/version")) == "GET /version: 401 Unauthorized: no message"


def test_impersonation_matches_kubectl(cluster: Cluster, tmp_path: Path) -> None:
    content = yaml.safe_load(cluster.kubeconfig.read_text())
    for entry in content["users"]:
        extra = {"example.com/Why?": ["one", "two"], "ü": ["%"]}
        entry["user"] |= {"as": "jürgen", "as-uid": "u", "as-groups": ["a b", "viewers"], "as-user-extra": extra}
    path = tmp_path / "config"
    path.write_text(yaml.safe_dump(content))
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
    with closing(Client.connect(path)) as client:
        response = client.create("/apis/authentication.k8s.io/v1/selfsubjectreviews", review)
    theirs = json.loads(cluster.kubectl("auth", "whoami", "-o", "json", kubeconfig=path))
    assert response["status"]["userInfo"] == theirs["status"]["userInfo"]
    assert response["status"]["userInfo"]["username"] == "jürgen"
