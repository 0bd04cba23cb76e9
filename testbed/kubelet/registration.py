"""Create Node objects, and keep them Ready with heartbeats."""

import sys
from collections.abc import Collection
from datetime import UTC, datetime
from http import HTTPStatus
from types import TracebackType
from typing import Any, Self

from testbed.controlplane.ports import LOOPBACK
from testbed.kubelet.pod import timestamp
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log

HEARTBEAT_SECONDS = 10.0
LEASE_SECONDS = 40
_LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
_RESOURCES = {"cpu": "64", "memory": "256Gi", "ephemeral-storage": "1Ti", "pods": "10k"}
_PRESSURES = ("MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable")


class Registration:
    """Registers `count` nodes, and keeps these and all other nodes Ready within a `with` block.

    `log_port` is the loopback port of `testbed.kubelet.logs`, if logs are served. `addresses` maps the name of each
    node to its address. The nodes in `turned_off` send no heartbeats.
    """

    def __init__(self, client: Client, count: int, log_port: int = 0, turned_off: Collection[str] = ()) -> None:
        self._client, self._count, self._log_port = client, count, log_port
        self.addresses: dict[str, str] = {}
        self.turned_off = turned_off
        self._informer: Informer[dict[str, Any]] = Informer(
            client,
            "/api/v1/nodes",
            _name_and_readiness,
            self._on_node_event,
            name="nodes",
            resync=HEARTBEAT_SECONDS,
            log=Log("error", sys.stderr.buffer),
        )

    def __enter__(self) -> Self:
        for number in range(1, self._count + 1):
            name = f"node-{number}"
            node = {
                "apiVersion": "v1",
                "kind": "Node",
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}},
                "status": self._status(name),
            }
            self._client.create("/api/v1/nodes", node)
        self._informer.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._informer.stop()

    def _on_node_event(self, old: dict[str, Any] | None, new: dict[str, Any] | None) -> None:
        """Keep a node Ready. This also runs for every node after HEARTBEAT_SECONDS, which retries failed requests."""
        if new is None or new["name"] in self.turned_off:
            return
        # The node is new, or it missed heartbeats while this machine was suspended.
        if not new["ready"] or new["name"] not in self.addresses:
            self._client.patch(f"/api/v1/nodes/{new['name']}/status", {"status": self._status(new["name"])})
        if old is None or old == new:
            self._renew_lease(new["name"])

    def _renew_lease(self, node: str) -> None:
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        lease = {"spec": {"holderIdentity": node, "leaseDurationSeconds": LEASE_SECONDS, "renewTime": now}}
        try:
            self._client.patch(f"{_LEASES}/{node}", lease)
        except ApiError as error:
            if error.status != HTTPStatus.NOT_FOUND:
                raise
            self._client.create(_LEASES, {"metadata": {"name": node}} | lease)

    def _status(self, node: str) -> dict[str, Any]:
        number = len(self.addresses) + 1
        address = self.addresses.setdefault(node, f"172.16.{number // 250}.{number % 250 + 1}")
        now = timestamp()
        # The API server reaches a kubelet by its host name first. An address in that place needs no lookup.
        hostname = LOOPBACK if self._log_port else node
        return {
            "addresses": [{"type": "InternalIP", "address": address}, {"type": "Hostname", "address": hostname}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": self._log_port}},
            "conditions": [
                {"type": kind, "status": str(kind == "Ready"), "reason": "Simulated"}
                | {"lastHeartbeatTime": now, "lastTransitionTime": now}
                for kind in ("Ready", *_PRESSURES)
            ],
            "capacity": _RESOURCES,
            "allocatable": _RESOURCES,
            "nodeInfo": {
                "architecture": "amd64",
                "operatingSystem": "linux",
                "osImage": "simulated",
                "kernelVersion": "simulated",
                "machineID": node,
                "systemUUID": node,
                "bootID": node,
                "containerRuntimeVersion": "simulated://1",
                "kubeletVersion": "simulated",
                "kubeProxyVersion": "",
            },
        }


def _name_and_readiness(node: dict[str, Any]) -> dict[str, Any]:
    conditions = node["status"].get("conditions", ())
    ready = any((c["type"], c["status"]) == ("Ready", "True") for c in conditions)
    return {"name": node["metadata"]["name"], "ready": ready}
