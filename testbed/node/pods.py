"""Build the manifests of test pods, and inspect the running pods of a namespace."""

import contextlib
import copy
import json
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from testbed.controlplane.client import Cluster, WaitError
from testbed.node import standin

Manifest = dict[str, Any]
NAMESPACE_TIMEOUT_SECONDS, MIN_TIMEOUT_SECONDS = 180, 15
POLL_SECONDS = 0.5


def pod(name: str, security: Mapping[str, Any] | None = None, **annotations: str) -> Manifest:
    """Return a pod before injection. Annotations are given without their prefix, and with underscores for dashes.

    The pod has no ring key and no token by default, because most tests run without a controller that would create them.
    """
    values = {"service": "web", "license": "accept-no-persist", "ring_key": "none", "gateway_auth": "none"}
    values |= annotations
    container = {
        "name": "web",
        "image": standin.image_name(),
        "imagePullPolicy": "Never",
        "securityContext": security or {},
    }
    container["terminationMessagePolicy"] = "FallbackToLogsOnError"  # puts its output into its status
    volumes = [{"name": "data", "emptyDir": {}}] if "data_volume" in annotations else []
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "annotations": {f"habitat.sh/{k.replace('_', '-')}": v for k, v in values.items()}},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [container], "volumes": volumes},
    }


def deployment(template: Manifest, *, replicas: int) -> Manifest:
    """Return a Deployment that has the name and the spec of a pod."""
    name = template["metadata"]["name"]
    metadata = {"labels": {"app": name}, "annotations": template["metadata"]["annotations"]}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": metadata, "spec": template["spec"]},
        },
    }


def secret(name: str, **data: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}


def inject(manifests: Iterable[Manifest], namespace: str) -> list[Manifest]:
    """Return the manifests as `habitat-webhook inject` prints them."""
    stdin = json.dumps({"apiVersion": "v1", "kind": "List", "items": list(manifests)})
    command = [sys.executable, "-m", "webhook", "inject", "-n", namespace, "-f", "-"]
    result = subprocess.run(command, input=stdin, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    items: list[Manifest] = json.loads(result.stdout)["items"]
    return items


def control_without(injected: Manifest, name: str, *, volumes: Collection[str] = (), home: bool = False) -> Manifest:
    """Return a renamed copy of an injected pod that lacks some volumes or HOME, as the control of a test."""
    control = copy.deepcopy(injected)
    control["metadata"]["name"] = name
    spec = control["spec"]
    container = spec["containers"][0]
    missing = set(volumes) - {v["name"] for v in spec["volumes"]}
    assert not missing, f"{injected['metadata']['name']} has no {missing}: the control would show nothing"
    spec["volumes"] = [v for v in spec["volumes"] if v["name"] not in volumes]
    container["volumeMounts"] = [m for m in container["volumeMounts"] if m["name"] not in volumes]
    spec["initContainers"] = [c for c in spec.get("initContainers", ()) if c["name"] != "habitat-image-files"]
    if home:
        container["env"].remove({"name": "HOME", "value": "/tmp"})
    return control


@contextlib.contextmanager
def temporary_namespace(cluster: Cluster, **pod_security: str) -> Iterator[str]:
    """Yield a new namespace with Pod Security labels. At the end, wait until its pods are gone."""
    labels = {f"pod-security.kubernetes.io/{mode}": level for mode, level in pod_security.items()}
    name = ""
    try:
        with cluster.namespace(labels=labels) as name:
            yield name
    finally:
        if name:
            # The namespace itself would go only after the whole grace period of its pods.
            cluster.kubectl("delete", "pods", "--all", f"--namespace={name}", "--grace-period=1", "--wait=false")
            cluster.wait(
                f"the pods of {name} to end", lambda: not cluster.get("pods", "-n", name)["items"], seconds=180
            )


def is_ready(status: Manifest) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions", ()))


@dataclass(frozen=True, slots=True)
class Pods:
    """The pods of one namespace. They start together, so all waits share one deadline, but each gets a minimum time."""

    cluster: Cluster
    namespace: str
    since: float = field(default_factory=time.monotonic)

    def kubectl(self, *arguments: str, manifest: Manifest | None = None) -> str:
        stdin = None if manifest is None else json.dumps(manifest)
        return self.cluster.kubectl(f"--namespace={self.namespace}", *arguments, input=stdin)

    def apply(self, manifests: Iterable[Manifest]) -> None:
        self.kubectl("apply", "-f", "-", manifest={"apiVersion": "v1", "kind": "List", "items": list(manifests)})

    def wait(
        self, name: str, description: str, condition: Callable[[Manifest], Any], *, restarts: bool = False
    ) -> Manifest:
        """Wait until the pod's status meets a condition, and return it. A restart fails the test, unless `restarts`."""

        def attempt() -> Manifest | None:
            status: Manifest = self.cluster.get("pod", name, f"--namespace={self.namespace}")["status"]
            containers = [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]
            restarted = [c["lastState"] for c in containers if c["restartCount"]]
            assert restarts or not restarted, f"{name} has restarted: {restarted}"
            if condition(status):
                return status
            time.sleep(POLL_SECONDS)  # leaves CPU time for the kubelet
            return None

        remaining = self.since + NAMESPACE_TIMEOUT_SECONDS - time.monotonic()
        try:
            return self.cluster.wait(
                f"{name} to be {description}", attempt, seconds=max(remaining, MIN_TIMEOUT_SECONDS)
            )
        except WaitError as error:
            raise AssertionError(f"{error}\n{self.kubectl('describe', 'pod', name)}") from None

    def ready(self, name: str) -> Manifest:
        """Wait until the pod is Ready without a restart, and return its status."""
        return self.wait(name, "ready", is_ready)

    def is_ready(self, name: str) -> bool:
        return is_ready(self.cluster.get("pod", name, f"--namespace={self.namespace}")["status"])

    def exited(self, name: str) -> str:
        """Wait until the container has exited with code 1 and restarted, and return its output."""

        def ended(status: Manifest) -> Manifest | None:
            return next((c["lastState"].get("terminated") for c in status.get("containerStatuses", ())), None)

        last = ended(self.wait(name, "started again", ended, restarts=True))
        assert last is not None
        assert last["exitCode"] == 1
        return str(last["message"])

    def log(self, name: str) -> str:
        return self.kubectl("logs", name, "--container=web")

    def run(self, name: str, *command: str) -> str:
        """Run a command in the Supervisor's container, and return its standard output."""
        return self.kubectl("exec", name, "--container=web", "--", *command)

    def variable(self, name: str, variable: str) -> str:
        return self.run(name, "sh", "-c", f'printf %s "${variable}"')

    def wait_for_file(self, name: str, path: str, text: str) -> str:
        """Wait until a file contains a text, and return its content.

        The timeout is shorter than the kubelet's sync period, so a change that only the sync delivers fails the test.
        """
        script = 'until grep -qF "$1" "$0"; do sleep 0.1; done; cat "$0"'
        return self.run(name, "timeout", "30", "sh", "-c", script, path, text)
