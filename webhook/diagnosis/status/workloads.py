"""Add the state of each workload to a report."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.diagnosis.status.report import PodStatus, RingReport, RolloutState, WorkloadStatus
from webhook.diagnosis.status.workload_findings import FindingIndex, unreported_failures
from webhook.diagnosis.status.workload_object import WorkloadObject


def with_workloads(report: RingReport, listed: Iterable[WorkloadObject]) -> RingReport:
    """Add the workloads to a report that has all other findings, and a finding for each failure that those omit."""
    found = {each.workload: each for each in listed}
    pods: dict[Workload, list[PodStatus]] = defaultdict(list)
    for status in report.pods:
        if status.pod.injected and not status.pod.terminating_or_finished:
            pods[status.pod.workload].append(status)
    # A workload with Ready pods that are not injected has findings of its own.
    without_pods = (key for key, each in found.items() if each.service is not None and not each.ready)
    findings = FindingIndex(report.all_findings)
    summaries = [_summary(key, pods[key], found.get(key), findings) for key in sorted({*pods, *without_pods})]
    omitted = (finding for each in summaries for finding in unreported_failures(each, pods[each.workload], findings))
    return replace(
        report,
        workloads=tuple(summaries),
        workload_findings=(*report.workload_findings, *omitted),
        followers=tuple(each.follower for each in found.values() if each.follower),
    )


def _summary(
    workload: Workload, pods: Sequence[PodStatus], found: WorkloadObject | None, findings: FindingIndex
) -> WorkloadStatus:
    pods = sorted(pods, key=lambda status: status.pod.created)
    has_two_templates = len({status.pod.template_hash for status in pods}) > 1
    rollout = found.rollout if found else RolloutState.IN_PROGRESS if has_two_templates else None
    if rollout is RolloutState.IN_PROGRESS and findings.have_error(workload, pods):
        rollout = RolloutState.STUCK
    return WorkloadStatus(
        workload,
        package=pods[-1].package if pods else (found and found.service) or "",
        releases=tuple(dict.fromkeys(status.release for status in pods if status.release)),
        ready=sum(status.serves for status in pods),
        desired=found.desired if found else len(pods),
        restarts=sum(status.restarts for status in pods),
        is_crashing=any(finding.kind is RingCode.CRASH_LOOP for finding in findings.about(workload, pods)),
        has_leader_topology=any(status.pod.has_leader_topology for status in pods),
        leader=next((status.pod.name for status in pods if status.role == "leader"), ""),
        rollout=rollout,
    )
