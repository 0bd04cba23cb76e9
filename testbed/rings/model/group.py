"""Simulate a Deployment of three pods, and a client that reaches it through a Service as kube-proxy routes it."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count

from testbed.rings.model.kubelet import Pod, Template
from testbed.rings.model.world import RINGS, World
from testbed.supervisor.lab import whole
from testbed.supervisor.running.service import HEALTHY, Package
from testbed.supervisor.running.supervisor import Supervisor
from webhook.annotations.keys import SWITCHOVER

REPLICAS = 3
REQUEST_SECONDS = 0.05
PROXY_SECONDS = 1.0
"""kube-proxy applies a change at once, unless it has applied another one within this time."""

STEP_SECONDS = 0.25


class Group:
    """A Deployment and its client.

    With `keeps_connection`, the client stays with a pod until a request fails, even if the pod has left the Service.

    `served` has the numbers of the successful requests, and `failed` counts the others. `longest_gap` is the longest
    time in seconds between two successful requests.
    """

    def __init__(
        self,
        seed: int,
        package: Package = HEALTHY,
        *,
        elects_leader: bool = True,
        probes_replication: bool = False,
        min_ready_seconds: float = 0.0,
        keeps_connection: bool = False,
    ) -> None:
        self.world = world = World(seed, keyed=True, elects_leader=elects_leader, reliable=True)
        self.clock, self.elects_leader, self.min_ready_seconds = world.clock, elects_leader, min_ready_seconds
        self._probes_replication = probes_replication
        self._keeps_connection = keeps_connection
        self._connected_to: Supervisor | None = None
        self._nodes = count()
        self.release(package)
        for _ in range(REPLICAS):
            self.add_pod()
        assert self.wait(self.is_available)
        world.run(20)
        self.served: list[int] = []
        self.failed = 0
        self.longest_gap = 0.0
        self._served_at = self.clock.now
        self._requests = count()
        self._endpoints, self._synced_at = self._ready_endpoints(), 0.0

    # -- the client ---------------------------------------------------------------------------------------------------
    def start_client(self) -> None:
        """Send a request every 50 ms from now on: a write to the leader, or a read if the group elects none."""
        self._served_at = self.clock.now
        self._request()

    def _ready_endpoints(self) -> list[Pod]:
        """Return the endpoints of the client's Service according to the API server."""
        ready = [pod for pod in self.pods if pod.stored.ready]
        return [pod for pod in ready if pod.stored.is_labeled] if self.elects_leader else ready

    def _request(self) -> None:
        now = self.clock.now
        if self._ready_endpoints() != self._endpoints and now - self._synced_at >= PROXY_SECONDS:
            self._endpoints, self._synced_at = self._ready_endpoints(), now
        number = next(self._requests)
        process = self._endpoints[number % len(self._endpoints)].running if self._endpoints else None
        process, self._connected_to = self._connected_to or process, None
        if process is not None and (process.service.write(number) if self.elects_leader else process.service.listens):
            self._connected_to = process if self._keeps_connection else None
            self.served.append(number)
            self.longest_gap, self._served_at = max(self.longest_gap, now - self._served_at), now
        else:
            self.failed += 1
        self.clock.after(REQUEST_SECONDS, self._request)

    def lost_writes(self) -> list[int]:
        """Return the acknowledged writes that the leader does not have, once the group has settled."""
        assert self.wait(self.is_available)
        self.world.run(10)
        return [number for number in self.served if number not in self.leader.running.service.entries]

    # -- operations of Kubernetes and its users -----------------------------------------------------------------------
    @property
    def pods(self) -> list[Pod]:
        """The pods that are not terminating, oldest first."""
        return [pod for pod in self.world.pods_of(RINGS[1]) if not pod.stored.terminating]

    @property
    def leader(self) -> Pod:
        [pod] = [pod for pod in self.pods if pod.stored.is_labeled]
        return pod

    def release(self, package: Package) -> None:
        """Change the pod template."""
        self.world.template = Template.injected(
            package, elects_leader=self.elects_leader, probes_replication=self._probes_replication
        )
        self.world.templates[RINGS[1]] += 1

    def add_pod(self) -> Pod:
        """Create a pod on a node of its own."""
        self.world.add_pods(1, node=next(self._nodes))
        return self.pods[-1]

    def roll_out(self, package: Package | None = None) -> bool:
        """Replace the pods one at a time, the leader last, and return whether the rollout completed."""
        old = self.pods
        self.release(package or self.world.template.package)
        while old:
            new = self.add_pod()
            if not self.wait(lambda new=new: self._is_available(new)):
                return False
            old.sort(key=lambda pod: (pod.stored.ready, pod.stored.is_labeled))
            self.world.nodes.delete(old.pop(0), graceful=True)
        return True

    def drain(self) -> None:
        """Evict all pods, as far as a PodDisruptionBudget with maxUnavailable 1 allows."""
        for pod in self.world.nodes.random.sample(self.pods, REPLICAS):
            assert self.wait(lambda: all(pod.stored.ready for pod in self.pods))
            self.world.nodes.delete(pod, graceful=True)
            self.add_pod()

    def delete_leader(self) -> None:
        self.world.nodes.delete(self.leader, graceful=True)
        self.add_pod()

    def kill_leader(self) -> None:
        self.world.nodes.restart(self.leader, clean=False, downtime=1)
        self.world.run(5)

    def switch_over(self, target: str = "any") -> None:
        self.world.server.update(self.leader.stored, annotations=self.leader.stored.annotations | {SWITCHOVER: target})
        self.world.run(8)

    def cut_off_leader(self, seconds: float) -> None:
        """Partition the leader from the other members, and return when the partition ends."""
        self.world.cut_off(int(self.leader.stored.node[1:]), seconds)
        self.world.run(seconds)

    # -- waiting ------------------------------------------------------------------------------------------------------
    def _is_available(self, pod: Pod) -> bool:
        return pod.stored.ready and self.clock.now - pod.stored.ready_changed_at >= self.min_ready_seconds

    def is_available(self) -> bool:
        labeled = not self.elects_leader or any(pod.stored.is_labeled for pod in self.pods)
        return labeled and all(map(self._is_available, self.pods))

    def all_agree(self) -> bool:
        """Return whether every member reports all others as alive, and the same leader."""
        return whole(*(pod.running for pod in self.pods))

    def wait(self, condition: Callable[[], bool], seconds: float = 120) -> bool:
        """Let time pass until a condition holds, and return whether it did in time."""
        deadline = self.clock.now + seconds
        while not condition() and self.clock.now < deadline:
            self.world.run(STEP_SECONDS)
        return condition()
