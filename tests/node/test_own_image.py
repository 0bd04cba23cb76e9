"""The project's own image on a real kubelet: its user, a read-only root, no shell, Pod Security `restricted`."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import pytest

from certs import dev
from testbed.controlplane.client import Cluster, KubectlError
from testbed.image import product
from testbed.image.product import USER_ID
from testbed.node.matrix import RESTRICTED_CONTEXT
from testbed.node.pods import Manifest, Pods, secret, temporary_namespace
from webhook import __version__

TLS = "/etc/habitat-webhook/tls"


def _pod(name: str, *args: str, **fields: Any) -> Manifest:
    container: Manifest = {"name": name, "image": product.image_name(), "imagePullPolicy": "Never", "args": list(args)}
    container["securityContext"] = {**RESTRICTED_CONTEXT, "readOnlyRootFilesystem": True}
    spec = {"automountServiceAccountToken": False, "containers": [{**container, **fields}], "restartPolicy": "Never"}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def _serve() -> Manifest:
    probe = {"httpGet": {"path": "/readyz", "port": 8080}, "periodSeconds": 1}
    manifest = _pod("serve", readinessProbe=probe, volumeMounts=[{"name": "tls", "mountPath": TLS, "readOnly": True}])
    manifest["spec"]["containers"][0]["args"] = ["serve", "--namespaces=none"]  # no account, so no API server
    manifest["spec"]["securityContext"] = {"fsGroup": USER_ID}
    manifest["spec"]["volumes"] = [{"name": "tls", "secret": {"secretName": "tls", "defaultMode": 0o440}}]
    return manifest


@pytest.fixture(scope="module")
def image_pods(cluster: Cluster) -> Iterator[Pods]:
    pair = dev.issue(["localhost"], now=datetime.now(UTC))
    with temporary_namespace(cluster, enforce="restricted") as name:
        pods = Pods(cluster, name)
        certificate = secret("tls", **{"tls.crt": pair.certificate.decode(), "tls.key": pair.key.decode()})
        pods.apply([{**certificate, "type": "kubernetes.io/tls"}, _pod("version", "version", "--client"), _serve()])
        yield pods


def test_image_prints_its_version_and_ends(image_pods: Pods) -> None:
    image_pods.wait("version", "done", lambda status: status["phase"] == "Succeeded")
    assert image_pods.kubectl("logs", "version").startswith(f"client: {__version__}\n")


def test_serve_is_ready_with_a_mounted_secret(image_pods: Pods) -> None:
    image_pods.ready("serve")
    assert image_pods.kubectl("exec", "serve", "--", "python3", "-c", "import os; print(os.getuid())") == f"{USER_ID}\n"
    log = image_pods.kubectl("logs", "serve")
    assert '"message":"certificate loaded"' in log
    assert '"level":"error"' not in log


def test_image_runs_without_a_shell(image_pods: Pods) -> None:
    image_pods.ready("serve")
    with pytest.raises(KubectlError, match=r"exec.*sh.*no such file"):
        image_pods.kubectl("exec", "serve", "--", "/bin/sh", "-c", "true")


def test_root_file_system_is_read_only(image_pods: Pods) -> None:
    image_pods.ready("serve")
    write = "open('/app/x', 'w')"
    with pytest.raises(KubectlError, match="Read-only file system"):
        image_pods.kubectl("exec", "serve", "--", "python3", "-c", write)
