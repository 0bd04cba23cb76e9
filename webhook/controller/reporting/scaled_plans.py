"""Find the workloads that run several pods of a package that works only in one."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from webhook.common.findings.ring_codes import RingCode
from webhook.rings.core.pods import RingPod


def scaled_plans(pods: Iterable[RingPod]) -> Iterator[tuple[Sequence[RingPod], str]]:
    """Yield the pods of each such workload, and the note of its Event."""
    by_owner = defaultdict(list)  # The old and the new pod of a Deployment with one replica have different owners.
    for pod in pods:
        if pod.cluster_defect and not pod.terminating_or_finished and pod.owner.kind != "DaemonSet":
            by_owner[pod.namespace, pod.owner].append(pod)
    for first, *others in by_owner.values():
        if others:
            count = f"{first.workload} has {len(others) + 1} pods"
            yield [first], f"{count}, but {first.cluster_defect}. {RingCode.CLUSTER_PLAN_FAILS.advice}"
