"""Read manifests from files, directories and standard input, one document at a time."""

import json
import os
import re
import sys
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any, Literal

import click

from webhook.common.manifests.encoding import decode
from webhook.common.manifests.json_stream import dump_json, is_json_object, read_json
from webhook.common.manifests.nodes import AliasBudget, YamlDocument, read_stream, value_of
from webhook.common.manifests.syntax_hints import json_hint
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.runtime.terminal import echo

SUFFIXES = frozenset({".yaml", ".yml", ".json"})
STANDARD_INPUT = "standard input"
_MAX_WARNINGS = 10

_SEPARATOR = re.compile(r"^---(?=\s|$)", re.MULTILINE)
_DIRECTIVE = re.compile(r"^%", re.MULTILINE)
_COMMENTS = re.compile(r"(?:\s|#[^\n]*)*+")

Format = Literal["yaml", "json"]


@dataclass(frozen=True, slots=True)
class Document:
    """One document of the input, with its value and its original text."""

    source: str
    number: int
    """The position of the document in its file, counted from 1."""

    value: Any
    text: str
    part: YamlDocument | None
    """The parsed YAML, or None if the document is JSON."""

    @property
    def location(self) -> str:
        """The location of the document for messages."""
        return f"{self.source}, document {self.number}"

    @property
    def empty(self) -> bool:
        return self.value is None

    def with_value(self, value: Any) -> Document:
        """Return a new document with the same location and another value."""
        return Document(self.source, self.number, value, dump_json(value), None)


@dataclass(frozen=True, slots=True)
class _File:
    """The text of an input file. `documents` is None for YAML, because only JSON is parsed in advance."""

    source: str
    text: str
    documents: Sequence[Document] | None


class ManifestReader:
    """Iterates over the documents of files, directories and standard input ("-"), in order.

    YAML is parsed on every iteration, so that only one document is in memory at a time. A document or file that cannot
    be read is skipped and added to `errors`. Each duplicate key adds an entry to `warnings`.
    """

    def __init__(self, names: Sequence[str], *, recursive: bool) -> None:
        self.names = names
        self.errors: list[UnreadableInputError] = []
        self.warnings: list[UnreadableInputError] = []
        self._named = frozenset(map(_display_name, names))
        self._files: list[_File] = []
        if self.names.count("-") > 1:
            raise UnreadableInputError(
                STANDARD_INPUT, "named twice, but it can be read only once", advice="write - once"
            )
        for source in (source for name in self.names for source in _expand_directory(name, recursive=recursive)):
            try:
                text = decode(_read_bytes(source), _display_name(source))
                self._files.append(
                    _File(_display_name(source), text, _parse_json(text, _display_name(source), self.warnings))
                )
            except UnreadableInputError as error:
                self.errors.append(error)

    def __iter__(self) -> Iterator[Document]:
        return self._documents("", self.warnings, self.errors)

    def with_word(self, word: str) -> Iterator[Document]:
        """Yield the documents whose text contains a word, such as a kind."""
        return self._documents(word, [], [])

    @property
    def format(self) -> Format:
        """JSON if the whole input is JSON, else YAML."""
        return "json" if all(file.documents is not None for file in self._files) else "yaml"

    def is_named(self, document: Document) -> bool:
        """Return whether the user named the document's file, and not its directory."""
        return document.source in self._named

    def empty_input_error(self) -> UnreadableInputError:
        """Return the error for input without any object."""
        return UnreadableInputError(
            ", ".join(map(_display_name, self.names)), "there is no Kubernetes object", advice="check the file name"
        )

    def warn(self) -> None:
        """Print the warnings about duplicate keys."""
        warnings: Collection[str] = dict.fromkeys(map(str, self.warnings))
        for warning in islice(warnings, _MAX_WARNINGS):
            echo(f"{click.style('warning:', fg='yellow')} {warning}", err=True)
        if len(warnings) > _MAX_WARNINGS:
            echo(
                f"{click.style('warning:', fg='yellow')} {len(warnings) - _MAX_WARNINGS} more duplicate keys", err=True
            )

    def _documents(
        self, word: str, warnings: list[UnreadableInputError], errors: list[UnreadableInputError]
    ) -> Iterator[Document]:
        budget = AliasBudget(sum(len(file.text) for file in self._files))
        for file in self._files:
            if file.documents is None:
                yield from _parse_yaml(file.text, file.source, warnings, errors, budget, word)
            else:
                yield from file.documents


def read_documents(
    names: Sequence[str], *, recursive: bool = False, errors: list[UnreadableInputError] | None = None
) -> list[Document]:
    """Read all documents, and print a warning for each duplicate key.

    If `errors` is given, unreadable documents are added to it. Otherwise, or if nothing else can be read, the first
    UnreadableInputError is raised. Input without any object also raises one.
    """
    manifests = ManifestReader(names, recursive=recursive)
    documents = list(manifests)
    is_empty = all(document.empty for document in documents)
    if manifests.errors and (errors is None or is_empty):
        raise manifests.errors[0]
    manifests.warn()
    if is_empty:
        raise manifests.empty_input_error()
    if errors is not None:
        errors += manifests.errors
    return documents


def _display_name(name: str) -> str:
    return STANDARD_INPUT if name == "-" else name


def _expand_directory(name: str, *, recursive: bool) -> list[str]:
    if name.startswith(("http://", "https://")):
        raise UnreadableInputError(name, "URLs are not supported", advice=f"download it first: curl -fsSLO {name}")
    if name == "-" or not Path(name).is_dir():
        return [name]
    paths = []
    for parent, directories, files in os.walk(name):
        paths += [Path(parent, file) for file in files if Path(file).suffix in SUFFIXES]
        if not recursive:
            directories.clear()
    if not paths:
        advice = "" if recursive else "use -R to include subdirectories"
        raise UnreadableInputError(name, f"the directory has no {', '.join(sorted(SUFFIXES))} file", advice=advice)
    return list(map(str, sorted(paths, key=lambda path: path.parts)))  # Windows would ignore the case.


def _read_bytes(source: str) -> bytes:
    try:
        return sys.stdin.buffer.read() if source == "-" else Path(source).read_bytes()
    except OSError as error:
        raise UnreadableInputError(source, error.strerror or str(error)) from error


def parse(text: str, source: str, warnings: list[UnreadableInputError]) -> list[Document]:
    """Parse the documents of a text. Duplicate keys are added to `warnings`. Raises UnreadableInputError."""
    errors: list[UnreadableInputError] = []
    documents = _parse_json(text, source, warnings)
    if documents is None:
        documents = list(_parse_yaml(text, source, warnings, errors, AliasBudget(len(text))))
    if errors:
        raise errors[0]
    return documents


def _parse_json(text: str, source: str, warnings: list[UnreadableInputError]) -> list[Document] | None:
    """Read the documents of a JSON text. Return None if it is YAML."""
    if not text.lstrip().startswith("{"):
        return None
    try:
        values = read_json(text, source, warnings)
    except json.JSONDecodeError as error:
        if source.endswith(".json") or (is_json_object(text) and not _is_yaml(text, source)):
            line, column = error.lineno - 1, error.colno - 1
            hint = json_hint(text, error.pos)
            raise UnreadableInputError(
                source, f"not JSON: {error.msg}", line=line, column=column, advice=hint
            ) from error
        return None
    return [
        Document(source, number, value, document_text, None)
        for number, (value, document_text) in enumerate(values, start=1)
    ]


def _is_yaml(text: str, source: str) -> bool:
    """Return whether a text that begins with a brace is YAML in flow style."""
    try:
        read_stream(text, source)
    except UnreadableInputError:
        return False
    return True


def _parse_yaml(
    text: str,
    source: str,
    warnings: list[UnreadableInputError],
    errors: list[UnreadableInputError],
    budget: AliasBudget,
    word: str = "",
) -> Iterator[Document]:
    """Yield the documents of a YAML text. Documents whose text does not contain `word` are skipped."""
    number = 1
    for line, piece in _split_stream(text):
        if word not in piece:
            continue
        try:
            parts = read_stream(piece, source, first_line=line, budget=budget)
            values = [value_of(part.root, source, warnings) if part.root else None for part in parts]
        except UnreadableInputError as error:
            errors.append(error)
            number += 1
            continue
        for part, value in zip(parts, values, strict=True):
            yield Document(source, number, value, part.text, part)
            number += 1


def _split_stream(text: str) -> Iterator[tuple[int, str]]:
    """Split a stream at its separators, like kubectl. Yield each piece with its first line, counted from 0.

    A piece has one document, unless more follow a `...` line. A text with directives is not split, because they come
    before the separator.
    """
    starts = [] if _DIRECTIVE.search(text) else [match.start() for match in _SEPARATOR.finditer(text)]
    if starts and _COMMENTS.fullmatch(text, 0, starts[0]):
        starts[0] = 0
    line = 0
    for start, end in zip([0, *starts], [*starts, len(text)], strict=True):
        if start < end:
            piece = text[start:end]
            yield line, piece
            line += piece.count("\n")
