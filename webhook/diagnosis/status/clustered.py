"""Find members that cannot resolve each other, and public plans that lack the names or the volumes that they need."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.raw import mapping
from webhook.common.plans.members import MEMBERS_VARIABLE
from webhook.common.text import pluralize
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.rings.core.pods import RingPod

MembersServices = Mapping[tuple[str, str], Mapping[str, Any]]
"""The Services that give pods their names, by namespace and name. A missing one is {}, and an unread one is omitted."""

Problem = tuple[RingCode, str]


def service_fault(service: Mapping[str, Any], labels: Mapping[str, str]) -> str:
    """Return why a Service gives no name to a pod that is not Ready, or "" if it does.

    The conditions are those of kubernetes.io, "DNS for Services and Pods", "Pod's hostname and subdomain fields".
    """
    spec = mapping(service, "spec")
    selector = mapping(spec, "selector")
    if not service:
        return "does not exist"
    if spec.get("clusterIP") != "None":
        return "is not headless"
    if not selector or not selector.items() <= labels.items():
        return "does not select them"
    return "" if spec.get("publishNotReadyAddresses") is True else "lacks publishNotReadyAddresses"


def describe_fault(service_name: str, fault: str) -> str:
    return f"the pods cannot resolve each other, because the Service {service_name} {fault}"


def pods_by_problem(
    pods: Sequence[RingPod], safeguards: Mapping[str, Safeguards], services: MembersServices
) -> Mapping[Problem, list[RingPod]]:
    """Return the problems of the pods of one group."""
    # The old and the new pod of a Deployment with one replica have different owners.
    sizes = Counter((pod.namespace, pod.owner) for pod in pods if pod.owner.kind != "DaemonSet")
    found = defaultdict(list)
    for pod in pods:
        if pod.uid in safeguards:
            for problem in _problems(pod, safeguards[pod.uid], services, sizes[pod.namespace, pod.owner]):
                found[problem].append(pod)
    return found


def _problems(pod: RingPod, safeguards: Safeguards, services: MembersServices, size: int) -> Iterator[Problem]:
    clustering, protection = safeguards.clustering, safeguards.protection
    service = services.get((pod.namespace, clustering.members_service))
    if service is not None and (fault := service_fault(service, safeguards.labels)):
        yield RingCode.MEMBERS_NOT_RESOLVED, describe_fault(clustering.members_service, fault)
    if clustering.size not in (0, size) and pod.owner.kind == "StatefulSet":
        effect = ", so the cluster has no majority" if size <= clustering.size // 2 else ""
        listed = f"{MEMBERS_VARIABLE} lists {pluralize(clustering.size, 'member')}"
        yield RingCode.MEMBER_COUNT_DIFFERS, f"{pod.owner.name} has {pluralize(size, 'pod')}, but {listed}{effect}"
    if clustering.defect and size > 1:
        yield RingCode.CLUSTER_PLAN_FAILS, clustering.describe_defect(protection.package)
    if clustering.lost_folder and protection.data.is_persistent:
        message = f"{protection.package} keeps its data in {clustering.lost_folder}, which is lost with the pod"
        yield RingCode.DATA_IN_VAR, message
