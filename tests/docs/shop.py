"""Helpers that set up and query the cluster in which the runbook's commands run. Its workloads are in `shop`."""

import json
import os
import subprocess
from typing import Any

from testbed.controlplane.client import Cluster
from testbed.installation.webhook_config import registration

UNREACHABLE_URL = "https://127.0.0.1:1"
"""An address where nothing listens, to simulate a webhook that is down."""

ANNOTATIONS = {"habitat.sh/service": "web", "habitat.sh/license": "accept-no-persist"}
INSTALLATION = """\
apiVersion: v1
kind: Namespace
metadata: {name: habitat-webhook}
---
apiVersion: v1
kind: Secret
metadata: {name: habitat-webhook-tls, namespace: habitat-webhook}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: habitat-webhook-controller, namespace: habitat-webhook}
spec: {holderIdentity: controller-0}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {habitat.sh/injection: enabled}}
"""


def install(cluster: Cluster) -> None:
    """Create the objects that the runbook's commands refer to. `register` adds the webhook configuration."""
    cluster.apply(INSTALLATION)
    cluster.wait("a service account", lambda: cluster.get("serviceaccounts", "--namespace=shop")["items"])
    for name in ("habitat-webhook", "habitat-webhook-controller"):
        deploy(cluster, name, "habitat-webhook")


def register(cluster: Cluster, url: str = UNREACHABLE_URL, ca: bytes | None = None, **client_config: Any) -> None:
    """Apply the shipped webhook configuration, with another client configuration and a timeout of one second."""
    configuration = registration(url, cluster.ca.read_bytes() if ca is None else ca)
    for webhook in configuration["webhooks"]:
        webhook["timeoutSeconds"] = 1
        webhook["clientConfig"] = client_config or webhook["clientConfig"]
    cluster.apply(json.dumps(configuration))


def deploy(cluster: Cluster, name: str, namespace: str, annotations: dict[str, str] | None = None) -> None:
    labels = {"app": name, "app.kubernetes.io/component": "admission"}
    template = {
        "metadata": {"labels": labels, "annotations": annotations or {}},
        "spec": {"containers": [{"name": name, "image": "none"}]},
    }
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {"selector": {"matchLabels": {"app": name}}, "template": template},
    }
    cluster.apply(json.dumps(deployment))


def admission_error(cluster: Cluster, **annotations: str) -> str:
    """Return the error for creating an annotated pod in `shop`, or "" if the pod is admitted."""
    pod = {
        "metadata": {"name": "probe", "annotations": ANNOTATIONS | annotations},
        "spec": {"containers": [{"name": "web", "image": "none"}]},
    }
    status, response = cluster.request("POST", "/api/v1/namespaces/shop/pods?dryRun=All", pod)
    return "" if status == 201 else str(response["message"])


def web_pods(cluster: Cluster) -> list[dict[str, Any]]:
    """Return the pods of the Deployment `web`."""
    items: list[dict[str, Any]] = cluster.get("pods", "-l", "app=web", "--namespace=shop")["items"]
    return items


def try_command(cluster: Cluster, command: str) -> subprocess.CompletedProcess[str]:
    """Run a shell command with this cluster's kubectl. The output includes standard error."""
    kubectl = cluster.access.kubectl
    environment = {
        **os.environ,
        "KUBECONFIG": str(cluster.kubeconfig),
        "PATH": f"{kubectl.parent}:{os.environ['PATH']}",
        "KUBECACHEDIR": str(cluster.access.scratch / "kubectl-cache"),
        "KUBERC": "off",
    }
    pipe = subprocess.PIPE
    return subprocess.run(["sh", "-c", command], stdout=pipe, stderr=subprocess.STDOUT, text=True, env=environment)


def shell(cluster: Cluster, command: str) -> str:
    """Run a shell command that must succeed, and return its output."""
    result = try_command(cluster, command)
    assert result.returncode == 0, f"{command}\n{result.stdout}"
    return result.stdout
