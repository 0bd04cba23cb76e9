"""Simulate the Kubernetes controllers of one workload: its Deployment or StatefulSet, the scheduler, and evictions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import count

from testbed.rings.model.apiserver import StoredPod, Volume
from testbed.rings.model.kubelet import Nodes, Pod, Template
from webhook.annotations.keys import PREFIX
from webhook.annotations.rings import Ring
from webhook.rings.pods import DELETION_COST

RING = Ring("apps", "default")
NAME = "web"


@dataclass(eq=False)
class Workload:
    """A Deployment with maxSurge 1 and maxUnavailable 0, or a StatefulSet that updates one pod at a time.

    Its PodDisruptionBudget has maxUnavailable 1. `placement` names the nodes of the first pods; later pods go to the
    node that has the fewest.
    """

    nodes: Nodes
    node_names: Sequence[str]
    template: Template
    replicas: int
    is_stateful_set: bool
    volume: Volume
    stateless: bool
    min_ready_seconds: float
    placement: list[str]
    deletes_unavailable: bool = False
    """Whether a StatefulSet deletes all old pods that are not available at once, as it does from Kubernetes 1.37."""
    revision: int = 1
    draining: set[str] = field(default_factory=set)
    not_ready_nodes: set[str] = field(default_factory=set)
    on_deleted: Callable[[Pod], None] = lambda pod: None

    def __post_init__(self) -> None:
        self._numbers = count(1)

    @property
    def pods(self) -> list[Pod]:
        """The pods that are not terminating, oldest first."""
        return [pod for pod in self.nodes.pods if not pod.stored.terminating]

    @property
    def is_complete(self) -> bool:
        """Whether exactly the desired pods exist, and no drain is in progress."""
        pods = self.nodes.pods
        is_current = all(not pod.stored.terminating and self._is_updated(pod) for pod in pods)
        return is_current and len(pods) == self.replicas and not self.draining

    def reconcile(self) -> None:
        if self.is_complete:
            return
        self._evict()
        if self.is_stateful_set:
            self._reconcile_stateful_set()
        else:
            self._reconcile_deployment()

    def delete(self, pod: Pod) -> None:
        if not pod.stored.terminating:
            self.nodes.delete(pod, graceful=True)
            self.on_deleted(pod)

    def _is_updated(self, pod: Pod) -> bool:
        return pod.stored.template == str(self.revision)

    def _is_available(self, pod: Pod) -> bool:
        return pod.stored.ready and self.nodes.clock.now - pod.stored.ready_changed_at >= self.min_ready_seconds

    def _evict(self) -> None:
        """Evict pods from the nodes that are being drained, as far as the budget allows."""
        for pod in self.pods:
            if pod.stored.node in self.draining:
                others_ready = sum(other.stored.ready for other in self.pods if other is not pod)
                if others_ready >= self.replicas - 1:
                    self.delete(pod)
        self.draining &= {pod.stored.node for pod in self.nodes.pods}

    def _reconcile_deployment(self) -> None:
        """Follow pkg/controller/deployment/rolling.go, except that a lost pod is replaced from the newest template."""
        new = sorted(filter(self._is_updated, self.pods), key=_deletion_order)
        while len(new) > self.replicas:
            self.delete(new.pop(0))
        for _ in range(min(self.replicas - len(new), self.replicas + 1 - len(self.pods))):
            self._create(None)
        pods = self.pods
        old = [pod for pod in pods if not self._is_updated(pod)]
        old.sort(key=lambda pod: (self._is_available(pod), int(pod.stored.template), _deletion_order(pod)))
        new_unavailable = sum(self._is_updated(pod) and not self._is_available(pod) for pod in pods)
        for pod in old[: max(0, len(pods) - self.replicas - new_unavailable)]:
            self.delete(pod)

    def _reconcile_stateful_set(self) -> None:
        """Create and delete pods in parallel, and update the highest ordinal while all pods are available."""
        by_name = {pod.stored.name: pod for pod in self.nodes.pods}
        names = [f"{NAME}-{ordinal}" for ordinal in range(self.replicas)]
        for name in names:
            if name not in by_name:
                self._create(name)
        for name, pod in by_name.items():
            if name not in names:
                self.delete(pod)
        pods = self.pods
        outdated = [pod for pod in pods if not self._is_updated(pod)]
        for pod in outdated if self.deletes_unavailable else ():
            if not self._is_available(pod):
                self.delete(pod)
        if outdated and len(pods) == self.replicas and all(map(self._is_available, pods)):
            self.delete(max(outdated, key=lambda pod: pod.stored.name))

    def _create(self, name: str | None) -> None:
        node = self.placement.pop(0) if self.placement else self._schedule()
        if node is None:
            return
        number, now = next(self._numbers), self.nodes.clock.now
        stored = StoredPod(
            RING.namespace,
            name or f"{NAME}-{self.revision}-p{number}",
            f"u{number:03}",
            RING,
            NAME,
            node,
            now,
            keyed=True,
            ready_changed_at=now,
            template=str(self.revision),
            owner_kind="StatefulSet" if self.is_stateful_set else "ReplicaSet",
            volume=self.volume,
            annotations={PREFIX + "stateless": "true"} if self.stateless else {},
        )
        self.nodes.create(Pod(stored, 0, 0, self.template))

    def _schedule(self) -> str | None:
        """Return a node for a new pod. One that has failed is a candidate until Kubernetes has noticed that."""
        load = Counter(pod.stored.node for pod in self.pods)
        candidates = [node for node in self.node_names if node not in self.draining | self.not_ready_nodes]
        return min(candidates, key=lambda node: (load[node], self.nodes.random.random()), default=None)


def _deletion_order(pod: Pod) -> tuple[float, ...]:
    """Return a sort key that puts first the pod that a ReplicaSet deletes first (`ActivePodsWithRanks`)."""
    stored = pod.stored
    has_started = stored.running_since is not None or stored.restarts > 0
    ready_since = stored.ready_changed_at if stored.ready else 0.0
    return has_started, stored.ready, int(stored.annotations.get(DELETION_COST, 0)), -ready_since, -stored.created
