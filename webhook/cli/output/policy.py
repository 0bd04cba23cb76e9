"""Render the results of `policy check`, `policy explain`, and `policy test` as text."""

from collections.abc import Iterator, Sequence
from typing import Any

import click

from webhook.admission.policy.evaluation import PolicyEvaluation
from webhook.common.text import escape_controls, pluralize
from webhook.diagnosis.formatting import align_columns, remark_lines
from webhook.inject.workloads import KubeObject

FileResult = dict[str, Any]
"""The result of checking one policy file, as `policy check -o json` prints it."""

CaseResult = dict[str, Any]
"""The result of one test case, as `policy test -o json` prints it."""

WorkloadResult = tuple[KubeObject, str, PolicyEvaluation]
"""A workload, its namespace, and the evaluation of the policy for it."""

_DECISION_COLORS = {"inject": "green", "skip": "yellow", "deny": "red"}


def check_text(results: Sequence[FileResult]) -> str:
    """Return the errors, warnings, and notes of each file as FILE:LINE:COLUMN lines, followed by a summary."""
    return "\n".join(line for result in results for line in _file_lines(result))


def _file_lines(result: FileResult) -> Iterator[str]:
    for severity, color, key in (
        ("error", "red", "issues"),
        ("warning", "yellow", "warnings"),
        ("note", "cyan", "notes"),
    ):
        for problem in result[key]:
            position = f"{result['file']}:{problem['line']}:{problem['column']}"
            yield f"{position}: {click.style(severity, fg=color)}: {problem['text']}"
    if result["issues"]:
        count = len(result["issues"]) + result["left_out"]
        omitted = f" ({result['left_out']} not shown)" if result["left_out"] else ""
        yield f"{result['file']}: invalid, {pluralize(count, 'error')}{omitted}"
    else:
        yield f"{result['file']}: valid, {pluralize(result['rules'], 'rule')}"


def explain_text(results: Sequence[WorkloadResult]) -> str:
    """Return the decision, the matching rules, and the resulting values for each workload."""
    return "\n\n".join("\n".join(_workload_lines(*result)) for result in results)


def _workload_lines(workload: KubeObject, namespace: str, evaluation: PolicyEvaluation) -> Iterator[str]:
    outcome = evaluation.outcome
    title = click.style(escape_controls(f"{workload.label} in {namespace}"), bold=True)
    code = click.style(outcome.reason.code, fg=_DECISION_COLORS[evaluation.decision])
    yield f"{title}: {code}: {outcome.reason.sentence}"
    yield "  rules:" if evaluation.verdicts else "  rules: none"
    applies = click.style("applies", fg="green")
    rules = [
        (escape_controls(name), f"does not apply: {escape_controls(mismatch)}" if mismatch else applies)
        for name, mismatch in evaluation.verdicts
    ]
    yield from (f"    {line}" for line in align_columns(rules))
    if evaluation.values:
        yield "  values:"
        values = [
            tuple(map(escape_controls, (name, value, source))) for name, (value, source) in evaluation.values.items()
        ]
        yield from (f"    {line}" for line in align_columns(values))
    yield from remark_lines(error=evaluation.problems, warning=outcome.warnings, audit=outcome.audit)


def cases_text(results: Sequence[CaseResult]) -> str:
    """Return a line for each test case, the differences of those that failed, and totals."""
    failed = sum(bool(result["differences"]) for result in results)
    totals = f"{len(results) - failed} passed" + (f", {failed} failed" if failed else "")
    lines = [line for result in results for line in _case_lines(result)]
    return "\n".join([*lines, click.style(totals, fg="red" if failed else "green")])


def _case_lines(result: CaseResult) -> Iterator[str]:
    if not result["differences"]:
        yield f"{click.style('ok', fg='green')}    {result['case']}"
        return
    yield f"{click.style('FAIL', fg='red')}  {result['case']}  ({result['file']}:{result['line']})"
    for difference in result["differences"]:
        yield f"      {difference['what']}"
        yield click.style(f"        - {_indent_continuation(difference['expected'])}", fg="red")
        yield click.style(f"        + {_indent_continuation(difference['found'])}", fg="green")


def _indent_continuation(text: str) -> str:
    return text.replace("\n", "\n          ")
