"""Choose the members for which a pod with habitat.sh/wait-for-ring waits. This needs only what Kubernetes reports.

1. A starting pod waits for the members of its group whose service already runs.
2. Without those, it waits for one member of another group, because every member stores the configuration of all groups.
3. The first pods of a ring wait for no other, so no two pods wait for each other.
4. A list stays while its members run. It is emptied after the start, so that the next container waits for a new one.
"""

from collections.abc import Iterable, Sequence

from webhook.inject.ring_wait import NO_MEMBERS, WAIT_SECONDS
from webhook.rings.core.pods import RingPod

MAX_AWAITED = 32
"""A pod waits for the newest members of a larger group. Gossip brings the older ones no later."""

_STARTING_SECONDS = 4 * WAIT_SECONDS
"""This allows for a slow entrypoint, and for the clock of a node."""


def host_of(pod: RingPod) -> str:
    return pod.address.partition(":")[0]


def may_be_waiting(pod: RingPod, now: float) -> bool:
    """Return whether a pod's service may still wait. Without a readiness probe, even that of a Ready pod does."""
    if not (pod.waits_for_ring and pod.live) or pod.running_since is None:
        return False
    is_served = pod.ready and (pod.has_readiness_probe or now - pod.running_since > WAIT_SECONDS)
    return not is_served and now - pod.running_since < _STARTING_SECONDS


def awaited_hosts(pods: Sequence[RingPod], now: float) -> dict[str, list[str]]:
    """Return the IP addresses for which each starting pod of a ring waits, by its uid."""
    waiting = [pod for pod in pods if may_be_waiting(pod, now)]
    if not waiting:
        return {}
    running = sorted(_with_running_service(pods, now), key=lambda pod: (pod.running_since, pod.uid), reverse=True)
    hosts, by_group = set(map(host_of, running)), dict[str, list[str]]()
    for pod in running:
        by_group.setdefault(pod.service_group, []).append(host_of(pod))

    def choose(pod: RingPod) -> list[str]:
        listed = (pod.awaited_members or "").split()[:MAX_AWAITED]
        if listed and hosts.issuperset(listed):
            return listed
        of_group = [host for host in by_group.get(pod.service_group, [])[:MAX_AWAITED] if host != host_of(pod)]
        return of_group or [host_of(other) for other in running[:2] if other is not pod][:1]

    return {pod.uid: choose(pod) for pod in waiting}


def _with_running_service(pods: Iterable[RingPod], now: float) -> Iterable[RingPod]:
    """Yield the members that are Ready, or have had the time. A service may be unhealthy, and still have the values."""
    for pod in pods:
        if not (pod.live and pod.gossips) or pod.running_since is None or pod.node_lost:
            continue
        if (pod.ready and not may_be_waiting(pod, now)) or now - pod.running_since > WAIT_SECONDS:
            yield pod


def plan_awaited(pods: Sequence[RingPod], now: float) -> dict[str, str]:
    """Return the annotations that have to change, by pod uid."""
    texts = {uid: " ".join(hosts) or NO_MEMBERS for uid, hosts in awaited_hosts(pods, now).items()}
    desired = ((pod, texts.get(pod.uid, "")) for pod in pods if pod.waits_for_ring and pod.live)
    return {pod.uid: text for pod, text in desired if text != (pod.awaited_members or "")}
