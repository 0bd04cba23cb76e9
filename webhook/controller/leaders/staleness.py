"""Confirm with the API server that the cached pods of a group are current, and that its claims still exist.

A watch can be stale for a minute without an error, while the Lease is still renewed. A leader must never be appointed
from a stale list of pods.
"""

from collections.abc import Collection, Sequence
from datetime import datetime

from webhook.common.kube.client import ApiError, Client
from webhook.common.kube.paths import path_to
from webhook.common.kube.scope import collection_paths
from webhook.common.names.keys import PREFIX, RESTORE_LABEL
from webhook.common.names.rings import is_shared, may_join
from webhook.common.objects.raw import mapping
from webhook.common.runtime.log import Log
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import SELECTOR, RingPod, leader_groups
from webhook.rings.leaders.data.restores import Claim


def match_api_server(
    client: Client, log: Log, shared: Collection[str], pods: Sequence[RingPod], watched: Collection[str] = ()
) -> bool:
    """Return whether the API server lists exactly these pods for their service group in their ring."""
    ring, group = pods[0].ring, pods[0].service_group
    if ring is None:
        return False
    service, _, name = group.partition(".")
    labels = f"{SELECTOR}={service},{PREFIX}group={name}"
    own = {pod.namespace for pod in pods}
    namespaces = [name for name in watched if may_join(shared, ring, name)] if is_shared(shared, ring) else own
    listed: list[RingPod] = []
    for namespace, path in collection_paths("/api/v1", "pods", namespaces).items():
        try:
            listed += [ring_pod(raw) for page, _ in client.list(path, labels=labels) for raw in page]
        except ApiError as error:
            if error.status == 403 and namespace and namespace not in own:
                continue  # A listed namespace that was deleted must not stop the failovers of the others.
            log("warning", "no leader appointed, because the API server does not answer", group=group, error=str(error))
            return False
    admitted = [pod for pod in listed if pod.injected and pod.ring == ring and may_join(shared, ring, pod.namespace)]
    members = leader_groups(admitted).get(group, ())
    return {pod.uid: pod.lifecycle_state for pod in members} == {pod.uid: pod.lifecycle_state for pod in pods}


def read_claim(client: Client, log: Log, namespace: str, name: str) -> Claim:
    """Return when a PersistentVolumeClaim was created, and whether it was restored.

    A deleted claim stays Terminating while a pod on a dead node still uses it.
    """
    try:
        claim = client.get(path_to("/api/v1/namespaces", namespace, "persistentvolumeclaims", name))
    except ApiError as error:
        if error.not_found:
            return Claim(created=None)
        log("warning", "claim not read, so it counts as present", claim=f"{namespace}/{name}", error=str(error))
        return Claim()
    metadata = claim["metadata"]
    if metadata.get("deletionTimestamp"):
        return Claim(created=None)
    created = datetime.fromisoformat(metadata["creationTimestamp"]).timestamp()
    return Claim(created, is_restored=RESTORE_LABEL in mapping(metadata, "labels"))
