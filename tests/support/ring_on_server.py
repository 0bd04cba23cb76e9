"""Rings on a real API server without a controller: the test writes what the controller would."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from tests.controlplane.client import Cluster
from tests.support.ring_pods import injected_pod
from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.pods import PEERS_MANAGER


@dataclass(frozen=True, slots=True)
class Place:
    """One namespace of the cluster."""

    cluster: Cluster
    namespace: str

    def create(self, body: Mapping[str, Any], resource: str) -> dict[str, Any]:
        """One object; it is where it says, or here."""
        where = body["metadata"].get("namespace", self.namespace)
        status, made = self.cluster.request("POST", f"/api/v1/namespaces/{where}/{resource}", body)
        assert status == 201, made
        return dict(made)

    def pods(self, *names: str, ring_key: str = "none", **annotations: str) -> dict[str, str]:
        """Pods as the webhook makes them: name -> address."""
        for name in names:
            self.create(injected_pod(name, self.namespace, ring_key=ring_key, **annotations), "pods")
        return {name: self.address(name) for name in names}

    def address(self, name: str) -> str:
        """The pod's address, once it has one."""

        def running() -> str:
            _, pod = self.cluster.request("GET", f"/api/v1/namespaces/{self.namespace}/pods/{name}")
            return str(pod["status"].get("podIP", ""))

        return self.cluster.wait(f"{self.namespace}/{name} to run", running)

    def tell(self, name: str, addresses: Sequence[str]) -> None:
        """Write a pod's list."""
        self.cluster.kubectl(
            *("annotate", "pod", name, "-n", self.namespace, "--overwrite", f"--field-manager={PEERS_MANAGER}"),
            "habitat.sh/peers=" + "\n".join(addresses),
        )

    def tell_everybody(self, pods: Mapping[str, str]) -> None:
        """Each of the pods about all others."""
        for name, address in pods.items():
            self.tell(name, [other for other in pods.values() if other != address])

    def service(self, ring: str = "default", **spec: Any) -> None:
        """The ring's Service, with some fields as somebody else would have them."""
        made = service.desired(Ring(self.namespace, ring))
        made["spec"] |= spec
        self.create(made, "services")
