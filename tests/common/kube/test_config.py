"""Choosing between a kubeconfig and the ServiceAccount. No message may contain a credential."""

from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.servers.scripted import scripted
from tests.common.kube.conftest import SECRET, assert_api_error
from tests.common.kube.test_kubeconfig import kubeconfig_text, write_kubeconfig
from webhook.common.kube import config, service_account
from webhook.common.kube.client import Client, ConfigError

pytestmark = pytest.mark.usefixtures("bare_environment")
load = partial(config.load, connections=1)


@pytest.fixture
def token(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, tls: CertificateFiles) -> Path:
    """Set up the variables and the ServiceAccount files of a pod, and return the path of the token."""
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    for name, content in {"token": SECRET, "namespace": "habitat-webhook\n", "ca.crt": tls.ca.read_text()}.items():
        (tmp_path / name).write_text(content)
    monkeypatch.setattr(service_account, "SERVICE_ACCOUNT_FOLDER", tmp_path)
    return tmp_path / "token"


def test_kubeconfig_in_the_home_folder_is_the_last_resort(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"no kubeconfig at .*/\.kube/config; set --kubeconfig"):
        load(None, "")
    (tmp_path / ".kube").mkdir()
    (tmp_path / ".kube" / "config").write_text(kubeconfig_text())
    assert load(None, "").namespace == "default"


def test_load_names_the_missing_file_without_a_home_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    """As in a container whose user is only a number."""
    monkeypatch.delenv("HOME")
    monkeypatch.setattr("pwd.getpwuid", {}.__getitem__)
    with pytest.raises(ConfigError, match=r"~/\.kube/config"):
        load(None, "")


def test_pod_uses_its_serviceaccount_unless_another_access_is_named(
    monkeypatch: pytest.MonkeyPatch, token: Path
) -> None:
    path = write_kubeconfig(token.parent / "config", "named", "named", "second")
    monkeypatch.setenv("KUBECONFIG", str(path))
    assert load(None, "").namespace == "habitat-webhook"
    assert load(None, "second").namespace == "second"
    assert load(path, "").namespace == "named"
    token.unlink()
    assert load(None, "").namespace == "named"


def test_user_in_a_pod_uses_the_serviceaccount_as_the_last_resort(monkeypatch: pytest.MonkeyPatch, token: Path) -> None:
    assert load(None, "", as_user=True).url == "https://10.96.0.1:443"
    (token.parent / "config").write_text("{}")
    monkeypatch.setenv("KUBECONFIG", str(token.parent / "config"))
    assert load(None, "", as_user=True).url == "https://10.96.0.1:443"
    with pytest.raises(ConfigError, match="has no context 'two'"):
        load(None, "two", as_user=True)
    (token.parent / "config").write_text(kubeconfig_text())
    access = load(None, "", as_user=True)
    assert (access.url, access.namespace) == ("https://127.0.0.1:1", "habitat-webhook")


def test_serviceaccount_may_have_an_ipv6_address(monkeypatch: pytest.MonkeyPatch, token: Path) -> None:
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "fd00::1")
    assert load(None, "").url == "https://[fd00::1]:443"


@pytest.mark.parametrize(
    ("host", "no_proxy", "proxied"),
    [
        ("10.96.0.1", "", True),
        ("10.96.0.1", "example.com,.svc,10.97.0.0/16, ,nonsense/", True),
        ("10.96.0.1", "example.com, 10.96.0.0/12", False),
        ("10.96.0.1", "10.96.0.1", False),
        ("10.96.0.1", ".0.1", True),
        ("10.96.0.1", "*", False),
        ("10.96.0.1", "10.96.0.1:443", False),
        ("10.96.0.1", "10.96.0.1:6443", True),
        ("api.example.com", ".example.com", False),
        ("api.notexample.com", ".example.com", True),
    ],
)
def test_serviceaccount_uses_the_proxy_unless_no_proxy_has_the_api_server(
    monkeypatch: pytest.MonkeyPatch, token: Path, host: str, no_proxy: str, proxied: bool
) -> None:
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", host)
    assert load(None, "").connections.proxy is None
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy.example:3128")
    monkeypatch.setenv("NO_PROXY", no_proxy)
    assert (load(None, "").connections.proxy is not None) == proxied


@pytest.mark.parametrize(("name", "content"), [("ca.crt", "not PEM"), ("token", " \n")])
def test_unusable_serviceaccount_file_is_named(token: Path, name: str, content: str) -> None:
    file = token.with_name(name)
    file.write_text(content)
    with pytest.raises(ConfigError, match=f"the ServiceAccount of this pod cannot be used: {file}"):
        load(None, "")


def test_serviceaccount_follows_the_files_of_the_kubelet(
    monkeypatch: pytest.MonkeyPatch, token: Path, tls: CertificateFiles
) -> None:
    CertificateFiles(token.parent).issue()  # another CA
    with scripted(lambda r: r.send(200 if r.headers["Authorization"] == "Bearer new" else 401, {}), tls) as server:
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.server_port))
        with closing(Client.connect()) as client:
            assert "certificate verify failed" in str(assert_api_error(client.get, "/version"))
            token.with_name("ca.crt").write_bytes(tls.ca.read_bytes())
            assert [assert_api_error(client.get, "/version").status for _ in range(3)] == [401] * 3
            assert len(server.requests) == 4, "the configuration is reloaded only once in a while"
            token.unlink()
            assert "the credential could not be renewed (FileNotFoundError)" in str(
                assert_api_error(client.get, "/version")
            )
            token.write_text("new\n")
            assert (client.get("/version"), len(server.requests)) == ({}, 5)
            CertificateFiles(token.parent).issue()
            assert "certificate verify failed" in str(assert_api_error(client.get, "/version"))
