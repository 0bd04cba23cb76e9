"""Simulate an API server that stores pods, the annotations of each ring's Service, and Events."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from functools import lru_cache
from typing import Any

from testbed.supervisor.running.clock import Clock
from webhook.annotations.keys import INJECTED, PEERS, PREFIX
from webhook.annotations.rings import Ring
from webhook.inject.env import RING_KEY
from webhook.inject.membership import LEADER_LABEL, PEERS_VOLUME
from webhook.inject.record import Record
from webhook.kube.errors import ApiError
from webhook.rings.pods import DELETION_COST, PEERS_MANAGER, SELECTOR
from webhook.rings.service import RING_LABEL

EPOCH = 1_760_000_000
"""The wall-clock time at which a run begins."""

CONTAINER = "app"
LABELS = {SELECTOR: "web", PREFIX + "group": "default", PREFIX + "topology": "leader"}
SHARED = frozenset({"shared.infra"})
"""The rings that pods of other namespaces may join."""

DATA_PATH = "/hab/svc/web/data"
DATA_VOLUME = "data"

_RECORD = Record("0.1.0", CONTAINER, "digest").text()


class Volume(StrEnum):
    """What is mounted at DATA_PATH."""

    NONE = "none"
    EMPTY_DIR = "emptyDir"
    CLAIM = "persistentVolumeClaim"


@lru_cache(maxsize=4096)
def timestamp(seconds: float) -> str:
    """Format a time of the run as the API does, in whole seconds."""
    return datetime.fromtimestamp(EPOCH + int(seconds), UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def epoch(seconds: float) -> float:
    """Convert a time of the run to seconds since the epoch."""
    return EPOCH + seconds


@dataclass(slots=True)
class StoredPod:
    """The fields of a pod that matter to rings. Times are seconds since the start of the run."""

    namespace: str
    name: str
    uid: str
    ring: Ring
    workload: str
    node: str
    created: float
    keyed: bool = False
    """Whether the pod uses the managed key of its ring."""
    address: str = ""
    terminating: bool = False
    deletion_deadline: float = 0.0
    """When the grace period of a terminating pod ends."""
    running_since: float | None = None
    """When the container started, by the clock of its node."""
    ready: bool = False
    ready_changed_at: float = 0.0
    containers_ready: bool = False
    """Only the kubelet writes this condition. The node controller changes `ready` alone."""
    container_id: str = ""
    restarts: int = 0
    peers: str | None = None
    peers_written_at: float | None = None
    template: str = "1"
    owner_kind: str = "ReplicaSet"
    volume: Volume = Volume.NONE
    labels: dict[str, str] = field(default_factory=dict)
    """The labels that were added after its creation."""
    annotations: dict[str, str] = field(default_factory=dict)
    cost_manager: str = ""
    """The field manager that has written the deletion cost."""
    version: int = 0

    @property
    def leader_label(self) -> str:
        return self.labels.get(LEADER_LABEL, "")

    @property
    def is_labeled(self) -> bool:
        """Whether the leader's Service selects it."""
        return self.labels.get(LEADER_LABEL) == "true"

    @property
    def claim(self) -> str:
        """The name that a StatefulSet gives to the pod's PersistentVolumeClaim."""
        return f"{DATA_VOLUME}-{self.name}"

    @property
    def key(self) -> str:
        return f"{self.namespace}/{self.name}"

    def shares_leader_with(self, other: StoredPod) -> bool:
        """Return whether at most one of the two pods may have the leader label."""
        return self.ring == other.ring or (self.namespace, self.workload) == (other.namespace, other.workload)

    def json(self) -> dict[str, Any]:
        """Return the pod as the API server would send it."""
        state = {"waiting": {"reason": "ContainerCreating"}}
        if self.running_since is not None:
            state = {"running": {"startedAt": timestamp(self.running_since)}}
        in_replica_set = self.owner_kind == "ReplicaSet"
        template_label = "pod-template-hash" if in_replica_set else "controller-revision-hash"
        labels = LABELS | {RING_LABEL: self.ring.label_in(self.namespace), template_label: self.template}
        owner_name = f"{self.workload}-{self.template}" if in_replica_set else self.workload
        owner = {"apiVersion": "apps/v1", "kind": self.owner_kind, "name": owner_name, "uid": f"uid-{owner_name}"}
        annotations = self.annotations | {INJECTED: _RECORD} | ({} if self.peers is None else {PEERS: self.peers})
        metadata = {
            "namespace": self.namespace,
            "name": self.name,
            "uid": self.uid,
            "creationTimestamp": timestamp(self.created),
            "resourceVersion": str(self.version),
            "labels": labels | self.labels,
            "ownerReferences": [owner | {"controller": True}],
            "annotations": annotations,
            "managedFields": self._managed_fields(),
        }
        if self.terminating:
            metadata["deletionTimestamp"] = timestamp(self.deletion_deadline)
        container_status = {"name": CONTAINER, "state": state, "restartCount": self.restarts}
        if self.container_id:
            container_status["containerID"] = self.container_id
        return {
            "metadata": metadata,
            "spec": self._spec(),
            "status": {
                "phase": "Running" if self.restarts or self.running_since is not None else "Pending",
                "podIPs": [{"ip": self.address}] if self.address else [],
                "conditions": [
                    {
                        "type": "Ready",
                        "status": str(self.ready),
                        "lastTransitionTime": timestamp(self.ready_changed_at),
                    },
                    {"type": "ContainersReady", "status": str(self.ready or self.containers_ready)},
                ],
                "containerStatuses": [container_status],
            },
        }

    def _managed_fields(self) -> list[dict[str, Any]]:
        entries: list[dict[str, Any]] = []
        if self.peers_written_at is not None:
            entries.append({"manager": PEERS_MANAGER, "time": timestamp(self.peers_written_at)})
        if self.cost_manager and DELETION_COST in self.annotations:
            owned = {"f:metadata": {"f:annotations": {f"f:{DELETION_COST}": {}}}}
            entries.append({"manager": self.cost_manager, "fieldsV1": owned})
        return entries

    def _spec(self) -> dict[str, Any]:
        container: dict[str, Any] = {"name": CONTAINER, "env": [self._key_variable()] if self.keyed else []}
        volumes: list[dict[str, Any]] = [{"name": PEERS_VOLUME, "downwardAPI": {}}]
        if self.volume is not Volume.NONE:
            source = {"claimName": self.claim} if self.volume is Volume.CLAIM else {}
            volumes.append({"name": DATA_VOLUME, self.volume.value: source})
            container["volumeMounts"] = [{"name": DATA_VOLUME, "mountPath": DATA_PATH}]
        return {"nodeName": self.node, "containers": [container], "volumes": volumes}

    def _key_variable(self) -> dict[str, Any]:
        name, key = RING_KEY
        reference = {"name": self.ring.key_secret_in(self.namespace), "key": key}
        return {"name": name, "valueFrom": {"secretKeyRef": reference}}


@dataclass(eq=False, frozen=True, slots=True)
class WatchEvent:
    """One version of a pod, as a watch reports it."""

    key: str
    version: int
    body: dict[str, Any] | None
    """This is None if the pod was deleted."""


@dataclass(frozen=True, slots=True)
class Event:
    """A Kubernetes Event that a controller has written."""

    time: float
    type: str
    reason: str
    note: str


@dataclass(slots=True)
class ApiServer:
    """Stores objects. It notifies `watchers` of every change of a pod at once, so a watcher adds its own lag."""

    clock: Clock
    pods: dict[str, StoredPod] = field(default_factory=dict)
    watchers: list[Callable[[WatchEvent], None]] = field(default_factory=list)
    on_peers_changed: Callable[[StoredPod], None] = lambda pod: None
    version: int = 0
    available: bool = True
    """This is False during an outage. Clients check it, so that a test can still read and change objects."""
    services: dict[Ring, tuple[int, dict[str, str]]] = field(default_factory=dict)
    """The version and the annotations of each ring's Service."""
    events: list[Event] = field(default_factory=list)
    claims_created: dict[str, float] = field(default_factory=dict)
    """When each PersistentVolumeClaim was created."""
    leader_history: list[str] = field(default_factory=list)
    """The uids of the pods that have received the leader label, in order."""
    duplicate_leaders: list[str] = field(default_factory=list)
    """A message for each time that two pods of a group or of a workload had the leader label."""
    _history: dict[str, list[tuple[float, WatchEvent]]] = field(default_factory=dict)

    def create(self, pod: StoredPod) -> None:
        assert pod.key not in self.pods
        self.pods[pod.key] = pod
        if pod.volume is Volume.CLAIM:
            self.claims_created.setdefault(pod.claim, self.clock.now)
        self._changed(pod)

    def update(self, pod: StoredPod, **changes: Any) -> None:
        """Apply a write by a kubelet or a user, unless the pod has been deleted or replaced."""
        if self.pods.get(pod.key) is pod:
            if changes.get("ready", pod.ready) != pod.ready:
                pod.ready_changed_at = self.clock.now
            for name, value in changes.items():
                setattr(pod, name, value)
            self._changed(pod)

    def remove(self, pod: StoredPod) -> None:
        if self.pods.get(pod.key) is pod:
            del self.pods[pod.key]
            self._changed(pod)

    def patch_peers(self, key: str, uid: str, old: str | None, text: str) -> bool:
        """Write a peer list if the uid and the old list are as the controller saw them. Return whether they were."""
        pod = self.pods.get(key)
        if pod is None or (pod.uid, pod.peers) != (uid, old):
            return False
        pod.peers, pod.peers_written_at = text, self.clock.now
        self._changed(pod)
        self.on_peers_changed(pod)
        return True

    def patch(self, key: str, operations: Sequence[Mapping[str, Any]], manager: str) -> bool:
        """Apply a JSON Patch to the labels and annotations of a pod. Return whether it exists and all tests held."""
        pod = self.pods.get(key)
        if pod is None:
            return False
        labels, annotations = dict(pod.labels), dict(pod.annotations)
        metadata = {"uid": pod.uid, "resourceVersion": str(pod.version), "labels": labels, "annotations": annotations}
        if not all(_apply(metadata, operation) for operation in operations):
            return False
        if (labels, annotations) == (pod.labels, pod.annotations):
            return True  # A write that changes nothing keeps the version.
        if annotations.get(DELETION_COST) != pod.annotations.get(DELETION_COST):
            pod.cost_manager = manager
        was_labeled, pod.labels, pod.annotations = pod.is_labeled, labels, annotations
        self._changed(pod)
        if pod.is_labeled and not was_labeled:
            self.leader_history.append(pod.uid)
            leaders = [p.uid for p in self.pods.values() if p.is_labeled and p.shares_leader_with(pod)]
            if len(leaders) > 1:
                self.duplicate_leaders.append(f"{self.clock.now:.1f} s: {', '.join(leaders)} all have the leader label")
        return True

    def _changed(self, pod: StoredPod) -> None:
        self.version += 1
        pod.version = self.version
        event = WatchEvent(pod.key, self.version, pod.json() if pod.key in self.pods else None)
        self._history.setdefault(pod.key, []).append((self.clock.now, event))
        for watcher in self.watchers:
            watcher(event)

    def list(self, path: str, *, labels: str) -> Iterator[tuple[list[dict[str, Any]], str]]:
        """Return all pods, or those of a namespace, as the API client does. Every pod matches the labels."""
        assert labels == ",".join(f"{name}={LABELS[name]}" for name in (SELECTOR, PREFIX + "group"))
        all_namespaces = path == "/api/v1/pods"
        matching = [p for p in self.pods.values() if all_namespaces or path == f"/api/v1/namespaces/{p.namespace}/pods"]
        yield [pod.json() for pod in matching], str(self.version)

    def snapshot(self, as_of: float) -> Iterator[WatchEvent]:
        """Yield the pods as they were at an earlier time, which is what a stale replica would list."""
        for history in self._history.values():
            earlier = [event for time, event in history if time <= as_of]
            if earlier:
                yield earlier[-1]


def _apply(metadata: dict[str, Any], operation: Mapping[str, Any]) -> bool:
    """Apply one operation of a JSON Patch whose path starts with /metadata, and return whether it succeeded."""
    _, _, *parents, name = operation["path"].split("/")
    target, name = metadata[parents[0]] if parents else metadata, name.replace("~1", "/")
    if operation["op"] == "test":
        return target.get(name) == operation["value"]
    if operation["op"] == "remove":
        return target.pop(name, None) is not None
    target[name] = operation["value"]
    return True


@dataclass(frozen=True, slots=True)
class ApiClient:
    """One process's access to the API server. Each request raises ApiError while `is_connected` returns False."""

    server: ApiServer
    is_connected: Callable[[], bool]

    def _connect(self) -> ApiServer:
        if not self.is_connected():
            raise ApiError(503, "ServiceUnavailable", "the API server does not answer")
        return self.server

    def list(self, path: str, *, labels: str) -> Iterator[tuple[list[dict[str, Any]], str]]:
        return self._connect().list(path, labels=labels)

    def get(self, path: str) -> dict[str, Any]:
        """Return a PersistentVolumeClaim."""
        created = self._connect().claims_created.get(path.rpartition("/")[2])
        if created is None:
            raise ApiError(404, "NotFound", path)
        return {"metadata": {"creationTimestamp": timestamp(created)}}

    def patch(self, key: str, operations: Sequence[Mapping[str, Any]], manager: str) -> bool:
        return self._connect().patch(key, operations, manager)

    def read_service(self, ring: Ring) -> tuple[int, dict[str, str]]:
        """Return the version and the annotations of a ring's Service."""
        version, annotations = self._connect().services.get(ring, (0, {}))
        return version, dict(annotations)

    def write_service(self, ring: Ring, version: int, annotations: Mapping[str, str]) -> bool:
        """Replace the annotations of a ring's Service if it still has this version. Return whether it had."""
        if self.read_service(ring)[0] != version:
            return False
        self.server.services[ring] = version + 1, dict(annotations)
        return True

    def create_event(self, event_type: str, reason: str, note: str) -> None:
        self._connect().events.append(Event(self.server.clock.now, event_type, reason, note))
