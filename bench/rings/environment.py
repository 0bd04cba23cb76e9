"""Start a control plane with the shipped roles and empty Deployments, and run the controller on it."""

import contextlib
import json
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from bench.rings.observer import PodTimeline
from bench.rings.scale import NAMESPACE, Scale, deployment
from testbed.controlplane.client import wait_for
from testbed.controlplane.cluster import ControlPlane, RunningControlPlane
from testbed.installation import audit
from testbed.installation.manifests import as_text
from testbed.installation.rights import PLAIN, shipped
from testbed.processes.controller import ControllerProcess, controller
from testbed.processes.inpod import InPod
from testbed.rings.installation import ACCOUNT, USER
from testbed.rings.installation import NAMESPACE as SYSTEM_NAMESPACE
from webhook.common.kube.client import Client

_DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
_START_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class Environment:
    """The control plane of one run. `client` has the administrator's credentials."""

    cluster: RunningControlPlane
    client: Client
    directory: Path
    scale: Scale

    def resize(self, replicas: Mapping[str, int]) -> None:
        """Set the number of replicas of each named Deployment."""
        for name, count in replicas.items():
            path = f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{name}/scale"
            self.client.patch(path, {"spec": {"replicas": count}})

    def prefer_for_deletion(self, victims: list[PodTimeline]) -> None:
        """Lower the deletion cost of these pods, so that the next scale-down removes exactly them."""

        def lower_cost(timeline: PodTimeline) -> None:
            path = f"/api/v1/namespaces/{NAMESPACE}/pods/{timeline.pod.name}"
            self.client.patch(path, {"metadata": {"annotations": {_DELETION_COST: "-1000"}}})

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lower_cost, victims))

    def writes(self) -> list[audit.Call]:
        """Return the controller's writes so far, without Lease renewals, which depend on time and not on pods."""
        verbs = ("create", "update", "patch", "delete")
        return [c for c in audit.calls(self.directory, USER) if c.verb in verbs and c.resource != "leases"]


@contextlib.contextmanager
def start_environment(directory: Path, scale: Scale) -> Iterator[Environment]:
    """Start the control plane, with its audit log in an empty directory.

    This raises the errors of ControlPlane, and KubectlError.
    """
    flags = audit.flags(directory, USER)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(
            ControlPlane(nodes=scale.nodes, apiserver_flags=flags, controllers_flags=scale.flags)
        )
        cluster.apply(as_text(shipped(*PLAIN)))
        deployments = [deployment(name, ring) for name, (ring, _) in scale.deployments().items()]
        cluster.apply("\n---\n".join(map(json.dumps, deployments)))
        client = Client.connect(cluster.kubeconfig, user_agent="bench", connections=12)
        stack.callback(client.close)
        yield Environment(cluster, client, directory, scale)


@contextlib.contextmanager
def run_controller(environment: Environment) -> Iterator[ControllerProcess]:
    """Run the controller as it is shipped, with its own token and permissions."""
    pod = InPod(environment.directory / "serviceaccount", environment.cluster, SYSTEM_NAMESPACE, ACCOUNT)
    with controller(environment.directory / "controller", pod) as process:
        wait_for("the controller to lead", lambda: process.leads, seconds=_START_SECONDS)
        yield process
