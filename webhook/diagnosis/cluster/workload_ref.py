"""Read the pod template of an Argo Rollout that has `workloadRef` (argoproj/argo-rollouts, rollout/templateref.go)."""

from collections.abc import Mapping
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.objects.raw import mapping, string
from webhook.diagnosis.explain.resources import BY_KIND, Resource
from webhook.inject.workloads import KubeObject


def resolve_template(client: Client, resource: Resource, raw: Mapping[str, Any]) -> KubeObject:
    """Return a stored workload with the pod template that it refers to, if that exists. Raises ApiError."""
    spec = mapping(raw, "spec")
    reference = mapping(spec, "workloadRef")
    api_version, kind, name = (string(reference, key) for key in ("apiVersion", "kind", "name"))
    if name and (source := BY_KIND.get((api_version.rpartition("/")[0], kind))):
        path = source.path(string(mapping(raw, "metadata"), "namespace"), name)
        referenced = KubeObject(none_on_status(lambda: client.get(path), 404) or {}, (), api_version, kind)
        raw = {**raw, "spec": {**spec, "template": referenced.template}}
    return KubeObject(raw, (), resource.api_version, resource.kind)
