"""Report the workloads that fail although no finding about their pods says so."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.diagnosis.status.report import PodStatus, RolloutState, WorkloadStatus
from webhook.rings.core.pods import full_name


class FindingIndex:
    """Looks up the findings that name a pod or a workload."""

    def __init__(self, findings: Iterable[Finding]) -> None:
        self._by_name: dict[str, list[Finding]] = defaultdict(list)
        for finding in findings:
            for name in (*finding.pods, f"{finding.namespace}/{finding.subject}"):
                self._by_name[name].append(finding)

    def about(self, workload: Workload, pods: Iterable[PodStatus]) -> Iterator[Finding]:
        for name in (f"{workload.namespace}/{workload}", *(full_name(status.pod) for status in pods)):
            yield from self._by_name.get(name, ())

    def have_error(self, workload: Workload, pods: Iterable[PodStatus]) -> bool:
        """Return whether an error names the workload, or one of its pods that does not serve."""
        waiting = (status for status in pods if not status.serves)
        return any(finding.kind.severity is Severity.ERROR for finding in self.about(workload, waiting))


def unreported_failures(
    summary: WorkloadStatus, pods: Sequence[PodStatus], findings: FindingIndex
) -> Iterator[Finding]:
    workload, names = summary.workload, tuple(full_name(status.pod) for status in pods if not status.serves)
    if findings.have_error(workload, pods):
        return
    if summary.rollout is RolloutState.STUCK:
        message = "its rollout has exceeded its progress deadline"
        advice = f"{RingCode.ROLLOUT_STUCK.advice} To return to the previous pod template, {workload.undo_advice}"
        yield Finding(RingCode.ROLLOUT_STUCK, message, names, str(workload), workload.namespace, advice)
    elif summary.lacks_ready_pod and not any(each.kind is Cause.NOT_READY for each in findings.about(workload, pods)):
        message = "no pod is Ready" if pods else "it has no injected pod"
        yield Finding(RingCode.NO_READY_POD, message, names, str(workload), workload.namespace)
