"""Create pods that the API server reports as running. Nothing schedules or starts them, so thousands are cheap."""

from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import Any

from bench.rings.scale import NAMESPACE, Scale, injected
from webhook.common.kube.client import Client
from webhook.common.names.keys import PEERS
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


def run(client: Client, scale: Scale, *, port: int, gossip_port: int, **annotations: str) -> Iterator[tuple[str, str]]:
    """Create all pods with their gateways on `port`, and yield each pod's address and uid once it is running.

    The pods already have their peers and their role labels, as they do in a cluster that has been running for a while.
    """

    is_peerless, has_roles = annotations.get("discovery") == "services", annotations.get("topology") != "standalone"

    def create(
        number: int, name: str, address: str, peers: Iterable[str], template: dict[str, Any], role: str
    ) -> tuple[str, str]:
        with_peers = template["metadata"]["annotations"] | ({} if is_peerless else {PEERS: "\n".join(peers)})
        labels = template["metadata"]["labels"] | ({role: "true"} if has_roles else {})
        metadata = template["metadata"] | {"name": name, "annotations": with_peers, "labels": labels}
        spec = template["spec"] | {"nodeName": f"node-{number % scale.nodes + 1}"}
        pod = client.create(_PATH, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        client.patch(f"{_PATH}/{name}/status", {"status": _status(address, spec)})
        return address, pod["metadata"]["uid"]

    with ThreadPoolExecutor(CONCURRENCY) as pool:
        futures = []
        for ring, addresses in rings(scale).items():
            annotated_port = gossip_port - 1 if is_peerless else gossip_port
            template = injected(ring, ring, http_port=str(port), gossip_port=str(annotated_port), **annotations)
            for number, address in enumerate(addresses):
                others = (addresses * 2)[number + 1 : number + min(MAX_PEERS + 1, len(addresses))]
                peers = [f"{other}:{gossip_port}" for other in others]
                role = FOLLOWER_LABEL if number else LEADER_LABEL
                futures.append(pool.submit(create, len(futures), f"{ring}-{number}", address, peers, template, role))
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
