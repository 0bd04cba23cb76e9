"""Provide the cluster in which the demo runs: its own control plane, or an existing cluster."""

import contextlib
import ipaddress
import json
import shutil
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TextIO

from testbed.controlplane.client import Cluster, KubectlError, existing_cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.controlplane.ports import LOOPBACK
from testbed.controlplane.programs import ensure_program
from testbed.demo.terminal import print_line
from testbed.kubelet.api import KubeletClient
from testbed.simulation.nodes import CONTROLLERS_FLAGS, SupervisorNodes
from webhook.rings.core.pods import SELECTOR

CAN_SIMULATE_SUPERVISORS = sys.platform == "linux"
"""Each simulated Supervisor needs its own loopback address, which only Linux provides."""

DEMO_NAMESPACE = "habitat-demo"
"""The namespace of deploy/examples/namespace.yaml."""

SYSTEM_NAMESPACE = "habitat-demo-system"
"""This namespace holds the ServiceAccounts in an existing cluster."""

_NODES = 4
"""With a spare node, the three pods of the database stay apart in a drain."""

NAMESPACES = (DEMO_NAMESPACE, SYSTEM_NAMESPACE)
ADDRESS_NEEDED = """\
make cluster KUBECONFIG=… also needs ADDRESS=…, the IP address at which the cluster's API server reaches this machine.
The webhook listens there on a free port, which a firewall has to let through. Use for
  kind       the gateway of its Docker network: docker network inspect kind
  minikube   the address that this prints: minikube ssh getent hosts host.minikube.internal
  k3s here   the address of this machine
  elsewhere  an address that the cluster can route to; without one, run `make cluster` without KUBECONFIG
Nothing was changed in the cluster."""


class TargetError(RuntimeError):
    """The demo cannot run in this cluster. The message says what to do."""


@dataclass(frozen=True, slots=True)
class Target:
    """The cluster in which the demo runs.

    `address` is where its API server reaches the webhook. `own` says that the demo has started it. `nodes` is None
    unless its pods run simulated Supervisors.
    """

    cluster: Cluster
    address: str
    own: bool
    nodes: SupervisorNodes | None = None


@contextlib.contextmanager
def own_control_plane(*, stream: TextIO | None = None) -> Iterator[Target]:
    """Start a control plane, which reports progress to `stream`. Raises ProgramError and ClusterError."""
    if not CAN_SIMULATE_SUPERVISORS:
        with ControlPlane(stream=stream) as cluster:
            yield Target(cluster, LOOPBACK, own=True)
        return
    with (
        ControlPlane(nodes=0, controllers_flags=CONTROLLERS_FLAGS, stream=stream) as cluster,
        SupervisorNodes(KubeletClient.of(cluster.access), _NODES) as nodes,
    ):
        yield Target(cluster, LOOPBACK, own=True, nodes=nodes)


@contextlib.contextmanager
def user_cluster(kubeconfig: Path, address: str) -> Iterator[Target]:
    """Use an existing cluster without habitat-webhook, and remove the demo's namespaces at the end.

    Raises TargetError and KubectlError.
    """
    if not address:
        raise TargetError(ADDRESS_NEEDED)
    try:
        ipaddress.ip_address(address)
    except ValueError:
        raise TargetError(
            f"ADDRESS={address} is not an IP address; use the one at which the API server reaches this machine"
        ) from None
    if not kubeconfig.is_file():
        raise TargetError(f"KUBECONFIG={kubeconfig} is not a file; name one existing kubeconfig")
    kubectl = Path(shutil.which("kubectl") or ensure_program("kubectl"))
    with tempfile.TemporaryDirectory(prefix="habitat-demo-") as scratch:
        try:
            cluster = existing_cluster(kubeconfig.absolute(), Path(scratch), kubectl=kubectl)
        except ValueError as error:
            raise TargetError(str(error)) from error
        _check_usable(cluster)
        try:
            yield Target(cluster, address, own=False)
        finally:
            print_line(f"Removing the namespaces {' and '.join(NAMESPACES)}.")
            with contextlib.suppress(KubectlError):
                cluster.kubectl("delete", "namespace", *NAMESPACES, "--ignore-not-found", "--wait=false")


def _check_usable(cluster: Cluster) -> None:
    """Raise TargetError if the demo would disturb the cluster, or cannot be confined to its namespaces."""
    present = cluster.kubectl("get", "namespaces", *NAMESPACES, "--ignore-not-found", "-o", "name").split()
    if present:
        raise TargetError(
            f"this cluster already has {', '.join(present)}; delete what an earlier run left, or use another cluster"
        )
    get_webhook = ["get", "mutatingwebhookconfiguration", "habitat-webhook", "--ignore-not-found", "-o", "name"]
    get_pods = ["get", "pods", "-A", "-l", SELECTOR, "-o", "name"]
    conflicts = [*cluster.kubectl(*get_webhook).split(), *cluster.kubectl(*get_pods).split()]
    if conflicts:
        raise TargetError(
            f"this cluster already has a habitat-webhook ({conflicts[0]}); its controller would interfere with the "
            "demo's. Use another cluster"
        )
    kinds = json.loads(cluster.kubectl("get", "--raw", "/apis/admissionregistration.k8s.io/v1"))["resources"]
    if not any(kind["name"] == "validatingadmissionpolicies" for kind in kinds):
        raise TargetError(
            "this cluster has no ValidatingAdmissionPolicy, which limits what the controller can do; use Kubernetes"
            " 1.30 or newer"
        )
