"""Find the namespaces in which the installation cannot work."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.objects.owners import Workload
from webhook.controller.detection.slipped_through import requests_injection, suspect
from webhook.diagnosis.access import InstalledRole, Lockout, find_lockouts, missing_accounts
from webhook.diagnosis.check.dry_run import DryRunOutcome, create_test_pod
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.explain import entries
from webhook.diagnosis.queries import collection_path, labeled_namespaces, list_objects, read_namespace
from webhook.diagnosis.status.report import Scope
from webhook.diagnosis.status.unwatched import unwatched_findings
from webhook.diagnosis.unchecked import PERMISSIONS, SETTINGS
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.namespaces import Namespace
from webhook.rings.core.pods import SELECTOR, RingPod

_REVIEW_SECONDS = 60.0
"""Access reviews and test pods appear in the audit log, so a running command repeats them only this often."""


class InstallationReach:
    """Reads as much as the user may about the namespaces of a scope."""

    def __init__(self, reads: Reads, scope: Scope) -> None:
        self._reads, self._client, self._scope = reads, reads.client, scope

    def lockouts(self, pods: Sequence[RingPod]) -> list[Lockout] | None:
        """Return what the roles cannot do for these pods, or None if that is unknown."""
        namespaces = {self._scope.namespace, *(pod.namespace for pod in pods)}
        namespaces |= {pod.ring.namespace for pod in pods if pod.ring}
        namespaces |= {bind.namespace for pod in pods for bind in pod.service_binds}

        def get[T](subject: str, read: Callable[..., T], *arguments: Any) -> T | None:
            return self._reads.get(subject, read, partial(read, self._client, *arguments), _REVIEW_SECONDS)

        if (roles := get(PERMISSIONS, _installed_roles)) is None:
            return None
        accounts, lockouts = (
            get("serviceaccounts", missing_accounts, roles),
            get(PERMISSIONS, find_lockouts, roles, namespaces),
        )
        return None if lockouts is None else [*(accounts or ()), *lockouts]

    def unwatched(self, pods: Iterable[RingPod]) -> Iterator[Finding]:
        """Report what watchNamespaces leaves out. For a user who may not read that list, a test pod shows it."""
        watched = self._reads.get(SETTINGS, "watched", self._read_watched)
        if watched:
            labeled = self._reads.get("namespaces", "labeled", partial(labeled_namespaces, self._client)) or []
            shared = () if self._scope.namespace else self._scope.shared_rings or ()
            yield from unwatched_findings(watched, pods, filter(self._scope.includes, labeled), shared)
        elif watched is None and self._scope.namespace:
            found = self._uninjected(self._scope.namespace)
            yield from self._reads.get("pods that are not injected", "", lambda: list(found), _REVIEW_SECONDS) or ()

    def _read_watched(self) -> frozenset[str] | None:
        kind = "MutatingWebhookConfiguration"
        listed = list_objects(self._client, entries.KINDS[kind], entries.LABEL)
        return entries.watched_namespaces(entries.webhook_entries(raw | {"kind": kind} for raw in listed))

    def _uninjected(self, namespace: str) -> Iterator[Finding]:
        waiting = self._pods_without_injection(namespace)
        if waiting and create_test_pod(self._client, namespace).outcome is DryRunOutcome.UNCHANGED:
            for workload, names in sorted(waiting.items()):
                message = "its pods are not injected, and neither is a test pod"
                yield Finding(RingCode.NOT_INJECTED_HERE, message, tuple(names), str(workload), namespace)

    def _pods_without_injection(self, namespace: str) -> dict[Workload, list[str]]:
        """Return the live pods that ask to be injected, and are not."""
        raw = none_on_status(lambda: read_namespace(self._client, namespace), 403)
        context = InjectionContext(namespace, namespace_labels=Namespace.from_object(raw).labels if raw else None)
        path, unfinished = collection_path("/api/v1", "pods", namespace), "status.phase!=Succeeded,status.phase!=Failed"
        found = defaultdict(list)
        for pod in list_objects(self._client, path, f"!{SELECTOR}", fields=unfinished, metadata_only=True):
            metadata = pod["metadata"]
            if suspect(pod) and requests_injection({"metadata": metadata}, context):
                found[Workload.of_pod(metadata)].append(f"{namespace}/{metadata['name']}")
        return found


def _installed_roles(client: Client) -> list[InstalledRole]:
    return ClusterSnapshot(client).roles
