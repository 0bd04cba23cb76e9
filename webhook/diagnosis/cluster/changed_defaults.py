"""Read the defaults and the policy, to find the workloads whose next rollout would leave their data behind."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.names.keys import PREFIX
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.explain.explanation import injected_today
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.moved_groups import moving_options
from webhook.diagnosis.queries import collection_path, list_objects, read_namespace
from webhook.inject.namespaces import Namespace
from webhook.rings.core.pods import SELECTOR, RingPod, full_name


def moved_group_findings(client: Client, pods: Iterable[RingPod]) -> Iterator[Finding]:
    """Inject the oldest pod of each workload with data again, and compare its group. Raises ApiError.

    For a user who may not read the policy, only the options with a default of the namespace are known.
    """
    by_namespace: dict[str, dict[Workload, list[RingPod]]] = defaultdict(lambda: defaultdict(list))
    for pod in pods:
        if pod.keeps_data and not pod.terminating_or_finished:
            by_namespace[pod.namespace][pod.workload].append(pod)
    installation = _read_installation(client) if by_namespace else None
    for name, workloads in sorted(by_namespace.items()):
        if namespace := _read_namespace(client, name):
            oldest = {min(members, key=lambda pod: pod.created).uid: members for members in workloads.values()}
            # The report keeps only a few fields of each pod.
            for raw in list_objects(client, collection_path("/api/v1", "pods", name), SELECTOR):
                members = oldest.get(raw["metadata"].get("uid"))
                if members and (options := _changed_options(raw, namespace, installation)):
                    yield _finding(members, options)


def _finding(pods: Sequence[RingPod], options: Sequence[str]) -> Finding:
    names = join_names([PREFIX + option for option in options])
    message = f"a default or the policy has changed {names}, so its new pods would not get its data"
    affected = tuple(map(full_name, pods))
    return Finding(RingCode.DEFAULT_MOVES_GROUP, message, affected, str(pods[0].workload), pods[0].namespace)


def _changed_options(raw: dict[str, Any], namespace: Namespace, installation: InstallationContext | None) -> list[str]:
    context = (installation or DEFAULT_INSTALLATION).webhook_context(namespace.name, namespace, raw)
    options = moving_options(raw, injected_today(raw, context))
    return [option for option in options if installation or option in namespace.defaults]


def _read_namespace(client: Client, name: str) -> Namespace | None:
    raw = none_on_status(lambda: read_namespace(client, name), 403, 404)
    return Namespace.from_object(raw) if raw else None


def _read_installation(client: Client) -> InstallationContext | None:
    """Return the settings and the policy of the webhook, or None if they are unknown."""
    snapshot = ClusterSnapshot(client)
    try:
        return none_on_status(lambda: snapshot.context if snapshot.admission else None, 403)
    except PolicyError:
        return None
