"""Find injected pods whose startup probe cannot run, because their image has no shell.

The webhook cannot look into an image, and the status of such a pod equals that of one whose service starts slowly. Only
the kubelet's Events tell them apart.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.paths import path_to
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence, string
from webhook.inject import known_scripts, record
from webhook.rings.core.pod_parser import pod_owner
from webhook.rings.core.pods import Owner

CAUSE = "the image has no /bin/sh, which the injected startup probe needs"
ADVICE = (
    "Add /bin/sh to the image. If any pod may read its configuration, you can instead set command: [hab, sup, run, "
    f"ORIGIN/NAME], with {PREFIX}entrypoint: custom and {PREFIX}gateway-auth: none."
)
NOTE = f"Pods never become Ready: {CAUSE}. {ADVICE}"

_NO_SHELL = re.compile(r"/bin/sh\b[^\n]{0,60}(?:no such file|not found)", re.IGNORECASE)
"""The container runtime's part of the message. With runc, it is `exec: "/bin/sh": stat /bin/sh: no such file …`."""


def pods_without_shell(client: Client, namespace: str) -> set[str]:
    """Return the uids of the pods in which the kubelet found no shell for a startup probe. Raises ApiError.

    The kubelet writes the Event in `probe` (kubernetes/kubernetes, pkg/kubelet/prober/prober.go).
    """
    path = path_to("/api/v1/namespaces", namespace, "events")
    return {
        string(mapping(event, "involvedObject"), "uid")
        for page, _ in client.list(path, fields="reason=Unhealthy,involvedObject.kind=Pod")
        for event in page
        if shows_missing_shell(string(event, "message"))
    }


def shows_missing_shell(message: str) -> bool:
    """Return whether the message of an Event Unhealthy says that a startup probe has found no shell."""
    return "Startup probe" in message and bool(_NO_SHELL.search(message))


class WaitingPods:
    """Collects the running pods that the injected startup script has not let pass yet."""

    def __init__(self) -> None:
        self._owners: dict[str, dict[str, Owner]] = defaultdict(dict)
        """The owner of each pod, by namespace and uid."""

    def add(self, pods: Iterable[Mapping[str, Any]]) -> None:
        for pod in filter(_waits_for_script, pods):
            metadata = mapping(pod, "metadata")
            self._owners[string(metadata, "namespace")][string(metadata, "uid")] = pod_owner(metadata)

    def owners_without_shell(self, client: Client) -> Iterator[tuple[str, Owner]]:
        """Yield the namespace and the owner of the pods that have no shell, each owner once. Raises ApiError."""
        for namespace, owners in self._owners.items():
            uids = pods_without_shell(client, namespace)
            for owner in dict.fromkeys(owner for uid, owner in owners.items() if uid in uids):
                yield namespace, owner


def _waits_for_script(pod: Mapping[str, Any]) -> bool:
    starting = {
        status.get("name")
        for status in sequence(mapping(pod, "status"), "containerStatuses")
        if status.get("started") is False and "running" in mapping(status, "state")
    }
    injection = record.read(annotations_of(pod)) if starting else None
    if injection is None or injection.container not in starting or mapping(pod, "metadata").get("deletionTimestamp"):
        return False
    return any(
        known_scripts.of_startup_probe(mapping(container, "startupProbe"), injection).checks_process
        for container in containers_of(pod)
        if container.get("name") == injection.container
    )
