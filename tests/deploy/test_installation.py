"""kubectl and kustomize install, reapply, and completely remove the installation on a real API server.

The kubelets are simulated, so no container runs. tests/node shows that the image starts with this security context.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation import audit
from testbed.installation import rights as controller_rights
from testbed.installation.chart import NAMESPACE
from testbed.installation.manifests import DEPLOY, INSTALL, Document, install
from testbed.manual.documented import run
from tests.deploy.installed import Installed
from tests.deploy.test_confinement_ring_objects import secret, service


@pytest.fixture(scope="module")
def applied(empty_cluster: Cluster) -> Iterator[Installed]:
    """deploy/install.yaml in a separate cluster, with a ring in the namespace `shop`.

    At the end, it is uninstalled as docs/upgrade-uninstall.md describes, and the remaining objects are checked.
    """
    cluster = empty_cluster
    cluster.kubectl("apply", "-f", str(INSTALL))
    installation = Installed(cluster)
    installation.wait_until_available()
    installation.publish_ca()
    for resource, body in RING.items():
        cluster.administer("POST", f"/api/v1/namespaces/shop/{resource}", body)
    cluster.kubectl("wait", "pod/web", "-n", "shop", "--for=condition=Ready", "--timeout=60s")
    yield installation
    run(cluster, "upgrade-uninstall.md", "Uninstall with kustomize")
    installation.assert_removed()
    left = cluster.get("pods,services,secrets", "-n", "shop")["items"]
    assert [d["metadata"]["name"] for d in left] == [d["metadata"]["name"] for d in RING.values()]
    [pod] = [d for d in left if d["kind"] == "Pod"]
    assert (pod["status"]["phase"], "deletionTimestamp" in pod["metadata"]) == ("Running", False)
    run(cluster, "upgrade-uninstall.md", "Clean up rings")
    assert [d["kind"] for d in cluster.get("pods,services,secrets", "-n", "shop")["items"]] == ["Pod"]


# A pod that was injected before, and what the controller has made for its ring.
_MARKS = {"habitat.sh/service": "web", "habitat.sh/injected": "{}", "habitat.sh/inject": "false"}
_POD = {"name": "web", "labels": {"habitat.sh/service": "web", "habitat.sh/ring": "default"}, "annotations": _MARKS}
RING: dict[str, Document] = {
    "pods": {"metadata": _POD, "spec": {"containers": [{"name": "web", "image": "core/web:1"}]}},
    "services": service(),
    "secrets": secret(),
}


def test_one_command_installs_it(applied: Installed) -> None:
    pods = applied.cluster.get("pods", "-n", NAMESPACE)["items"]
    places = {(pod["metadata"]["labels"]["app.kubernetes.io/component"], pod["spec"]["nodeName"]) for pod in pods}
    assert len(pods) == len(places), "not spread"
    assert sorted(role for role, _ in places) == ["admission", "admission", "controller", "controller"]


def test_controller_account_is_limited_and_the_audit_log_shows_it(applied: Installed, audit_folder: Path) -> None:
    cluster = applied.cluster
    rights = controller_rights.InstalledRole(cluster, NAMESPACE, install())
    token = rights.token()
    create = ("POST", "/api/v1/namespaces/default/services?dryRun=All", service("web"))
    cluster.wait("the policies", lambda: cluster.request(*create, token=token)[0] == 403)
    before = len(audit.calls(audit_folder, rights.user))
    lease = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/{rights.account}"
    requests = (create, ("GET", lease), ("GET", f"{lease}-2"))
    assert [cluster.request(*request, token=token)[0] for request in requests] == [403, 404, 403]
    assert cluster.request("GET", "/api/v1/nodes", token="unknown")[0] == 401
    cluster.kubectl("get", "pods", as_=rights.user)  # the administrator's call, which uses no right of the account
    calls = audit.calls(audit_folder, rights.user)[before:]
    by_the_policies, by_rbac, unknown = audit.forbidden(calls)
    assert "ValidatingAdmissionPolicy 'habitat-webhook-controller-services'" in by_the_policies.message
    assert 'cannot get resource "leases"' in by_rbac.message
    assert unknown.code == 401
    used = set(audit.unused_rules(rights.roles, [])) - set(audit.unused_rules(rights.roles, calls))
    assert used == {audit.Permission("get", "coordination.k8s.io", "leases", rights.account, f"Role {rights.account}")}


REAPPLY_COMMANDS = {
    "kustomize": ["apply", "-k", str(DEPLOY)],
    "server-side": ["apply", "--server-side", "-f", str(INSTALL)],
}


def snapshot(installation: Installed) -> list[Document]:
    """Return the objects of deploy/install.yaml, without the fields that the API server and controllers maintain.

    kubectl's output is no evidence of a change: it prints "configured" even for a list that it sends again unchanged.
    """
    items = installation.cluster.get("-f", str(INSTALL))["items"]
    kept = ("name", "namespace", "labels")
    return [
        {key: value for key, value in d.items() if key != "status"}
        | {"metadata": {k: d["metadata"].get(k) for k in kept}}
        for d in items
    ]


@pytest.mark.parametrize("way", REAPPLY_COMMANDS)
def test_applying_it_again_changes_nothing_and_leaves_the_ca(applied: Installed, way: str) -> None:
    before = snapshot(applied)
    result = applied.cluster.run_kubectl(*REAPPLY_COMMANDS[way])
    assert (result.returncode, result.stderr) == (0, "")
    assert len(result.stdout.splitlines()) == len(before) == len(install())
    assert snapshot(applied) == before
    assert applied.has_ca()


POLICY = "apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: [{name: stable, defaults: {channel: stable}}]\n"


def test_upgrade_with_kustomize_keeps_the_image_the_policy_and_the_ca(applied: Installed, settings: Path) -> None:
    (settings / "policy.yaml").write_text(POLICY)
    try:
        run(applied.cluster, "upgrade-uninstall.md", "Upgrade with kustomize")
        assert applied.image().startswith("registry.example.com/")
        policy = applied.cluster.get("configmap", "habitat-webhook-policy", "-n", NAMESPACE)
        assert policy["data"] == {"policy.yaml": POLICY}
        assert applied.has_ca()
    finally:
        applied.cluster.apply(INSTALL.read_text())


def test_webhook_switched_off_and_on_has_no_ca_until_the_controller_adds_it(applied: Installed) -> None:
    run(applied.cluster, "runbook.md", "Remove the webhook configurations")
    applied.cluster.apply(INSTALL.read_text())
    assert all("caBundle" not in w["clientConfig"] for w in applied.configuration()["webhooks"])
    applied.publish_ca()
    assert applied.has_ca()


def test_only_annotated_pods_wait_while_the_webhook_is_down(applied: Installed) -> None:
    """No container runs here, so the webhook is down in any case, with failurePolicy Fail."""
    cluster = applied.cluster
    before = {pod["metadata"]["uid"] for pod in cluster.get("pods", "-n", NAMESPACE)["items"]}
    cluster.kubectl("delete", "pods", "--all", "-n", NAMESPACE)
    applied.wait_until_available()
    assert before.isdisjoint(pod["metadata"]["uid"] for pod in cluster.get("pods", "-n", NAMESPACE)["items"])
    cluster.kubectl("label", "namespace", "shop", "habitat.sh/injection=enabled")

    def created(namespace: str, **annotations: str) -> tuple[int, str]:
        pod = {"metadata": {"name": "probe", "annotations": annotations}, "spec": RING["pods"]["spec"]}
        status, response = cluster.request("POST", f"/api/v1/namespaces/{namespace}/pods?dryRun=All", pod)
        return status, response.get("message", "")

    annotated = {"habitat.sh/service": "web"}
    cluster.wait("the API server to go by the label", lambda: created("shop", **annotated)[0] != 201)
    status, message = created("shop", **annotated)
    assert (status, "failed calling webhook" in message) == (500, True)
    assert [created("shop"), created("kube-system", **annotated), created("default", **annotated)] == [(201, "")] * 3
    cluster.kubectl("label", "namespace", "shop", "habitat.sh/injection-")
