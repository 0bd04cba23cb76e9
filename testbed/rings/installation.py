"""Install the webhook, the admission policies, and the controller's roles on a real control plane."""

import contextlib
import json
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from testbed.controlplane.client import WaitError, wait_for
from testbed.controlplane.cluster import ControlPlane, RunningControlPlane
from testbed.controlplane.suspension import suspended
from testbed.installation import audit
from testbed.installation.manifests import as_text
from testbed.installation.rights import (
    CONFINEMENT,
    RIGHTS,
    SERVE,
    SERVE_ACCOUNT,
    START_ROLLOUTS,
    WATCH_SECRETS,
    shipped,
)
from testbed.installation.webhook_config import registration
from testbed.processes.controller import ControllerProcess, controller
from testbed.processes.server import WebhookServer
from webhook.common.names.keys import DEFAULT_PREFIX
from webhook.common.names.rings import Ring
from webhook.rings.core.peers import MAX_PEERS, PEERS_PER_POD

NAMESPACE = "habitat-webhook"
ACCOUNT = "habitat-webhook-controller"
USER = f"system:serviceaccount:{NAMESPACE}:{ACCOUNT}"
SHARED = "shared.infra"
PARTS = (RIGHTS, WATCH_SECRETS, START_ROLLOUTS, CONFINEMENT)
CLIENTS = ("kube-controller-manager", "kube-scheduler", "kubelet")
ENABLED = {"habitat.sh/injection": "enabled"}
LEASE = ("--lease-duration=15", "--lease-renew=10", "--lease-retry=1")
"""These timings are long enough that a controller keeps its Lease on a busy machine."""

_PAUSE_SECONDS_PER_POD = 0.001
"""The pause between polls grows with the ring, because listing hundreds of pods slows down their creation."""


@dataclass(frozen=True, slots=True)
class Installation:
    """A control plane on which pods are injected, and on which tests can start controllers."""

    cluster: RunningControlPlane
    """The control plane, with the credentials of its administrator."""
    kubeconfig: Path
    """The credentials of the controller's ServiceAccount, which has only the shipped permissions."""
    directory: Path
    """The directory of this run. It contains the audit log."""
    starts: list[tuple[int, int]] = field(default_factory=list)
    """For each restart of the API server, the byte offsets in the audit log at which it started and became ready."""

    @contextlib.contextmanager
    def controller(self, name: str = "one", *flags: str) -> Iterator[ControllerProcess]:
        """Run a controller, which either leads or stands by."""
        count = sum(1 for _ in self.directory.glob(f"controllers/{name}-*"))
        directory = self.directory / "controllers" / f"{name}-{count}"
        with controller(directory, self.kubeconfig, *LEASE, f"--shared-rings={SHARED}", *flags) as process:
            yield process

    @contextlib.contextmanager
    def namespace(self, **defaults: str) -> Iterator[str]:
        """Create a namespace in which pods are injected, and delete it afterwards. Keywords are its defaults."""
        annotations = {DEFAULT_PREFIX + name: value for name, value in defaults.items()}
        with self.cluster.namespace(labels=ENABLED, annotations=annotations) as name:
            yield name

    def wait[T](self, description: str, attempt: Callable[[], T | None], *, seconds: float = 60) -> T:
        return wait_for(description, attempt, seconds=seconds)

    def lease(self) -> dict[str, Any]:
        """Return the spec of the Lease that elects the leading controller."""
        path = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/{ACCOUNT}"
        status, response = self.cluster.request("GET", path)
        assert status == 200, response
        spec: dict[str, Any] = response["spec"]
        return spec

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """Stop the API server for the duration of a `with` block.

        The other Kubernetes components are suspended meanwhile. Otherwise their requests would fail, and they would
        back off for up to half a minute.
        """
        with contextlib.ExitStack() as others:
            for name in CLIENTS:
                others.enter_context(suspended(self.cluster.processes[name].pid))
            self.cluster.stop_apiserver()
            begin = self._log_bytes()
            try:
                yield
            finally:
                self.cluster.start_apiserver()
                self.starts.append((begin, self._log_bytes()))

    def _log_bytes(self) -> int:
        return audit.log(self.directory).stat().st_size

    def pods(self, namespace: str, selector: str = "habitat.sh/service") -> list[dict[str, Any]]:
        """Return the matching pods that are not terminating."""
        path = f"/api/v1/namespaces/{namespace}/pods?labelSelector={selector}"
        status, response = self.cluster.request("GET", path)
        assert status == 200, response
        return [p for p in response["items"] if "deletionTimestamp" not in p["metadata"]]

    def wait_for_ring(self, namespace: str, size: int, selector: str = "habitat.sh/service") -> list[dict[str, Any]]:
        """Wait until there are `size` pods whose peer lists are correct, and return these pods."""
        pods: list[dict[str, Any]] = []

        def is_complete() -> bool:
            pods[:] = self.pods(namespace, selector)
            if len(pods) == size and healthy(pods):
                return True
            time.sleep(len(pods) * _PAUSE_SECONDS_PER_POD)
            return False

        try:
            self.wait(f"a healthy ring of {size}", is_complete)
        except WaitError as error:
            lists = "\n".join(f"{p['metadata']['name']} {address(p)} {peers(p)}" for p in pods[:20])
            raise AssertionError(f"{error}; {len(pods)} pods, such as\n{lists}") from None
        return pods

    def api_calls(self) -> list[audit.Call]:
        """Return all API requests that controllers have made so far."""
        return audit.calls(self.directory, USER)

    def forbidden(self) -> list[audit.Call]:
        """Return the controllers' requests that were forbidden.

        Requests to an API server that is still starting do not count, because it has not read any role yet.
        """
        text, offset = audit.log(self.directory).read_bytes(), 0
        while_ready = []
        for begin, end in self.starts:
            while_ready.append(text[offset:begin])
            offset = end
        return audit.forbidden(audit.parse(b"".join([*while_ready, text[offset:]]).decode(), USER))

    def patches(self, namespace: str) -> Counter[str]:
        """Return the number of successful patches by pod name."""
        successful_patch = ("patch", "pods", namespace, 200)
        return Counter(
            call.name
            for call in self.api_calls()
            if (call.verb, call.resource, call.namespace, call.code) == successful_patch
        )

    def deploy(self, namespace: str, name: str, replicas: int, **annotations: str) -> None:
        """Apply a Deployment. A keyword such as `ring_key="none"` sets the pod annotation habitat.sh/ring-key."""
        self.cluster.apply(json.dumps(deployment(namespace, name, replicas, **annotations)))

    def patch_template(self, namespace: str, name: str, template: Mapping[str, Any]) -> None:
        """Merge a patch into a Deployment's pod template, which starts a rollout."""
        body = json.dumps({"spec": {"template": template}})
        self.cluster.kubectl("patch", "deployment", name, f"--namespace={namespace}", "--type=merge", f"--patch={body}")

    def scale(self, namespace: str, name: str, replicas: int) -> None:
        path = f"/apis/apps/v1/namespaces/{namespace}/deployments/{name}/scale"
        body = {"metadata": {"name": name, "namespace": namespace}, "spec": {"replicas": replicas}}
        status, response = self.cluster.request("PUT", path, body)
        assert status == 200, response


def deployment(namespace: str, name: str, replicas: int, **annotations: str) -> dict[str, Any]:
    """Return a Deployment that requests injection. Keywords are annotations, as in `Installation.deploy`."""
    pod_annotations = {"habitat.sh/service": name, "habitat.sh/license": "accept-no-persist"}
    pod_annotations |= {f"habitat.sh/{key.replace('_', '-')}": value for key, value in annotations.items()}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}, "annotations": pod_annotations},
                "spec": {
                    "containers": [{"name": "main", "image": f"core/{name}:1"}],
                    # The namespace controller waits for half of this period, even if the pods are gone.
                    "terminationGracePeriodSeconds": 1,
                },
            },
        },
    }


def bare_pod(name: str, **annotations: str) -> dict[str, Any]:
    """Return a pod without an owner that requests injection."""
    template = deployment("", "app", 1, **annotations)["spec"]["template"]
    return template | {"apiVersion": "v1", "kind": "Pod", "metadata": template["metadata"] | {"name": name}}


def peers(pod: dict[str, Any]) -> list[str]:
    """Return the lines of a pod's peer list. Blank lines are kept, so that tests notice them."""
    text = pod["metadata"].get("annotations", {}).get("habitat.sh/peers", "")
    return text.split("\n") if text else []


def address(pod: dict[str, Any]) -> str:
    return str(pod.get("status", {}).get("podIP", ""))


def healthy(pods: list[dict[str, Any]]) -> bool:
    """Return whether every pod has a full list of other live pods, and the lists connect all pods."""
    addresses = {address(p) for p in pods}
    if "" in addresses:
        return False
    min_peers = min(PEERS_PER_POD if len(pods) > MAX_PEERS + 1 else MAX_PEERS, len(pods) - 1)
    lists = {address(p): peers(p) for p in pods}
    sizes_are_valid = all(
        min_peers <= len(listed) <= MAX_PEERS and len(listed) == len(set(listed)) for listed in lists.values()
    )
    return (
        sizes_are_valid and all(set(listed) <= addresses - {own} for own, listed in lists.items()) and connected(lists)
    )


def connected(lists: dict[str, list[str]]) -> bool:
    """Return whether the peer lists, by address, form one connected undirected graph."""
    if not lists:
        return True
    neighbors: dict[str, set[str]] = {own: set(listed) for own, listed in lists.items()}
    for own, listed in lists.items():
        for peer in listed:
            neighbors.setdefault(peer, set()).add(own)
    pending, visited = [next(iter(lists))], set()
    while pending:
        current = pending.pop()
        if current not in visited:
            visited.add(current)
            pending += neighbors[current]
    return set(lists) <= visited


def roles() -> list[dict[str, Any]]:
    """Return the Roles and ClusterRoles that are shipped for rings."""
    return [d for d in shipped(*PARTS) if d["kind"] in ("Role", "ClusterRole")]


@contextlib.contextmanager
def installed(
    directory: Path, *, nodes: int = 3, apiserver_flags: Sequence[str] = (), controllers_flags: Sequence[str] = ()
) -> Iterator[Installation]:
    """Start a control plane with an audit log and `nodes` simulated nodes, and install the webhook on it."""
    flags = (*audit.flags(directory, USER), *apiserver_flags)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(
            ControlPlane(nodes=nodes, apiserver_flags=flags, controllers_flags=controllers_flags)
        )
        (directory / "webhook").mkdir()
        cluster.apply(as_text(shipped(SERVE)))
        flags = ("--namespaces=watch", f"--own-namespace={NAMESPACE}", "--keyless-rings=habitat-webhook-keyless-rings")
        token = f"--kubeconfig={cluster.kubeconfig_for(NAMESPACE, SERVE_ACCOUNT)}"
        server = stack.enter_context(WebhookServer(directory / "webhook", f"--shared-rings={SHARED}", token, *flags))
        home = {"name": Ring.from_label(SHARED, "").namespace, "labels": ENABLED}
        cluster.apply(json.dumps({"apiVersion": "v1", "kind": "Namespace", "metadata": home}))
        cluster.apply(as_text(shipped(*PARTS)))
        cluster.apply(json.dumps(registration(server.url, server.files.ca.read_bytes())))
        body = bare_pod("probe", inject="true")

        def webhook_is_called() -> bool:
            status, response = cluster.request("POST", "/api/v1/namespaces/default/pods?dryRun=All", body)
            return status == 201 and "habitat.sh/injected" in response["metadata"]["annotations"]

        wait_for("the API server to call the webhook", webhook_is_called, seconds=60)
        yield Installation(cluster, cluster.kubeconfig_for(NAMESPACE, ACCOUNT), directory)
