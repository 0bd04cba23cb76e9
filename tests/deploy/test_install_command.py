"""The output of `install` and `uninstall`, compared with Helm's and applied to a real API server."""

import json
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.chart import NAMESPACE, template
from testbed.installation.manifests import parse
from testbed.manual.documented import run
from testbed.processes.command_line import error_message, parse_yaml_stream
from testbed.processes.command_line import run as habitat_webhook
from tests.admission.policy.helpers import text_of
from tests.deploy.installed import Installed


@pytest.mark.usefixtures("programs")
def test_install_with_options_prints_what_helm_does() -> None:
    values = "--set=namespace.create=true,image.repository=example.com/hw", '--set-json=image.pullSecrets=["a","123"]'
    by_helm = template(*values, namespace="platform")
    options = "--image=example.com/hw", "--namespace=platform", "--pull-secret=a", "--pull-secret=123"
    printed = habitat_webhook("install", "--offline", *options).stdout
    assert parse_yaml_stream(printed) == parse(by_helm)


def test_documented_commands_install_upgrade_and_uninstall(empty_cluster: Cluster, checkout: Path) -> None:
    installed = Installed(empty_cluster)
    run(empty_cluster, "install.md", "With kubectl")
    installed.wait_until_available()
    installed.publish_ca()
    for name in ("ring-keys", "ca", "tls"):  # as the controller creates them
        empty_cluster.kubectl("create", "secret", "generic", f"habitat-webhook-{name}", "-n", NAMESPACE)

    policy = text_of("- {name: a, require: [license]}")
    (checkout / "policy.yaml").write_text(policy)
    run(empty_cluster, "upgrade-uninstall.md", "Upgrade with kubectl")
    assert installed.image().endswith(":NEW-TAG")
    assert installed.has_ca()
    assert empty_cluster.get("configmap", "habitat-webhook-policy", "-n", NAMESPACE)["data"] == {"policy.yaml": policy}
    assert "has a policy" in error_message(
        habitat_webhook("install", "--image=a", "--kubeconfig", empty_cluster.kubeconfig)
    )

    run(empty_cluster, "upgrade-uninstall.md", "Uninstall with kubectl")
    secrets = empty_cluster.get("secrets", "-n", NAMESPACE)["items"]
    assert [secret["metadata"]["name"] for secret in secrets] == ["habitat-webhook-ring-keys"]
    installed.assert_removed()


def test_namespace_with_other_workloads_stays_as_it_is(empty_cluster: Cluster) -> None:
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "platform", "labels": {"team": "a"}}}
    empty_cluster.apply(json.dumps(namespace))
    before = empty_cluster.get("namespace", "platform")
    connection = ("--kubeconfig", empty_cluster.kubeconfig)
    for _ in ("install", "upgrade"):
        empty_cluster.apply(habitat_webhook("install", "--image=a", "--namespace=platform", *connection).stdout)
    assert empty_cluster.get("namespace", "platform") == before
    empty_cluster.kubectl("delete", "mutatingwebhookconfiguration", "habitat-webhook")
    assert "add --namespace platform" in error_message(habitat_webhook("uninstall", *connection))
    printed = habitat_webhook("uninstall", "--namespace=platform", *connection).stdout
    empty_cluster.kubectl("delete", "--filename=-", "--ignore-not-found", input=printed)
    Installed(empty_cluster).assert_removed()
    assert empty_cluster.get("namespace", "platform") == before
