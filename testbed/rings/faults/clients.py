"""Write to a group and read from it: through its leader's Service, and with a client beside each pod."""

from collections.abc import Hashable
from itertools import combinations, count

from testbed.rings.faults.facts import Copy, Facts, Loss, Member, Overlap, Write
from testbed.rings.faults.safety import UNMANAGED, UNREACHABLE
from testbed.rings.model.cluster import PROXY_SECONDS, Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import Service

WRITE_SECONDS = 0.5
READY_SECONDS = 2.0
STABLE_SECONDS = 3.0
"""The group serves if one leader has acknowledged every write for this long."""


def member_of(pod: Pod) -> Member:
    return Member(pod.stored.name, pod.node, f"{pod.ring}/{pod.stored.group}/{pod.stored.elects_leader}")


class Clients:
    """Adds what the clients see to the facts. The client of the Service is on a node that never fails."""

    def __init__(self, cluster: Cluster, facts: Facts) -> None:
        self.cluster, self.clock, self.facts = cluster, cluster.clock, facts
        self.kept: dict[int, Write] = {}
        """The acknowledged writes that are not known to be lost."""
        self._entries = count()
        self._connection: tuple[Pod, Service] | None = None
        self._endpoint: Pod | None = None
        self._connected_at = self._synced_at = 0.0
        self._writing_since: dict[Pod, float] = {}
        self._copies: dict[Hashable, Copy] = {}

    @property
    def is_served(self) -> bool:
        """Whether the last write through the Service was acknowledged."""
        return self._connection is not None

    def is_served_steadily(self) -> bool:
        return self.is_served and self.clock.now - self._connected_at >= STABLE_SECONDS

    def act(self) -> None:
        """Let each client write and read once."""
        now, has_data = self.clock.now, self.cluster.setup.has_data
        pods = self.cluster.workload.all_pods
        served_by = self._write_through_service(pods)
        writers = [pod for pod in pods if pod is served_by or self._write_directly(pod)]
        since = self._writing_since = {pod: self._writing_since.get(pod, now) for pod in writers}
        for former, latter in combinations(sorted(writers, key=since.get), 2):
            if has_data or member_of(former).group == member_of(latter).group:
                self.facts.overlaps.append(Overlap(member_of(former), member_of(latter), since[latter], now))
        if has_data:
            self._read_copies(pods)

    def _write_through_service(self, pods: list[Pod]) -> Pod | None:
        now, cluster = self.clock.now, self.cluster
        # Before an edit has made it a leader group, the workload has one pod and a Service without the label.
        labeled = cluster.labeled or next((pod for pod in pods if not pod.stored.elects_leader), None)
        endpoint = labeled if labeled and labeled.stored.ready and not labeled.stored.terminating else None
        if endpoint is not self._endpoint and now - self._synced_at >= PROXY_SECONDS:
            self._endpoint, self._synced_at = endpoint, now
        pod = self._connection[0] if self._connection and cluster.setup.keeps_connection else self._endpoint
        write = self._write(pod) if pod and self._runs(pod) and pod.node not in cluster.nodes.isolated else None
        if write is None:
            self._connection = None
            return None
        if self._connection != (pod, pod.running.service):
            self._connection, self._connected_at = (pod, pod.running.service), now
        for entry in sorted(self.kept.keys() - pod.running.service.entries):
            self.facts.losses.append(Loss(self.kept.pop(entry), (self.facts.writes or [write])[-1], write.member, now))
        self.facts.writes.append(write)
        return pod

    def _write_directly(self, pod: Pod) -> bool:
        """Return whether a pod acknowledges a write. Only a synchronous service promises to keep such a write."""
        if not self._runs(pod) or not pod.running.service.accepts_writes:
            return False
        return not self.facts.package.synchronous or self._write(pod) is not None

    def _runs(self, pod: Pod) -> bool:
        return pod.running is not None and pod.node not in self.cluster.nodes.stalled

    def _write(self, pod: Pod) -> Write | None:
        write = Write(next(self._entries), self.clock.now, member_of(pod))
        if not pod.running.service.write(write.entry):
            return None
        if self.cluster.setup.has_data:
            self.kept[write.entry] = write
        return write

    def _read_copies(self, pods: list[Pod]) -> None:
        now, nodes, deleted = self.clock.now, self.cluster.nodes, self.cluster.server.claims_deleted
        existing: list[Hashable] = [storage for name, storage in nodes.claims.items() if name not in deleted]
        for pod in pods:
            service = pod.running.service if pod.running else None
            place = pod.volume or (service and (service, service.crashes))
            if not pod.terminating and pod.stored.claim not in deleted and pod.node not in nodes.shutting_down:
                existing.append(place)
            if service and service.listens:
                self._read(pod, place)
        for place in self._copies.keys() & existing:
            self._copies[place].existed_at = now

    def _read(self, pod: Pod, place: Hashable) -> None:
        now, facts = self.clock.now, self.facts
        if place not in self._copies:
            self._copies[place] = Copy(member_of(pod))
            facts.copies.append(self._copies[place])
        copy, since = self._copies[place], now - READY_SECONDS
        copy.entries |= pod.running.service.entries
        if copy.ready_at > now and pod.stored.ready and pod.stored.ready_changed_at <= since:
            is_hidden = facts.during(since, now, UNMANAGED) or facts.during(since, now, UNREACHABLE, member_of(pod))
            copy.ready_at = copy.ready_at if is_hidden else now
