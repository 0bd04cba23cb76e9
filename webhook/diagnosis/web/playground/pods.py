"""Create the pod of a workload as its controller would, and remove the controller's changes again."""

from typing import Any

from webhook.common.objects.raw import mapping, sequence
from webhook.inject import Pod
from webhook.inject.workloads import KubeObject


def first_pod(workload: KubeObject, namespace: str) -> Pod:
    """Return the first pod of a workload as its controller sends it to the API server."""
    pod: Pod = {"apiVersion": "v1", "kind": "Pod"} | workload.pod
    if not workload.template_path:
        return pod
    owner = {"apiVersion": workload.api_version, "kind": workload.kind, "name": workload.name, "controller": True}
    name = {"name": f"{workload.name}-0"} if workload.kind == "StatefulSet" else {"generateName": f"{workload.name}-"}
    pod["metadata"] = {**mapping(pod, "metadata"), "namespace": namespace, **name, "ownerReferences": [owner]}
    if workload.claim_templates:
        claims = [_claim_volume(claim, workload.name) for claim in sorted(workload.claim_templates)]
        spec = mapping(pod, "spec")
        pod["spec"] = {**spec, "volumes": [*sequence(spec, "volumes"), *claims]}
    return pod


def _claim_volume(claim: str, workload: str) -> dict[str, Any]:
    return {"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{workload}-0"}}


def without_additions(after: Any, pod: Any, template: Any) -> Any:
    """Return `after` without what `pod` has and `template` does not. It is `pod` with the webhook's patch."""
    if isinstance(after, dict) and isinstance(pod, dict):
        fields = template if isinstance(template, dict) else {}
        return {
            key: without_additions(value, pod.get(key), fields.get(key))
            for key, value in after.items()
            if key in fields or key not in pod or value != pod[key]
        }
    if isinstance(after, list) and isinstance(pod, list):
        items = template if isinstance(template, list) else []
        added = set(map(repr, pod)) - set(map(repr, items))
        return [item for item in after if repr(item) not in added]
    return after
