"""Fill a cluster with rings that need nothing, and run controllers for them."""

import contextlib
import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from bench.errors import BenchError
from bench.heal import pods
from bench.heal.gateway import BIND, BOUND_HOST, BOUND_PORT, Gateway
from bench.heal.gossip_port import GossipPort
from bench.rings.scale import NAMESPACE as POD_NAMESPACE
from bench.rings.scale import Scale, injected
from testbed.controlplane.cluster import RunningControlPlane
from testbed.controlplane.progress import Progress
from testbed.installation import audit
from testbed.processes.controller import ControllerProcess, controller
from testbed.processes.inpod import InPod
from testbed.rings.installation import ACCOUNT, NAMESPACE, USER
from webhook.common.kube.client import Client
from webhook.rings.core.pod_parser import ring_pod

_QUIET_SECONDS = 10.0
"""The controller counts as idle after this long without a request to the API server."""

_TIMEOUT_SECONDS = 900.0
_POLL_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class Variant:
    """How the rings differ from young ones without binds, and what the controller is compared with."""

    former_members: int = 0
    """The first ring has this many."""
    consumers: bool = False
    """Whether each pod binds to a Service."""
    commit: str = ""
    """The commit whose controller is measured instead of one with --gossip=none."""
    discovery: str = ""
    """If this is set, the pods are standalone and have this discovery, and only one controller is measured."""

    implicit: bool = False
    """Whether each ring belongs to a standalone workload that names none."""

    def template(self, ring: str, gateway_port: int, gossip_port: int) -> dict[str, Any]:
        """Return the injected pod template of a ring."""
        annotated_port = gossip_port - 1 if self.discovery == "services" else gossip_port
        annotations = {"http_port": str(gateway_port), "gossip_port": str(annotated_port)}
        annotations |= {"discovery": self.discovery} if self.discovery else {}
        annotations |= {"topology": "standalone"} if self.discovery or self.implicit else {}
        annotations |= {"bind": str(BIND)} if self.consumers else {}
        return injected(ring, ring, implicit=self.implicit, **annotations)


@dataclass(frozen=True, slots=True)
class IdleRings:
    """A cluster whose pods exist, and whose Supervisors respond."""

    cluster: RunningControlPlane
    scale: Scale
    gateway: Gateway
    directory: Path
    """The directory that contains the audit log."""
    progress: Progress

    @contextlib.contextmanager
    def controller(self, tree: Path, gossip: str) -> Iterator[ControllerProcess]:
        """Run the controller of a source tree as in a pod, and wait until it leads."""
        directory = Path(mkdtemp(dir=self.directory))
        pod = InPod(directory / "serviceaccount", self.cluster, NAMESPACE, ACCOUNT, tree)
        with controller(directory, pod, f"--gossip={gossip}") as process:
            self.wait("the controller to lead", lambda: process.leads)
            yield process

    def prepare(self, tree: Path) -> None:
        """Let a controller write the Service, the key, and the state of each ring, so that this is not measured."""
        self.progress.label = f"pods: {self.scale}, their Services and keys"
        with self.controller(tree, "managed"):
            self.wait_until_idle()

    def wait_until_idle(self) -> None:
        """Wait until the controller has stopped writing pods and Services. Leases, Events, and key checks go on."""
        requests = -1
        while requests != (requests := self.count_requests(excluding=("leases", "events", "secrets"))):
            self.sleep(_QUIET_SECONDS)

    def count_requests(self, *, excluding: Collection[str] = ("leases",)) -> int:
        """Return the number of API requests that controllers have made, without watches and some resources."""
        calls = audit.calls(self.directory, USER)
        return sum(call.verb != "watch" and call.resource not in excluding for call in calls)

    def wait(self, description: str, done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while not done():
            if time.monotonic() > deadline:
                raise BenchError(f"timed out after {_TIMEOUT_SECONDS:.0f} s waiting for {description}")
            self.sleep(_POLL_SECONDS)

    def sleep(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while (remaining := deadline - time.monotonic()) > 0:
            self.progress.tick()
            time.sleep(min(_POLL_SECONDS, remaining))


@contextlib.contextmanager
def idle_rings(
    cluster: RunningControlPlane, scale: Scale, variant: Variant, directory: Path, *, nodes: int
) -> Iterator[IdleRings]:
    """Create the pods, and respond for their Supervisors. With 0 `nodes`, the pods are on none."""
    with contextlib.ExitStack() as stack:
        gossip_port = stack.enter_context(GossipPort())
        gateway = stack.enter_context(Gateway(gossip_port.port, gossip_port.recipients))
        progress = stack.enter_context(Progress(f"pods: {scale}"))
        client = stack.enter_context(
            contextlib.closing(Client.connect(cluster.kubeconfig, user_agent="bench", connections=pods.CONCURRENCY))
        )
        rings = pods.rings(scale)
        templates = {ring: variant.template(ring, gateway.port, gossip_port.port) for ring in rings}
        binds: dict[str, str] = {}
        for count, (address, uid) in enumerate(pods.run(client, rings, templates, gossip_port.port, nodes), 1):
            binds |= {address: BIND.group(uid)} if variant.consumers else {}
            progress.label = f"pods: {count:,} of {scale}"
            progress.tick()
        spec = {"type": "ExternalName", "externalName": BOUND_HOST, "ports": [{"port": BOUND_PORT}]}
        client.create(
            f"/api/v1/namespaces/{POD_NAMESPACE}/services", {"metadata": {"name": BIND.service}, "spec": spec}
        )
        for number, (ring, addresses) in enumerate(rings.items()):
            parts = [[address] for address in addresses] if variant.discovery == "services" else [addresses]
            group = ring_pod(templates[ring]).service_group
            gateway.add_rings(group, parts[:1], 0 if number else variant.former_members, binds)
            gateway.add_rings(group, parts[1:], binds=binds)
        yield IdleRings(cluster, scale, gateway, directory, progress)
