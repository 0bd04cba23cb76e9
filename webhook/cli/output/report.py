"""Render the report of `inject`, `uninject`, and `convert`: a line for each object, then its problems and warnings."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import Enum

import click

from webhook.common.findings.file_warnings import Skip
from webhook.common.findings.warning import with_code
from webhook.common.manifests.documents import Document
from webhook.common.text import escape_controls, escaped_lines


class Status(Enum):
    """The result for an object. The value is its color on a terminal."""

    CHANGED = "green"
    SKIPPED = "yellow"
    INVALID = "red"


@dataclass(frozen=True, slots=True)
class ReportEntry:
    """The part of the report that describes one object."""

    label: str
    """The object's kind and name, such as "Deployment/redis"."""
    status: Status
    headline: str
    """A summary of the result, such as "injected into container redis: Supervisor args, 3 ports"."""
    warnings: tuple[str, ...] = ()
    problems: tuple[str, ...] = ()
    note: str = ""
    """A remark that is printed once at the end, however many entries have it."""
    details: tuple[tuple[str, str], ...] = ()
    """The prefix and the text of each line that is neither a problem nor a warning."""
    namespace: str = ""
    """The object's namespace, or "" if it is not known to have one."""

    def with_warnings(self, *warnings: str) -> ReportEntry:
        return replace(self, warnings=(*self.warnings, *warnings)) if warnings else self

    def lines(self, *, with_namespace: bool) -> Iterable[str]:
        label = f"{self.namespace}/{self.label}" if with_namespace and self.namespace else self.label
        headline = click.style(escape_controls(self.headline), fg=self.status.value)
        yield f"{click.style(escape_controls(label), bold=True)}: {headline}"
        for prefix, text in self.details:
            yield f"  {prefix}: {_indent_continuation(text)}"
        for problem in self.problems:
            yield f"  {click.style('error:', fg='red')} {_indent_continuation(with_code(problem))}"
        for warning in self.warnings:
            yield f"  {click.style('warning:', fg='yellow')} {_indent_continuation(with_code(warning))}"


def _indent_continuation(text: str) -> str:
    return "\n    ".join(escaped_lines(text))


def not_an_object_entry(document: Document) -> ReportEntry:
    """Return the entry for a document or a List item that has no kind."""
    headline = f"skipped: {Skip.NOT_AN_OBJECT.code}: it has no kind, so it is not a Kubernetes object."
    return ReportEntry(document.location, Status.SKIPPED, headline)


def render_report(entries: Sequence[ReportEntry], verb: str) -> str:
    """Return the report, with totals if there are several objects. `verb` describes the changed ones in the totals."""
    has_several_namespaces = len({entry.namespace for entry in entries} - {""}) > 1
    lines = [line for entry in entries for line in entry.lines(with_namespace=has_several_namespaces)]
    if len(entries) > 1:
        counts = {status: sum(entry.status is status for entry in entries) for status in Status}
        totals = [f"{counts[Status.CHANGED]} {verb}", f"{counts[Status.SKIPPED]} skipped"]
        if counts[Status.INVALID]:
            totals.append(f"{counts[Status.INVALID]} with errors")
        lines.append(f"{len(entries)} objects: {', '.join(totals)}")
    notes = dict.fromkeys(entry.note for entry in entries if entry.note)
    lines += [f"{click.style('note:', fg='yellow')} {note}" for note in notes]
    return "\n".join(lines)
