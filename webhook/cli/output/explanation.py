"""Format the explanations of `habitat-webhook explain` as text and as JSON."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import click

from webhook import __version__
from webhook.common.text import escape_controls
from webhook.diagnosis.explain.explanation import Explanation, PodComparison, Result
from webhook.diagnosis.explain.matching import Match, Verdict
from webhook.diagnosis.explain.parts import PARTS, summarize_text
from webhook.diagnosis.formatting import align_columns, remark_lines
from webhook.inject.annotations.context import ARGS, BUILT_IN, ENV, POD

_JSON_VERSION = 1
_MAX_DIFFERENCES = 5

_RESULT_COLORS = {
    Result.INJECTED: "green",
    Result.LEFT_ALONE: "yellow",
    Result.REFUSED: "red",
    Result.UNKNOWN: "yellow",
}
_MATCH_COLORS = {Match.SENT: "green", Match.REFUSED: "red", Match.UNKNOWN: "yellow"}
_SOURCE_NAMES = {
    POD: "annotation of the pod",
    ARGS: "args of the container",
    ENV: "env of the container",
    BUILT_IN: "built-in default",
}


def as_text(explanations: Iterable[Explanation]) -> str:
    """Return a block of colored text for each workload."""
    return "\n\n".join("\n".join(_explanation_lines(explanation)) for explanation in explanations)


def _explanation_lines(explanation: Explanation) -> Iterator[str]:
    subject = explanation.subject
    label = click.style(escape_controls(subject.label), bold=True)
    result = click.style(f"{explanation.result.value} ({explanation.code})", fg=_RESULT_COLORS[explanation.result])
    yield f"{label} in namespace {escape_controls(subject.namespace)}: {result}"
    yield f"  {escape_controls(explanation.message)}"
    if explanation.advice:
        yield f"  {escape_controls(explanation.advice)}"
    yield from remark_lines(error=explanation.problems, warning=explanation.warnings)
    yield from _section("does the API server call the webhook?", list(map(_verdict_line, explanation.verdicts)))
    if explanation.comparison:
        yield from _section("this pod", list(map(escape_controls, _comparison_lines(explanation.comparison))))
    settings = [
        (setting.option, summarize_text(setting.value), _SOURCE_NAMES.get(setting.source, setting.source))
        for setting in explanation.settings
    ]
    yield from _section("settings, and where they come from", _table(settings))
    shell = explanation.outcome.shell
    yield from _section("does the image have a shell?", [escape_controls(str(shell))] if shell else [])
    rules = [(name, mismatch or "matches") for name, mismatch in explanation.policy_rules]
    yield from _section("rules of the policy", _table(rules))
    parts = [(part, line) for part in PARTS for line in explanation.injected_parts.get(part, ())]
    container = f" (container {explanation.outcome.container})" if explanation.outcome.container else ""
    yield from _section(f"what is injected{container}", _table(parts))


def _verdict_line(verdict: Verdict) -> str:
    match = click.style(f"{verdict.match.value:<8}", fg=_MATCH_COLORS.get(verdict.match))
    entry = f"{verdict.entry.configuration}/{verdict.entry.name}"
    request = f"{verdict.request.operation} {verdict.request.resource.plural}"
    field = f"{verdict.decided_by}: " if verdict.decided_by else ""
    return f"{match}  " + escape_controls(f"{entry}, {request}: {field}{verdict.reason}")


def _comparison_lines(comparison: PodComparison) -> Iterator[str]:
    record, differences = comparison.record, comparison.differences
    if record is None:
        yield "it was not injected: it has no annotation habitat.sh/injected"
        return
    yield f"injected by version {record.version} into container {record.container}, settings {record.digest}"
    if differences is None:
        yield "a new pod would not be injected"
    elif differences:
        paths = ", ".join(differences[:_MAX_DIFFERENCES]) + (", …" if len(differences) > _MAX_DIFFERENCES else "")
        yield f"version {__version__} would inject different settings {comparison.new_digest}: {paths}"
    else:
        yield f"version {__version__} would inject the same"


def _section(title: str, lines: Sequence[str]) -> Iterator[str]:
    if lines:
        yield f"  {click.style(escape_controls(title), bold=True)}"
        yield from (f"    {line}" for line in lines)


def _table(rows: Sequence[Sequence[str]]) -> list[str]:
    return align_columns([list(map(escape_controls, row)) for row in rows])


def as_json(explanations: Iterable[Explanation], notes: Sequence[str]) -> dict[str, Any]:
    """Return the explanations as JSON values. docs/reference/json.md describes the fields."""
    objects = list(map(_explanation_json, explanations))
    return {"version": _JSON_VERSION, "engine": __version__, "objects": objects, "notes": notes}


def _explanation_json(explanation: Explanation) -> dict[str, Any]:
    labels, shell = explanation.namespace_labels, explanation.outcome.shell
    return {
        "object": explanation.subject.label,
        "namespace": explanation.subject.namespace,
        "namespaceLabels": None if labels is None else dict(labels),
        "result": explanation.result.value,
        "reason": explanation.code,
        "message": explanation.message,
        "advice": explanation.advice,
        "problems": explanation.problems,
        "warnings": explanation.warnings,
        "entries": list(map(_verdict_json, explanation.verdicts)),
        "rules": [
            {"name": name, "matched": not mismatch, "because": mismatch or None}
            for name, mismatch in explanation.policy_rules
        ],
        "container": explanation.outcome.container or None,
        "values": [
            {"option": setting.option, "value": setting.value, "source": setting.source}
            for setting in explanation.settings
        ],
        "shell": shell and {"path": shell.path or None, "known": bool(shell.path), "because": shell.reason},
        "injected": {part: list(explanation.injected_parts.get(part, ())) for part in PARTS},
        "live": _comparison_json(explanation.comparison) if explanation.comparison else None,
    }


def _verdict_json(verdict: Verdict) -> dict[str, Any]:
    return {
        "kind": verdict.entry.kind,
        "configuration": verdict.entry.configuration,
        "entry": verdict.entry.name,
        "operation": verdict.request.operation,
        "resource": verdict.request.resource.plural,
        "match": verdict.match.value,
        "decidedBy": verdict.decided_by or None,
        "message": verdict.reason,
    }


def _comparison_json(comparison: PodComparison) -> dict[str, Any]:
    record, differences = comparison.record, comparison.differences
    return {
        "injected": record and {"version": record.version, "container": record.container, "digest": record.digest},
        "digestToday": comparison.new_digest or None,
        "sameToday": None if record is None or differences is None else not differences,
        "differs": list(differences or ()),
    }
