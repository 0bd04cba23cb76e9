"""List pods as targets in a file, because Debian builds Prometheus without `kubernetes_sd_configs`.

The labels are those of the role `pod` (prometheus/prometheus, discovery/kubernetes/pod.go, `buildPod`).
"""

import contextlib
import json
import re
from collections.abc import Iterator
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import Document
from testbed.processes.server import repeating

POD = "__meta_kubernetes_pod_"
_POLL_SECONDS = 2


def label_of(key: str) -> str:
    """Return the name under which a target has a label of its pod."""
    return f"{POD}label_{re.sub(r'[^0-9A-Za-z]', '_', key)}"


@contextlib.contextmanager
def discovered_pods(cluster: Cluster, namespace: str, file: Path) -> Iterator[None]:
    """Keep the file up to date during the block."""

    def poll() -> None:
        pods = json.loads(cluster.kubectl("get", "pods", f"--namespace={namespace}", "--output=json"))
        (draft := file.with_suffix(".new")).write_text(json.dumps([t for p in pods["items"] for t in _targets(p)]))
        draft.replace(file)

    with repeating(poll, pause=_POLL_SECONDS):
        yield


def _targets(pod: Document) -> Iterator[Document]:
    metadata, status = pod["metadata"], pod["status"]
    labels = {label_of(key): value for key, value in metadata["labels"].items()}
    labels |= {"__meta_kubernetes_namespace": metadata["namespace"]}
    labels |= {f"{POD}name": metadata["name"], f"{POD}phase": status["phase"]}
    for container in pod["spec"]["containers"] if "podIP" in status else ():
        for port in container.get("ports", ()):
            own = {f"{POD}container_name": container["name"], f"{POD}container_port_name": port["name"]}
            yield {"targets": [f"{status['podIP']}:{port['containerPort']}"], "labels": labels | own}
