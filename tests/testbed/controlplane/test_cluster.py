"""Behavior of the client and the simulated kubelet whose failure other tests would not notice."""

import ipaddress
import json
import os
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from testbed.controlplane.client import KubectlError, WaitError, existing_cluster, wait_for
from testbed.controlplane.programs import ASSETS_VARIABLE, kubernetes_version
from testbed.kubelet.nodes import POD_ADDRESSES

if TYPE_CHECKING:
    from testbed.controlplane.client import Cluster

CONTAINER = {"name": "main", "image": "example/main:1"}


def pod(name: str, *, finalizers: tuple[str, ...] = (), **spec: Any) -> dict[str, Any]:
    metadata = {"name": name, "finalizers": list(finalizers)}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [CONTAINER], **spec}}


def condition(kind: str, *, pod: dict[str, Any]) -> str:
    return next(str(entry["status"]) for entry in pod["status"]["conditions"] if entry["type"] == kind)


def test_api_server_reports_the_selected_version(cluster: Cluster) -> None:
    _, version = cluster.request("GET", "/version")
    assert version["gitVersion"] == expected_version()


@pytest.mark.parametrize(
    ("spec", "objection"),
    [
        ({"gremlins": 1}, "unknown field"),
        ({"restartPolicy": "Sometimes"}, "Unsupported value"),
        ({"nodeSelector": {"beta.kubernetes.io/os": "linux"}}, "deprecated"),
    ],
)
def test_objections_include_errors_and_warnings(cluster: Cluster, spec: dict[str, Any], objection: str) -> None:
    [found] = cluster.objections(pod("fine"), pod("odd", **spec))
    assert objection in found


def expected_version() -> str:
    given = Path(os.environ.get(ASSETS_VARIABLE, ""), "kube-apiserver")
    if ASSETS_VARIABLE not in os.environ or not given.exists():
        return kubernetes_version()
    return subprocess.run([given, "--version"], capture_output=True, text=True, check=True).stdout.split()[-1]


def test_pods_of_a_deployment_become_ready_with_distinct_addresses(cluster: Cluster, namespace: str) -> None:
    cluster.kubectl("create", "deployment", "web", "-n", namespace, "--image=example/main:1", "--replicas=3")
    cluster.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s")
    addresses = {ipaddress.ip_address(pod["status"]["podIP"]) for pod in cluster.get("pods", "-n", namespace)["items"]}
    assert [address in ipaddress.ip_network(POD_ADDRESSES) for address in addresses] == [True] * 3


def test_init_containers_end_and_native_sidecars_keep_running(cluster: Cluster, namespace: str) -> None:
    init = [
        {"name": "copy", "image": "example/copy:1"},
        {"name": "proxy", "image": "example/proxy:1", "restartPolicy": "Always"},
    ]
    cluster.kubectl("create", "-n", namespace, "-f", "-", input=json.dumps(pod("one", initContainers=init)))
    cluster.kubectl("wait", "--for=condition=Ready", "pod/one", "-n", namespace, "--timeout=60s")
    copy, proxy = cluster.get("pod", "one", "-n", namespace)["status"]["initContainerStatuses"]
    assert copy["state"]["terminated"]["exitCode"] == 0
    assert "running" in proxy["state"]
    assert proxy["started"]


def test_pod_with_a_ring_key_has_an_address_before_it_runs(cluster: Cluster, namespace: str) -> None:
    """An annotation holds the pod back, as a missing Secret would."""
    key = {"name": "HAB_RING_KEY", "valueFrom": {"secretKeyRef": {"name": "key", "key": "ring-key"}}}
    keyed = pod("keyed", containers=[CONTAINER | {"env": [key]}])
    keyed["metadata"]["annotations"] = {"simulated.kubelet/hold": "true"}
    cluster.kubectl("create", "-n", namespace, "-f", "-", input=json.dumps(keyed))

    def waiting() -> dict[str, Any]:
        status = cluster.get("pod", "keyed", "-n", namespace)["status"]
        return dict(status) if "podIP" in status else {}

    status = cluster.wait("the address", waiting)
    assert (status["phase"], condition("Ready", pod={"status": status})) == ("Pending", "False")
    assert status["containerStatuses"][0]["state"] == {"waiting": {"reason": "CreateContainerConfigError"}}
    cluster.kubectl("annotate", "pod", "keyed", "-n", namespace, "simulated.kubelet/hold-")
    cluster.kubectl("wait", "--for=condition=Ready", "pod/keyed", "-n", namespace, "--timeout=60s")
    running = cluster.get("pod", "keyed", "-n", namespace)["status"]
    assert running["podIP"] == status["podIP"]
    assert running["startTime"] == status["startTime"]
    assert "running" in running["containerStatuses"][0]["state"]


def test_job_completes(cluster: Cluster, namespace: str) -> None:
    sidecar = {"name": "proxy", "image": "example/proxy:1", "restartPolicy": "Always"}
    template = {"spec": {"containers": [CONTAINER], "initContainers": [sidecar], "restartPolicy": "Never"}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "once", "namespace": namespace}}
    cluster.apply(json.dumps(job | {"spec": {"completions": 2, "template": template}}))
    cluster.kubectl("wait", "--for=condition=Complete", "job/once", "-n", namespace, "--timeout=60s")
    assert cluster.get("job", "once", "-n", namespace)["status"]["succeeded"] == 2


def test_deleted_pod_with_a_finalizer_stays_until_it_is_removed(cluster: Cluster, namespace: str) -> None:
    manifest = json.dumps(pod("kept", finalizers=("example.com/keep",)))
    cluster.kubectl("create", "-n", namespace, "-f", "-", input=manifest)
    cluster.kubectl("wait", "--for=condition=Ready", "pod/kept", "-n", namespace, "--timeout=60s")
    cluster.kubectl("delete", "pod", "kept", "-n", namespace, "--wait=false")

    def is_finished() -> bool:
        metadata = cluster.get("pod", "kept", "-n", namespace)["metadata"]
        return bool(metadata["deletionGracePeriodSeconds"] == 0)

    cluster.wait("the simulated kubelet's own delete", is_finished)
    cluster.kubectl("patch", "pod", "kept", "-n", namespace, "-p", '{"metadata": {"finalizers": null}}')
    cluster.kubectl("wait", "--for=delete", "pod/kept", "-n", namespace, "--timeout=60s")


def test_kubectl_error_includes_its_output(cluster: Cluster) -> None:
    with pytest.raises(KubectlError, match=r'kubectl get gremlins failed with exit code 1:\n.*"gremlins"'):
        cluster.kubectl("get", "gremlins")
    assert '"gremlins"' in cluster.kubectl("get", "gremlins", check=False)


def test_wait_error_names_the_last_error(tmp_path: Path) -> None:
    with pytest.raises(WaitError, match=r"the last error was: .*No such file"):
        wait_for("a file", (tmp_path / "missing").read_text, seconds=0, retry_on=(OSError,))


def test_wait_error_names_the_condition_and_the_last_result(cluster: Cluster) -> None:
    with pytest.raises(WaitError, match="waiting for a miracle; the last result was ''"):
        cluster.wait("a miracle", lambda: "", seconds=0)


def test_kubectl_does_not_use_the_preferences_of_the_user(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    kuberc = tmp_path / ".kube" / "kuberc"
    kuberc.parent.mkdir()
    kuberc.write_text(
        "apiVersion: kubectl.config.k8s.io/v1beta1\nkind: Preference\n"
        "defaults: [{command: get, options: [{name: output, default: yaml}]}]\n"
    )
    monkeypatch.setenv("HOME", str(tmp_path))
    assert not cluster.kubectl("get", "namespace", "default").startswith("apiVersion")
    assert [path.name for path in kuberc.parent.iterdir()] == ["kuberc"]


def test_kubeconfig_without_certificate_authority_is_refused(cluster: Cluster, tmp_path: Path) -> None:
    bare = tmp_path / "kubeconfig"
    bare.write_text(
        "{apiVersion: v1, kind: Config, current-context: c, clusters: [{name: c, cluster: {server: 'https://localhost'}}],"
        " contexts: [{name: c, context: {cluster: c, user: ''}}]}"
    )
    with pytest.raises(ValueError, match=r"names no certificate-authority\(-data\); add it"):
        existing_cluster(bare, tmp_path, kubectl=cluster.access.kubectl)


def test_client_applies_and_gets_as_kubectl_does(cluster: Cluster, namespace: str) -> None:
    metadata = {"name": "one", "namespace": namespace, "labels": {"a": "b"}}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}
    with pytest.raises(KubectlError, match="unknown field"):
        cluster.apply(json.dumps(config_map | {"dada": {}}))
    for data in ({"first": "1"}, {"second": "2"}):
        cluster.apply(json.dumps(config_map | {"data": data}))
        assert cluster.get("configmap/one", f"--namespace={namespace}")["data"] == data
    query = ("configmaps", "-n", namespace, "-l", "a=b")
    assert cluster.get(*query)["items"] == json.loads(cluster.kubectl("get", *query, "-o", "json"))["items"]
