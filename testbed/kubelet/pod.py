"""Read a pod of a real API server, and build the status that its kubelet reports."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from testbed.kubelet.lifecycle import PodOnNode
from testbed.kubelet.logs import ContainerLog, NoLogError
from webhook.common.names.keys import PEERS
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS

RING_KEY = "HAB_RING_KEY"
_ALWAYS_TRUE_CONDITIONS = ("PodScheduled", "PodReadyToStartContainers", "Initialized")
_READY_CONDITIONS = ("ContainersReady", "Ready")


def timestamp() -> str:
    """Return the current time in the format of Kubernetes."""
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


@dataclass(eq=False)
class Pod(PodOnNode):
    """A pod that is bound to a simulated node."""

    body: dict[str, Any]
    """The object as the API server last sent it, without its status."""
    host_address: str
    created: str = field(default_factory=timestamp)
    mounted_at: str = field(default_factory=timestamp)
    """When its volumes were ready, and its init containers ran. It is "" while it waits for that."""
    start_task: asyncio.Task[None] | None = None
    """This waits for all that the container needs."""
    status_task: asyncio.Task[None] | None = None
    status_changed: asyncio.Event = field(default_factory=asyncio.Event)
    updated: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when the API server sends another version of the pod, which makes a kubelet sync the whole pod."""
    _transitions: dict[str, tuple[object, str]] = field(default_factory=dict)

    @property
    def name(self) -> str:
        return str(self.body["metadata"]["name"])

    @property
    def namespace(self) -> str:
        return str(self.body["metadata"]["namespace"])

    @property
    def uid(self) -> str:
        return str(self.body["metadata"]["uid"])

    @property
    def node(self) -> str:
        return str(self.body["spec"]["nodeName"])

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"

    @property
    def annotations(self) -> Mapping[str, str]:
        return self.body["metadata"].get("annotations") or {}

    @property
    def peers(self) -> str:
        return self.annotations.get(PEERS, "")

    @property
    def terminating(self) -> bool:
        return "deletionTimestamp" in self.body["metadata"]

    @property
    def container(self) -> dict[str, Any] | None:
        """The container that runs a Supervisor, or None if all containers only seem to run."""
        return None

    @property
    def grace_seconds(self) -> float:
        default = self.body["spec"].get("terminationGracePeriodSeconds", DEFAULT_GRACE_SECONDS)
        return self.body["metadata"].get("deletionGracePeriodSeconds", default)

    @property
    def belongs_to_job(self) -> bool:
        owners = self.body["metadata"].get("ownerReferences", ())
        return any(owner["kind"] == "Job" and owner.get("controller") for owner in owners)

    @property
    def needs_ring_key(self) -> bool:
        """Whether a container starts only when there is a Secret with the key of its ring."""
        variables = (v for c in self.body["spec"]["containers"] for v in c.get("env", ()) if v["name"] == RING_KEY)
        return any("secretKeyRef" in variable.get("valueFrom", ()) for variable in variables)

    def find_log(self, container: str, *, previous: bool) -> ContainerLog:
        """Return the log of a container. Raises NoLogError."""
        raise NoLogError("This node is simulated, and its containers have no logs.")

    def status_json(self) -> dict[str, Any]:
        """Return the pod's status as a kubelet writes it."""
        status, spec = self.status, self.body["spec"]
        has_started = status.restarts > 0 or status.running_since is not None
        reason = "PodCompleted" if status.final_phase else "ContainersNotReady"
        conditions = [_condition(kind, True, self.created) for kind in _ALWAYS_TRUE_CONDITIONS]
        conditions += [_condition(kind, status.ready, self._changed_at("ready"), reason) for kind in _READY_CONDITIONS]
        return {
            "phase": status.final_phase or ("Running" if has_started else "Pending"),
            "startTime": self.created,
            "hostIP": self.host_address,
            "hostIPs": [{"ip": self.host_address}],
            "podIP": status.address,
            "podIPs": [{"ip": status.address}],
            "conditions": conditions,
            "initContainerStatuses": [self._init_status(c) for c in spec.get("initContainers", ())],
            "containerStatuses": [self._container_status(c) for c in spec["containers"]],
        }

    def _changed_at(self, name: str) -> str:
        """Return when a field of the status was first reported with its current value."""
        value = getattr(self.status, name)
        if name not in self._transitions or self._transitions[name][0] != value:
            self._transitions[name] = value, timestamp()
        return self._transitions[name][1]

    def _init_status(self, container: Mapping[str, Any]) -> dict[str, Any]:
        if container.get("restartPolicy") == "Always" and not self.status.final_phase:
            return self._build_status(container, {"running": {"startedAt": self.created}}, ready=True)
        if not self.mounted_at:
            return self._build_status(container, {"waiting": {"reason": "PodInitializing"}}, ready=False)
        return self._build_status(container, _terminated(0, self.mounted_at, self.mounted_at), ready=True)

    def _container_status(self, container: Mapping[str, Any]) -> dict[str, Any]:
        if self.container is not None and container["name"] != self.container["name"]:
            return self._build_status(container, {"running": {"startedAt": self.created}}, ready=True)
        status, since = self.status, self._changed_at("running_since")
        if status.exit_code is not None:
            state = _terminated(status.exit_code, self.created, since)
            return self._build_status(container, state, ready=False, restarts=max(0, status.restarts - 1))
        waiting = dict(zip(("reason", "message"), status.waiting, strict=True))
        state = {"waiting": waiting} if status.running_since is None else {"running": {"startedAt": since}}
        return self._build_status(container, state, ready=status.ready, restarts=status.restarts)

    def _build_status(
        self, container: Mapping[str, Any], state: dict[str, Any], *, ready: bool, restarts: int = 0
    ) -> dict[str, Any]:
        return {
            "name": container["name"],
            "image": container["image"],
            "imageID": "simulated",
            "containerID": f"simulated://{self.uid}/{container['name']}",
            "restartCount": restarts,
            "ready": ready,
            "started": "running" in state,
            "state": state,
        }


def _terminated(code: int, started_at: str, finished_at: str) -> dict[str, Any]:
    reason = "Error" if code else "Completed"
    return {"terminated": {"exitCode": code, "reason": reason, "startedAt": started_at, "finishedAt": finished_at}}


def _condition(kind: str, is_true: bool, since: str, reason: str = "") -> dict[str, str]:
    condition = {"type": kind, "status": str(is_true), "lastTransitionTime": since}
    return condition | {"reason": reason} if reason and not is_true else condition
