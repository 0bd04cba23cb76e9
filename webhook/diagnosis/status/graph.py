"""Build a graph from the peer lists of one ring."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from webhook.rings.core.pods import RingPod


@dataclass(frozen=True, slots=True)
class PeerGraph:
    """The live pods of a ring, with an edge from each pod to the peers in its list."""

    nodes: tuple[RingPod, ...]
    peers: Mapping[str, tuple[RingPod, ...]]
    """The other nodes that each pod lists, by the pod's uid."""

    unknown_addresses: Mapping[str, tuple[str, ...]]
    """The listed addresses that belong to no node, by the uid of the pod that lists them."""

    groups: tuple[tuple[RingPod, ...], ...]
    """The connected components, largest first.

    The direction of edges is ignored, because one list is enough to connect two Supervisors
    (testbed/supervisor.md#peers).
    """


def build_graph(pods: Iterable[RingPod]) -> PeerGraph:
    """Return the graph of the live pods among these."""
    nodes = tuple(pod for pod in pods if pod.live)
    by_address = {pod.address: pod for pod in nodes}
    peers, unknown_addresses = {}, {}
    for pod in nodes:
        listed = [address for address in dict.fromkeys(pod.peers or ()) if address != pod.address]
        peers[pod.uid] = tuple(by_address[address] for address in listed if address in by_address)
        if unknown := tuple(address for address in listed if address not in by_address):
            unknown_addresses[pod.uid] = unknown
    return PeerGraph(nodes, peers, unknown_addresses, _connected_components(nodes, peers))


def _connected_components(
    nodes: Sequence[RingPod], peers: Mapping[str, Sequence[RingPod]]
) -> tuple[tuple[RingPod, ...], ...]:
    """Group the nodes with a union-find structure."""
    parent = {pod.uid: pod.uid for pod in nodes}

    def find_root(uid: str) -> str:
        while parent[uid] != uid:
            parent[uid] = parent[parent[uid]]
            uid = parent[uid]
        return uid

    for pod in nodes:
        for peer in peers[pod.uid]:
            parent[find_root(pod.uid)] = find_root(peer.uid)
    components: dict[str, list[RingPod]] = {}
    for pod in nodes:
        components.setdefault(find_root(pod.uid), []).append(pod)
    return tuple(map(tuple, sorted(components.values(), key=len, reverse=True)))
