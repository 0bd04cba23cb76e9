"""Build what the playground shows for a manifest."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import orjson

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.common.manifests.edit import edit_text, serialize_document
from webhook.common.manifests.json_stream import is_json_object
from webhook.common.manifests.nodes import Node, YamlDocument, read_stream, value_of
from webhook.common.names.keys import DEFAULT_PREFIX, PREFIX
from webhook.common.runtime.errors import UnreadableInputError
from webhook.diagnosis.web.playground.added import AddedLines
from webhook.diagnosis.web.playground.causes import ANNOTATED, Causes, InjectionCause
from webhook.diagnosis.web.playground.places import locate, locate_problem, locate_warning
from webhook.diagnosis.web.playground.review import (
    ReviewResult,
    SendReview,
    check_field_types,
    created_line,
    review_workload,
)
from webhook.diagnosis.web.playground.server import ReviewEnvironment, ReviewFailedError
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.engine import inject
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject, iter_objects, value_at, with_values

MANIFEST, POLICY = "workload", "policy"
_NEXT_JSON = re.compile(r"(?<=\})(\s*\n)(?=\{)")
"""Matches between two JSON documents, which need no `---`. A separator on the same line keeps the line numbers."""


@dataclass(frozen=True, slots=True)
class PreviewRequest:
    """The input on the page. The namespace is used for workloads whose Namespace is not in the manifest."""

    manifest: str
    policy: str = ""
    enabled: bool = True
    defaults: Mapping[str, str] = field(default_factory=dict)
    default_namespace: str = "default"
    """The namespace of objects that name none."""

    def namespace(self, name: str) -> Namespace:
        """Return a namespace with the settings on the page."""
        metadata = {
            "name": name,
            "labels": {INJECTION_LABEL: "enabled"} if self.enabled else {},
            "annotations": {DEFAULT_PREFIX + option: value for option, value in self.defaults.items()},
        }
        return Namespace.from_object({"metadata": metadata})


@dataclass(frozen=True, slots=True)
class Mark:
    """A message about a line of the manifest or the policy. Line and column are counted from 1."""

    source: str
    line: int
    column: int
    level: str
    text: str
    from_parser: bool = False
    """Whether the message is about the text itself, so that kubectl does not print it."""


@dataclass(frozen=True, slots=True)
class Piece:
    """Injected lines in the result, counted from 1. No line is in two pieces.

    `said` is the line of the annotation that caused them, or 0.
    """

    first: int
    last: int
    cause: InjectionCause
    said: int


@dataclass(slots=True)
class Preview:
    """The result on the page. The field names are those of its JSON."""

    text: str | None = None
    """The manifest with injected pods, or None if it is not valid YAML."""
    marks: list[Mark] = field(default_factory=list)
    said: list[str] = field(default_factory=list)
    """The lines that kubectl prints."""
    pods: list[str] = field(default_factory=list)
    """A summary for each workload."""
    pieces: list[Piece] = field(default_factory=list)
    rules: list[str] = field(default_factory=list)
    """The names of the policy's rules that match a workload."""
    reviews: int = 0
    seconds: float = 0.0
    """The duration of all reviews."""
    described: bool = False
    """Whether the manifest contains the Namespace of every workload."""


def preview(request: PreviewRequest, send: SendReview) -> Preview:
    """Review every workload in a manifest, and the pods that it creates."""
    result = Preview()
    policy = _read_policy(request.policy, result)
    duplicates: list[UnreadableInputError] = []
    try:
        parts = read_stream(_NEXT_JSON.sub(r"\1--- ", request.manifest), MANIFEST)
        values = [value_of(part.root, MANIFEST, duplicates) if part.root else None for part in parts]
    except UnreadableInputError as error:
        result.marks.append(_parser_mark(error, "error"))
        return result
    result.marks += dict.fromkeys(_parser_mark(duplicate, "warning") for duplicate in duplicates)
    objects = [item for value in values for item in iter_objects(value)]
    namespaces = {item.name: Namespace.from_object(item.value) for item in objects if _is_namespace(item)}
    names = {item.namespace or request.default_namespace for item in objects if item.template_path is not None}
    environments = {name: ReviewEnvironment(namespaces.get(name) or request.namespace(name), policy) for name in names}
    result.described = bool(names) and names <= namespaces.keys()
    result.text = ""
    reviewer = _Reviewer(result, send, environments, request.default_namespace)
    for part, value in zip(parts, values, strict=True):
        result.text += (
            part.text if part.root is None or value is None else reviewer.review_document(part, part.root, value)
        )
    return result


def _parser_mark(error: UnreadableInputError, level: str) -> Mark:
    text = f"{error.problem}; {error.advice}" if error.advice else error.problem
    return Mark(MANIFEST, (error.line or 0) + 1, (error.column or 0) + 1, level, text, from_parser=True)


def _is_namespace(item: KubeObject) -> bool:
    named = isinstance(value_at(item.value, ("metadata", "name")), str)
    return named and (item.kind, item.group) == ("Namespace", "") and not check_field_types(item)


def _read_policy(text: str, result: Preview) -> Policy | None:
    """Parse the policy. Return None if there is none, or if it is invalid."""
    if not text.strip():
        return None
    try:
        policy = _parse_policy(text)
    except PolicyError as error:
        result.marks += [Mark(POLICY, problem.line, problem.column, "error", problem.text) for problem in error.issues]
        return None
    result.marks += [Mark(POLICY, problem.line, problem.column, "warning", problem.text) for problem in policy.warnings]
    return policy


@lru_cache(maxsize=2)
def _parse_policy(text: str) -> Policy:
    return Policy.from_bytes(text.encode(), POLICY)


class _Reviewer:
    """Reviews the workloads of a document, and adds the results to the preview."""

    def __init__(
        self, result: Preview, send: SendReview, environments: Mapping[str, ReviewEnvironment], default_namespace: str
    ) -> None:
        self._default_namespace = default_namespace
        self._result, self._send, self._environments = result, send, environments

    def review_document(self, part: YamlDocument, root: Node, value: Any) -> str:
        """Return the text of a document with its injected pods."""
        templates = []
        for item in iter_objects(value):
            if not item.kind:
                self._mark(root, "error", "this is not a Kubernetes object: it has no kind")
            elif refused := check_field_types(item):
                self._add_result(refused, item, locate(root, item.path)[1])
            elif item.template_path is None:
                self._result.said.append(created_line(item))
            elif (template := self._review_workload(item, locate(root, item.path)[1])) is not None:
                templates.append((item, template))
        new = with_values(
            value, (((*item.path, *(item.template_path or ())), template) for item, template in templates)
        )
        is_json = is_json_object(part.text[root.start - part.offset :])
        text = (None if templates and is_json else edit_text(part, value, new)) or serialize_document(part, new)
        if templates:
            self._explain(root, text, [item for item, _ in templates])
        return text

    def _review_workload(self, item: KubeObject, node: Node) -> dict[str, Any] | None:
        """Return the injected template, or None if there is no injection."""
        result, environment = self._result, self._environments[item.namespace or self._default_namespace]
        result.rules = list(dict.fromkeys((*result.rules, *environment.matching_rules(item.pod))))
        try:
            reviewed = review_workload(item, environment, self._send)
        except ReviewFailedError as error:
            result.said.append(f"Error from server: {error}")
            self._mark(node, "error", str(error))
            return None
        self._add_result(reviewed, item, node)
        return reviewed.template if item.takes_injection else None

    def _add_result(self, reviewed: ReviewResult, item: KubeObject, node: Node) -> None:
        result = self._result
        for where, text in reviewed.problems:
            place, message = locate_problem(node, where, text)
            self._mark(place, "error", message)
        for text in reviewed.warnings:
            self._mark(locate_warning(node, item.template_path or (), text), "warning", text)
        result.said += reviewed.kubectl_lines
        result.pods.append(reviewed.summary)
        result.reviews += len(reviewed.review_seconds)
        result.seconds += sum(reviewed.review_seconds)

    def _explain(self, root: Node, text: str, injected: list[KubeObject]) -> None:
        """Add the cause of each new line in a document."""
        lines_above = (self._result.text or "").count("\n")
        new = next(part.root for part in read_stream(text, MANIFEST) if part.root is not None)
        lines = AddedLines(text)
        for item in injected:
            path = (*item.path, *(item.template_path or ()))
            context = self._environments[item.namespace or self._default_namespace].context_for(
                item.pod, item.claim_templates
            )
            received = orjson.loads(json.dumps(item.template))  # integers over 64 bits become floats, as in the API
            if (spec := inject(received, context).spec) is None:
                continue
            causes = Causes(spec)
            annotations = locate(root, (*path, "metadata", "annotations"))[1]
            places = {key.value: key.line + 1 for key, _ in annotations.pairs}
            for added in lines.added(item.template, locate(new, path)[1]):
                cause = causes.explain(added)
                annotation_line = places.get(PREFIX + cause.option, 0) if cause.source == ANNOTATED else 0
                piece = Piece(lines_above + added.first + 1, lines_above + added.last + 1, cause, annotation_line)
                if not self._result.pieces or piece.first > self._result.pieces[-1].last:
                    self._result.pieces.append(piece)

    def _mark(self, node: Node, level: str, text: str) -> None:
        self._result.marks.append(Mark(MANIFEST, node.line + 1, node.column + 1, level, text))
