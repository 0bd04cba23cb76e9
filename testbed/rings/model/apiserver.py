"""Simulate an API server that stores pods, claims, Events, and the objects of the controllers."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from functools import lru_cache
from typing import Any

from testbed.supervisor.running.clock import Clock
from webhook import __version__
from webhook.common.kube.errors import ApiError
from webhook.common.names.keys import INJECTED, PEERS, PREFIX, RESTORE_LABEL
from webhook.common.names.rings import Ring
from webhook.controller.settings import ControllerSettings
from webhook.inject.env import RING_KEY
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS
from webhook.inject.membership import LEADER_LABEL, PEERS_VOLUME, RING_LABEL
from webhook.inject.record import InjectionRecord
from webhook.rings.core import keys, service
from webhook.rings.core.pods import DELETION_COST, PEERS_MANAGER, SELECTOR

EPOCH = 1_760_000_000
"""The wall-clock time at which a run begins."""

CONTAINER = "app"
PORT = 6379
NAMESPACE = "habitat-webhook"
"""The namespace of the controllers."""
SHARED = frozenset({"shared.infra"})
"""The rings that pods of other namespaces may join."""

DATA_PATH = "/hab/svc/web/data"
DATA_VOLUME = "data"

MASTER_KEY = keys.MasterKey(datetime.fromtimestamp(EPOCH, UTC).strftime("%Y%m%d%H%M%S"), bytes(keys.KEY_BYTES))

Object = dict[str, Any]

_RECORDS = {
    is_injected: InjectionRecord(__version__, CONTAINER, "digest", created=["readinessProbe"] * is_injected).text()
    for is_injected in (False, True)
}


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
    final_phase: str = ""
    """This is Failed or Succeeded once its node has terminated it for good."""
    running_since: float | None = None
    """When the container started, by the clock of its node."""
    ready: bool = False
    ready_changed_at: float = 0.0
    containers_ready: bool = False
    """Only the kubelet writes this condition. The node controller changes `ready` alone."""
    restarts: int = 0
    peers_written_at: float | None = None
    template: str = "1"
    owner_kind: str = "ReplicaSet"
    volume: Volume = Volume.NONE
    group: str = "default"
    elects_leader: bool = True
    timing_labels: Mapping[str, str] = field(default_factory=dict)
    probes: Mapping[str, Any] = field(default_factory=dict)
    """The probes, as fields of the container."""
    has_injected_readiness: bool = False
    grace_seconds: int = DEFAULT_GRACE_SECONDS
    labels: dict[str, str] = field(default_factory=dict)
    """The labels that were added after its creation."""
    annotations: dict[str, str] = field(default_factory=dict)
    cost_manager: str = ""
    """The field manager that has written the deletion cost."""
    version: int = 0

    @property
    def peers(self) -> str | None:
        return self.annotations.get(PEERS)

    @property
    def leader_label(self) -> str:
        return self.labels.get(LEADER_LABEL, "")

    @property
    def is_labeled(self) -> bool:
        """Whether the leader's Service selects it."""
        return self.labels.get(LEADER_LABEL) == "true"

    @property
    def phase(self) -> str:
        return self.final_phase or ("Running" if self.restarts or self.running_since is not None else "Pending")

    @property
    def claim(self) -> str:
        """The name that a StatefulSet gives to the pod's PersistentVolumeClaim."""
        return f"{DATA_VOLUME}-{self.name}"

    @property
    def key(self) -> str:
        return f"{self.namespace}/{self.name}"

    def shares_leader_with(self, other: StoredPod) -> bool:
        """Return whether at most one of the two pods may have the leader label."""
        same_group = (self.ring, self.group) == (other.ring, other.group)
        return same_group or (self.namespace, self.workload) == (other.namespace, other.workload)

    def json(self) -> Object:
        """Return the pod as the API server would send it."""
        state = {"waiting": {"reason": "ContainerCreating"}}
        if self.running_since is not None:
            state = {"running": {"startedAt": timestamp(self.running_since)}}
        if self.final_phase:
            state = {"terminated": {"exitCode": 0 if self.final_phase == "Succeeded" else 137}}
        in_replica_set = self.owner_kind == "ReplicaSet"
        template_label = "pod-template-hash" if in_replica_set else "controller-revision-hash"
        labels = {
            SELECTOR: "web",
            PREFIX + "group": self.group,
            PREFIX + "topology": "leader" if self.elects_leader else "standalone",
            RING_LABEL: self.ring.label_in(self.namespace),
            template_label: self.template,
            **self.timing_labels,
        }
        owner_name = f"{self.workload}-{self.template}" if in_replica_set else self.workload
        owner = {"apiVersion": "apps/v1", "kind": self.owner_kind, "name": owner_name, "uid": f"uid-{owner_name}"}
        metadata = {
            "namespace": self.namespace,
            "name": self.name,
            "uid": self.uid,
            "creationTimestamp": timestamp(self.created),
            "resourceVersion": str(self.version),
            "labels": labels | self.labels,
            "ownerReferences": [owner | {"controller": True}],
            "annotations": self.annotations | {INJECTED: _RECORDS[self.has_injected_readiness]},
            "managedFields": self._managed_fields(),
        }
        if self.terminating:
            metadata["deletionTimestamp"] = timestamp(self.deletion_deadline)
        container_status = {"name": CONTAINER, "state": state, "restartCount": self.restarts}
        return {
            "metadata": metadata,
            "spec": self._spec(),
            "status": {
                "phase": self.phase,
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

    def _managed_fields(self) -> list[Object]:
        entries: list[Object] = []
        if self.peers_written_at is not None:
            entries.append({"manager": PEERS_MANAGER, "time": timestamp(self.peers_written_at)})
        if self.cost_manager and DELETION_COST in self.annotations:
            owned = {"f:metadata": {"f:annotations": {f"f:{DELETION_COST}": {}}}}
            entries.append({"manager": self.cost_manager, "fieldsV1": owned})
        return entries

    def _spec(self) -> Object:
        container: Object = {"name": CONTAINER, "env": [self._key_variable()] if self.keyed else []}
        container |= {"ports": [{"containerPort": PORT}], **self.probes}
        volumes: list[Object] = [{"name": PEERS_VOLUME, "downwardAPI": {}}]
        if self.volume is not Volume.NONE:
            source = {"claimName": self.claim} if self.volume is Volume.CLAIM else {}
            volumes.append({"name": DATA_VOLUME, self.volume.value: source})
            container["volumeMounts"] = [{"name": DATA_VOLUME, "mountPath": DATA_PATH}]
        grace_period = {"terminationGracePeriodSeconds": self.grace_seconds}
        return {"nodeName": self.node, "containers": [container], "volumes": volumes, **grace_period}

    def _key_variable(self) -> Object:
        name, key = RING_KEY
        reference = {"name": self.ring.key_secret_in(self.namespace), "key": key}
        return {"name": name, "valueFrom": {"secretKeyRef": reference}}


@dataclass(eq=False, slots=True)
class WatchEvent:
    """One version of an object, as a watch reports it."""

    key: str
    uid: str
    version: int
    body: Object | None
    """This is None if the object was deleted."""
    _projection: Any = None

    def projection(self, project: Callable[[Object], Any]) -> Any:
        """Return what an informer keeps of the object. All controllers get the same events, so they share that."""
        if self._projection is None and self.body is not None:
            self._projection = project(self.body)
        return self._projection


@dataclass(frozen=True, slots=True)
class Event:
    """A Kubernetes Event that a controller has written."""

    time: float
    type: str
    reason: str
    note: str


@dataclass(slots=True)
class ApiServer:
    """Stores objects. It notifies `watchers` of every change at once, so a watcher adds its own lag."""

    clock: Clock
    pods: dict[str, StoredPod] = field(default_factory=dict)
    objects: dict[str, dict[str, Object]] = field(default_factory=lambda: defaultdict(dict))
    """The Services, Secrets, and Leases, by resource and then by "namespace/name"."""
    watchers: dict[str, list[Callable[[WatchEvent], None]]] = field(default_factory=lambda: defaultdict(list))
    on_peers_changed: Callable[[StoredPod], None] = lambda pod: None
    version: int = 0
    available: bool = True
    """This is False during an outage. Clients check it, so that a test can still read and change objects."""
    events: list[Event] = field(default_factory=list)
    claims_created: dict[str, float] = field(default_factory=dict)
    """When each PersistentVolumeClaim was created."""
    claims_deleted: dict[str, float] = field(default_factory=dict)
    """When each claim was deleted that is still Terminating, because a pod uses it."""
    claims_restored: set[str] = field(default_factory=set)
    """The claims that have Velero's label."""
    on_claim_removed: Callable[[str], object] = lambda name: None
    peers_writes: int = 0
    leader_history: list[str] = field(default_factory=list)
    """The uids of the pods that have received the leader label, in order."""
    duplicate_leaders: list[str] = field(default_factory=list)
    """A message for each time that two pods of a group or of a workload had the leader label."""
    _history: dict[tuple[str, str], list[tuple[float, WatchEvent]]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        name = ControllerSettings().ring_keys_secret
        self.store("secrets", f"{NAMESPACE}/{name}", keys.master_secret(NAMESPACE, name, MASTER_KEY))

    @property
    def services(self) -> dict[Ring, tuple[int, dict[str, str]]]:
        """The version and the annotations of each ring's Service."""
        stored = ((service.ring_of(body), body["metadata"]) for body in self.objects["services"].values())
        return {ring: (int(metadata["resourceVersion"]), metadata.get("annotations", {})) for ring, metadata in stored}

    def store(self, resource: str, key: str, body: Object | None) -> Object | None:
        """Create, replace, or delete an object other than a pod, and return it as it is stored."""
        self.version += 1
        old = self.objects[resource].pop(key, None)
        uid = old["metadata"]["uid"] if old else f"uid-{self.version}"
        if body is not None:
            created = old["metadata"]["creationTimestamp"] if old else timestamp(self.clock.now)
            metadata = body["metadata"] | {
                "uid": uid,
                "resourceVersion": str(self.version),
                "creationTimestamp": created,
            }
            body = self.objects[resource][key] = body | {"metadata": metadata}
        if resource == "services":
            self._notify(resource, WatchEvent(key, uid, self.version, body))
        return body

    def delete_claim(self, name: str) -> None:
        """Delete a claim. The finalizer kubernetes.io/pvc-protection keeps it until no pod uses it."""
        if name in self.claims_created:
            self.claims_deleted.setdefault(name, self.clock.now)
            self._release_claims()

    def _release_claims(self) -> None:
        used = {pod.claim for pod in self.pods.values() if pod.volume is Volume.CLAIM}
        for name in self.claims_deleted.keys() - used:
            del self.claims_deleted[name]
            self.claims_created.pop(name, None)
            self.claims_restored.discard(name)
            self.on_claim_removed(name)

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
            self._release_claims()

    def patch(self, pod: StoredPod, operations: Sequence[Mapping[str, Any]], manager: str) -> bool:
        """Apply a JSON Patch to the labels and annotations of a pod. Return whether all its tests held."""
        labels, annotations = dict(pod.labels), dict(pod.annotations)
        metadata = {"uid": pod.uid, "resourceVersion": str(pod.version), "labels": labels, "annotations": annotations}
        if not all(_apply(metadata, operation) for operation in operations):
            return False
        if (labels, annotations) == (pod.labels, pod.annotations):
            return True  # A write that changes nothing keeps the version.
        if annotations.get(DELETION_COST) != pod.annotations.get(DELETION_COST):
            pod.cost_manager = manager
        if annotations.get(PEERS) != pod.peers:
            pod.peers_written_at = self.clock.now
            self.peers_writes += 1
            self.on_peers_changed(pod)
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
        self._notify("pods", WatchEvent(pod.key, pod.uid, self.version, pod.json() if pod.key in self.pods else None))

    def _notify(self, resource: str, event: WatchEvent) -> None:
        self._history.setdefault((resource, event.key), []).append((self.clock.now, event))
        for watcher in self.watchers[resource]:
            watcher(event)

    def list(self, path: str, *, labels: str = "", fields: str = "", **_: bool) -> Iterator[tuple[list[Object], str]]:
        """Return the objects of a collection that have these labels, or this name, as the API client does."""
        *scope, resource = path.split("/")[3:]
        prefix, name = f"{scope[1]}/" if scope else "", fields.removeprefix("metadata.name=")
        stored = self.pods if resource == "pods" else self.objects[resource]
        found = [item for key, item in stored.items() if (key == prefix + name if name else key.startswith(prefix))]
        if resource == "pods":
            wanted = dict(term.split("=") for term in labels.split(",") if term).items()
            found = [body for body in map(StoredPod.json, found) if wanted <= body["metadata"]["labels"].items()]
        yield found, str(self.version)

    def snapshot(self, resource: str, as_of: float) -> Iterator[WatchEvent]:
        """Yield the objects as they were at an earlier time, which is what a stale replica would list."""
        for (its_resource, _), history in self._history.items():
            if its_resource == resource and history[0][0] <= as_of:
                yield next(event for time, event in reversed(history) if time <= as_of)


def _apply(metadata: Object, operation: Mapping[str, Any]) -> bool:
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
    """One process's access to the API server, with the methods of `webhook.common.kube.client.Client`.

    Each request raises ApiError while `is_connected` returns False. `wait_for_write` blocks until a write has arrived.
    """

    server: ApiServer
    is_connected: Callable[[], bool]
    wait_for_write: Callable[[], None] = lambda: None

    def _connect(self, path: str, *, writes: bool = False) -> tuple[str, str]:
        """Return the resource of a path, and the "namespace/name" of its object."""
        if not self.is_connected():
            raise ApiError(503, "ServiceUnavailable", "the API server does not answer")
        if writes:
            self.wait_for_write()
        *_, namespace, resource, name = path.split("/")
        return resource, f"{namespace}/{name}"

    def _find(self, resource: str, key: str, **preconditions: str) -> Object:
        found = self.server.objects[resource].get(key)
        if found is None:
            raise ApiError(404, "NotFound", key)
        if not preconditions.items() <= found["metadata"].items():
            raise ApiError(409, "Conflict", key)
        return found

    def list(self, path: str, **selectors: Any) -> Iterator[tuple[list[Object], str]]:
        self._connect(path)
        return self.server.list(path, **selectors)

    def get(self, path: str, **_: object) -> Object:
        resource, key = self._connect(path)
        name = key.partition("/")[2]
        if resource != "persistentvolumeclaims" or name not in self.server.claims_created:
            return self._find(resource, key)
        times = {"creationTimestamp": self.server.claims_created, "deletionTimestamp": self.server.claims_deleted}
        metadata = {field: timestamp(by_name[name]) for field, by_name in times.items() if name in by_name}
        return {"metadata": metadata | {"labels": {RESTORE_LABEL: "r"} if name in self.server.claims_restored else {}}}

    def create(self, path: str, body: Object, *, dry_run: bool = False, **_: object) -> Object:
        resource, key = self._connect(f"{path}/{body['metadata']['name']}")
        if key in self.server.objects[resource]:
            raise ApiError(409, "AlreadyExists", key)
        return body if dry_run else self.server.store(resource, key, body)

    def replace(self, path: str, body: Object, **_: object) -> Object:
        resource, key = self._connect(path, writes=True)
        self._find(resource, key, resourceVersion=body["metadata"]["resourceVersion"])
        return self.server.store(resource, key, body)

    def delete(self, path: str, *, uid: str) -> None:
        resource, key = self._connect(path, writes=True)
        self._find(resource, key, uid=uid)
        self.server.store(resource, key, None)

    def patch(self, path: str, operations: Sequence[Mapping[str, Any]], *, manager: str) -> Object:
        """Apply a JSON Patch to a pod."""
        _, key = self._connect(path, writes=True)
        if (pod := self.server.pods.get(key)) is None:
            raise ApiError(404, "NotFound", key)
        if not self.server.patch(pod, operations, manager):
            raise ApiError(422, "Invalid", key)
        return pod.json()
