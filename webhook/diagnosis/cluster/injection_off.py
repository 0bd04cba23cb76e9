"""Find the workloads whose next pods would not be injected.

No admission review warns about that, because no workload is edited, and the API server does not send their new pods.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import INJECTED
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, controller_of, is_annotated_by_webhook, mapping
from webhook.controller.detection.slipped_through import is_live, suspect
from webhook.diagnosis.cluster.namespaces import read_namespaces
from webhook.diagnosis.cluster.reads import Reads, stream
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.resources import POD
from webhook.inject.decide import INJECTION_LABEL, decide
from webhook.inject.namespaces import Namespace
from webhook.inject.reasons import Reason

_CAUSES = {
    Reason.NAMESPACE_NOT_ENABLED: f"the namespace is not labeled {INJECTION_LABEL}=enabled",
    Reason.NAMESPACE_DISABLED: f"the namespace is labeled {INJECTION_LABEL}=disabled",
    Reason.POLICY_NEVER: "a rule of the policy excludes them",
}
_UNFINISHED = "status.phase!=Succeeded,status.phase!=Failed"


class InjectionOff:
    """Collects those workloads from the metadata of their pods."""

    def __init__(self, installation: InstallationContext, namespaces: Mapping[str, Namespace]) -> None:
        self._installation, self._namespaces = installation, namespaces
        self._pods: dict[tuple[Workload, str], list[str]] = defaultdict(list)

    def examine(self, pod: Mapping[str, Any]) -> None:
        metadata = mapping(pod, "metadata")
        # A template from `habitat-webhook inject` has the record itself, and needs no webhook.
        needs_webhook = INJECTED in annotations_of(pod) and is_annotated_by_webhook(pod, INJECTED)
        has_successor = needs_webhook and is_live(pod) and bool(controller_of(pod))
        if not (has_successor or suspect(pod)):
            return
        workload, bare = Workload.of_pod(metadata), {"metadata": metadata}
        namespace = self._namespaces.get(workload.namespace)
        reason = decide(bare, self._installation.injection_context(workload.namespace, namespace, bare))
        # The other two causes are choices, so they matter only while an injected pod depends on the webhook.
        if reason is Reason.NAMESPACE_NOT_ENABLED or (has_successor and reason in _CAUSES):
            effect = "its next pods will not be injected" if has_successor else "its pods are not injected"
            message = f"{effect}, because {_CAUSES[reason]}"
            self._pods[workload, message].append(f"{workload.namespace}/{metadata.get('name')}")

    @property
    def findings(self) -> list[Finding]:
        return [
            Finding(RingCode.INJECTION_OFF, message, tuple(pods), str(workload), workload.namespace)
            for (workload, message), pods in sorted(self._pods.items())
        ]


def injection_off_findings(reads: Reads, names: Collection[str]) -> list[Finding]:
    """Examine the pods of those of some namespaces that are not enabled."""
    found = read_namespaces(reads, names)
    namespaces = {name: each for name, each in found.items() if each.labels.get(INJECTION_LABEL) != "enabled"}

    def examine() -> list[Finding]:
        detector = InjectionOff(DEFAULT_INSTALLATION, namespaces)
        for pod in stream(reads.client, POD, namespaces, fields=_UNFINISHED, metadata_only=True):
            detector.examine({"metadata": pod["metadata"]})
        return detector.findings

    return reads.get("pods that are not injected", frozenset(namespaces), examine) or []
