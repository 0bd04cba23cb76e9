"""Simulate the Kubernetes controllers of one workload: its Deployment or StatefulSet, the scheduler, and evictions."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from testbed.rings.model.apiserver import StoredPod
from testbed.rings.model.kubelet import Nodes, Pod, Template
from webhook.common.names.rings import Ring
from webhook.rings.core.pods import DELETION_COST

RING = Ring("apps", "default")
NAME = "web"


@dataclass(eq=False)
class Workload:
    """A Deployment with maxSurge 1 and maxUnavailable 0, or a StatefulSet that updates one pod at a time.

    `placement` names the nodes of the first pods; later pods go to the node that has the fewest. `edit` changes the
    template, and pods of several revisions then run side by side.
    """

    nodes: Nodes
    node_names: Sequence[str]
    template: Template
    replicas: int
    is_stateful_set: bool
    min_ready_seconds: float
    placement: list[str]
    deletes_unavailable: bool = False
    """Whether a StatefulSet deletes all old pods that are not available at once, as it does from Kubernetes 1.37."""
    namespace: str = RING.namespace
    name: str = NAME
    revision: int = 1
    is_managed: bool = True
    """Otherwise, its pods are created and deleted only by hand."""
    on_deleted: Callable[[Pod], None] = lambda pod: None
    on_evicted: Callable[[Pod], None] = lambda pod: None
    _templates: dict[int, Template] = field(default_factory=dict)
    _earlier_revisions: list[int] = field(default_factory=list)
    _sizes: Counter[int] = field(default_factory=Counter)  # The replicas of a Deployment's ReplicaSets, by revision.

    def __post_init__(self) -> None:
        self.draining, self.not_ready_nodes = self.nodes.draining, self.nodes.not_ready
        self._templates[self.revision] = self.template

    def owns(self, pod: StoredPod) -> bool:
        return pod.workload == self.name and pod.namespace == self.namespace

    @property
    def all_pods(self) -> list[Pod]:
        """The pods that are on a node, oldest first. Those that a shutdown has ended are only in the API server."""
        return [pod for pod in self.nodes.pods if self.owns(pod.stored)]

    @property
    def pods(self) -> list[Pod]:
        """The pods that are not terminating, oldest first."""
        return [pod for pod in self.nodes.pods if not pod.stored.terminating and self.owns(pod.stored)]

    @property
    def is_complete(self) -> bool:
        """Whether exactly the desired pods exist, and no drain is in progress."""
        pods = self.all_pods
        is_current = all(not pod.stored.terminating and self._is_updated(pod) for pod in pods)
        return is_current and len(pods) == self.replicas and not self.draining

    @property
    def is_available(self) -> bool:
        """Whether it is complete, and all its pods have been Ready for long enough."""
        return self.is_complete and all(map(self._is_available, self.pods))

    def edit(self, **changes: Any) -> None:
        """Start a rollout with these changes to the `Template`. Without any, this is `kubectl rollout restart`."""
        self._earlier_revisions.append(self.revision)
        self.revision, self.template = max(self.revision, *self._templates) + 1, replace(self.template, **changes)
        self._templates[self.revision] = self.template

    def undo(self) -> None:
        """Return to the revision before the last edit, whose remaining pods are then up to date again."""
        self.revision = self._earlier_revisions.pop()
        self.template = self._templates[self.revision]

    def reconcile(self) -> None:
        self._templates.setdefault(self.revision, self.template)
        if not self.is_managed or (self.is_complete and self._sizes.total() == self._sizes[self.revision]):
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
        """Evict pods from the nodes that are being drained, as far as the budget allows. An empty node comes back."""
        for pod in self.pods:
            if pod.stored.node in self.draining and self._may_evict(pod.stored):
                self.delete(pod)
                self.on_evicted(pod)
        self.draining.intersection_update(pod.stored.node for pod in self.nodes.pods)

    def _may_evict(self, pod: StoredPod) -> bool:
        """Follow pkg/registry/core/pod/storage/eviction.go. The user runs `new` again to scale the workload."""
        budget = self.template.manifests(max(1, self.replicas)).budget
        if budget is None or pod.phase == "Pending":
            return True
        desired = budget.get("minAvailable", max(0, self.replicas - budget.get("maxUnavailable", 0)))
        healthy = sum(other.stored.ready for other in self.pods)
        if not pod.ready and (budget.get("unhealthyPodEvictionPolicy") == "AlwaysAllow" or healthy >= desired > 0):
            return True
        return healthy > desired

    def _reconcile_deployment(self) -> None:
        """Follow pkg/controller/deployment/rolling.go. Scaling during a rollout is not proportional."""
        sizes, newest = self._sizes, self.revision
        sizes[newest] = min(self.replicas, sizes[newest] + max(0, self.replicas + 1 - sizes.total()))
        available = Counter(int(pod.stored.template) for pod in self.pods if self._is_available(pod))
        surplus = sizes.total() - self.replicas - max(0, sizes[newest] - available[newest])
        for kept in (available, Counter()):  # Old pods that are not available go first.
            for revision in sorted(sizes.keys() - {newest}):
                removed = max(0, min(surplus, sizes[revision] - kept[revision]))
                sizes[revision] -= removed
                surplus -= removed
        for revision, size in sizes.items():
            pods = sorted((pod for pod in self.pods if pod.stored.template == str(revision)), key=_deletion_order)
            for pod in pods[: max(0, len(pods) - size)]:
                self.delete(pod)
            # A ReplicaSet learns from the API server that a pod has ended.
            counted = (p for p in self.nodes.server.pods.values() if not p.terminating and not p.final_phase)
            for _ in range(size - sum(self.owns(pod) and pod.template == str(revision) for pod in counted)):
                self.create(revision=revision)

    def _reconcile_stateful_set(self) -> None:
        """Create and delete pods in parallel, and update the highest ordinal once the others are available."""
        server = self.nodes.server
        for stored in [stored for stored in server.pods.values() if stored.final_phase and self.owns(stored)]:
            server.remove(stored)
        names = [f"{self.name}-{ordinal}" for ordinal in range(self.replicas)]
        for name in names:
            if f"{self.namespace}/{name}" not in server.pods:
                self.create(name)
        for pod in self.pods:
            if pod.stored.name not in names:
                self.delete(pod)
        pods = self.pods
        outdated = [pod for pod in pods if not self._is_updated(pod)]
        for pod in outdated if self.deletes_unavailable else ():
            if not self._is_available(pod):
                self.delete(pod)
        highest = max(outdated, key=lambda pod: pod.stored.name, default=None)
        if highest and len(pods) == self.replicas:
            awaited = pods if self._is_available(highest) else [p for p in pods if p.stored.name > highest.stored.name]
            if all(map(self._is_available, awaited)):
                self.delete(highest)

    def create(self, name: str = "", revision: int = 0) -> None:
        """Create a pod from a revision, or else from the current template, unless there is no node for it."""
        node = self.placement.pop(0) if self.placement else self._schedule()
        if node is None:
            return
        revision, template = (revision, self._templates[revision]) if revision else (self.revision, self.template)
        number, now, printed = next(self.nodes.numbers), self.nodes.clock.now, template.manifests()
        stored = StoredPod(
            self.namespace,
            name or f"{self.name}-{revision}-p{number}",
            f"u{number:03}",
            template.ring,
            self.name,
            node,
            now,
            keyed=self.nodes.keyed,
            ready_changed_at=now,
            template=str(revision),
            owner_kind="StatefulSet" if self.is_stateful_set else "ReplicaSet",
            volume=template.volume,
            group=template.group,
            elects_leader=template.elects_leader,
            timing_labels=printed.timing_labels,
            probes={name: probe for name, probe in printed.container.items() if name.endswith("Probe")},
            has_injected_readiness=printed.asks_supervisor,
            grace_seconds=printed.grace_seconds,
            annotations=template.annotations,
        )
        self.nodes.create(Pod(stored, template))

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
