"""Helm installs, upgrades, rolls back, and completely removes the chart on a real API server."""

import base64
import json
import shlex
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from cryptography import x509

from testbed.controlplane.client import Cluster
from testbed.installation.chart import CHART, NAMESPACE, RELEASE, HelmError, helm
from testbed.manual.documented import run
from testbed.manual.page import commands
from testbed.processes import command_line
from testbed.processes.controller import FAST_LEASE_FLAGS, controller
from testbed.processes.inpod import InPod
from tests.deploy.installed import Installed
from webhook.common.findings.model import Severity
from webhook.common.kube.client import Client
from webhook.diagnosis.check import checks
from webhook.diagnosis.check.snapshot import ClusterSnapshot

HEALING_SECONDS = 10
HELM_FLAGS = (f"--namespace={NAMESPACE}", "--create-namespace", "--server-side=false")
"""These flags select Helm 3's three-way merge. Helm 4 keeps it for a release until it is told to use server-side apply.
"""


@pytest.fixture
def release(empty_cluster: Cluster) -> Iterator[Installed]:
    """An installation that is uninstalled after the test, and of which nothing may be left."""
    installation = Installed(empty_cluster)
    yield installation
    helm(
        "uninstall",
        RELEASE,
        f"--namespace={NAMESPACE}",
        "--wait",
        "--ignore-not-found",
        kubeconfig=empty_cluster.kubeconfig,
    )
    installation.assert_removed()


@pytest.mark.usefixtures("settings")
def test_helm_upgrades_rolls_back_and_uninstalls_and_the_ca_stays(release: Installed) -> None:
    """The test runs the commands of docs/upgrade-uninstall.md."""

    def timeouts() -> set[int]:
        return {webhook["timeoutSeconds"] for webhook in release.configuration()["webhooks"]}

    helm("install", RELEASE, str(CHART), *HELM_FLAGS, kubeconfig=release.cluster.kubeconfig)
    release.wait_until_available()
    release.publish_ca()
    for seconds, more in ((3, ("--server-side=false", "--force-conflicts=false")), (4, ())):
        change = f"--set=admission.timeoutSeconds={seconds}"
        run(release.cluster, "upgrade-uninstall.md", "Upgrade with Helm", change, *more)
        assert timeouts() == {seconds}
        assert release.image().startswith("registry.example.com/"), "the upgrade has reset the image"
        assert release.has_ca(), f"the upgrade has taken the CA away: {more}"
    fail_open, _ = commands("runbook.md")["Fail open"]
    release.cluster.kubectl(*shlex.split(fail_open)[1:])  # kubectl now owns a field that Helm 4 wants to set.
    run(release.cluster, "upgrade-uninstall.md", "Roll back", revision=2)
    assert timeouts() == {3}
    assert {webhook["failurePolicy"] for webhook in release.configuration()["webhooks"]} == {"Fail"}
    with pytest.raises(HelmError, match="Helm would delete it"):
        run(
            release.cluster,
            "upgrade-uninstall.md",
            "Upgrade with Helm",
            "--set=policy.configMap=habitat-webhook-policy",
        )
    annotate = partial(release.cluster.kubectl, "annotate", "configmap/habitat-webhook-policy", "-n", NAMESPACE)
    annotate("helm.sh/resource-policy=keep")
    own_policy = ("--set=policy.configMap=habitat-webhook-policy", "--dry-run=server")
    run(release.cluster, "upgrade-uninstall.md", "Upgrade with Helm", *own_policy)
    annotate("helm.sh/resource-policy-")
    assert release.has_ca(), "the rollback has taken the CA away"
    run(release.cluster, "upgrade-uninstall.md", "Uninstall with Helm")
    release.assert_removed()


@pytest.mark.usefixtures("checkout")
def test_installation_without_a_values_file_is_upgraded_as_documented(release: Installed) -> None:
    image = "--set=image.repository=registry.example.com/habitat-webhook"
    helm("install", RELEASE, str(CHART), *HELM_FLAGS[:2], image, kubeconfig=release.cluster.kubeconfig)
    release.wait_until_available()
    before = release.image()
    assert before.startswith("registry.example.com/")
    run(release.cluster, "upgrade-uninstall.md", "Create the directory my-cluster")
    run(release.cluster, "upgrade-uninstall.md", "Upgrade with Helm")
    assert release.image() == before


def test_installation_with_other_names_works_and_gets_its_ca_back(release: Installed, tmp_path: Path) -> None:
    """Permissions, admission policies and the certificate follow the names of the chart's values."""
    cluster = release.cluster
    names = ("--set=fullnameOverride=hab", "--set=controller.serviceAccount.name=rings")
    helm("install", RELEASE, str(CHART), *HELM_FLAGS, *names, kubeconfig=cluster.kubeconfig)
    deployment = cluster.get("deployment/hab-controller", "-n", NAMESPACE)
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    flags = [arg for arg in container["args"] if arg.startswith(("--service=", "--keyless-rings="))]
    pod = InPod(tmp_path / "serviceaccount", cluster, NAMESPACE, "rings")
    with controller(tmp_path, pod, *FAST_LEASE_FLAGS, "--certificates=managed", *flags) as process:

        def published() -> bool:
            configuration = cluster.get("mutatingwebhookconfiguration/hab")
            return all("caBundle" in webhook["clientConfig"] for webhook in configuration["webhooks"])

        cluster.wait("the CA to be published", published)
        named = ("secrets", "-n", NAMESPACE, "--field-selector=metadata.name=habitat-webhook-tls")
        [secret] = cluster.wait("the certificate", lambda: cluster.get(*named)["items"])
        leaf = x509.load_pem_x509_certificate(base64.b64decode(secret["data"]["tls.crt"]))
        alternative_names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        assert f"hab.{NAMESPACE}.svc" in alternative_names.get_values_for_type(x509.DNSName)
        assert [line for line in process.lines() if line["level"] in ("warning", "error")] == []

        # A replaced configuration comes without caBundle.
        repairs = partial(process.metric, "ca_bundle_repairs_total", result="ok")
        cluster.wait("all bundles", lambda: repairs() > 0 and process.metric("ca_bundles_wrong") == 0)
        before = repairs()
        helm("upgrade", RELEASE, str(CHART), *HELM_FLAGS, *names, "--force-replace", kubeconfig=cluster.kubeconfig)
        cluster.wait("the repair", lambda: published() and repairs() > before, seconds=HEALING_SECONDS)


def check_roles(cluster, severity, *words):
    """Wait until the check of the roles has a severity and some words. The authorizer needs a moment for a change."""

    def attempt():
        with closing(Client.connect(cluster.kubeconfig)) as client:
            finding = checks.roles.run(ClusterSnapshot(client))
        return finding if finding.kind.severity is severity and all(w in finding.message for w in words) else None

    return cluster.wait(f"the check to be {severity.value}, with {words}", attempt)


def test_list_that_would_lock_the_controller_out_is_refused_and_each_missing_binding_is_named(release):
    cluster = release.cluster
    upgrade = partial(helm, "upgrade", "--install", RELEASE, str(CHART), *HELM_FLAGS, kubeconfig=cluster.kubeconfig)
    with pytest.raises(HelmError, match="belongs to Kubernetes"):
        upgrade("--namespace=kube-system")
    upgrade()
    with cluster.namespace() as team:
        with pytest.raises(HelmError, match=r"are being deleted: stagign\."):
            upgrade(f"--set=watchNamespaces={{{team},stagign}}")
        check_roles(cluster, Severity.OK)
        own = json.dumps([{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "own"}}])
        upgrade("--set=watchNamespaces={own}", f"--set-json=extraObjects={own}", "--dry-run=server")

        upgrade(f"--set=watchNamespaces={{{team}}}")
        kinds = "rolebindings,clusterrolebindings,serviceaccounts"
        listed = cluster.kubectl("get", kinds, "-A", "-l", "app.kubernetes.io/name=habitat-webhook", "-o", "json")
        parts = json.loads(listed)["items"]
        assert len(parts) == 10
        for part in parts:
            check_roles(cluster, Severity.OK)
            cluster.delete(part)
            metadata = part["metadata"]
            check_roles(
                cluster, Severity.ERROR, f"the {part['kind']} ", metadata["name"], metadata.get("namespace", "")
            )
            del metadata["resourceVersion"]
            cluster.administer("POST", cluster.collection(part), part)

        cluster.kubectl("delete", "roles,rolebindings", "--all", "-n", team)
        finding = check_roles(cluster, Severity.ERROR, f"in namespace {team}, the controller", "list pods")
        for command in ("status", "doctor"):
            shown = command_line.run(command, "-n", team, "-o", "json", "--kubeconfig", cluster.kubeconfig)
            assert (shown.exit_code, finding.advice in shown.stdout) == (1, True)
        cure = finding.advice.split("`")[1].replace("deploy/chart", str(CHART))
        helm(*shlex.split(cure)[1:], kubeconfig=cluster.kubeconfig)
        check_roles(cluster, Severity.OK)


@pytest.mark.nightly
def test_rollback_to_a_list_with_a_namespace_that_is_gone_works_as_documented(release):
    cluster = release.cluster
    upgrade = partial(helm, "upgrade", "--install", RELEASE, str(CHART), *HELM_FLAGS, kubeconfig=cluster.kubeconfig)
    cluster.kubectl("create", "namespace", "payments")
    upgrade("--set=watchNamespaces={default,payments},image.tag=good")
    upgrade("--set=watchNamespaces={default},image.tag=bad")
    cluster.kubectl("delete", "namespace", "payments")
    with pytest.raises(HelmError, match='namespaces "payments" not found'):
        run(cluster, "upgrade-uninstall.md", "Roll back", revision=1)
    run(cluster, "upgrade-uninstall.md", "Roll back when a namespace is gone", revision=1)
    assert cluster.kubectl("get", "deployments", "-n", NAMESPACE, "-o", "wide").count(":good") == 2
    check_roles(cluster, Severity.OK)


@pytest.mark.parametrize(
    ("budget", "is_blocking"),
    [
        ("maxUnavailable=1", False),
        ("maxUnavailable=0", True),
        ("maxUnavailable=0%", True),
        ("minAvailable=1", False),
        ("minAvailable=2", True),
        ("minAvailable=50%", False),
        ("minAvailable=51%", True),
    ],
)
def test_chart_warns_about_a_budget_that_allows_no_eviction(budget: str, is_blocking: bool, cluster) -> None:
    arguments = ("--dry-run=client", f"--namespace={NAMESPACE}", f"--set=controller.podDisruptionBudget.{budget}")
    notes = helm("install", "budgets", str(CHART), *arguments, kubeconfig=cluster.kubeconfig).partition("\nNOTES:")[2]
    assert ("controller.podDisruptionBudget allows no" in notes, "serve.podDis" in notes) == (is_blocking, False)
