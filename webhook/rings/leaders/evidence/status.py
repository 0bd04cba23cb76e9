"""Interpret the status of a pod without a report of its Supervisor."""

from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Copy, Record


def can_lead(pod: RingPod) -> bool:
    """Return whether the pod has an address, its container runs, and it is not terminating."""
    return pod.live and pod.running_since is not None


def serves_writes(pod: RingPod) -> bool:
    """Return whether the leader's Service routes to the pod."""
    return bool(pod.leader_label) and pod.ready


def can_serve_reads(pod: RingPod) -> bool:
    """Return whether the followers' Service may route to the pod."""
    return pod.ready and can_lead(pod) and not pod.leader_label


def is_running(pod: RingPod) -> bool:
    """Return whether Kubernetes reports that the Supervisor's container runs."""
    return pod.running_since is not None


def shows_container_of(pod: RingPod, copy: Copy) -> bool:
    """Return whether Kubernetes reports the container in which a copy was recorded. It may have restarted since."""
    return (pod.uid, pod.running_since) == (copy.uid, copy.started_at)


def is_ready_copy(pod: RingPod, record: Record) -> bool:
    """Return whether the pod is Ready, and still has the container in which it was recorded as in sync."""
    return seems_healthy(pod) and any(shows_container_of(pod, copy) for copy in record.in_sync)


def has_served(pod: RingPod) -> bool:
    """Return whether the service has been Ready in the current container."""
    return pod.has_been_ready


def is_about_to_end(pod: RingPod) -> bool:
    """Return whether the pod is terminating, and has a kubelet that can finish that."""
    return pod.terminating_or_finished and not pod.node_lost


def has_standalone_data(pod: RingPod) -> bool:
    """Return whether a pod without an election may have written data of its own."""
    return not pod.has_leader_topology and pod.keeps_data and pod.has_started


def container_changed_at(pod: RingPod) -> float:
    """Return when the container started or ended, or else when the pod was created."""
    return pod.running_since or pod.unready_since or pod.created


def claim_of(pod: RingPod) -> str:
    """Return the name of the PersistentVolumeClaim with the pod's data, or "" if it has none."""
    return pod.data_volume.claim if pod.data_volume else ""


def seems_healthy(pod: RingPod) -> bool:
    """Return whether the pod is Ready and stays. That is also true for up to a minute after its node has died."""
    return pod.live and pod.ready


def is_on_lost_node(pod: RingPod) -> bool:
    return pod.node_lost
