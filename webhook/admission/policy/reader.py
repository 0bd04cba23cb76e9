"""Read the text of a policy, and report every problem with its line and column."""

import sys
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from webhook.admission.policy.document import PolicyDocument
from webhook.admission.policy.grammar import DOCUMENT
from webhook.admission.policy.lint import lint
from webhook.admission.policy.shapes import FileProblem, FileProblemCollector, Object, problem_at
from webhook.common.manifests.documents import STANDARD_INPUT
from webhook.common.manifests.encoding import decode
from webhook.common.manifests.nodes import Node, read_stream
from webhook.common.runtime.errors import UnreadableInputError

MAX_BYTES = 1024 * 1024
"""The size limit of a ConfigMap."""

MAX_NODES = 250_000
"""The maximum number of values in one file. This bounds the memory that reading it takes."""

_YAML_ADVICE = "this is not YAML: indent with spaces, and quote a string that begins with ! & * [ or {"


CONFIG_MAP_KEY = "policy.yaml"


class PolicyError(ValueError):
    """Raised for an invalid policy. The message has a line for each problem.

    `left_out` is the number of further problems that are not listed.
    """

    def __init__(self, source: str, issues: Sequence[FileProblem], left_out: int = 0) -> None:
        self.source, self.issues, self.left_out = source, tuple(issues), left_out
        lines = [f"{source}:{problem}" for problem in issues]
        if left_out:
            lines.append(f"{source}: and {left_out} more errors")
        super().__init__("\n".join(lines))


def read_bytes(path: Path) -> bytes:
    """Return the content of a file, unless it is too large for a policy. "-" is standard input.

    Raises OSError, PolicyError.
    """
    with nullcontext(sys.stdin.buffer) if str(path) == "-" else path.open("rb") as file:
        content = file.read(MAX_BYTES + 1)
    if len(content) > MAX_BYTES:
        what = f"the file is larger than {MAX_BYTES} bytes, which is what a ConfigMap can hold; make it smaller"
        raise PolicyError(source_of(path), [FileProblem(1, 1, what)])
    return content


def source_of(path: Path) -> str:
    """Return the name of a file for messages."""
    return STANDARD_INPUT if str(path) == "-" else str(path)


def read_policy(content: bytes, source: str) -> tuple[PolicyDocument, tuple[FileProblem, ...]]:
    """Return a policy, which may be inside its ConfigMap, and the warnings about it. Raises PolicyError."""
    text = _decode(content, source)
    root = _root_node(text, source, DOCUMENT)
    if not _is_config_map(root):
        return _read_document(root, text, source)
    collector = FileProblemCollector(text)
    embedded = _find_embedded_policy(root, collector)
    if embedded is None:
        raise PolicyError(source, collector.problems)
    try:
        document, policy_warnings = _read_document(_root_node(embedded.text, source, DOCUMENT), embedded.text, source)
    except PolicyError as error:
        raise PolicyError(source, [*map(embedded.locate_in_file, error.issues)], error.left_out) from None
    return document, tuple(map(embedded.locate_in_file, policy_warnings))


def policy_text(content: bytes, source: str) -> str:
    """Return the text of a valid policy, without the ConfigMap that may be around it."""
    text = _decode(content, source)
    root = _root_node(text, source, DOCUMENT)
    embedded = _find_embedded_policy(root, FileProblemCollector(text)) if _is_config_map(root) else None
    return str(embedded.node.value) if embedded else text


def read_object(content: bytes, source: str, shape: Object) -> Any:
    """Read a YAML text with one document by its shape. Raises PolicyError."""
    text = _decode(content, source)
    return _read_shape(_root_node(text, source, shape), text, source, shape)[0]


def _read_document(root: Node, text: str, source: str) -> tuple[PolicyDocument, tuple[FileProblem, ...]]:
    document, shape_warnings = _read_shape(root, text, source, DOCUMENT)
    return document, (*shape_warnings, *lint(document))


def _read_shape(root: Node, text: str, source: str, shape: Object) -> tuple[Any, tuple[FileProblem, ...]]:
    """Return the value that a shape reads from a document, and the warnings about it."""
    collector = FileProblemCollector(text)
    value = shape.read(root, collector)
    if collector.problems:
        problems = sorted(collector.problems, key=lambda problem: (problem.line, problem.column))
        raise PolicyError(source, problems, collector.left_out)
    return value, tuple(collector.warnings)


def _decode(content: bytes, source: str) -> str:
    if len(content) > MAX_BYTES:
        raise PolicyError(source, [FileProblem(1, 1, f"the text has {len(content)} bytes; allowed: {MAX_BYTES}")])
    try:
        return decode(content, source)
    except UnreadableInputError as error:
        raise _as_policy_error(error, source) from None


def _root_node(text: str, source: str, shape: Object) -> Node:
    """Return the only document of a text. Empty ones do not count."""
    try:
        parts = read_stream(text, source, max_nodes=MAX_NODES)
    except UnreadableInputError as error:
        raise _as_policy_error(error, source) from None
    documents = [(p.line, p.root) for p in parts if p.root and (p.root.kind != "scalar" or p.root.value is not None)]
    if not documents:
        raise PolicyError(source, [FileProblem(1, 1, f"the file is empty; write a {shape.name}")])
    if len(documents) > 1:
        what = f"the file has {len(documents)} documents; write one {shape.name}"
        raise PolicyError(source, [FileProblem(documents[1][0] + 1, 1, what)])
    return documents[0][1]


def _as_policy_error(error: UnreadableInputError, source: str) -> PolicyError:
    what = f"{error.problem}; {error.advice or _YAML_ADVICE}"
    return PolicyError(source, [FileProblem((error.line or 0) + 1, (error.column or 0) + 1, what)])


@dataclass(frozen=True, slots=True)
class EmbeddedPolicy:
    """The text of a policy that is embedded in another file."""

    text: str
    """The policy. If `indent` is known, empty lines precede it, so that its line numbers are those of the file."""

    node: Node
    """The node of the file that contains the policy."""

    indent: int | None
    """The indentation of the policy, or None if its lines are not lines of the file, as in a quoted string."""

    def locate_in_file(self, problem: FileProblem) -> FileProblem:
        """Translate the position of a problem in the policy to its position in the file."""
        if self.indent is None:
            return problem_at(self.node, f"line {problem.line} of the policy: {problem.text}")
        return replace(problem, column=problem.column + self.indent)


def _is_config_map(root: Node) -> bool:
    """Return whether a document is a ConfigMap."""
    fields = _fields(root)
    return [fields[name].value for name in ("apiVersion", "kind") if name in fields] == ["v1", "ConfigMap"]


def _find_embedded_policy(root: Node, collector: FileProblemCollector) -> EmbeddedPolicy | None:
    """Return the policy in a ConfigMap, or report a problem and return None."""
    data = _fields(root).get("data", root)
    node = _fields(data).get(CONFIG_MAP_KEY)
    if node is None or not isinstance(node.value, str):
        collector.add_problem(
            node or data,
            f"the ConfigMap has no policy in data[{CONFIG_MAP_KEY}]",
            f"write data: {{{CONFIG_MAP_KEY}: the policy}}",
        )
        return None
    lines = collector.text[node.start : node.end].replace("\r\n", "\n").split("\n")[1:]
    indent = min((len(line) - len(line.lstrip(" ")) for line in lines if line.strip()), default=0)
    if "\n".join(line[indent:] for line in lines).rstrip() != node.value.rstrip():
        return EmbeddedPolicy(node.value, node, None)
    return EmbeddedPolicy("\n" * (node.line + 1) + node.value, node, indent)


def _fields(node: Node) -> Mapping[object, Node]:
    return {key.value: value for key, value in node.pairs}
