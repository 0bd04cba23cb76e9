"""Create pods that the API server reports as running. Nothing schedules or starts them, so thousands are cheap."""

from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import Any

from bench.rings.scale import NAMESPACE, Scale
from webhook.common.kube.client import Client
from webhook.common.names.keys import PEERS, PREFIX
from webhook.inject.membership import FOLLOWER_LABEL, LEADER_LABEL
from webhook.rings.core.peers import MAX_PEERS

_PATH = f"/api/v1/namespaces/{NAMESPACE}/pods"
CONCURRENCY = 12


def rings(scale: Scale) -> dict[str, list[str]]:
    """Return the loopback addresses of the pods of each ring."""
    by_ring: dict[str, list[str]] = {}
    addresses = (f"127.{128 + n // 62500}.{n // 250 % 250}.{n % 250 + 1}" for n in range(scale.pods))
    for ring, count in scale.deployments().values():
        by_ring.setdefault(ring, []).extend(next(addresses) for _ in range(count))
    return by_ring


def run(
    client: Client,
    addresses_by_ring: Mapping[str, list[str]],
    templates: Mapping[str, dict[str, Any]],
    gossip_port: int,
    nodes: int,
) -> Iterator[tuple[str, str]]:
    """Create the pods of each ring from its template, and yield each pod's address and uid once it is running.

    The pods already have their peers and their role labels, as they do in a cluster that has been running for a while.
    """

    def create(
        number: int, name: str, address: str, peers: Iterable[str], template: dict[str, Any], role: str
    ) -> tuple[str, str]:
        annotations, labels = template["metadata"]["annotations"], template["metadata"]["labels"]
        if annotations.get(PREFIX + "discovery") != "services":
            annotations = annotations | {PEERS: "\n".join(peers)}
        if annotations[PREFIX + "topology"] == "leader":
            labels = labels | {role: "true"}
        metadata = template["metadata"] | {"name": name, "annotations": annotations, "labels": labels}
        spec = template["spec"] | ({"nodeName": f"node-{number % nodes + 1}"} if nodes else {"schedulerName": "none"})
        pod = client.create(_PATH, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        client.patch(f"{_PATH}/{name}/status", {"status": _status(address, spec)})
        return address, pod["metadata"]["uid"]

    with ThreadPoolExecutor(CONCURRENCY) as pool:
        futures = []
        for ring, addresses in addresses_by_ring.items():
            for number, address in enumerate(addresses):
                others = (addresses * 2)[number + 1 : number + min(MAX_PEERS + 1, len(addresses))]
                peers = [f"{other}:{gossip_port}" for other in others]
                name, role = f"{ring}-{number}", FOLLOWER_LABEL if number else LEADER_LABEL
                futures.append(pool.submit(create, len(futures), name, address, peers, templates[ring], role))
        for future in futures:
            yield future.result()


def _status(address: str, spec: dict[str, Any]) -> dict[str, Any]:
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    conditions = ("PodScheduled", "PodReadyToStartContainers", "Initialized", "ContainersReady", "Ready")
    return {
        "phase": "Running",
        "startTime": now,
        "podIP": address,
        "podIPs": [{"ip": address}],
        "conditions": [{"type": kind, "status": "True", "lastTransitionTime": now} for kind in conditions],
        "containerStatuses": [
            {
                "name": container["name"],
                "image": container["image"],
                "imageID": "",
                "restartCount": 0,
                "ready": True,
                "started": True,
                "state": {"running": {"startedAt": now}},
            }
            for container in spec["containers"]
        ],
    }
