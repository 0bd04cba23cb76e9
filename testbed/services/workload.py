"""Create a workload with `habitat-webhook new`, and operate it as its owner would."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.client import WaitError
from testbed.installation.manifests import parse
from testbed.node.pods import Manifest, Pods
from testbed.releases import LAST_RELEASE
from testbed.services.packages import PUBLIC_REDIS
from testbed.services.product import Product, tree_of
from webhook.common.names.keys import CHECKS_REPLICATION, RESTORE_LABEL

REPLICAS = 3
LEADER, FOLLOWER = "habitat.sh/leader", "habitat.sh/follower"
WAIT_SECONDS = 300
POLL_SECONDS = 0.25
EVICTION_RETRY_SECONDS = 1
_NO_CHECK = "--ready-command=true"


def until[T](
    what: str, attempt: Callable[[], T | None], seconds: float = WAIT_SECONDS, poll: float = POLL_SECONDS
) -> T:
    """Poll at a constant rate until the result is true, and return it. Raises WaitError."""
    deadline = time.monotonic() + seconds
    while not (result := attempt()):
        if time.monotonic() > deadline:
            raise WaitError(f"timed out after {seconds:.0f} s waiting for {what}")
        time.sleep(poll)
    return result


@dataclass(frozen=True, slots=True)
class Pod:
    """A pod at the time when it was read."""

    raw: Manifest

    @property
    def name(self) -> str:
        return str(self.raw["metadata"]["name"])

    @property
    def uid(self) -> str:
        return str(self.raw["metadata"]["uid"])

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.raw['metadata']['namespace']}/pods/{self.name}"

    @property
    def node(self) -> str:
        return str(self.raw["spec"].get("nodeName", ""))

    @property
    def address(self) -> str:
        return str(self.raw["status"].get("podIP", ""))

    @property
    def terminating(self) -> bool:
        return "deletionTimestamp" in self.raw["metadata"]

    @property
    def container(self) -> Manifest:
        """Return the status of the Supervisor's container, which is the first one unless the pod names another."""
        named = self.raw["metadata"].get("annotations", {}).get("habitat.sh/container")
        name, status = named or self.raw["spec"]["containers"][0]["name"], self.raw["status"]
        statuses = (*status.get("containerStatuses", ()), *status.get("initContainerStatuses", ()))
        return next((each for each in statuses if each["name"] == name), {})

    @property
    def restarts(self) -> int:
        return int(self.container.get("restartCount", 0))

    @property
    def ready(self) -> bool:
        return self._ready_condition.get("status") == "True" and not self.terminating

    @property
    def ready_changed(self) -> float:
        """Return the Unix time at which the pod last became Ready or not Ready, in whole seconds."""
        return datetime.fromisoformat(self._ready_condition["lastTransitionTime"]).timestamp()

    @property
    def seconds_to_ready(self) -> float:
        """Return the time from the container's start to Ready. Kubernetes records both in whole seconds."""
        started = datetime.fromisoformat(self.container["state"]["running"]["startedAt"])
        return self.ready_changed - started.timestamp()

    @property
    def _ready_condition(self) -> Manifest:
        return next(
            (condition for condition in self.raw["status"].get("conditions", ()) if condition["type"] == "Ready"), {}
        )

    def labeled(self, label: str) -> bool:
        return bool(self.raw["metadata"]["labels"].get(label) == "true")


def _unchecked_replication(ident: str, options: Sequence[str]) -> list[str]:
    """Return the flag with which `new` prints a leader group that is to run without a readiness command."""
    has_command = ident.startswith("core/") or any(option.startswith("--ready-command") for option in options)
    return [_NO_CHECK] if "--topology=leader" in options and not has_command else []


@dataclass
class Workload:
    """A Deployment or StatefulSet, and the objects that `new` prints with it."""

    product: Product
    namespace: str
    manifests: list[Manifest]
    on_rolled_out: Callable[[list[Pod]], None] | None = None
    kind: str = field(init=False)
    name: str = field(init=False)
    spec: Manifest = field(init=False)

    def __post_init__(self) -> None:
        (workload,) = (manifest for manifest in self.manifests if manifest["kind"] in ("Deployment", "StatefulSet"))
        self.kind, self.name, self.spec = workload["kind"].lower(), workload["metadata"]["name"], workload["spec"]

    @classmethod
    def new(cls, product: Product, namespace: str, ident: str, *options: str, tree: Path | None = None) -> Workload:
        """Generate the manifests. The caller may edit them before it applies them."""
        is_online = ident == PUBLIC_REDIS or any(option.startswith("--namespace=") for option in options)
        common = [f"--image={product.image(ident)}", f"--replicas={REPLICAS}", "--accept-license"]
        common += [f"--namespace={namespace}" if is_online else "--offline"]
        tree = tree or product.tree
        if tree == ROOT or tree == tree_of(LAST_RELEASE):  # A scenario's own flags come later, and override these.
            common += ["--assume-new", "--storage=none", *_unchecked_replication(ident, options)]
        workload = cls(product, namespace, list(parse(product.manifests(ident, *common, *options, tree=tree))))
        if _NO_CHECK in common:
            del workload.container["readinessProbe"]
            workload.mark_restored().annotations.pop(CHECKS_REPLICATION, None)
            workload.annotations["habitat.sh/ready-port"] = str(workload.container["ports"][0]["containerPort"])
        return workload

    @property
    def reference(self) -> str:
        return f"{self.kind}/{self.name}"

    @property
    def container(self) -> Manifest:
        container: Manifest = self.spec["template"]["spec"]["containers"][0]
        return container

    @property
    def annotations(self) -> dict[str, str]:
        """Return the annotations of the pod template."""
        annotations: dict[str, str] = self.spec["template"]["metadata"]["annotations"]
        return annotations

    def kubectl(self, *arguments: str) -> str:
        return Pods(self.product.cluster, self.namespace).kubectl(*arguments)

    def apply(self) -> None:
        Pods(self.product.cluster, self.namespace).apply(self.manifests)

    def apply_during_rollout(self) -> None:
        """Apply an edit that the webhook would refuse, while a held rollout makes it look like an undo."""

        def hold(*, is_held: bool, **spec: Manifest) -> None:
            partition = {"updateStrategy": {"rollingUpdate": {"partition": 99 * is_held}}}
            fields = {"paused": is_held} if self.kind == "deployment" else partition
            self.kubectl("patch", self.reference, "--type=merge", f"--patch={json.dumps({'spec': fields | spec})}")

        hold(is_held=True, template={"metadata": {"annotations": {"example.com/held": "true"}}})
        generations = ("get", self.reference, "-o", "jsonpath={.metadata.generation} {.status.observedGeneration}")
        until("the held rollout", lambda: len(set(self.kubectl(*generations).split())) == 1)
        self.apply()
        hold(is_held=False)

    def mark_restored(self) -> Workload:
        """Let the webhook admit a hazard, as in a workload from a backup of an earlier release."""
        (workload,) = (manifest for manifest in self.manifests if manifest["kind"].lower() == self.kind)
        workload["metadata"].setdefault("labels", {})[RESTORE_LABEL] = "earlier"
        return self

    def patch(self, path: str, changes: Manifest) -> None:
        """Send a merge patch, which takes less CPU time than kubectl."""
        headers = {"Content-Type": "application/merge-patch+json"}
        status, response = self.product.cluster.request("PATCH", path, changes, headers=headers)
        assert status == 200, f"PATCH {path} returned {status}: {response}"

    def scale(self, replicas: int) -> None:
        path = f"/apis/apps/v1/namespaces/{self.namespace}/{self.kind}s/{self.name}/scale"
        self.patch(path, {"spec": {"replicas": replicas}})

    def start(self) -> Workload:
        self.apply()
        self.wait_for_rollout()
        return self

    def pods(self) -> list[Pod]:
        selector = ",".join(f"{name}={value}" for name, value in self.spec["selector"]["matchLabels"].items())
        return [Pod(raw) for raw in self.product.cluster.get("pods", "-l", selector, "-n", self.namespace)["items"]]

    def address(self, suffix: str = "") -> str:
        """Return the cluster IP of the Service that has the workload's name and a suffix."""
        return str(self.product.cluster.get("service", self.name + suffix, "-n", self.namespace)["spec"]["clusterIP"])

    def leader(self) -> Pod:
        """Wait until exactly one pod has the leader label, and return it."""

        def only() -> Pod | None:
            leaders = [pod for pod in self.pods() if pod.labeled(LEADER)]
            return leaders[0] if len(leaders) == 1 else None

        return until("one pod with the leader label", only, 60)

    def rolled_out(self) -> bool:
        """Return whether all pods are Ready and up to date, and no old pod is left."""
        workload = self.product.cluster.get(self.kind, self.name, "-n", self.namespace)
        status, replicas = workload["status"], workload["spec"]["replicas"]
        if status.get("observedGeneration") != workload["metadata"]["generation"]:
            return False
        counts = {status.get(name, 0) for name in ("replicas", "updatedReplicas", "availableReplicas")}
        return counts == {replicas} and [pod.ready for pod in self.pods()] == [True] * replicas

    def wait_for_rollout(self) -> None:
        until(f"the rollout of {self.reference}", self.rolled_out)
        if self.on_rolled_out:
            self.on_rolled_out(self.pods())

    def restart(self) -> None:
        self.kubectl("rollout", "restart", self.reference)
        self.wait_for_rollout()

    def release(self, image: str) -> None:
        """Start the rollout of another image."""
        self.kubectl("set", "image", self.reference, f"{self.container['name']}={image}")

    def drain(self) -> None:
        """Evict all pods at once, and retry those that a disruption budget protects, as `kubectl drain` does."""
        pods, deadline = self.pods(), time.monotonic() + WAIT_SECONDS
        while pods := [pod for pod in pods if not evict(self.product, pod)]:
            assert time.monotonic() < deadline, f"{pods[0].name} could not be evicted for {WAIT_SECONDS} s"
            time.sleep(EVICTION_RETRY_SECONDS)


def evict(product: Product, pod: Pod) -> bool:
    """Request an eviction, and return False if a disruption budget refuses it."""
    # A StatefulSet reuses names, so the UID makes sure that a replacement is not evicted.
    options = {"preconditions": {"uid": pod.uid}}
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}, "deleteOptions": options}
    status, response = product.cluster.request("POST", f"{pod.path}/eviction", body)
    assert status in (200, 201, 404, 429), f"the eviction of {pod.name} returned {status}: {response}"
    return status != 429


@contextlib.contextmanager
def host_volumes(workload: Workload, folder: Path, mode: int) -> Iterator[None]:
    """Provide a hostPath PersistentVolume for each claim of a StatefulSet. All nodes see the same files there."""
    volumes = []
    for template in workload.spec["volumeClaimTemplates"]:
        for ordinal in range(max(REPLICAS, workload.spec["replicas"])):
            claim = f"{template['metadata']['name']}-{workload.name}-{ordinal}"
            path = folder / workload.namespace / claim
            path.mkdir(parents=True)
            path.chmod(mode)
            spec = {
                "capacity": template["spec"]["resources"]["requests"],
                "accessModes": template["spec"]["accessModes"],
                "claimRef": {"namespace": workload.namespace, "name": claim},
                "hostPath": {"path": str(path), "type": "Directory"},
            }
            metadata = {"name": f"{workload.namespace}-{claim}"}
            volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec})
    with workload.product.cluster.temporary(*volumes):
        yield
