"""The conditions that a policy rule places on a pod's settings, and how a pod violates them."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.rings import DEFAULT_RING
from webhook.common.text import quote_value
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.globs import Glob
from webhook.inject.annotations.options import BY_NAME, FOLLOW
from webhook.inject.annotations.problems import ProblemCollector

_NOT_ALLOWED = "is not allowed"

NOT_IN_POD = object()
"""The value of an option that the container sets through a variable whose value is not in the pod."""

MAYBE_MISSING = object()
"""Like NOT_IN_POD, but the variable may also be unset: such a value is limited by rules, but meets no requirement."""

_UNKNOWN_VALUES = (NOT_IN_POD, MAYBE_MISSING)


class Action(Enum):
    """What happens if a pod violates a rule, or if the rule would change the pod."""

    ENFORCE = "enforce"
    WARN = "warn"
    AUDIT = "audit"


@dataclass(frozen=True, slots=True)
class ValueSet:
    """A set of values, given as glob patterns or as a range of numbers. A bound that is None is open."""

    globs: tuple[Glob, ...] = ()
    minimum: int | None = None
    maximum: int | None = None
    ignore_case: bool = False
    """Whether values are converted to lowercase before they are matched. The patterns must then be lowercase."""

    def contains(self, value: Any) -> bool:
        """Return whether a single value, not a list, is in the set."""
        if self.minimum is None and self.maximum is None:
            text = str(value).lower() if self.ignore_case else str(value)
            return any(glob.matches(text) for glob in self.globs)
        if not isinstance(value, int):
            return False
        return (self.minimum is None or value >= self.minimum) and (self.maximum is None or value <= self.maximum)

    def __str__(self) -> str:
        if self.minimum is None and self.maximum is None:
            return ", ".join(map(str, self.globs))
        if self.minimum is None:
            return f"at most {self.maximum}"
        return f"at least {self.minimum}" if self.maximum is None else f"{self.minimum} to {self.maximum}"


@dataclass(frozen=True, slots=True)
class Violation:
    """One way in which a pod violates a rule."""

    option: str
    """The name of the option, or "" for the pod as a whole."""

    what: str
    allowed: str
    value: str = ""
    """The rejected value. It appears only in a refusal, because logs and warnings must not contain values."""

    is_indirect: bool = False
    """Whether the value follows from another field. A test of a policy does not have to expect the warning."""


@dataclass(frozen=True, slots=True)
class Demand:
    """The conditions of one rule. Option names have no prefix."""

    rule: str
    action: Action
    message: str = ""
    """The rule author's advice for users whose pods violate the rule."""

    refuse: str = ""
    """The reason why the rule refuses every pod, or ""."""

    require: tuple[str, ...] = ()
    allow: Mapping[str, ValueSet] = field(default_factory=dict)
    deny: Mapping[str, ValueSet] = field(default_factory=dict)
    forced: Mapping[str, Any] = field(default_factory=dict)
    """The values that the rule would force if it were enforced. An enforced rule has them in `Rules.forced`."""

    defaults: Mapping[str, Any] = field(default_factory=dict)
    """The defaults that the rule would set if it were enforced. An enforced rule has them in `Rules.defaults`."""

    opt_in: bool | None = None
    """Whether the rule would inject the pod if it were enforced, or None if it has no `inject` key."""

    allow_follow: ValueSet | None = None
    """The channels that a workload may follow, or None if all are allowed."""

    deny_follow: ValueSet | None = None
    """The channels that a workload must not follow, or None."""

    @property
    def source(self) -> str:
        return rule_source(self.rule)

    def violations(self, settings: Mapping[str, Any], ring: str = DEFAULT_RING) -> Iterator[Violation]:
        """Yield the violations of an injected pod.

        `settings` has its parsed values, by option name. `ring` takes effect if they name none.
        """
        effective = {"ring": ring, **settings}
        if self.refuse:
            yield Violation("", self.refuse, "")
        if self.opt_in is False:
            yield Violation("", "the pod would not be injected", "")
        for name in self.require:
            option = BY_NAME[name]
            allowed = option.kind.allowed
            if settings.get(name) in (None, (), option.off_value):
                exception = f", but not to {option.off_value}" if option.off_value else ""
                yield Violation(name, "it is missing", f"set it{exception} ({allowed})")
            elif settings[name] is MAYBE_MISSING:
                what = "it may be empty or missing when the container starts"
                yield Violation(name, what, f"set {option.key} instead ({allowed})")
        for name, values in self.allow.items():
            for value in _effective_values(name, effective):
                if value in _UNKNOWN_VALUES or not values.contains(value):
                    yield _outside_allowed(name, value, values)
        for name, values in self.deny.items():
            for value in _effective_values(name, effective):
                if value in _UNKNOWN_VALUES or values.contains(value):
                    yield _denied(name, value, values)
        for name, value in self.forced.items():
            if settings.get(name) != value:
                yield Violation(name, f"it would be forced to {quote_option_value(value)}", "")
        for name, value in self.defaults.items():
            if name not in settings:
                yield Violation(name, f"it is not set, and would be {quote_option_value(value)}", "")

    def channel_violations(self, channel: str) -> Iterator[Violation]:
        """Yield the violations of a workload that follows a channel."""
        if self.allow_follow is not None and not self.allow_follow.contains(channel):
            yield _outside_allowed(FOLLOW.name, channel, self.allow_follow)
        if self.deny_follow is not None and self.deny_follow.contains(channel):
            yield _denied(FOLLOW.name, channel, self.deny_follow)

    def report(self, violation: Violation, where: str, collector: ProblemCollector) -> None:
        """Report a violation as a problem, a warning or an audit entry, depending on the rule's action."""
        collector.unmet.append((self.source, self.action.value))
        advice = "; ".join(filter(None, (violation.allowed, self.message)))
        if self.action is Action.ENFORCE:
            what = " ".join(filter(None, (f"{self.source}:", violation.value, violation.what)))
            advice = advice or "ask your platform team"
            collector.add_problem(where, _strip_end_punctuation(what), advice, rule=self.source)
            return
        subject = "its value " if violation.value else ""
        text = subject + violation.what
        text = f"{_strip_end_punctuation(text)}; {advice}" if advice else text
        values = {"field": where, "rule": self.source, "violation": text}
        if self.action is Action.AUDIT:
            collector.audit.append(PodWarning.RULE_NOT_MET.meaning.format(**values))
        elif violation.is_indirect:
            collector.advise(PodWarning.RULE_NOT_MET, **values)
        else:
            collector.warn(PodWarning.RULE_NOT_MET, **values)

    def refuses(self, name: str, value: Any) -> bool:
        """Return whether a value of an option violates the rule."""
        return any(violation.option == name for violation in self.violations({name: value}))


def _outside_allowed(name: str, value: Any, allowed: ValueSet) -> Violation:
    return Violation(name, _NOT_ALLOWED, f"allowed: {allowed}", quote_option_value(value))


def _denied(name: str, value: Any, denied: ValueSet) -> Violation:
    return Violation(name, _NOT_ALLOWED, f"use any value except {denied}", quote_option_value(value))


def _strip_end_punctuation(sentence: str) -> str:
    """Remove the punctuation at the end of a sentence from a policy, so that more text can follow it."""
    return sentence.rstrip(" .!;,")


def rule_source(rule: str) -> str:
    """Return the name of a rule as messages show it."""
    return f"policy rule {rule}"


def single_values(option: Option, value: Any) -> tuple[Any, ...]:
    """Return the single values of an option. An empty list counts as the word that turns the option off."""
    if value == ():
        value = option.off_value
    if value is None:
        return ()
    return value if isinstance(value, tuple) else (value,)


def _effective_values(name: str, settings: Mapping[str, Any]) -> tuple[Any, ...]:
    """Return the effective values of an option, including its built-in default."""
    return single_values(BY_NAME[name], settings.get(name, BY_NAME[name].default))


def quote_option_value(value: Any) -> str:
    """Return a parsed value of an option as messages show it."""
    if value in _UNKNOWN_VALUES:
        return "a value that is not in the pod"
    return quote_value(",".join(value) if isinstance(value, tuple) else str(value))
