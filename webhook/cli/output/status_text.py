"""Format the report of `habitat-webhook status` as text."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import click

from webhook.cli.output.ring_tree import Style, branches, outside_lines, ring_lines, styled
from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import pluralize
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.formatting import align_columns, count_summary, finding_lines, wrap_text
from webhook.diagnosis.status.report import RingReport, RingStatus
from webhook.diagnosis.status.workload_table import workload_table
from webhook.diagnosis.unchecked import remarks

_ABOUT_RING = (
    *(RingCode.NO_PEER, RingCode.ISLANDS, RingCode.DEAD_PEER, RingCode.FOREIGN_PEER, RingCode.OWN_ADDRESS),
    *(RingCode.SPLIT, RingCode.NOT_JOINED, RingCode.MERGED, RingCode.NODE_LOST, RingCode.KUBELET_HANGS),
    *(RingCode.ELECTION_OPEN, RingCode.ELECTION_HELD, RingCode.NO_LEADER, RingCode.WRONG_ROLE),
    *(RingCode.WAITING_FOR_DATA, RingCode.WAITING_FOR_MAJORITY, RingCode.WAITING_FOR_LEADER),
    *(RingCode.SERVICE_MISSING, RingCode.SERVICE_FOREIGN, RingCode.SERVICE_DRIFTED),
    *(RingCode.KEY_MISSING, RingCode.KEYS_DIFFER),
)
"""The findings that the details of a ring help to understand."""


def render(report: RingReport, style: Style) -> str:
    """Return the whole text, which ends with a line of totals."""
    rings = (ring for ring in report.rings if style.wide or _is_wrong(ring))
    blocks = [
        _workload_lines(report),
        [line for finding in _findings(report) for line in finding_lines(finding, style.text_width)],
        *(list(ring_lines(ring, style)) for ring in rings),
        list(outside_lines(report, style)) if style.wide and report.outside else [],
        list(_channel_lines(report.followers)) if report.followers else [],
    ]
    unchecked = [line for remark in remarks(report.unchecked) for line in wrap_text(remark, style.text_width)]
    blocks.append([*unchecked, _totals_line(report) if any(blocks) else _no_pods_line(report, style)])
    text = "\n\n".join("\n".join(block) for block in blocks if block)
    return text if style.color else click.unstyle(text)


def _is_wrong(ring: RingStatus) -> bool:
    """Return whether a finding is about the ring itself, or a member of a leader group lacks the data."""
    present = {status.pod.uid for status in ring.pods}
    lacks_data = any(copy.uid in present for record in ring.groups.values() for copy in record.behind)
    return lacks_data or any(finding.kind in _ABOUT_RING for finding in ring.findings)


def _workload_lines(report: RingReport) -> list[str]:
    rows = workload_table(report)
    return align_columns([styled(cell.text, "red" if cell.is_wrong else None) for cell in row] for row in rows)


def _findings(report: RingReport) -> list[Finding]:
    """Return all findings, the errors first. One about a ring names that ring, unless the namespace has no other."""
    findings = report.general_findings
    for status in report.rings:
        is_only = len(report.rings) == 1 and status.ring.namespace == report.scope.namespace
        subject, namespace = f"Ring/{status.ring.name}", status.ring.namespace
        findings += (
            each if is_only else replace(each, subject=subject, namespace=namespace) for each in status.findings
        )
    return sorted((*findings, *report.findings), key=lambda finding: finding.kind.severity is not Severity.ERROR)


def _channel_lines(followers: Sequence[FollowerStatus]) -> Iterator[str]:
    yield f"{click.style('channels', bold=True)}: followed by {pluralize(len(followers), 'workload')}"
    yield from branches([[follower.as_line()] for follower in followers], has_more=False)


def _totals_line(report: RingReport) -> str:
    """Return a line such as "2 workloads, 7 pods: 1 error, 1 note"."""
    summary = count_summary(report.all_findings, is_partial=bool(report.unchecked))
    return f"{pluralize(len(report.workloads), 'workload')}, {pluralize(len(report.pods), 'pod')}: {summary}"


def _no_pods_line(report: RingReport, style: Style) -> str:
    if not report.scope.namespace:
        return "no namespace has injected pods"
    return (
        f"namespace {report.scope.namespace} has no injected pods; "
        f"-n NAME selects another namespace, -A all of them: {style.program} status -A"
    )
