"""Read whether the Services that pods bind to can serve them."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence

from webhook.common.objects.raw import mapping, objects, sequence, string
from webhook.diagnosis.cluster.reads import Name, Object, Reads
from webhook.diagnosis.explain.resources import (
    AUTOSCALER,
    BY_KIND,
    ENDPOINT_SLICE,
    SERVICE,
    Resource,
)
from webhook.diagnosis.status.services import BindTarget
from webhook.rings.binds.bound_services import BoundService, bound_service
from webhook.rings.core.pods import RingPod

_SERVICE_NAME = "kubernetes.io/service-name"


def read_bound_services(reads: Reads, pods: Iterable[RingPod]) -> dict[Name, BindTarget | None]:
    """Return the state of each Service that one of the pods binds to."""
    targets = {(bind.namespace, bind.service) for pod in pods for bind in pod.service_binds}
    found = reads.find(SERVICE, targets, _with_selector)
    selectors = {name: each[1] for name, each in found.items() if each and each[0].cluster_ip}
    slices = reads.by_namespace(ENDPOINT_SLICE, {name[0] for name in selectors}, _endpoints, labels=_SERVICE_NAME)
    states = {
        ((namespace, name), is_ready)
        for namespace, each in slices.items()
        for name, ready in each
        for is_ready in ready
    }
    empty = {name for name in selectors if name[0] in slices and (name, True) not in states}
    idle = _idle_pod_labels(reads, {namespace for namespace, _ in empty})

    def is_idle(name: Name, templates: Sequence[Mapping[str, str]]) -> bool:
        return bool(selectors[name]) and any(selectors[name].items() <= labels.items() for labels in templates)

    def target(name: Name, service: BoundService | None) -> BindTarget:
        if name not in empty:
            return BindTarget(service)
        return BindTarget(service, True, is_idle(name, idle.get(name[0], ())), (name, False) in states)

    return {name: target(name, each and each[0]) for name, each in found.items()}


def _with_selector(raw: Object) -> tuple[BoundService, Mapping[str, str]]:
    return bound_service(raw), mapping(mapping(raw, "spec"), "selector")


def _endpoints(endpoint_slice: Object) -> tuple[str, set[bool]]:
    """Return the name of a slice's Service, and whether each of its endpoints gets traffic."""
    # Pods that lack the named target ports are listed in a slice without ports, and get no traffic.
    # An endpoint without the condition counts as ready (Kubernetes API reference, EndpointConditions).
    conditions = (mapping(endpoint, "conditions") for endpoint in sequence(endpoint_slice, "endpoints"))
    ready = {bool(endpoint_slice.get("ports")) and each.get("ready") is not False for each in conditions}
    return string(mapping(endpoint_slice["metadata"], "labels"), _SERVICE_NAME), ready


def _idle_pod_labels(reads: Reads, namespaces: Collection[str]) -> dict[str, list[Mapping[str, str]]]:
    """Return the labels of the pod template of each idle workload, by namespace."""
    targets: dict[Resource, list[Name]] = defaultdict(list)
    for namespace, found in reads.by_namespace(AUTOSCALER, namespaces, _target_at_zero).items():
        for resource, name in filter(None, found):
            targets[resource].append((namespace, name))
    idle = defaultdict(list)
    for resource, names in targets.items():
        for (namespace, _), labels in reads.find(resource, names, _labels_if_idle).items():
            if labels:
                idle[namespace].append(labels)
    return idle


def _target_at_zero(autoscaler: Object) -> tuple[Resource, str] | None:
    """Return the workload of an autoscaler that can scale it from zero."""
    # KEDA gives its autoscaler a minimum of 1, and starts the first pod itself (kedacore/keda, `scaleFromZeroOrIdle`).
    owners, spec = objects(mapping(autoscaler, "metadata"), "ownerReferences"), mapping(autoscaler, "spec")
    can_start = any(owner.get("kind") == "ScaledObject" for owner in owners) or spec.get("minReplicas") == 0
    target = mapping(spec, "scaleTargetRef")
    resource = BY_KIND.get((string(target, "apiVersion").partition("/")[0], string(target, "kind")))
    return (resource, string(target, "name")) if resource and can_start else None


def _labels_if_idle(workload: Object) -> Mapping[str, str]:
    spec = mapping(workload, "spec")
    return mapping(mapping(mapping(spec, "template"), "metadata"), "labels") if spec.get("replicas") == 0 else {}
