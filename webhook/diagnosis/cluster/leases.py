"""Read the Lease of each installation's controller."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.installation import DEFAULT_LEASE, DEFAULT_NAMESPACE
from webhook.common.objects.raw import mapping, string
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.explain import installed
from webhook.diagnosis.queries import list_objects
from webhook.diagnosis.status.lease import ControllerLease, read_lease
from webhook.diagnosis.unchecked import CONTROLLER, Unchecked

_MAX_INSTALLATIONS = 3


def read_leases(reads: Reads) -> tuple[ControllerLease, ...]:
    """Return the Lease of each installation, or nothing if one of them is unknown."""
    leases = reads.get(CONTROLLER, "leases", partial(_find_leases, reads.client))
    if leases == ():
        reads.note(Unchecked(CONTROLLER, "its Lease was not found"))
    return leases or ()


def _find_leases(client: Client) -> tuple[ControllerLease, ...]:
    """Read the Leases that the controllers' Deployments name. Without one that the user may list, try the default."""
    listed = list_objects(client, installed.DEPLOYMENTS, installed.CONTROLLER_SELECTOR)
    deployments = none_on_status(lambda: list(islice(listed, _MAX_INSTALLATIONS + 1)), 403) or []

    def read() -> tuple[ControllerLease, ...]:
        if deployments:
            return tuple(_lease_of(client, deployment) for deployment in deployments)
        return (read_lease(client.get(_path(DEFAULT_NAMESPACE, DEFAULT_LEASE))),)

    return () if len(deployments) > _MAX_INSTALLATIONS else none_on_status(read, 404) or ()


def _lease_of(client: Client, deployment: Mapping[str, Any]) -> ControllerLease:
    """Read the Lease of a controller's Deployment. Raises ApiError."""
    metadata = mapping(deployment, "metadata")
    namespace = installed.read_setting(deployment, "namespace", string(metadata, "namespace"))
    name = installed.read_setting(deployment, "lease", DEFAULT_LEASE)
    watched, path = installed.watched_namespaces(deployment), _path(namespace, name)
    if mapping(deployment, "status").get("readyReplicas"):
        return replace(read_lease(client.get(path)), watched=watched)
    # There is no standby that waits for the Lease to expire. If there is no Lease either, no controller has ever run.
    raw = none_on_status(lambda: client.get(path), 404) or {"metadata": metadata}
    return ControllerLease(namespace, name, read_lease(raw).renewed_at, watched=watched)


def _path(namespace: str, name: str) -> str:
    return path_to("/apis/coordination.k8s.io/v1/namespaces", namespace, "leases", name)
