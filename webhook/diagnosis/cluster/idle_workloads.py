"""Find the workloads that an autoscaler has scaled to zero, and will scale up again."""

from collections.abc import Mapping
from functools import partial
from itertools import islice
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.objects.raw import mapping, objects, string
from webhook.diagnosis.explain.resources import BY_KIND
from webhook.diagnosis.queries import collection_path, list_objects

_MAX_IDLE_WORKLOADS = 200


def idle_pod_labels(client: Client, namespace: str) -> list[Mapping[str, str]]:
    """Return the labels of the pod template of each idle workload. Raises ApiError."""
    autoscalers = list_objects(client, collection_path("/apis/autoscaling/v2", "horizontalpodautoscalers", namespace))
    labels = []
    for autoscaler in islice(filter(_can_scale_from_zero, autoscalers), _MAX_IDLE_WORKLOADS):
        target = mapping(mapping(autoscaler, "spec"), "scaleTargetRef")
        if resource := BY_KIND.get((string(target, "apiVersion").partition("/")[0], string(target, "kind"))):
            workload = none_on_status(partial(client.get, resource.path(namespace, target["name"])), 403, 404)
            spec = mapping(workload or {}, "spec")
            if spec.get("replicas") == 0:
                labels.append(mapping(mapping(mapping(spec, "template"), "metadata"), "labels"))
    return labels


def _can_scale_from_zero(autoscaler: Mapping[str, Any]) -> bool:
    # KEDA gives its autoscaler a minimum of 1, and starts the first pod itself (kedacore/keda, `scaleFromZeroOrIdle`).
    owners = objects(mapping(autoscaler, "metadata"), "ownerReferences")
    is_of_keda = any(owner.get("kind") == "ScaledObject" for owner in owners)
    return is_of_keda or mapping(autoscaler, "spec").get("minReplicas") == 0
