"""Watch the objects of the API server that the demo reads all the time."""

import sys
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from testbed.demo import scene
from testbed.demo.cluster.target import DEMO_NAMESPACE
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.names.rings import Ring
from webhook.common.runtime.log import Log
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import SELECTOR, RingPod
from webhook.rings.core.service import LEADER_RECORDS
from webhook.rings.leaders.record import NO_RECORD, Record, from_text


class LabeledPod(NamedTuple):
    pod: RingPod
    labels: Mapping[str, str]


class ClusterCache:
    """Holds all injected pods, and a few fields of other objects in the demo's namespace. Start its `informers`."""

    def __init__(self, client: Client) -> None:
        self.informers: list[Informer[Any]] = []

        def watch[T](path: str, project: Callable[[dict[str, Any]], T], labels: str = "") -> Mapping[str, T]:
            log = Log("error", sys.stderr.buffer)
            informer = Informer(client, path, project, lambda *_: None, name=path, labels=labels, log=log)
            self.informers.append(informer)
            return informer.store

        namespace = f"namespaces/{DEMO_NAMESPACE}"
        self.pods = watch("/api/v1/pods", lambda pod: LabeledPod(ring_pod(pod), pod["metadata"]["labels"]), SELECTOR)
        self._services = watch(f"/api/v1/{namespace}/services", lambda service: service["spec"])
        self._records = watch(
            f"/api/v1/{namespace}/services",
            lambda service: from_text(service["metadata"].get("annotations", {}).get(LEADER_RECORDS, "")),
        )
        self._configs = watch(f"/api/v1/{namespace}/configmaps", lambda config: config.get("data", {}).get("user.toml"))
        self._images = watch(
            f"/apis/apps/v1/{namespace}/deployments",
            lambda deployment: deployment["spec"]["template"]["spec"]["containers"][0]["image"],
        )

    def image(self, deployment: str) -> str:
        """Return the image in a Deployment's template, or "" if there is no such Deployment."""
        return self._images.get(f"{DEMO_NAMESPACE}/{deployment}") or ""

    def config(self, config_map: str) -> str:
        return self._configs.get(f"{DEMO_NAMESPACE}/{config_map}") or ""

    def leader_record(self) -> Record:
        """Return what the controller has recorded about the scene's database."""
        service = Ring(DEMO_NAMESPACE, scene.RING_NAME).service
        return self._records.get(f"{DEMO_NAMESPACE}/{service}", {}).get(scene.DATABASE_GROUP, NO_RECORD)

    def service_at(self, address: str) -> str:
        """Return the name of the Service with this cluster IP, or "" if there is none."""
        names = (key.partition("/")[2] for key, spec in self._services.items() if spec.get("clusterIP") == address)
        return next(names, "")

    def selected_pods(self, service: str) -> list[RingPod]:
        """Return the injected pods that match the selector of a Service."""
        selector = self._services.get(f"{DEMO_NAMESPACE}/{service}", {}).get("selector")
        return [
            pod
            for pod, labels in self.pods.values()
            if selector and pod.namespace == DEMO_NAMESPACE and selector.items() <= labels.items()
        ]

    def endpoints(self, service: str) -> list[RingPod]:
        """Return the pods to which kube-proxy would route a Service.

        Those are the Ready pods that match its selector. Terminating ones count only if there is no other.
        Kubernetes cannot compute this itself here, because it refuses loopback addresses as endpoints.
        """
        ready = [pod for pod in self.selected_pods(service) if pod.ready]
        return [pod for pod in ready if not pod.terminating_or_finished] or ready
