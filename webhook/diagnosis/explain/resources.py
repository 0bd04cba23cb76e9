"""Map the kinds of workloads, and of the objects that they use, to their names in kubectl and to their API paths."""

from dataclasses import dataclass

from webhook.common.kube.paths import path_to
from webhook.common.objects.owners import ARGO_GROUP
from webhook.diagnosis.queries import collection_path


@dataclass(frozen=True, slots=True)
class Resource:
    """One kind of API object. `group` is empty for the core group, and `short` is the short name in kubectl."""

    group: str
    version: str
    kind: str
    plural: str
    short: str = ""

    @property
    def api_version(self) -> str:
        return f"{self.group}/{self.version}" if self.group else self.version

    def collection(self, namespace: str = "") -> str:
        """Return the path of the collection in one namespace, or by default in all namespaces."""
        root = f"/apis/{self.api_version}" if self.group else f"/api/{self.version}"
        return collection_path(root, self.plural, namespace)

    def path(self, namespace: str, name: str) -> str:
        """Return the path of one object."""
        return path_to(self.collection(namespace), name)


POD = Resource("", "v1", "Pod", "pods", "po")
DEPLOYMENT = Resource("apps", "v1", "Deployment", "deployments", "deploy")
STATEFUL_SET = Resource("apps", "v1", "StatefulSet", "statefulsets", "sts")
DAEMON_SET = Resource("apps", "v1", "DaemonSet", "daemonsets", "ds")
REPLICA_SET = Resource("apps", "v1", "ReplicaSet", "replicasets", "rs")
ARGO_ROLLOUT = Resource(ARGO_GROUP, "v1alpha1", "Rollout", "rollouts", "ro")
WITH_ROLLOUTS = (DEPLOYMENT, STATEFUL_SET, DAEMON_SET)

NAMESPACE = Resource("", "v1", "Namespace", "namespaces")
SERVICE = Resource("", "v1", "Service", "services")
SECRET = Resource("", "v1", "Secret", "secrets")
SOURCES = {"ConfigMap": Resource("", "v1", "ConfigMap", "configmaps"), "Secret": SECRET}
EVENT = Resource("", "v1", "Event", "events")
CLAIM = Resource("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
AUTOSCALER = Resource("autoscaling", "v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers")
BUDGET = Resource("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")
ENDPOINT_SLICE = Resource("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices")
NETWORK_POLICY = Resource("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies")

RESOURCES = (
    POD,
    DEPLOYMENT,
    STATEFUL_SET,
    DAEMON_SET,
    REPLICA_SET,
    Resource("batch", "v1", "Job", "jobs"),
    Resource("batch", "v1", "CronJob", "cronjobs", "cj"),
    Resource("", "v1", "ReplicationController", "replicationcontrollers", "rc"),
    Resource("", "v1", "PodTemplate", "podtemplates"),
    ARGO_ROLLOUT,
)
"""The kinds that have or are a pod template."""

BY_KIND = {(resource.group, resource.kind): resource for resource in RESOURCES}


def resource_for_kind(api_version: str, kind: str) -> Resource:
    """Return the resource of a kind.

    The plural of a custom kind is guessed in the same way as by UnsafeGuessKindToResource in apimachinery.
    """
    group, _, version = api_version.rpartition("/")
    word = kind.lower()
    plural = word + "es" if word.endswith("s") else word[:-1] + "ies" if word.endswith("y") else word + "s"
    return BY_KIND.get((group, kind)) or Resource(group, version, kind, plural, "")


BY_KUBECTL_NAME = {
    word: resource
    for resource in RESOURCES
    for name in (resource.plural, resource.kind.lower(), resource.short)
    if name
    for word in {name, f"{name}.{resource.group}".rstrip(".")}
}
"""The resources by every name that kubectl accepts, such as "deployment", "deploy" and "deployment.apps"."""
