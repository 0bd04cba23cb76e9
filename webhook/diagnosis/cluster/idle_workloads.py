"""Find the workloads that an autoscaler has scaled to zero, and will scale up again."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from webhook.common.objects.raw import mapping, objects, string
from webhook.diagnosis.cluster.reads import Name, Object, Reads
from webhook.diagnosis.explain.resources import AUTOSCALER, BY_KIND, Resource


def idle_pod_labels(reads: Reads, namespaces: Collection[str]) -> dict[str, list[Mapping[str, str]]]:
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
