"""Read the values of options in a policy. They are checked like annotations."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from webhook.admission.policy.shapes import (
    FileProblemCollector,
    Key,
    ListOf,
    Map,
    Number,
    Object,
    ObjectNodes,
    Text,
    advice_for_unknown,
    check_decimal,
    check_plain,
)
from webhook.common.findings.pod_warnings import PolicyWarning
from webhook.common.manifests.nodes import Node
from webhook.common.text import quote_value
from webhook.inject.annotations import kinds
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.demands import ValueSet
from webhook.inject.annotations.globs import EXCLUDE_PREFIX, Glob
from webhook.inject.annotations.options import BY_NAME, FOLLOW, REGISTRY

NAMES = tuple(option.name for option in REGISTRY if "policy" in option.scope)
"""The options that a policy may set or limit."""

_HOST_OPTIONS = frozenset({"builder-url", "event-stream-url", "peer"})
"""Options that contain a host name, which is not case-sensitive."""


def _text_of(option: Option, node: Node, collector: FileProblemCollector) -> str | None:
    """Return a value as an annotation would have it. A name such as 010 stays as it was typed."""
    if not check_plain(node, collector):
        return None
    if node.kind == "scalar":
        if isinstance(node.value, str):
            return node.value
        if type(node.value) is int and not _is_number(option):
            return collector.text[node.start : node.end]
        if type(node.value) is int:
            check_decimal(node, collector, "write it in decimal, without leading zeros")
            return str(node.value)
    if node.kind == "scalar" and node.value is not None:
        collector.add_problem(node, "the value is not a string", 'quote it, as in an annotation: "true"')
    else:
        collector.add_problem(node, "expected a single value", "write a string or a number")
    return None


def _check_value(option: Option, text: str, node: Node, collector: FileProblemCollector) -> bool:
    """Return whether a text is valid for an option, and report a problem otherwise."""
    if error_message := option.kind.describe_problem(text):
        collector.add_problem(node, f"{option.name}: {error_message}", option.kind.allowed)
    return not error_message


def _is_number(option: Option) -> bool:
    return option.kind in (kinds.PORT, kinds.SECONDS)


def _takes_range(option: Option) -> bool:
    """Return whether the values are whole numbers. Those that `_is_number` omits also take patterns, as released."""
    return type(option.kind.parse(option.example)) is int


def _is_list(option: Option) -> bool:
    return isinstance(option.default, tuple)


def _allowed_words(option: Option) -> tuple[str, ...]:
    """Return the fixed words that an option allows, or () if it allows free text."""
    return (*kinds.PROBE_NAMES, "none") if option.kind is kinds.PROBES else tuple(option.kind.schema.get("enum", ()))


@dataclass(frozen=True, slots=True)
class OptionValue:
    """One value of an option, for `defaults` and `force`."""

    option: Option

    @property
    def title(self) -> str:
        return self.option.kind.name

    @property
    def schema(self) -> Mapping[str, Any]:
        string_schema: dict[str, Any] = dict(self.option.kind.schema)
        description = {"description": f"{self.option.doc} Value: {self.option.kind.allowed.removeprefix('allowed: ')}."}
        if _is_number(self.option):
            return {"anyOf": [string_schema, {"type": "integer", "minimum": 1}]} | description
        if _is_list(self.option):
            return {
                "anyOf": [string_schema, {"type": "array", "items": {"type": "string"}, "minItems": 1}]
            } | description
        return string_schema | description

    def read(self, node: Node, collector: FileProblemCollector) -> str | None:
        if node.kind == "sequence" and _is_list(self.option) and check_plain(node, collector):
            texts = [_text_of(self.option, item, collector) for item in node.items]
            text = None if None in texts else ",".join(map(str, texts))
        else:
            text = _text_of(self.option, node, collector)
        return text if text is not None and _check_value(self.option, text, node, collector) else None


@dataclass(frozen=True, slots=True)
class OptionGlob:
    """One entry of a list in `allow` or `deny`: a value or a pattern."""

    option: Option
    title: str = "a value or pattern"

    @property
    def schema(self) -> Mapping[str, Any]:
        return {"type": "integer", "minimum": 1} if _is_number(self.option) else {"type": "string", "minLength": 1}

    def read(self, node: Node, collector: FileProblemCollector) -> Glob | None:
        text = _text_of(self.option, node, collector)
        if text is None:
            return None
        glob, words = Glob.parse(text), _allowed_words(self.option)
        entry = {"option": self.option.name, "value": quote_value(text)}
        warn = partial(collector.warn, node, PolicyWarning.ENTRY_HAS_NO_EFFECT, **entry)
        if text.startswith(EXCLUDE_PREFIX):
            advice = "list what is allowed in allow, and what is forbidden in deny"
            warn(reason=f"{EXCLUDE_PREFIX} does not exclude here", advice=advice)
        elif _is_list(self.option) and len(text.replace(",", " ").split()) > 1:
            warn(reason="it is several values", advice="write an entry for each")
        if glob.literal is not None:
            _check_value(self.option, text, node, collector)
        elif _is_number(self.option):
            what = f"{self.option.name} is a number, and {quote_value(text)} is a pattern"
            collector.add_problem(node, what, "write {min: 1, max: 8}, or numbers")
        elif words and not any(glob.matches(word) for word in words):
            collector.add_problem(
                node,
                f"{self.option.name}: {quote_value(text)} matches none of its values",
                f"allowed: {', '.join(words)}",
            )
        return glob


def _build_range(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> ValueSet:
    minimum, maximum = values.get("min"), values.get("max")
    if minimum is None and maximum is None and not collector.problems:
        collector.add_problem(nodes.node, "a range needs min, max or both", "write {min: 1, max: 8}")
    if minimum is not None and maximum is not None and minimum > maximum:
        collector.add_problem(nodes.node, f"min {minimum} is greater than max {maximum}", "swap them")
    return ValueSet(minimum=minimum, maximum=maximum)


_RANGE = Object("range", {"min": Key(Number(), "The minimum."), "max": Key(Number(), "The maximum.")}, _build_range)


@dataclass(frozen=True, slots=True)
class OptionSet:
    """The values of an option in `allow` or `deny`: a list of values and patterns, or a range of numbers."""

    option: Option
    title: str = "a list of values"

    @property
    def schema(self) -> Mapping[str, Any]:
        listed = ListOf(OptionGlob(self.option)).schema
        return {"anyOf": [listed, _RANGE.schema]} if _takes_range(self.option) else listed

    def read(self, node: Node, collector: FileProblemCollector) -> ValueSet:
        if node.kind == "mapping" and _takes_range(self.option):
            value_range: ValueSet | None = _RANGE.read(node, collector)
            return value_range or ValueSet()
        globs = [glob for glob in ListOf(OptionGlob(self.option)).read(node, collector) or () if glob is not None]
        if self.option.name in _HOST_OPTIONS:
            return ValueSet(tuple(Glob.parse(str(glob).lower()) for glob in globs), ignore_case=True)
        return ValueSet(tuple(globs))


def option_named(name: str) -> Option:
    """Return the option with a name. Raises ValueError(what is wrong, advice)."""
    if name in NAMES:
        return BY_NAME[name]
    if name == FOLLOW.name:
        raise ValueError("follow is an annotation of the workload, so a policy can only limit it", "use allow or deny")
    without_prefix = name.removeprefix("habitat.sh/")
    if without_prefix in (*NAMES, FOLLOW.name):
        raise ValueError(f"{quote_value(name)} must not have the prefix habitat.sh/", f"write {without_prefix}")
    if name == "inject":
        raise ValueError(
            "inject is not an option that a policy can set", "write inject: true or inject: never in the rule itself"
        )
    raise ValueError(f"there is no option {quote_value(name)}", advice_for_unknown(name, (*NAMES, FOLLOW.name)))


def _check_option_name(name: str) -> None:
    try:
        option_named(name)
    except ValueError as error:
        raise ValueError("; ".join(error.args)) from None


OPTION_NAME = Text(
    "an option name",
    "allowed: the name of an annotation without habitat.sh/",
    _check_option_name,
    {"enum": list(NAMES)},
)


def option_map(shape: type[OptionValue | OptionSet]) -> Map:
    """Return the shape of a map from options to values. Only `allow` and `deny`, which have sets, can name `follow`."""
    options = {name: BY_NAME[name] for name in NAMES} | ({FOLLOW.name: FOLLOW} if shape is OptionSet else {})
    properties = {name: shape(option).schema for name, option in options.items()}
    schema = {"type": "object", "additionalProperties": False, "minProperties": 1, "properties": properties}

    return Map("a map of options", lambda name: shape(options.get(name) or option_named(name)), schema)
