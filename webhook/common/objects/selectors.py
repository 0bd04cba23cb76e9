"""Label selectors, as the API server evaluates them (apimachinery pkg/labels, metav1.LabelSelector).

A selector matches if each entry of matchLabels and matchExpressions does. An empty selector matches everything. `NotIn`
also matches if the label does not exist.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")


class SelectorError(ValueError):
    """An invalid selector. The text says where it is wrong and what is allowed."""


@dataclass(frozen=True, slots=True)
class Requirement:
    """One condition on a label. `values` is empty for Exists and DoesNotExist."""

    key: str
    operator: str
    values: tuple[str, ...]

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether these labels meet the condition."""
        match self.operator:
            case "In":
                return self.key in labels and labels[self.key] in self.values
            case "NotIn":
                return labels.get(self.key) not in self.values
            case "Exists":
                return self.key in labels
            case _:
                return self.key not in labels

    def __str__(self) -> str:
        match self.operator:
            case "In" if len(self.values) == 1:
                return f"{self.key}={self.values[0]}"
            case "NotIn" if len(self.values) == 1:
                return f"{self.key}!={self.values[0]}"
            case "In" | "NotIn":
                return f"{self.key} {self.operator.lower()} ({', '.join(self.values)})"
            case "Exists":
                return self.key
            case _:
                return f"!{self.key}"


@dataclass(frozen=True, slots=True)
class Selector:
    """A label selector, which matches if all its requirements do."""

    requirements: tuple[Requirement, ...] = ()

    def unmet(self, labels: Mapping[str, str]) -> Requirement | None:
        """Return the first requirement that these labels do not meet, or None if the selector matches."""
        for requirement in self.requirements:
            if not requirement.matches(labels):
                return requirement
        return None

    def matches(self, labels: Mapping[str, str]) -> bool:
        return self.unmet(labels) is None

    def __str__(self) -> str:
        return ", ".join(map(str, self.requirements)) or "everything"


def parse_selector(raw: Mapping[str, Any] | None) -> Selector:
    """Parse a metav1.LabelSelector; None matches everything. Raises SelectorError if the API server would refuse it."""
    return Selector(tuple(_parse_requirements(raw or {})))


def _parse_requirements(raw: Mapping[str, Any]) -> Iterator[Requirement]:
    unknown = [key for key in raw if key not in ("matchLabels", "matchExpressions")]
    if unknown:
        raise SelectorError(f"{unknown[0]!r} is unknown in a label selector; allowed: matchLabels, matchExpressions")
    labels = raw.get("matchLabels") or {}
    if not isinstance(labels, Mapping) or not all(isinstance(value, str) for value in labels.values()):
        raise SelectorError("matchLabels must map names of labels to strings")
    for key, value in labels.items():
        yield Requirement(key, "In", (value,))
    expressions = raw.get("matchExpressions") or ()
    if not isinstance(expressions, Sequence) or isinstance(expressions, str):
        raise SelectorError("matchExpressions must be a list")
    for number, expression in enumerate(expressions):
        yield _parse_expression(expression, f"matchExpressions[{number}]")


def _parse_expression(raw: Any, where: str) -> Requirement:
    key, operator = (raw.get("key"), raw.get("operator")) if isinstance(raw, Mapping) else (None, None)
    if not isinstance(key, str) or not key:
        raise SelectorError(
            f"{where} has no key; each expression needs a key, an operator and, for In and NotIn, values"
        )
    if operator not in OPERATORS:
        raise SelectorError(f"{where}.operator is {operator!r}; allowed: {', '.join(OPERATORS)}")
    values = raw.get("values") or []
    if not isinstance(values, list) or not all(isinstance(value, str) for value in values):
        raise SelectorError(f"{where}.values must be a list of strings")
    if bool(values) != (operator in ("In", "NotIn")):
        constraint = "needs at least one value" if operator in ("In", "NotIn") else "takes no values"
        raise SelectorError(f"{where}.values: {operator} {constraint}")
    return Requirement(key, operator, tuple(values))
