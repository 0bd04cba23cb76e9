"""Give each new claim of a namespace a local volume, as a default StorageClass would."""

import contextlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.node.pods import Manifest

_VOLUMES = "/api/v1/persistentvolumes"
_POLL_SECONDS = 0.5
_ANY_NODE = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}


@contextlib.contextmanager
def provisioning(cluster: Cluster, namespace: str, folder: Path) -> Iterator[None]:
    """Create the volumes below a folder during the block. All nodes see the same files there."""
    stopped, volumes = threading.Event(), dict[str, str]()

    def provision() -> None:
        while not stopped.wait(_POLL_SECONDS):
            for claim in cluster.administer("GET", f"/api/v1/namespaces/{namespace}/persistentvolumeclaims")["items"]:
                if claim["metadata"]["uid"] not in volumes:
                    volumes[claim["metadata"]["uid"]] = create_volume(cluster, claim, folder)

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(provision)
        try:
            yield
        finally:
            stopped.set()
            running.result()
            for name in volumes.values():
                cluster.request("DELETE", f"{_VOLUMES}/{name}")


def create_volume(cluster: Cluster, claim: Manifest, folder: Path) -> str:
    """Create a volume that looks like a new file system, and return its name. The kubelet applies fsGroup to it."""
    metadata = claim["metadata"]
    name = f"pvc-{metadata['uid']}"
    (folder / name / "lost+found").mkdir(mode=0o700, parents=True)
    spec = {
        "capacity": claim["spec"]["resources"]["requests"],
        "accessModes": claim["spec"]["accessModes"],
        "storageClassName": claim["spec"].get("storageClassName", ""),
        "claimRef": {field: metadata[field] for field in ("namespace", "name", "uid")},
        "local": {"path": str(folder / name)},
        "nodeAffinity": {"required": _ANY_NODE},
    }
    cluster.administer("POST", _VOLUMES, {"metadata": {"name": name}, "spec": spec})
    return name
