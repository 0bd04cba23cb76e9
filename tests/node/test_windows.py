"""The command line on Windows, under Wine: it does what it does on Linux, and prints the same bytes."""

import json
import os
import re
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from testbed import ROOT
from testbed.image import product
from testbed.manual.documented import run as run_documented
from testbed.node import group as example
from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.installation import NAMESPACE
from testbed.node.pods import Pods, temporary_namespace
from testbed.servers.builder import fake_builder
from testbed.servers.registry import docker_registry, require_login
from testbed.windows.laptop import Laptop, windows_laptop, windows_path

pytestmark = pytest.mark.windows

PROGRAM = ("wine", "habitat-webhook.exe")
TIMEOUT = "--timeout=180s"
SETTING = 'greeting = "Grüße, 世界: * $HOME %PATH%"'
"""No code page has all of these characters, and the program must not expand the others."""


@dataclass(frozen=True)
class User:
    """Somebody who has both systems, with the same working directory, cluster, and Builder."""

    laptop: Laptop
    kubeconfig: Path
    builder: str

    def variables(self, **others: str) -> dict[str, str]:
        return {"KUBECONFIG": windows_path(self.kubeconfig), "HAB_BLDR_URL": self.builder} | others

    def on_windows(self, *arguments: str, code: int = 0, **variables: str) -> subprocess.CompletedProcess[bytes]:
        result = self.laptop.run(*PROGRAM, *arguments, **self.variables(**variables))
        assert result.returncode == code, (result.stdout[:2000] + result.stderr).decode(errors="replace")
        return result

    def on_linux(self, *arguments: str) -> bytes:
        folder, command = self.laptop.folder, [sys.executable, "-m", "webhook", *arguments]
        environment = self.variables(KUBECONFIG=str(self.kubeconfig), HOME=str(folder), PYTHONPATH="checkout")
        return subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=True).stdout

    def on_both(self, *arguments: str) -> bytes:
        """Run a command on both systems, and return the output that they agree on."""
        output = self.on_windows(*arguments).stdout
        assert _without_ages(output) == _without_ages(self.on_linux(*arguments))
        return output


def _without_ages(output: bytes) -> list[bytes]:
    return re.sub(rb" +\d+ ?(?:m?s|m\d*s?)\b *", b" AGE ", output).split(b"\n")


@pytest.fixture(scope="module")
def user(nodes: NodeCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[User]:
    policy = re.search(r"```yaml\n(apiVersion: policy\.habitat\.sh.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    with windows_laptop(tmp_path_factory.mktemp("laptop")) as laptop, fake_builder() as builder:
        kubeconfig = laptop.folder / "kube config"
        kubeconfig.write_text(nodes.kubectl("config", "view", "--raw", "--flatten"), newline="\r\n")
        (laptop.folder / "policy.yaml").write_text(policy[1], newline="\r\n")
        yield User(laptop, kubeconfig, builder.url)


@pytest.fixture(scope="module")
def _installation(nodes: NodeCluster, user: User) -> Iterator[None]:
    """The README's first step."""
    try:
        manifests = user.on_both("install", "--image", product.image_name(), "--policy", "policy.yaml")
        nodes.kubectl("apply", "-f", "-", input=manifests.decode())
        user.on_windows("check", "--wait", "180")
        yield
    finally:
        run_documented(nodes, "upgrade-uninstall.md", "Uninstall with kubectl")
        nodes.kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found")


@pytest.fixture
def shop(nodes: NodeCluster, _installation: None) -> Iterator[Pods]:
    with temporary_namespace(nodes) as name:
        nodes.kubectl("label", "namespace", name, "habitat.sh/injection=enabled")
        yield Pods(nodes, name)


@pytest.fixture
def source(user: User, packages: Path) -> tuple[str, ...]:
    """The arguments that name a package in a folder, on both systems."""
    return "acme/web", "--from", os.path.relpath(packages, user.laptop.folder)


@pytest.mark.parametrize(
    "line",
    [
        "--help",
        "annotations",
        "uninstall",
        "playground --once",
        "inject checkout/deploy/examples/leader.yaml --diff",
        "policy check policy.yaml",
        "policy explain checkout/deploy/examples/leader.yaml --policy policy.yaml",
    ],
)
def test_command_without_a_cluster_prints_the_same(user: User, line: str) -> None:
    user.on_both(*line.split())


@pytest.mark.parametrize("command", ["serve", "controller", "image-builder"])
def test_server_says_in_a_line_that_it_needs_linux(user: User, command: str) -> None:
    [line] = user.on_windows(command, code=2).stderr.splitlines()
    assert b"run it on Linux" in line


def test_certificates_for_development_are_written_and_replaced(user: User) -> None:
    for _ in range(2):
        user.on_windows("certs", "dev", "--out", "certs", "--dns", "localhost")
    assert {file.name for file in (user.laptop.folder / "certs").iterdir()} == {
        "ca.crt",
        "ca.key",
        "tls.crt",
        "tls.key",
    }


def test_image_has_the_same_bytes(user: User, source: tuple[str, ...]) -> None:
    archive = user.on_linux("image", *source, "--output", "-")
    assert user.on_windows("image", *source, "--output", "-").stdout == archive
    user.on_windows("image", *source, "--output", "web.tar")
    assert (user.laptop.folder / "web.tar").read_bytes() == archive


def test_push_logs_in_with_a_helper_that_is_a_script(user: User, source: tuple[str, ...], tmp_path: Path) -> None:
    script = "@echo " + json.dumps({"Username": "USER", "Secret": "PASSWORD"})
    (tmp_path / "config.json").write_text(json.dumps({"credsStore": "cloud"}))
    with docker_registry(tmp_path, auth=require_login(tmp_path)) as registry:
        push, config = ("image", *source, "--push", registry), windows_path(tmp_path)
        (helper := user.laptop.folder / "docker-credential-cloud.cmd").write_text(script, newline="\r\n")
        assert b"is not installed" in user.on_windows(*push, code=2, DOCKER_CONFIG=config).stderr  # not from here
        helper.rename(user.laptop.folder / "bin" / helper.name)
        assert user.on_windows(*push, DOCKER_CONFIG=config).stdout.startswith(f"{registry}/acme/web:".encode())


def test_package_becomes_a_running_workload(user: User, shop: Pods, source: tuple[str, ...]) -> None:
    namespace = f"--namespace={shop.namespace}"
    user.on_windows("image", *source, "--push", REGISTRY)
    manifests = user.on_both("new", *source, namespace, "--image", REGISTRY, "--accept-license", "--config", SETTING)
    assert SETTING in manifests.decode()
    shop.cluster.kubectl("apply", "-f", "-", input=manifests.decode())
    shop.kubectl("rollout", "status", "deployment/web", TIMEOUT)
    user.on_both("explain", "deployment/web", namespace)


@pytest.mark.parametrize("command", ["login", r".\bin\login"])
def test_login_plugin_may_be_a_script(user: User, shop: Pods, command: str) -> None:
    version = "client.authentication.k8s.io/v1"
    status = {"token": shop.cluster.token(NAMESPACE, "habitat-webhook-controller")}
    script = "@echo " + json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": status})
    (user.laptop.folder / "bin/login.cmd").write_text(script, newline="\r\n")
    config = yaml.safe_load(user.kubeconfig.read_text())
    config["users"][0]["user"] = {"exec": {"apiVersion": version, "command": command, "interactiveMode": "Never"}}
    (plugin := user.laptop.folder / "with plugin").write_text(yaml.safe_dump(config))
    files = f"{windows_path(plugin)};{windows_path(user.kubeconfig)}"
    rings = json.loads(user.on_windows("status", "-n", NAMESPACE, "-o", "json", KUBECONFIG=files).stdout)["rings"]
    assert rings == []


def test_leader_group_is_shown_and_switched_over(user: User, shop: Pods) -> None:
    shop.apply(example.manifests())
    group = example.Group(shop)
    target = group.wait_until_settled()[1]["metadata"]["name"]
    status = ("status", "-n", shop.namespace)
    shop.cluster.wait(  # The controller's report can still change between the two commands.
        "the same status on both systems",
        lambda: _without_ages(user.on_windows(*status).stdout) == _without_ages(user.on_linux(*status)),
    )
    for command in ("doctor", "ring graph", "ring prune"):
        user.on_both(*command.split(), "-n", shop.namespace)
    user.on_windows("switchover", f"deployment/{example.NAME}", "-n", shop.namespace, f"--to={target}")
    assert group.wait_until_settled()[0]["metadata"]["name"] == target


@pytest.mark.usefixtures("_installation")
def test_certificates_of_the_installation_are_shown_and_replaced(user: User) -> None:
    before = user.on_both("certs", "status")
    user.on_windows("certs", "renew", "--wait", "60")
    assert user.on_linux("certs", "status") != before
    user.on_windows("certs", "rotate")


@pytest.mark.parametrize("command", ["playground", "dashboard"])
def test_page_is_served_until_ctrl_c(user: User, command: str) -> None:
    with user.laptop.running(*PROGRAM, command, "--port=0", **user.variables()) as process:
        line = next((line for line in process.stdout if b"Ctrl-C" in line), None)
        assert line, process.stderr.read().decode(errors="replace")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            re.search(r"http://\S+", line.decode())[0], timeout=60
        ) as page:
            assert b"<title>" in page.read()
        os.killpg(process.pid, signal.SIGINT)
        _, errors = process.communicate(timeout=20)  # The dashboard's own wait takes 30 s.
    assert (process.returncode, errors) == (0, b"")
