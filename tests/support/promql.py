"""Find the metrics that a PromQL expression reads, and the labels by which it selects and groups them."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import promql_parser


@dataclass(frozen=True, slots=True)
class Matcher:
    """A label matcher. `op` is "Equal", "NotEqual", "Re", or "NotRe"."""

    label: str
    op: str
    value: str


@dataclass(frozen=True, slots=True)
class Selector:
    """One use of a metric. `grouped` has the labels that the enclosing operators need."""

    name: str
    matchers: tuple[Matcher, ...]
    grouped: frozenset[str]

    @property
    def labels(self) -> frozenset[str]:
        return self.grouped | {m.label for m in self.matchers}


def selectors(expression: str) -> list[Selector]:
    """Return the selectors in source order. Raises ValueError if the expression is invalid."""
    return list(_selectors(promql_parser.parse(expression), frozenset()))


def _selectors(node: Any, enclosing: frozenset[str]) -> Iterator[Selector]:
    own = _grouping(node)
    if isinstance(node, promql_parser.VectorSelector):
        matchers = tuple(Matcher(m.name, str(m.op).rpartition(".")[2], m.value) for m in node.matchers.matchers)
        yield Selector(node.name, matchers, enclosing)
    elif isinstance(node, promql_parser.BinaryExpr):
        yield from _selectors(node.lhs, enclosing | own)
        # The result of these operators has only the labels of their left side.
        yield from _selectors(node.rhs, own if str(node.op) in ("and", "unless") else enclosing | own)
    else:
        only_child = getattr(node, "expr", None) or getattr(node, "vector_selector", None)
        for child in getattr(node, "args", [only_child] if only_child else []):
            yield from _selectors(child, enclosing | own)


def _grouping(node: Any) -> frozenset[str]:
    """Return the labels that an aggregation groups by, or that a binary operator matches on."""
    modifier = getattr(node, "modifier", None)
    if isinstance(node, promql_parser.AggregateExpr) and modifier is not None:
        return frozenset(modifier.labels)
    if isinstance(node, promql_parser.BinaryExpr) and modifier is not None and modifier.matching is not None:
        return frozenset(modifier.matching.labels)
    return frozenset()
