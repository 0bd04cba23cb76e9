"""Format findings as text and as JSON, so that `check`, `doctor`, `status` and `certs status` all look the same."""

import textwrap
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any

import click

from webhook.common.commands import split_steps
from webhook.common.findings.model import Finding, LogExcerpt, Severity
from webhook.common.findings.warning import with_code
from webhook.common.text import escape_controls, pluralize

_SEVERITY_COLORS = {Severity.ERROR: "red", Severity.NOTE: "yellow", Severity.OK: "green"}
_MAX_EPOCH_SECONDS = 2.0**37
_REMARK_COLORS = {"error": "red", "warning": "yellow", "audit": "cyan"}


def has_errors(findings: Iterable[Finding]) -> bool:
    """Return whether a command that shows these findings exits with status 1."""
    return any(finding.kind.severity is Severity.ERROR for finding in findings)


def finding_lines(finding: Finding, width: int | None = None) -> list[str]:
    """Format a finding in color, with its advice indented below it. Lines are wrapped at `width`, if it is given."""
    kind = finding.kind
    prefix = f"{kind.severity.value:<5} {kind.code}:"
    first, *rest = wrap_text(f"{prefix} {escape_controls(finding.sentence)}", width)
    first = click.style(prefix, fg=_SEVERITY_COLORS[kind.severity]) + first.removeprefix(prefix)
    advice = _advice_lines(escape_controls(finding.advice), width and width - 2) if finding.advice else []
    quotes = [
        *_log_lines("Kubernetes says about", finding.kubernetes),
        *_log_lines("The health check's last output in", finding.health_check),
        *_log_lines("The service's last output in", finding.log),
        *_log_lines("The container's last output in", finding.container_log),
    ]
    return [first, *rest, *(f"  {line}" for line in (*quotes, *advice))]


def _advice_lines(advice: str, width: int | None) -> list[str]:
    """Wrap advice, except for commands at its end. Each of them gets one line, so that it can be copied."""
    text, separator, commands = advice.partition(", run: ")
    if width is None or not separator or ". " in f"{commands} ":
        return wrap_text(advice, width)
    return [*wrap_text(f"{text}, run:", width), *(f"  {command}" for command in split_steps(commands))]


def _log_lines(heading: str, log: LogExcerpt | None) -> list[str]:
    if log is None:
        return []
    return [
        f"{heading} {escape_controls(log.pod)}:",
        *(f"> {escape_controls(line)}" for line in log.lines),
    ]


def wrap_text(text: str, width: int | None, indent: str = "  ") -> list[str]:
    """Wrap text without breaking words, and indent all lines but the first."""
    if width is None:
        return [text]
    return textwrap.wrap(text, width, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def count_summary(findings: Collection[Finding], *, is_partial: bool = False) -> str:
    """Return a colored summary such as "2 errors, 1 note", or "nothing is wrong". A partial one says so."""
    counts = Counter(finding.kind.severity for finding in findings)
    parts = [
        click.style(pluralize(counts[severity], severity.value), fg=_SEVERITY_COLORS[severity])
        for severity in (Severity.ERROR, Severity.NOTE)
        if counts[severity]
    ]
    return ", ".join(parts) or f"nothing is wrong{' in what could be checked' if is_partial else ''}"


def finding_json(finding: Finding) -> dict[str, Any]:
    """Return a finding as JSON values. docs/reference/json.md describes the fields."""
    kind = finding.kind
    return {
        "code": kind.code,
        "severity": kind.severity.value,
        "namespace": finding.namespace or None,
        "object": finding.subject or None,
        "message": finding.message,
        "meaning": kind.meaning,
        "advice": finding.advice,
        "pods": list(finding.pods),
        "log": _log_json(finding.log),
        "healthCheck": _log_json(finding.health_check),
        "containerLog": _log_json(finding.container_log),
        "kubernetes": _log_json(finding.kubernetes),
    }


def _log_json(log: LogExcerpt | None) -> dict[str, Any] | None:
    return {"pod": log.pod, "lines": list(log.lines)} if log else None


def align_columns(rows: Iterable[Sequence[str]]) -> list[str]:
    """Return the rows as lines with aligned columns. Cells may contain colors, but no line breaks."""
    measured = [[(cell, len(click.unstyle(cell))) for cell in row] for row in rows]
    widths = [max(length for _, length in column) for column in zip(*measured, strict=True)]
    return [
        "  ".join(cell + " " * (width - length) for (cell, length), width in zip(row, widths, strict=True)).rstrip()
        for row in measured
    ]


def remark_lines(**texts_by_label: Iterable[str]) -> Iterator[str]:
    """Yield an indented line for each text, with its keyword as a colored label: `error`, `warning` or `audit`."""
    for label, texts in texts_by_label.items():
        for text in texts:
            yield f"  {click.style(f'{label}:', fg=_REMARK_COLORS[label])} {escape_controls(with_code(text))}"


def format_epoch(seconds: float) -> str:
    """Format seconds since the epoch as a timestamp. Anyone may write an absurd number on a ring's Service."""
    return format_timestamp(datetime.fromtimestamp(min(seconds, _MAX_EPOCH_SECONDS), UTC))


def format_timestamp(moment: datetime) -> str:
    """Format a time as Kubernetes does: RFC 3339, in UTC, with whole seconds."""
    return f"{moment.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
