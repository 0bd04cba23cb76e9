"""Check that the rings of a cluster are apart and whole, and that each follows one leader."""

from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.names.rings import Ring


def pods_of(cluster: Cluster, ring: Ring) -> list[Pod]:
    return [pod for pod in cluster.nodes.pods if pod.ring == ring and not pod.terminated]


def problems(cluster: Cluster, *, controller_was_down: bool = False) -> list[str]:
    """Return a message for each invariant that is violated now, or that ever was if it must always hold."""
    return [
        *(f"{uid} exited with {code}" for uid, code in cluster.nodes.exits),
        *cluster.server.duplicate_leaders,
        *_check_isolation(cluster),
        *(
            p
            for ring in sorted({pod.ring for pod in cluster.nodes.pods})
            for p in (
                *_check_peer_lists(cluster, ring),
                *_check_membership(cluster, ring),
                *_check_leader(cluster, ring, controller_was_down),
            )
        ),
    ]


def _check_isolation(cluster: Cluster) -> list[str]:
    """Check that no Supervisor has met a member of another ring."""
    ring_of = {process.identity: ring for ring, process in cluster.nodes.processes}
    return [
        f"{process.identity} of {ring} has met {identity} of {ring_of[identity]}"
        for ring, process in cluster.nodes.processes
        for identity in process.members
        if ring_of[identity] != ring
    ]


def _check_peer_lists(cluster: Cluster, ring: Ring) -> list[str]:
    """Check that each pod lists other live pods, and only those."""
    pods = pods_of(cluster, ring)
    live = {pod.address for pod in pods if pod.address}
    problems = []
    for pod in pods:
        listed = (pod.stored.peers or "").split("\n") if pod.stored.peers else []
        if pod.address in listed:
            problems.append(f"{pod.stored.uid} lists itself")
        if not set(listed) <= live:
            problems.append(f"{pod.stored.uid} lists {sorted(set(listed) - live)}, which no pod has")
        if not listed and any(other.running for other in pods if other is not pod):
            problems.append(f"{pod.stored.uid} has no peers")
    return problems


def _check_membership(cluster: Cluster, ring: Ring) -> list[str]:
    """Check that all running members see each other."""
    running = [p for pod in pods_of(cluster, ring) if (p := pod.running) is not None]
    pairs = ((a, b) for a in running for b in running if a is not b)
    return [f"{a.identity} does not see {b.identity}" for a, b in pairs if not a.sees(b)]


def _check_leader(cluster: Cluster, ring: Ring, controller_was_down: bool) -> list[str]:
    """Check that all members follow one leader, that its pod has the label, and that their services run."""
    running = [p for pod in pods_of(cluster, ring) if (p := pod.running) is not None and p.leads]
    if controller_was_down and all(_lacks_quorum(p) for p in running):
        return []  # Most members died while no controller was watching, so the group waits for new ones.
    elections = [process.elections[process.group] for process in running if process.elections]
    leaders = {election.leader if election.finished else "nobody" for election in elections}
    pod_by_member = {p.process.identity: p.stored for p in pods_of(cluster, ring) if p.process is not None}
    with_label = [stored for stored in cluster.server.pods.values() if stored.leader_label]
    labeled_uids = {stored.uid for stored in with_label if stored.ring == ring}
    waits_for_other_ring = any(
        other.shares_leader_with(pod_by_member[member_id])
        for other in with_label
        if other.ring != ring
        for member_id in leaders & pod_by_member.keys()
    )
    leader_uids = {pod_by_member[leader].uid if leader in pod_by_member else leader for leader in leaders}
    mislabeled = cluster.gossip and labeled_uids != leader_uids and not (waits_for_other_ring and not labeled_uids)
    return [
        *([f"{ring} follows {sorted(leaders)}, and the label is on {sorted(labeled_uids)}"] if mislabeled else []),
        *([f"{ring} follows {sorted(leaders)}"] if len(leaders) > 1 or "nobody" in leaders else []),
        *(f"{process.identity} waits for an election" for process in running if not process.healthy),
    ]


def _lacks_quorum(process: Supervisor) -> bool:
    """Return whether a Supervisor's group has no quorum because of members that it considers dead."""
    group = process.electorate(process.group)
    return group.total > 0 and not group.has_quorum
