"""Find the nodes whose architecture keeps the pods of the installation from running."""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.objects.raw import mapping, sequence, string
from webhook.diagnosis.explain.entries import LABEL
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.diagnosis.status.architecture import shows_wrong_architecture

_CONTAINERS = ("serve", "controller")
_MAX_CONTAINERS = 6
_LOG_SECONDS = 3.0


def incompatible_nodes(client: Client, namespace: str) -> list[str]:
    """Describe the nodes on which our pods fail for this reason. Raises ApiError."""
    pods = list_objects(client, collection_path("/api/v1", "pods", namespace), LABEL)
    failing = ((pod, status) for pod in pods for status in _failing_containers(pod))
    nodes = set()
    for pod, status in islice(failing, _MAX_CONTAINERS):
        path = path_to("/api/v1/namespaces", namespace, "pods", pod["metadata"]["name"])
        if none_on_status(partial(_cannot_run, client, path, status), 400, 404):  # The container may have no log.
            nodes.add(string(mapping(pod, "spec"), "nodeName"))
    return [_describe_node(client, name) for name in sorted(nodes)]


def _failing_containers(pod: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    ours = (status for status in sequence(mapping(pod, "status"), "containerStatuses") if status["name"] in _CONTAINERS)
    return [status for status in ours if "running" not in mapping(status, "state")]


def _cannot_run(client: Client, pod_path: str, status: Mapping[str, Any]) -> bool:
    waiting = mapping(mapping(status, "state"), "waiting")
    if waiting and waiting.get("reason") != "CrashLoopBackOff":  # It has no log yet.
        return shows_wrong_architecture((), [string(waiting, "message")])
    # For a container that waits for its restart, the kubelet serves the last run's log.
    log = client.log(
        pod_path, status["name"], previous=False, lines=3, max_bytes=2048, seconds=_LOG_SECONDS, timestamps=True
    )
    return shows_wrong_architecture([line.partition(" ")[2] for line in log.decode(errors="replace").splitlines()], ())


def _describe_node(client: Client, name: str) -> str:
    with suppress(ApiError):
        node = client.get(path_to("/api/v1/nodes", name), metadata_only=True)
        if architecture := string(mapping(mapping(node, "metadata"), "labels"), "kubernetes.io/arch"):
            return f"{name} ({architecture})"
    return name
