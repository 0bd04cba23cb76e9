"""Define the Deployments that are scaled up.

Their templates are already injected. The webhook is not measured here, and calling it would slow down pod creation.
"""

from dataclasses import dataclass
from functools import cache
from typing import Any

from bench.reviews import written_pod
from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject
from webhook.inject.membership import JOINS_LABEL, RING_LABEL
from webhook.inject.patch import apply

NAMESPACE = "default"
APP = "app"
"""The label that identifies a pod's Deployment."""

_SIZE = "7 KiB"
_MAX_PODS_PER_DEPLOYMENT = 1000
"""The ReplicaSet controller creates the pods of one ReplicaSet batch by batch, so several are faster than one."""

_PODS_PER_NODE = 100
_MIN_NODES = 4


@dataclass(frozen=True, slots=True)
class Scale:
    """A number of pods, spread evenly over a number of rings."""

    pods: int
    rings: int = 1
    rate: int = 0
    """The approximate number of pods that are created per second, or 0 for no limit."""

    @property
    def nodes(self) -> int:
        return max(_MIN_NODES, -(-self.pods // _PODS_PER_NODE))

    def __str__(self) -> str:
        return f"{self.pods:,}" + (f" in {self.rings} rings" if self.rings > 1 else "")

    @property
    def flags(self) -> list[str]:
        """The flags that limit the rate of kube-controller-manager, which sends one request for each pod."""
        return [f"--kube-api-qps={self.rate}", f"--kube-api-burst={self.rate}"] if self.rate else []

    def deployments(self) -> dict[str, tuple[str, int]]:
        """Return the ring and the replicas of each Deployment, by name."""
        by_name = {}
        for number, pods in enumerate(_split_evenly(self.pods, self.rings)):
            for part, replicas in enumerate(_split_evenly(pods, -(-pods // _MAX_PODS_PER_DEPLOYMENT))):
                by_name[f"redis-{number}-{part}"] = (f"ring-{number}", replicas)
        return by_name


def _split_evenly(total: int, count: int) -> list[int]:
    """Split a number into `count` parts that differ by at most one."""
    return [total // count + (number < total % count) for number in range(count)]


def deployment(name: str, ring: str, **annotations: str) -> dict[str, Any]:
    """Return a Deployment with no replicas. Keywords are annotations, as in `injected`."""
    template = injected(name, ring, implicit=False, **annotations)
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"replicas": 0, "selector": {"matchLabels": {APP: name}}, "template": template},
    }


def injected(name: str, ring: str, /, *, implicit: bool = False, **annotations: str) -> dict[str, Any]:
    """Return the injected pod template of a 7 KiB review, in a ring. Keywords are further habitat.sh annotations.

    For an `implicit` ring, the template names a service of that name, and no ring.
    """
    original = _original_pod()
    annotations |= {"service": ring, "group": "default"} if implicit else {"ring": ring}
    extra = {PREFIX + key.replace("_", "-"): value for key, value in annotations.items()}
    kept = {key: value for key, value in original["metadata"]["annotations"].items() if key != PREFIX + "ring"}
    metadata = {"labels": {APP: name}, "annotations": kept | extra}
    pod = {"metadata": metadata, "spec": original["spec"]}
    outcome = inject(pod, InjectionContext(namespace=NAMESPACE))
    template: dict[str, Any] = apply(pod, outcome.operations)
    if ring not in map(template["metadata"]["labels"].get, (RING_LABEL, JOINS_LABEL)):
        raise ValueError(f"the template of {name} was not injected: {outcome}")
    return template


@cache
def _original_pod() -> dict[str, Any]:
    return written_pod(_SIZE)
