"""Turn the input manifests of a command into its result."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import click

from webhook.cli.errors import ErrorExit
from webhook.cli.output.diff import colorize, unified_diff
from webhook.cli.output.formats import EXIT_ERRORS_FOUND
from webhook.cli.output.report import ReportEntry, Status, render_report
from webhook.common.findings.file_warnings import FileWarning
from webhook.common.manifests.documents import Document, Format, ManifestReader
from webhook.common.manifests.json_stream import dump_json
from webhook.common.manifests.output import DocumentText, join_documents, render_document
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.runtime.terminal import echo
from webhook.common.text import escape_controls


@dataclass(slots=True)
class DocumentResult:
    """The result of transforming one document."""

    entries: list[ReportEntry]
    replacements: Sequence[tuple[Document, Any]]
    """The values to write in place of the document, each with the document whose formatting it keeps."""
    patches: Iterable[dict[str, Any]] = ()
    """One JSON Patch for each changed object."""


DocumentTransform = Callable[[Document], DocumentResult]


@dataclass(slots=True)
class _FileResult:
    """The results of one file. They are kept as text, which needs far less memory than the parsed documents."""

    entries: list[ReportEntry] = field(default_factory=list)
    documents: list[DocumentText] = field(default_factory=list)
    before_and_after: list[tuple[str, str]] = field(default_factory=list)
    patches: list[str] = field(default_factory=list)

    @property
    def is_invalid(self) -> bool:
        return any(entry.status is Status.INVALID for entry in self.entries)

    def add(self, result: DocumentResult, output: str | None, manifest_format: Format) -> None:
        """Add the result of one document, in the form that the selected output needs."""
        self.entries += result.entries
        if output == "patch":
            self.patches += (dump_json(patch) + "\n" for patch in result.patches)
        elif output == "diff":
            self.before_and_after += (_texts_to_compare(document, value) for document, value in result.replacements)
        elif output != "report":
            texts = [render_document(document, value, manifest_format) for document, value in result.replacements]
            self.documents += texts
            if any(text.comments_lost for text in texts):
                self.entries[-1] = self.entries[-1].with_warnings(FileWarning.COMMENTS_LOST.text())


def transform_manifests(
    manifests: ManifestReader,
    transform: DocumentTransform,
    output: str | None,
    verb: str,
    *,
    keep_going: bool,
    judge: Callable[[ReportEntry], ReportEntry] = lambda entry: entry,
) -> None:
    """Transform all documents, then write the result to standard output and the report to standard error.

    The command exits with 1 if an object is invalid, and with 2 if input cannot be read. In both cases nothing is
    written, because `kubectl apply --prune` would delete the objects that a partial result lacks. With `keep_going`,
    the readable documents of all files without invalid objects are written anyway.

    `verb` describes the changed objects in the report's totals, for example "injected". `judge` decides what the
    warnings of an object lead to.
    """
    files: dict[str, _FileResult] = {}
    manifest_format: Format = "json" if output == "json" else "yaml" if output == "yaml" else manifests.format
    all_empty = True
    for document in manifests:
        all_empty = all_empty and document.empty
        result = DocumentResult([], [(document, document.value)]) if document.empty else transform(document)
        files.setdefault(document.source, _FileResult()).add(result, output, manifest_format)
    if all_empty and not manifests.errors:
        raise manifests.empty_input_error()
    manifests.warn()
    for file in files.values():
        file.entries = list(map(judge, file.entries))

    invalid = {source: file for source, file in files.items() if file.is_invalid}
    to_write = {source: file for source, file in files.items() if not file.is_invalid}
    if (invalid or manifests.errors) and not keep_going:
        to_write = {}
    _write_files(to_write, output)
    if entries := [entry for file in files.values() for entry in file.entries]:
        echo(render_report(entries, verb), err=output != "report")
    _exit_on_errors(manifests.errors, invalid, output, wrote_some=any(file.entries for file in to_write.values()))


def _write_files(files: Mapping[str, _FileResult], output: str | None) -> None:
    if output == "diff":
        lines = [line for source, file in files.items() for line in unified_diff(source, file.before_and_after)]
        if lines:
            echo("\n".join(map(colorize, lines)), err=False)
        return
    patches = (patch for file in files.values() for patch in file.patches)
    documents = join_documents(document for file in files.values() for document in file.documents)
    stdout = sys.stdout.buffer  # click.echo would flush after each of these many small texts.
    stdout.writelines(text.encode() for text in (*patches, *documents))
    stdout.flush()


def _texts_to_compare(document: Document, value: Any) -> tuple[str, str]:
    """Return the text of a document before and after the change.

    JSON input is often a single line, so both sides are formatted in the same way to make the changes visible.
    """
    if document.part is None:
        return dump_json(document.value) + "\n", dump_json(value) + "\n"
    return document.text, render_document(document, value, "yaml").text


def _exit_on_errors(
    read_errors: Sequence[UnreadableInputError],
    invalid: Mapping[str, _FileResult],
    output: str | None,
    *,
    wrote_some: bool,
) -> None:
    """If there were errors, tell the user what was not written, and exit with the matching status."""
    if not read_errors and not invalid:
        return
    for error in read_errors:
        ErrorExit(error).show()
    if output != "report":
        count = len(read_errors) + sum(len(entry.problems) for file in invalid.values() for entry in file.entries)
        advice = f"Fix the {'error' if count == 1 else 'errors'} above first."
        if not wrote_some:
            click.echo(f"Nothing was written. {advice}", err=True)
        elif invalid:
            click.echo(escape_controls(f"Nothing from {', '.join(invalid)} was written. {advice}"), err=True)
        else:
            click.echo("Everything else was written.", err=True)
    click.get_current_context().exit(ErrorExit.exit_code if read_errors else EXIT_ERRORS_FOUND)
