"""Create rings on a real API server without a controller. The test writes what the controller would."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from testbed.controlplane.client import Cluster
from testbed.samples.ring_pods import injected_pod
from webhook.common.names.rings import Ring
from webhook.rings.core import service
from webhook.rings.core.pods import PEERS_MANAGER


@dataclass(frozen=True, slots=True)
class RingNamespace:
    """One namespace of the cluster."""

    cluster: Cluster
    namespace: str

    def create(self, body: Mapping[str, Any], resource: str) -> None:
        status, response = self.cluster.request("POST", f"/api/v1/namespaces/{self.namespace}/{resource}", body)
        assert status == 201, response

    def pods(self, *names: str, **annotations: str) -> dict[str, str]:
        """Create injected pods, and return their addresses by name."""
        for name in names:
            self.create(injected_pod(name, self.namespace, ring_key="none", **annotations), "pods")
        return {name: self.address(name) for name in names}

    def address(self, name: str) -> str:
        """Wait until a pod has an address, and return it."""

        def running() -> str:
            _, pod = self.cluster.request("GET", f"/api/v1/namespaces/{self.namespace}/pods/{name}")
            return str(pod["status"].get("podIP", ""))

        return self.cluster.wait(f"{self.namespace}/{name} to run", running)

    def set_peers(self, name: str, addresses: Sequence[str]) -> None:
        self.cluster.kubectl(
            *("annotate", "pod", name, "-n", self.namespace, "--overwrite", f"--field-manager={PEERS_MANAGER}"),
            "habitat.sh/peers=" + "\n".join(addresses),
        )

    def connect(self, pods: Mapping[str, str]) -> None:
        """Give each pod all others as its peers."""
        for name, address in pods.items():
            self.set_peers(name, [other for other in pods.values() if other != address])

    def service(self, ring: str = "default") -> None:
        self.create(service.desired_service(Ring(self.namespace, ring)), "services")
