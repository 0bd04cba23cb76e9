"""Write to a group through its leader's Service, from a node that never fails."""

from __future__ import annotations

from testbed.rings.model.cluster import PROXY_SECONDS, Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import Service


class Client:
    """Writes consecutive numbers."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.acknowledged: list[int] = []
        self._service: Service | None = None  # This has acknowledged the last write.
        self._serves_since = 0.0
        self._endpoint: Pod | None = None
        self._synced_at = 0.0
        self._pod: Pod | None = None

    @property
    def is_served(self) -> bool:
        """Whether the last write was acknowledged."""
        return self._service is not None

    @property
    def served_seconds(self) -> float:
        """The time for which one service has acknowledged every write."""
        return self.cluster.clock.now - self._serves_since if self._service else 0.0

    def write(self) -> Pod | None:
        """Send one write, and return the pod that has acknowledged it."""
        now = self.cluster.clock.now
        # Before an edit has made it a leader group, the workload has one pod and a Service without the label.
        labeled = self.cluster.labeled or next((p for p in self.cluster.nodes.pods if not p.stored.elects_leader), None)
        endpoint = labeled if labeled and labeled.stored.ready and not labeled.stored.terminating else None
        if endpoint is not self._endpoint and now - self._synced_at >= PROXY_SECONDS:
            self._endpoint, self._synced_at = endpoint, now
        pod = self._pod if self._service and self.cluster.setup.keeps_connection else self._endpoint
        process = pod.running if pod and pod.stored.node not in self.cluster.nodes.isolated else None
        if process is None or not process.service.write(len(self.acknowledged)):
            self._service = None
            return None
        self.acknowledged.append(len(self.acknowledged))
        if process.service is not self._service:
            self._pod, self._service, self._serves_since = pod, process.service, now
        return pod
