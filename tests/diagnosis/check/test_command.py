"""Test `habitat-webhook check` in its own cluster: before the installation, with it, and after breaking it."""

import contextlib
import json
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from click.testing import Result

from testbed.controlplane.client import Cluster, wait_for
from testbed.controlplane.cluster import ControlPlane
from testbed.controlplane.ports import LOOPBACK
from testbed.demo.cluster.install import install_product
from testbed.demo.cluster.roles import Roles
from testbed.demo.cluster.target import DEMO_NAMESPACE, Target
from testbed.installation.rights import NAMESPACE
from testbed.processes.command_line import DEPLOYMENT, policy, run
from webhook import __version__
from webhook.diagnosis.check import preinstall
from webhook.diagnosis.check.checks import CHECKS

CONFIGURATION = "mutatingwebhookconfiguration/habitat-webhook"


@dataclass(frozen=True, slots=True)
class Installed:
    cluster: Cluster
    roles: Roles

    def check(self, *options: str | Path, kubeconfig: Path | None = None) -> Result:
        return run("check", "--kubeconfig", kubeconfig or self.cluster.kubeconfig, *options)

    def results(self, *options: str) -> dict[str, dict[str, Any]]:
        """Return the JSON results by the name of their check."""
        result = json.loads(self.check("-o", "json", *options).stdout)
        return {check["code"]: check for check in result["checks"]}

    def patch_object(self, name: str, patch: str, namespace: str = NAMESPACE) -> None:
        self.cluster.kubectl("patch", name, "-n", namespace, "--type=json", "-p", patch)


@pytest.fixture(scope="module")
def empty_cluster(programs: dict[str, Path]) -> Iterator[Cluster]:
    with ControlPlane() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def installation(empty_cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installed]:
    with contextlib.ExitStack() as cleanup:
        roles = install_product(Target(empty_cluster, LOOPBACK, own=True), tmp_path_factory.mktemp("check"), cleanup)
        empty_cluster.kubectl("label", "namespace", DEMO_NAMESPACE, "habitat.sh/injection=enabled")
        yield Installed(empty_cluster, roles)


def test_check_pre_accepts_an_empty_cluster_until_a_name_is_taken(empty_cluster: Cluster) -> None:
    result = run("check", "--pre", "--kubeconfig", empty_cluster.kubeconfig)
    assert result.exit_code == 0, result.stdout
    lines = result.stdout.splitlines()
    assert [line.split()[:2] for line in lines[:-2]] == [["ok", f"{check.kind.code}:"] for check in preinstall.CHECKS]
    assert lines[-2] == "habitat-webhook can be installed: nothing is wrong"
    assert "After the installation, run `habitat-webhook check`" in lines[-1]
    empty_cluster.kubectl("create", "clusterrole", "habitat-webhook", "--verb=get", "--resource=pods")
    result = run("check", "--pre", "--kubeconfig", empty_cluster.kubeconfig)
    empty_cluster.kubectl("delete", "clusterrole", "habitat-webhook")
    assert result.exit_code == 1
    assert "error existing: another program created clusterroles/habitat-webhook\n" in result.stdout
    assert result.stdout.endswith("cannot be installed: 1 error\n")


def test_check_passes_on_the_shipped_installation(installation: Installed) -> None:
    result = installation.check("--wait", "60")
    assert result.exit_code == 0, result.stdout + result.stderr
    lines = result.stdout.splitlines()
    assert [line.split()[:2] for line in lines[: len(CHECKS)]] == [["ok", f"{c.kind.code}:"] for c in CHECKS]
    assert lines[len(CHECKS)] == "habitat-webhook works: nothing is wrong"
    assert [line.split()[1] for line in lines[-3:]] == ["doctor", "status", "explain"]
    assert "was injected (a dry run: it was not stored)" in result.stdout
    assert f"running webhook {__version__}" in result.stdout
    assert "habitat-webhook-check" not in installation.cluster.kubectl("get", "pods", "-A")
    existing = f"note  existing: version {__version__} is already installed in namespace {NAMESPACE}\n"
    assert existing in installation.check("--pre").stdout


@pytest.mark.parametrize(
    ("labels", "level", "words"),
    [
        ({"habitat.sh/injection": "disabled"}, "error", "was not injected"),
        ({"pod-security.kubernetes.io/enforce": "restricted"}, "ok", "was injected"),
    ],
)
def test_check_tries_the_named_namespace(
    installation: Installed, labels: dict[str, str], level: str, words: str
) -> None:
    with installation.cluster.namespace(labels=labels) as namespace:
        result = installation.results("--try-in", namespace)["call"]
    assert result["severity"] == level, result
    assert words in result["message"]
    assert f"namespace {namespace}" in result["message"]


def test_check_skips_a_terminating_namespace(installation: Installed) -> None:
    name, kept = "a-first-one", "configmap/keeps-the-namespace"
    metadata = {"name": name, "labels": {"habitat.sh/injection": "enabled"}}
    installation.cluster.apply(json.dumps({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}))
    metadata = {"name": kept.partition("/")[2], "namespace": name, "finalizers": ["example.com/never"]}
    installation.cluster.apply(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}))
    installation.cluster.kubectl("delete", "namespace", name, "--wait=false")
    try:
        result = installation.results()["call"]
    finally:
        installation.patch_object(kept, '[{"op": "remove", "path": "/metadata/finalizers"}]', name)
    assert result["severity"] == "ok", result
    assert name not in result["message"]


def test_check_wait_ends_when_it_works(installation: Installed, monkeypatch: pytest.MonkeyPatch) -> None:
    name = "habitat-webhook-controller-pods"

    def bind(policy: str) -> None:
        patch = [{"op": "replace", "path": "/spec/policyName", "value": policy}]
        installation.patch_object(f"validatingadmissionpolicybinding/{name}", json.dumps(patch))

    bind("another")
    broken = installation.check()
    assert (broken.exit_code, "habitat-webhook does not work: 1 error\n" in broken.stdout) == (1, True)
    monkeypatch.setattr(
        "webhook.cli.commands.check.time", SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: bind(name))
    )
    assert installation.check("--wait", "60").exit_code == 0


def test_check_notes_what_missing_permissions_leave_unchecked(installation: Installed) -> None:
    with installation.cluster.namespace() as namespace:
        restricted = installation.cluster.kubeconfig_for(namespace, "default")
        result = installation.check("--try-in", namespace, kubeconfig=restricted)
        assert result.exit_code == 0, result.stdout
        assert "No test pod reached the webhook: 12 notes" in result.stdout
        assert "roles: not checked, because you lack permission" in result.stdout
        assert f"create pods in {namespace}" in result.stdout
        assert "webhooks: not checked, because you lack permission: " in result.stdout
        assert "refused before it reached the webhook" in result.stdout
        pre = installation.check("--pre", kubeconfig=restricted).stdout
        assert (
            "error install-permissions: you lack permission to create namespaces, create configmaps in "
            "habitat-webhook, " in pre
        )
        assert "create clusterroles" in pre
        create = ("create", "-n", namespace)
        installation.cluster.kubectl(*create, "role", "pods", "--verb=create", "--resource=pods")
        installation.cluster.kubectl(
            *create, "rolebinding", "pods", "--role=pods", f"--serviceaccount={namespace}:default"
        )
        assert (
            "habitat-webhook works: 11 notes" in installation.check("--try-in", namespace, kubeconfig=restricted).stdout
        )


# The following tests break the installation permanently, so they come last.


def test_explain_uses_the_policy_of_the_cluster(installation: Installed) -> None:
    """The webhook here does not mount the ConfigMap, so `check` notes a difference from now on."""
    text = policy("name: encrypted, force: {ring-key: managed}")
    patch = [{"op": "replace", "path": "/data/policy.yaml", "value": text}]
    installation.patch_object("configmap/habitat-webhook-policy", json.dumps(patch))
    result = run(
        *("explain", "-f", "-", "-n", "default", "--namespace-labels=habitat.sh/injection=enabled", "-o", "json"),
        *("--kubeconfig", installation.cluster.kubeconfig),
        stdin=DEPLOYMENT.replace("namespace: shop", ""),
    )
    assert result.exit_code == 0, result.stderr
    [explanation] = json.loads(result.stdout)["objects"]
    assert {"option": "ring-key", "value": "managed", "source": "policy rule encrypted"} in explanation["values"]
    assert explanation["rules"] == [{"name": "encrypted", "matched": True, "because": None}]


def test_check_finds_an_empty_ca_bundle(installation: Installed) -> None:
    installation.roles.controller.stop()
    installation.patch_object(
        CONFIGURATION, '[{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": ""}]'
    )
    result = wait_for("check to see it", lambda: (f := installation.results())["call"]["severity"] == "error" and f)
    assert (result["certificates"]["severity"], result["ca-bundle"]["severity"]) == ("ok", "error")
    assert "could not call the webhook" in result["call"]["message"]
    assert result["ca-bundle"]["message"] == "no caBundle in habitat-webhook/inject.habitat.sh"


def test_check_finds_a_missing_certificate(installation: Installed) -> None:
    installation.cluster.kubectl("delete", "secret", "habitat-webhook-tls", "-n", NAMESPACE)
    result = installation.results()["certificates"]
    assert result["severity"] == "error"
    assert "the Secret is missing" in result["message"]
