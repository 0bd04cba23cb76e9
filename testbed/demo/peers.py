"""Check the peer lists of a ring. This is all that the demo can show where it simulates no Supervisors."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from testbed.controlplane.client import Cluster

MAX_PEERS = 3
"""The controller gives a pod at most this many peers, unless the ring is shared."""


@dataclass(frozen=True, slots=True)
class Member:
    """A pod of a ring. `address` is "" until the pod has one."""

    name: str
    ring: str
    address: str
    peers: tuple[str, ...]

    @classmethod
    def from_pod(cls, pod: Mapping[str, Any]) -> Self:
        metadata = pod["metadata"]
        return cls(
            name=metadata["name"],
            ring=metadata["labels"]["habitat.sh/ring"],
            address=pod.get("status", {}).get("podIP", ""),
            peers=tuple(metadata["annotations"].get("habitat.sh/peers", "").split()),
        )


def list_members(cluster: Cluster, namespace: str) -> list[Member]:
    """List the pods of all rings, except those that are being deleted."""
    pods = cluster.get("pods", "-n", namespace, "-l", "habitat.sh/ring")["items"]
    return [Member.from_pod(pod) for pod in pods if "deletionTimestamp" not in pod["metadata"]]


def problems(members: Sequence[Member], sizes: Mapping[str, int]) -> list[str]:
    """Return what keeps rings from being complete, one sentence each. `sizes` has the number of pods by ring."""
    messages = []
    for ring, size in sizes.items():
        pods = [pod for pod in members if pod.ring == ring]
        addresses = {pod.address for pod in pods if pod.address}
        if len(pods) != size or len(addresses) != size:
            messages.append(f"ring {ring} has {len(addresses)} pods with an address instead of {size}")
            continue
        for pod in pods:
            if dead := sorted(set(pod.peers) - addresses):
                messages.append(f"{pod.name} has the peer {dead[0]}, which is no pod of ring {ring}")
            elif (count := len(set(pod.peers) - {pod.address})) < (expected := min(MAX_PEERS, size - 1)):
                messages.append(f"{pod.name} has {count} peers in ring {ring} instead of {expected}")
    return messages
