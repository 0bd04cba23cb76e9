"""Find rules that are valid, but have no effect or less than expected."""

from collections.abc import Iterator

from webhook.admission.policy.document import PolicyDocument, Rule, RuleMatch
from webhook.admission.policy.shapes import FileProblem
from webhook.common.objects.selectors import Requirement, Selector
from webhook.inject.annotations.demands import single_values
from webhook.inject.annotations.globs import Globs
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.decide import EXCLUDED_NAMESPACES, INJECTION_LABEL

MAX_COMPARED_RULES = 50
"""The maximum number of earlier rules for one option that a rule is compared with. All of them could take seconds."""

OPT_IN = (
    "inject: true needs policy.optIn of the chart, so that the API server sends pods without annotations to the webhook"
)


def lint(document: PolicyDocument) -> Iterator[FileProblem]:
    """Yield warnings for the author of a policy, in the order of the rules."""
    set_before: dict[tuple[str, str], list[Rule]] = {}
    limits: dict[tuple[RuleMatch, str], list[Rule]] = {}
    for rule in document.rules:
        for name in {**rule.allow, **rule.deny} if rule.enforced else ():
            limits.setdefault((rule.match, name), []).append(rule)
    for rule in document.rules:
        if rule.inject:
            yield FileProblem(rule.line, rule.column, f"{rule.source}: {OPT_IN}", is_reminder=True)
        for text in (
            *_never_matches(rule.match),
            *_without_effect(rule),
            *_shadowed(rule, set_before),
            *_forced_but_not_allowed(rule, limits),
        ):
            yield FileProblem(rule.line, rule.column, f"{rule.source}: {text}")
        if rule.enforced:
            for kind, name in _keys_set_by(rule):
                earlier = set_before.setdefault((kind, name), [])
                if len(earlier) < MAX_COMPARED_RULES:
                    earlier.append(rule)


def _never_matches(match: RuleMatch) -> Iterator[str]:
    if match.namespaces is not None:
        yield from _ineffective_namespaces(match.namespaces)
    for key, selector in (("namespaceSelector", match.namespace_selector), ("podSelector", match.pod_selector)):
        conflict = contradiction(selector) if selector else None
        if conflict:
            yield f"it can never match: {key} requires {conflict}"
    if match.namespace_selector and not match.namespace_selector.matches({INJECTION_LABEL: "enabled"}):
        injection = Selector(
            tuple(
                requirement
                for requirement in match.namespace_selector.requirements
                if requirement.key == INJECTION_LABEL
            )
        )
        if not any(injection.matches(labels) for labels in ({INJECTION_LABEL: "enabled"}, {})):
            yield f"it can never match: pods of a namespace with such a label {INJECTION_LABEL} are never injected"
    if match.images is not None:
        yield from _excluded_patterns("images", match.images)


def _ineffective_namespaces(globs: Globs) -> Iterator[str]:
    literals = [glob.literal for glob in globs.included if glob.literal is not None]
    excluded = [name for name in literals if name in EXCLUDED_NAMESPACES]
    if globs.included and len(excluded) == len(globs.included):
        yield f"it can never match: pods of {', '.join(excluded)} are never injected"
    elif excluded:
        yield f"namespaces: {', '.join(excluded)} has no effect: pods there are never injected"
    yield from _excluded_patterns("namespaces", globs)


def _excluded_patterns(key: str, globs: Globs) -> Iterator[str]:
    """Yield patterns whose matches are all excluded."""
    excluded = [
        glob
        for glob in globs.included
        if any(exclusion == glob or exclusion.matches(str(glob).replace("*", "\0")) for exclusion in globs.excluded)
    ]
    if excluded:
        never = "it can never match: " if len(excluded) == len(globs.included) else ""
        yield f"{never}{key}: {', '.join(map(str, excluded))} is excluded by an entry with !"


def contradiction(selector: Selector) -> str | None:
    """Return the requirements of a selector that contradict each other, or None if the selector can match."""
    by_key: dict[str, list[Requirement]] = {}
    for requirement in selector.requirements:
        by_key.setdefault(requirement.key, []).append(requirement)
    for key, requirements in by_key.items():
        listed = [value for requirement in requirements for value in requirement.values]
        # "\0" stands for all values that are not listed.
        candidates: list[dict[str, str]] = [{}, {key: "\0"}, *({key: value} for value in listed)]
        if not any(all(requirement.matches(labels) for requirement in requirements) for labels in candidates):
            return " and ".join(map(str, requirements))
    return None


def _without_effect(rule: Rule) -> Iterator[str]:
    sets_values = bool(rule.force or rule.defaults)
    demands = bool(rule.require or rule.allow or rule.deny or rule.refuse)
    if not sets_values and not demands and rule.inject is None:
        yield "it has no effect: add defaults, force, require, allow, deny, refuse or inject"
    if rule.inject is False and rule.enforced and (sets_values or demands):
        yield "with inject: never, nothing else in the rule has an effect"
    for name in rule.defaults:
        if name in rule.force:
            yield f"defaults.{name} has no effect: the rule forces it"
    for name in rule.require:
        if name in rule.force:
            yield f"require: {name} has no effect: the rule forces it"
    for key, values in (("force", rule.force), ("defaults", rule.defaults)):
        for name, text in values.items():
            if refuses(rule, name, text):
                yield f"{key}.{name}: {text} is not allowed by the rule itself"


def refuses(rule: Rule, name: str, text: str) -> bool:
    """Return whether `allow` or `deny` of a rule refuses a value, which is written as in an annotation."""
    return any(
        (name in rule.allow and not rule.allow[name].contains(value))
        or (name in rule.deny and rule.deny[name].contains(value))
        for value in single_values(BY_NAME[name], BY_NAME[name].kind.parse(text))
    )


def _forced_but_not_allowed(rule: Rule, limits: dict[tuple[RuleMatch, str], list[Rule]]) -> Iterator[str]:
    """Yield forced values that other rules with the same match do not allow.

    Removes what it compares from `limits`, because only the first rule that forces a value has an effect.
    """
    for name, text in rule.force.items() if rule.enforced else ():
        for other in limits.pop((rule.match, name), ()):
            if other is not rule and refuses(other, name, text):
                yield f"force.{name}: {text} is not allowed by rule {other.name}"


def _keys_set_by(rule: Rule) -> Iterator[tuple[str, str]]:
    yield from (("force", name) for name in rule.force)
    yield from (("defaults", name) for name in rule.defaults)
    if rule.inject is not None:
        yield "inject", ""


def _shadowed(rule: Rule, set_before: dict[tuple[str, str], list[Rule]]) -> Iterator[str]:
    """Yield values that an earlier rule sets for the same pods."""
    if not rule.enforced:
        return
    for kind, name in _keys_set_by(rule):
        winner = next((other for other in set_before.get((kind, name), ()) if covers(other.match, rule.match)), None)
        if winner:
            what = f"{kind}.{name}" if name else kind
            yield f"{what} has no effect: rule {winner.name} sets it first, for all of these pods"


def covers(general: RuleMatch, specific: RuleMatch) -> bool:
    """Return whether `general` certainly matches every pod that `specific` matches."""
    criteria = ((match.namespace_selector, match.pod_selector, match.images) for match in (general, specific))
    if any(criterion not in (None, other) for criterion, other in zip(*criteria, strict=True)):
        return False
    wide, narrow = general.namespaces, specific.namespaces
    if wide is None or wide == narrow:
        return True
    if narrow is None or not narrow.included:
        return False
    return all(glob.literal is not None and wide.matches(glob.literal) for glob in narrow.included)
