"""Test cases of a policy: a workload, its namespace, and the expected result."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.admission.policy.document import API_VERSION
from webhook.admission.policy.evaluation import PolicyEvaluation
from webhook.admission.policy.grammar import label_value_shape
from webhook.admission.policy.shapes import (
    FileProblemCollector,
    Key,
    ListOf,
    Map,
    Object,
    ObjectNodes,
    OneOf,
    Text,
    check_plain,
    pattern_text,
)
from webhook.admission.policy.values import option_named
from webhook.common.manifests.nodes import Node, value_of
from webhook.common.runtime.errors import UnreadableInputError
from webhook.inject.annotations.globs import Glob
from webhook.inject.reasons import Reason

KIND = "PolicyTest"


@dataclass(frozen=True, slots=True)
class Expected:
    """The expected result of a case. A field that is None is not checked.

    `values` is keyed by option name. `problems`, `warnings` and `audit` are glob patterns. Each pattern must match a
    message, and each message must match a pattern, unless it is only advice.
    """

    decision: str | None = None
    reason: str | None = None
    rules: tuple[str, ...] | None = None
    values: Mapping[str, str] = field(default_factory=dict)
    problems: tuple[str, ...] | None = None
    warnings: tuple[str, ...] | None = None
    audit: tuple[str, ...] | None = None

    def differences(self, evaluation: PolicyEvaluation) -> Iterator[tuple[str, str, str]]:
        """Yield the name, the expected value and the actual value of everything that differs."""
        for what, expected, actual in (
            ("decision", self.decision, evaluation.decision),
            ("reason", self.reason, evaluation.outcome.reason.code),
        ):
            if expected is not None and expected != actual:
                yield what, expected, actual
        if self.rules is not None and self.rules != evaluation.rules:
            yield "rules", ", ".join(self.rules) or "none", ", ".join(evaluation.rules) or "none"
        for name, value in self.values.items():
            actual, source = evaluation.values.get(name, ("nothing", "not set"))
            if actual != value:
                yield f"values.{name}", value, f"{actual} ({source})"
        yield from _pattern_differences("problems", self.problems, evaluation.problems)
        yield from _pattern_differences(
            "warnings", self.warnings, evaluation.outcome.warnings, evaluation.outcome.advice
        )
        yield from _pattern_differences("audit", self.audit, evaluation.outcome.audit)


def _pattern_differences(
    what: str, patterns: tuple[str, ...] | None, texts: tuple[str, ...], optional: tuple[str, ...] = ()
) -> Iterator[tuple[str, str, str]]:
    if patterns is None:
        return
    globs = [Glob.parse(pattern) for pattern in patterns]
    for glob in globs:
        if not any(map(glob.matches, texts)):
            yield what, str(glob), "\n".join(texts) or "none"
    for actual in texts:
        if actual not in optional and not any(glob.matches(actual) for glob in globs):
            yield what, "no such message", actual


@dataclass(frozen=True, slots=True)
class Case:
    """One test case. It has either an inline `workload`, or the path of a `file` that contains one.

    `namespace_labels` is None if the labels are unknown.
    """

    name: str
    workload: Any
    file: str
    namespace: str
    namespace_labels: Mapping[str, str] | None
    expected: Expected
    line: int


@dataclass(frozen=True, slots=True)
class Suite:
    """A file of test cases. The path `policy` is relative to this file."""

    policy: str
    cases: tuple[Case, ...]


@dataclass(frozen=True, slots=True)
class _KubernetesObject:
    title: str = "a Kubernetes object"
    schema: Mapping[str, Any] = field(default_factory=lambda: {"type": "object"})

    def read(self, node: Node, collector: FileProblemCollector) -> Any:
        if not check_plain(node, collector):
            return None
        try:
            return value_of(node, "")
        except UnreadableInputError as error:
            collector.add_problem(node, error.problem, error.advice)
            return None


_TEXT = pattern_text("a string", r"[^\x00]+", "allowed: any text; quote it if YAML would read it as something else")
_LABELS = Map(
    "a map of labels",
    label_value_shape,
    {"type": "object", "additionalProperties": {"type": "string"}},
    may_be_empty=True,
)
_PATTERNS = ListOf(_TEXT, may_be_empty=True)


def _expected_value_shape(name: str) -> Text:
    option_named(name)
    return _TEXT


def _build_expected(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> Expected:
    if not nodes.values:
        collector.add_problem(nodes.node, "nothing is expected", f"write one of {', '.join(_EXPECT.keys)}")
    return Expected(**values)


_EXPECT = Object(
    "map of expectations",
    {
        "decision": Key(OneOf(("inject", "skip", "deny")), "The webhook's decision for the pod."),
        "reason": Key(OneOf(tuple(reason.code for reason in Reason)), "The reason code."),
        "rules": Key(_PATTERNS, "The names of all rules that apply, in the order of the policy."),
        "values": Key(
            Map(
                "a map of options",
                _expected_value_shape,
                {"type": "object", "additionalProperties": {"type": "string"}},
            ),
            "Values that the pod gets, as strings. Other options are not checked.",
        ),
        "problems": Key(_PATTERNS, "Patterns for the problems in the refusal. Each problem must match one."),
        "warnings": Key(
            _PATTERNS,
            "Patterns for the warnings. Each warning must match one, except for advice that an upgrade can add, such "
            "as on the time for a handover.",
        ),
        "audit": Key(_PATTERNS, "Patterns for the entries in the audit log. Each entry must match one."),
    },
    _build_expected,
)


def _build_case(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> Case:
    if ("workload" in nodes.values) == ("file" in nodes.values):
        advice = "write workload: with the object, or file: with its path"
        collector.add_problem(nodes.node, "a case needs either workload or file", advice)
    return Case(
        values.get("name") or "",
        values.get("workload"),
        values.get("file") or "",
        values.get("namespace") or "default",
        values.get("namespaceLabels"),
        values.get("expect") or Expected(),
        nodes.node.line + 1,
    )


_CASE = Object(
    "case",
    {
        "name": Key(_TEXT, "A description of the case.", "a pod without a license is refused", required=True),
        "workload": Key(_KubernetesObject(), "The object: a Pod, or anything with a pod template."),
        "file": Key(_TEXT, "Instead of workload: the path of a manifest with one workload, relative to this file."),
        "namespace": Key(_TEXT, "The name of the namespace. If omitted, it is default."),
        "namespaceLabels": Key(_LABELS, "All labels of the namespace. If omitted, they are unknown."),
        "expect": Key(_EXPECT, "The expected result. Only the fields that you set are checked.", required=True),
    },
    _build_case,
)

SUITE = Object(
    "policy test",
    {
        "apiVersion": Key(OneOf((API_VERSION,)), "The version of this format.", API_VERSION, required=True),
        "kind": Key(OneOf((KIND,)), "The kind of this file.", KIND, required=True),
        "policy": Key(_TEXT, "The path of the policy, relative to this file.", "policy.yaml", required=True),
        "cases": Key(ListOf(_CASE), "The cases.", required=True),
    },
    lambda values, _nodes, _collector: Suite(
        values.get("policy") or "", tuple(filter(None, values.get("cases") or ()))
    ),
)
