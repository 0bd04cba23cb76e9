"""Find the workloads whose next pods a changed default would move to another group, without their data.

No admission review warns about that, because no workload is edited.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.names.keys import PREFIX
from webhook.common.text import join_names
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.namespaces import read_namespaces
from webhook.diagnosis.cluster.reads import Reads, stream
from webhook.diagnosis.explain.explanation import injected_today
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.resources import POD
from webhook.diagnosis.moved_groups import moving_options
from webhook.diagnosis.unchecked import SETTINGS
from webhook.inject.namespaces import Namespace
from webhook.rings.configuration.sources import by_workload
from webhook.rings.core.pods import SELECTOR, RingPod, full_name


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
