"""Record what the steps of a history lead to, such as a deleted pod or a vacant Lease, as further faults."""

from collections.abc import Iterator

from testbed.rings.faults.clients import WRITE_SECONDS, member_of
from testbed.rings.faults.facts import Facts, Fault
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor


class Consequences:
    def __init__(self, cluster: Cluster, facts: Facts) -> None:
        self.cluster, self.clock, self.facts = cluster, cluster.clock, facts
        self._lasting: dict[tuple[str, str, str], Fault] = {}
        cluster.workload.on_deleted = self._on_deleted

    def watch(self, pod: Pod, process: Supervisor) -> None:
        """Follow a container that starts."""
        self._add("container_start", pod.stored.name)
        saved = process.saved.elections.get(process.group)
        if saved and saved.finished and saved.leader == process.identity:
            self._add("resumed_role", pod.stored.name)
        process.on_ended.append(lambda: self._add("container_end", pod.stored.name))
        process.on_elected = lambda: self._on_elected(pod, process)

    def observe(self) -> None:
        self._lasting = {state: self._lasting.get(state) or self._add(*state) for state in self._states()}
        for fault in self._lasting.values():
            fault.end = self.clock.now + WRITE_SECONDS

    def _states(self) -> Iterator[tuple[str, str, str]]:
        """Yield the action, the pod, and the node of each consequence that lasts."""
        cluster, active = self.cluster, self.cluster.active
        if active is None or not active.link.reaches_api() or active.watch_hangs:
            yield "no_active_controller", "", ""
        yield from (("controller_down", "", n) for n in cluster.setup.controllers if n not in cluster.controllers)
        for pod in cluster.nodes.pods:
            if not pod.running:
                continue
            is_unreported = pod.stored.running_since is None or pod.stored.restarts + 1 < pod.starts
            if is_unreported and (not cluster.nodes.kubelet_syncs(pod.node) or (active and active.watch_hangs)):
                yield "unreported_container", pod.stored.name, ""

    def _add(self, action: str, pod: str, node: str = "", seconds: float = 0.0) -> Fault:
        self.facts.faults.append(Fault(action, self.clock.now, self.clock.now + seconds, pod, node))
        return self.facts.faults[-1]

    def _on_deleted(self, pod: Pod) -> None:
        self._add("deletion", pod.stored.name, seconds=pod.grace_seconds)
        # A pod that has missed a probe does not count at once, because its status may be stale.
        missed = {fault.pod for fault in self.facts.during(self.clock.now - 15, self.clock.now, {"lose_probe"})}
        ready = (p for p in self.cluster.workload.pods if p.stored.ready and p.running and p.stored.name not in missed)
        if not any(other.running.service.caught_up for other in ready):
            for deleted in (other for other in self.cluster.nodes.pods if other.terminating):
                self._add("deletion_without_follower", deleted.stored.name, seconds=deleted.grace_seconds)

    def _on_elected(self, pod: Pod, winner: Supervisor) -> None:
        """Record an election, unless the leader has only regained its quorum."""
        if not (pod.stored.is_labeled and winner.service.leader == winner.identity):
            self.facts.elections.append((self.clock.now, member_of(pod)))
