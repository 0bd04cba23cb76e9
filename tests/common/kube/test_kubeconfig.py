"""Selecting a cluster from kubeconfigs and connecting to it, as kubectl does."""

import json
import os
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import Request, scripted
from tests.common.kube.conftest import SECRET, Connect, assert_api_error
from tests.common.kube.proxies import Http, Socks, proxy
from webhook.common.kube import config
from webhook.common.kube.client import Client, ConfigError

pytestmark = pytest.mark.usefixtures("bare_environment")


def empty(request: Request) -> None:
    request.send(200, {})


def write_kubeconfig(path: Path, current: str | None, *names: str, **cluster: Any) -> Path:
    """Write a kubeconfig with a context, a cluster and a user for each name. Server URLs have the file's name."""
    path.parent.mkdir(exist_ok=True)
    content: dict[str, Any] = {} if current is None else {"current-context": current}
    content["clusters"] = [{"name": n, "cluster": {"server": f"https://{path.name}"} | cluster} for n in names]
    content["users"] = [{"name": n, "user": {}} for n in names]
    content["contexts"] = [{"name": n, "context": {"cluster": n, "user": n, "namespace": n}} for n in names]
    path.write_text(yaml.safe_dump(content))
    return path


@pytest.mark.parametrize(
    ("files", "context", "expected"),
    [
        ([("dev", "dev"), ("prod", "prod")], "", ("https://0", "dev")),
        ([("", "dev"), ("prod", "prod")], "", ("https://1", "prod")),
        ([(None, "dev"), ("dev", "prod")], "", ("https://0", "dev")),
        ([("dev", "dev"), ("", "prod")], "", ("https://0", "dev")),
        ([("dev", "dev"), ("dev", "dev")], "", ("https://0", "dev")),
        ([("dev", "dev"), ("prod", "prod")], "prod", ("https://1", "prod")),
        ([("prod",), ("dev", "dev", "prod")], "", ("https://1", "prod")),
    ],
)
def test_first_of_several_files_wins(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, files: list[Any], context: str, expected: tuple[str, str]
) -> None:
    paths = [write_kubeconfig(tmp_path / str(number), *file) for number, file in enumerate(files)]
    monkeypatch.setenv("KUBECONFIG", os.pathsep.join(map(str, ["", tmp_path / "missing", *paths, paths[0]])))
    access = config.load(None, context, connections=1)
    assert (access.url, access.namespace) == expected


def test_paths_are_relative_to_the_file_that_has_them(
    tmp_path: Path, tls: CertificateFiles, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The certificates of the cluster and of the user are beside different files."""
    user = {"client-certificate": tls.certificate.name, "client-key": tls.key.name}
    (tls.directory / "config").write_text(json.dumps({"users": [{"name": "me", "user": user}]}))
    (tmp_path / "cluster").mkdir()
    tls.ca.rename(tmp_path / "cluster/ca.crt")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECONFIG", os.pathsep.join(["tls/config", "cluster/config"]))
    with scripted(empty, tls) as server:
        server.kubeconfig(tmp_path / "cluster/config", {"certificate-authority": "ca.crt"})
        with closing(Client.connect()) as client:
            assert client.get("/version") == {}


@pytest.mark.parametrize(("kind", "scheme"), [(Http, "http"), (Socks, "socks5"), (Socks, "socks5h")])
def test_proxy_of_the_cluster_is_used_whatever_the_environment_has(
    tmp_path: Path, tls: CertificateFiles, monkeypatch: pytest.MonkeyPatch, kind: Any, scheme: str
) -> None:
    """`localhost` is in the certificate, and only the proxy can reach port 1."""
    monkeypatch.setenv("NO_PROXY", "*")
    login = "me:s%40cret@" if kind is Http else ""
    with scripted(empty, tls) as server, proxy(kind, server.server_port) as between:
        cluster = {"server": "https://localhost:1", "proxy-url": f"{scheme}://{login}{between.place}"}
        with closing(Client.connect(server.kubeconfig(tmp_path / "config", cluster))) as client:
            assert client.get("/version") == {}
    assert between.asked == ["localhost:1"]
    assert (b"Proxy-Authorization: Basic bWU6c0BjcmV0" in between.headers) == bool(login)


@pytest.mark.parametrize("url", [f"ftp://me:{SECRET}@proxy", f"{SECRET}", f"http://{SECRET}:x"])
def test_proxy_that_is_not_supported_is_refused(connect: Connect, url: str) -> None:
    with pytest.raises(ConfigError, match="allowed: http, https, socks5://HOST:PORT") as refused:
        connect(empty, cluster={"proxy-url": url})
    assert SECRET not in str(refused.value)


def test_certificate_may_have_another_name(connect: Connect, tls: CertificateFiles) -> None:
    client, _ = connect(empty, tls, cluster={"tls-server-name": "localhost"})
    assert client.get("/version") == {}
    client, _ = connect(empty, tls, cluster={"tls-server-name": "api.example.com"})
    assert "certificate is not valid for 'api.example.com'" in str(assert_api_error(client.get, "/version"))


def test_certificate_that_is_not_verified_causes_no_warning_for_each_request(
    connect: Connect, tls: CertificateFiles
) -> None:
    client, server = connect(empty, tls, cluster={"insecure-skip-tls-verify": True, "certificate-authority": None})
    assert (client.get("/version"), client.url, client.verified) == ({}, server.url, False)
    with pytest.raises(ConfigError, match="remove one of them"):
        connect(empty, tls, cluster={"insecure-skip-tls-verify": True})


CLUSTERS = [{"name": "c", "cluster": {"server": "https://127.0.0.1:1"}}]
INVALID_PAIR = {"client-certificate-data": "QQ==", "client-key-data": "QQ=="}
CONTEXTS = [{"name": "x", "context": {"cluster": "c", "user": "u"}}]


def with_user(fields: dict[str, Any]) -> str:
    return kubeconfig_text(users=[{"name": "u", "user": fields}])


def kubeconfig_text(**content: Any) -> str:
    user = {"name": "u", "user": {"token": SECRET}}
    return json.dumps({"current-context": "x", "contexts": CONTEXTS, "clusters": CLUSTERS, "users": [user]} | content)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "has no current context; name one with --context; it has: none"),
        ("a: b: c", "is not YAML, line 1"),
        ("[1, 2]", "is not a kubeconfig"),
        (kubeconfig_text(**{"current-context": "y"}), "has no context 'y'; it has: x"),
        (kubeconfig_text(clusters=[]), "the context 'x' names the cluster 'c', which does not exist"),
        (kubeconfig_text(users=[]), "the context 'x' names the user 'u', which does not exist"),
        (kubeconfig_text(clusters=[{"name": "c", "cluster": {}}]), "the cluster 'c' has no `server`"),
        (kubeconfig_text().replace("0.1:1", "0.1:x"), "has a `server` that is not a valid address"),
        (kubeconfig_text(clusters=CLUSTERS * 2), "has two clusters with the name 'c'"),
        (kubeconfig_text(users=[{"name": "u", "token": SECRET}]), r"users\[0\] needs `name` and `user`"),
        (with_user({"token": [SECRET]}), "the user 'u' has a `token` that is not a string"),
        (with_user({"client-certificate-data": "%"}), "that is not base64"),
        (with_user({"client-certificate-data": "QQ=="}), "without a `client-key`"),
        (with_user(INVALID_PAIR), "a certificate or key of the cluster 'c' or the user 'u' is invalid"),
        (with_user({"client-certificate": "gone"}), "No such file or directory: .*/gone"),
        (with_user({"as-groups": ["a"]}), "without `as`; add `as`"),
        (with_user({"as": "a", "as-groups": "admins"}), "does not consist of lists"),
        (with_user({"as": "a", "as-user-extra": {"a": "b"}}), "does not consist of lists"),
        (with_user({"as": 7}), "a `as` that is not a string; put it in quotes"),
        (with_user({"as": "a\nb"}), "control characters"),
    ],
)
def test_invalid_kubeconfig_is_named_and_not_quoted(tmp_path: Path, content: str, message: str) -> None:
    path = tmp_path / "config"
    path.write_text(content)
    with pytest.raises(ConfigError, match=message) as refused:
        config.load(path, "", connections=1)
    assert str(path) in str(refused.value)
    assert SECRET not in str(refused.value)
    assert refused.value.__cause__ is None


AS_YAML = yaml.safe_dump(json.loads(kubeconfig_text()))


@pytest.mark.parametrize(
    "content",
    [
        kubeconfig_text().replace(", ", ",\n\t"),
        kubeconfig_text(users=[{"name": "u"}]),
        kubeconfig_text(users=[]).replace("https", "http"),
        with_user({"exec": None, "auth-provider": None}),
        AS_YAML + "---\n",
        AS_YAML + "---\n[: only the first document is read\n",
        AS_YAML.replace(": x\n", ": x\t\n"),
        AS_YAML.replace(": c\n", ": 2024-01-02\n"),
        AS_YAML.replace(": c\n", ": 12:30\n"),
    ],
)
def test_unusual_kubeconfig_is_accepted_as_by_kubectl(tmp_path: Path, content: str) -> None:
    (tmp_path / "config").write_text(content)
    assert config.load(tmp_path / "config", "", connections=1).context == "x"


def test_reload_stays_in_its_cluster_after_use_context(connect: Connect, tmp_path: Path) -> None:
    client, server = connect(lambda request: request.send(401, {}))
    content = yaml.safe_load((tmp_path / "config").read_text())
    for section, entries in json.loads(kubeconfig_text()).items():
        content[section] = entries if section == "current-context" else content[section] + entries
    (tmp_path / "config").write_text(json.dumps(content))
    assert (assert_api_error(client.get, "/version").status, len(server.requests)) == (401, 2)
