"""Find the workloads whose next pods would not be injected, or would be in another group without their data.

No admission review warns about that, since no workload is edited, and the API server does not send their new pods.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.names.keys import INJECTED, PREFIX
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, controller_of, is_annotated_by_webhook, mapping
from webhook.common.text import join_names
from webhook.controller.detection.slipped_through import is_live, suspect
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.reads import Reads, stream
from webhook.diagnosis.explain.explanation import injected_today
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.resources import NAMESPACE, POD
from webhook.diagnosis.moved_groups import moving_options
from webhook.diagnosis.unchecked import SETTINGS
from webhook.inject.decide import INJECTION_LABEL, decide
from webhook.inject.namespaces import Namespace
from webhook.inject.reasons import Reason
from webhook.rings.configuration.sources import by_workload
from webhook.rings.core.pods import SELECTOR, RingPod, full_name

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


def read_namespaces(reads: Reads, names: Collection[str]) -> dict[str, Namespace]:
    """Return those of some namespaces that exist and can be read."""
    found = reads.find(NAMESPACE, (("", name) for name in names), Namespace.from_object, metadata_only=True)
    return {name: namespace for (_, name), namespace in found.items() if namespace}


def moved_group_findings(reads: Reads, pods: Iterable[RingPod]) -> list[Finding]:
    """Inject the oldest pod of each workload with data again, and compare its group.

    For a user who may not read the policy, only the options with a default of the namespace are known.
    """
    workloads = by_workload(pod for pod in pods if pod.keeps_data and not pod.terminating_or_finished)
    if not workloads:
        return []
    oldest = {min(members, key=lambda pod: pod.created).uid: members for members in workloads}
    namespaces = read_namespaces(reads, {members[0].namespace for members in workloads})
    installation = reads.get(SETTINGS, "policy", partial(_read_installation, reads.client))

    def compare() -> Iterator[Finding]:
        # The report keeps only a few fields of each pod.
        for raw in stream(reads.client, POD, namespaces, labels=SELECTOR):
            members = oldest.get(raw["metadata"].get("uid"))
            if members and (options := _changed_options(raw, namespaces[members[0].namespace], installation)):
                yield _finding(members, options)

    return reads.get("changed defaults", "", lambda: list(compare())) or []


def _finding(pods: Sequence[RingPod], options: Sequence[str]) -> Finding:
    names = join_names([PREFIX + option for option in options])
    message = f"a default or the policy has changed {names}, so its new pods would not get its data"
    affected = tuple(map(full_name, pods))
    return Finding(RingCode.DEFAULT_MOVES_GROUP, message, affected, str(pods[0].workload), pods[0].namespace)


def _changed_options(raw: dict[str, Any], namespace: Namespace, installation: InstallationContext | None) -> list[str]:
    context = (installation or DEFAULT_INSTALLATION).webhook_context(namespace.name, namespace, raw)
    options = moving_options(raw, injected_today(raw, context))
    return [option for option in options if installation or option in namespace.defaults]


def _read_installation(client: Client) -> InstallationContext | None:
    """Return the settings and the policy of the webhook, or None if it has none. Raises ApiError."""
    snapshot = ClusterSnapshot(client)
    try:
        return snapshot.context if snapshot.admission else None
    except PolicyError:
        return None
