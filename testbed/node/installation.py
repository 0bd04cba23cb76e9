"""Install deploy/install.yaml with the test image in a cluster that has a kubelet, and inspect the installation."""

import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from testbed import ROOT
from testbed.controlplane.client import Cluster, KubectlError
from testbed.image import product
from testbed.installation.manifests import DEPLOY
from testbed.manual.documented import run as run_documented
from testbed.node import standin
from testbed.node.pods import Manifest, Pods, temporary_namespace

NAMESPACE = "habitat-webhook"
DEPLOYMENTS = {"admission": "habitat-webhook", "controller": "habitat-webhook-controller"}
"""The Deployment of each role, by the value of its component label."""
PAGE = "upgrade-uninstall.md"
ROLLOUT_SECONDS = 180

# The name of a process's cgroup contains its container's ID. The script runs in another pod, because the kernel ignores
# a SIGKILL for a container's first process if it comes from inside the container.
_KILL_SCRIPT = """\
for file in /proc/[0-9]*/cgroup; do
  if grep -qs "$0" "$file"; then pid=${file#/proc/} pids="$pids ${pid%/cgroup}"; fi
done
for pid in $pids; do kill -9 "$pid" && killed=yes; done  # the others end with the first one
[ "$killed" ]
"""

# This script polls inside the pod, because each `kubectl exec` starts several processes.
_CERTIFICATE_SCRIPT = """\
import ssl, sys, time
old, deadline = sys.argv[1], time.monotonic() + int(sys.argv[2])
while (served := ssl.get_server_certificate(("127.0.0.1", 10250))) == old and time.monotonic() < deadline:
    time.sleep(1)
print(served, end="")
"""


@dataclass(frozen=True, slots=True)
class Installation:
    """An installation. `seconds` is the time from `kubectl apply` until all four pods were Ready."""

    cluster: Cluster
    seconds: float

    def kubectl(self, *arguments: str) -> str:
        return self.cluster.kubectl(f"--namespace={NAMESPACE}", *arguments)

    def pods(self, role: str) -> dict[str, Manifest]:
        """Return the pods of a role by name, including terminating ones."""
        label = f"app.kubernetes.io/component={role}"
        items: list[Manifest] = self.cluster.get("pods", "-l", label, f"--namespace={NAMESPACE}")["items"]
        return {item["metadata"]["name"]: item for item in items}

    def ready(self, pod: str) -> Manifest:
        """Wait until a pod is Ready without a restart, and return its status."""
        return Pods(self.cluster, NAMESPACE).ready(pod)

    def wait_for_rollout(self, role: str) -> None:
        """Wait until the Deployment of a role has rolled out."""
        try:
            self.kubectl("rollout", "status", f"deployment/{DEPLOYMENTS[role]}", f"--timeout={ROLLOUT_SECONDS}s")
        except KubectlError as error:
            raise AssertionError(f"{error}\n{self.kubectl('describe', 'pods')}") from None

    def served_certificate(self, pod: str, *, other_than: str = "", seconds: int = 0) -> str:
        """Return the PEM certificate that a webhook pod serves. Wait up to `seconds` for it to replace `other_than`."""
        command = ("python3", "-c", _CERTIFICATE_SCRIPT, other_than, str(seconds))
        return self.kubectl("exec", pod, "--container=serve", "--", *command)

    def secret(self, name: str) -> dict[str, str]:
        """Return the base64-encoded data of a Secret."""
        data: dict[str, str] = self.cluster.get("secret", name, f"--namespace={NAMESPACE}")["data"]
        return data

    def configuration(self) -> dict[str, Any]:
        configuration: dict[str, Any] = self.cluster.get("mutatingwebhookconfiguration", "habitat-webhook")
        return configuration

    def active_controller(self) -> Manifest:
        """Wait until one of the controller's pods holds the Lease, and return it."""

        def holder() -> Manifest | None:
            leases = self.cluster.administer("GET", f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases")
            holders = [lease["spec"].get("holderIdentity") or "" for lease in leases["items"]]
            pods = self.pods("controller").items()
            return next((pod for name, pod in pods if any(holder.startswith(name) for holder in holders)), None)

        return self.cluster.wait("an active controller", holder)

    def describe(self) -> str:
        """Return the pods, and the logs of the controllers."""
        selector = "--selector=app.kubernetes.io/component=controller"
        logs = ("logs", selector, "--prefix", "--tail=100", "--ignore-errors", "--request-timeout=10s")
        commands = (("get", "pods", "--output=wide"), logs)
        return "".join(self.cluster.kubectl(f"--namespace={NAMESPACE}", *command, check=False) for command in commands)

    def cli(self, *arguments: str) -> str:
        """Run `habitat-webhook`, which must succeed, and return its output."""
        command = [sys.executable, "-m", "webhook", *arguments]
        command.append(f"--kubeconfig={self.cluster.kubeconfig}")
        result = subprocess.run(command, capture_output=True, text=True, cwd=ROOT)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout


@contextlib.contextmanager
def installed(cluster: Cluster, scratch: Path) -> Iterator[Installation]:
    """Install with kustomize, as docs/install.md describes, and uninstall at the end."""
    image, _, tag = product.image_name().rpartition(":")
    name = {"name": "habitat-webhook", "newName": image, "newTag": tag}
    kustomization = {"resources": [os.path.relpath(DEPLOY, scratch.resolve())], "images": [name]}
    (scratch / "kustomization.yaml").write_text(yaml.safe_dump(kustomization))
    try:
        started = time.monotonic()
        cluster.kubectl("apply", "-k", str(scratch))
        installation = Installation(cluster, 0.0)
        for role in DEPLOYMENTS:
            installation.wait_for_rollout(role)
        yield Installation(cluster, time.monotonic() - started)
    finally:
        uninstall(cluster, "--ignore-not-found")


def uninstall(cluster: Cluster, *extra_arguments: str) -> None:
    """Run the documented commands, with `extra_arguments` appended to each."""
    run_documented(cluster, PAGE, "Uninstall with kustomize", *extra_arguments)


def sigkill(cluster: Cluster, namespace: str, pod: str) -> None:
    """Send SIGKILL to all processes of a pod's only container, from a pod that sees the node's processes."""
    victim = cluster.get("pod", pod, f"--namespace={namespace}")
    container = victim["status"]["containerStatuses"][0]["containerID"].rpartition("/")[2]
    kill = {
        "name": "kill",
        "image": standin.image_name(),
        "imagePullPolicy": "Never",
        "command": ["sh", "-c", _KILL_SCRIPT, container],
    }
    spec = {"hostPID": True, "nodeName": victim["spec"]["nodeName"], "restartPolicy": "Never", "containers": [kill]}
    with temporary_namespace(cluster) as name:
        pods = Pods(cluster, name)
        pods.apply([{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kill"}, "spec": spec}])
        status = pods.wait("kill", "done", lambda status: status["phase"] in ("Succeeded", "Failed"))
        assert status["phase"] == "Succeeded", (
            f"no process of container {container} was killed: {pods.kubectl('logs', 'kill')}"
        )
