"""Check that a group serves again while a fault still lasts, if a majority with the data is healthy."""

from __future__ import annotations

from collections.abc import Collection

from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import Service
from testbed.supervisor.running.supervisor import Supervisor

MAJORITY_SECONDS = 35.0
"""A leader of five needs 20 s to step down, a Lease 15 s to move, and a service may restart for its new role."""

_READY_SECONDS = 2.0
"""A controller can know that a member is in sync once its pod has been Ready for this long."""
_JOIN_SECONDS = 10.0
"""A controller cannot know whether the leader has heard of a container that is younger than this, and not Ready."""


class Recovery:
    """Measures for how long a group that could serve has not."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._in_sync: dict[Service, int] = {}  # The members that had the last write, and their number of crashes.
        self._members: dict[Pod, Supervisor | None] = {}  # The pods at the last write, and their processes.
        self._since = 0.0

    def restart(self) -> None:
        """Start the time again, because another step has been taken."""
        self._since = self._cluster.clock.now

    def is_overdue(self, blocked_nodes: Collection[str], *, is_served: bool, is_managed: bool) -> bool:
        """Observe the group, and return whether it should serve by now.

        Members on the `blocked_nodes` do not count as in sync, because the controller has not reached them lately.
        """
        cluster, now = self._cluster, self._cluster.clock.now
        healthy = [pod for pod in cluster.workload.pods if self._is_healthy(pod)]
        if is_served:
            self._members = {pod: pod.running if self._has_joined(pod) else None for pod in cluster.workload.pods}
            ready = (pod for pod in healthy if pod.stored.ready and now - pod.stored.ready_changed_at >= _READY_SECONDS)
            known = (pod for pod in ready if pod.stored.node not in blocked_nodes)
            services = [pod.running.service for pod in known if pod.running.service.caught_up]
            self._in_sync = {service: service.status.restart_count for service in services}
        services = (pod.running.service for pod in healthy)
        has_data = any(self._in_sync.get(service) == service.status.restart_count for service in services)
        has_majority = 2 * len(healthy) > len(cluster.nodes.pods) and not self._majority_may_run_elsewhere()
        # A kubelet that hangs keeps Kubernetes from routing to a new leader, until the node controller has noticed it.
        if (
            is_served
            or not (is_managed and has_data and has_majority)
            or cluster.nodes.hanging - cluster.workload.not_ready_nodes
        ):
            self.restart()
        return now - self._since > MAJORITY_SECONDS

    def _majority_may_run_elsewhere(self) -> bool:
        """Return whether rule 3 forbids a failover. Unreachable members do not know of containers that start later."""
        nodes = self._cluster.nodes
        unreachable = {pod for pod in self._members if pod.stored.node in nodes.off | nodes.isolated}
        remaining = {pod for pod, process in self._members.items() if process and pod.running is process} - unreachable
        return len(unreachable) > max(1, len(remaining))

    def _has_joined(self, pod: Pod) -> bool:
        started_at = pod.stored.running_since
        return pod.stored.ready or (started_at is not None and self._cluster.clock.now - started_at >= _JOIN_SECONDS)

    def _is_healthy(self, pod: Pod) -> bool:
        nodes = self._cluster.nodes
        is_connected = pod.stored.node not in nodes.isolated and pod.stored.node not in nodes.hanging
        return bool(pod.running and is_connected and not pod.running.service.crashes_at_start)
