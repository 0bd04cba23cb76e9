"""Find the ways in which a pod can get around a rule. Each note names the rule that would prevent it.

The webhook does not close these gaps by itself, because a pod that it newly refuses is an outage at its next restart.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from webhook.admission.policy.document import PolicyDocument, Rule
from webhook.admission.policy.image_spellings import missed_spellings
from webhook.admission.policy.lint import MAX_COMPARED_RULES, covers, refuses
from webhook.admission.policy.shapes import FileProblem
from webhook.common.text import join_names
from webhook.inject.annotations.compliance import CONTAINER_OPTIONS
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.membership import INJECTED_LABELS

_SUBSTITUTES = {
    "config": ("config-map", "config-secret"),
    "config-map": ("config-secret",),
    "config-secret": ("config-map",),
    "data-claim": ("data-volume",),
    "data-volume": ("data-claim",),
}
"""The options with which a pod gets the effect of a value that `allow` or `deny` refuses. `force` overrides them."""

_OWN_FIELDS = {
    "lifecycle.preStop": ("pre-stop-sleep", "shutdown-timeout"),
    "readinessProbe, startupProbe, or livenessProbe": ("probes", "ready-port"),
    "volumeMounts": ("config-map", "config-secret", "files-secret", "data-claim", "data-volume"),
}
"""The fields of a container that take the place of options. They stay the user's, so no rule limits them."""


@dataclass(frozen=True, slots=True)
class _Gap:
    """A way around a rule. Another rule about `option` may close it."""

    what: str
    advice: str
    option: str = ""
    is_closed_by: Callable[[Rule], bool] = lambda _: False


def find_gaps(document: PolicyDocument) -> Iterator[FileProblem]:
    """Yield a note for each gap that no rule closes for the same pods, in the order of the rules."""
    rules_about: dict[str, list[Rule]] = {}
    for rule in document.rules:
        for name in _controlled(rule) if rule.enforced else ():
            rules_about.setdefault(name, []).append(rule)
    for rule in document.rules:
        for gap in (*_in_match(rule), *_unset_options(rule), *_substitutes(rule), *_in_container(rule)):
            others = [rule, *rules_about.get(gap.option, [])[:MAX_COMPARED_RULES]]
            if not any(gap.is_closed_by(other) and covers(other.match, rule.match) for other in others):
                yield FileProblem(rule.line, rule.column, f"{rule.source}: {gap.what}; {gap.advice}")


def _limited(rule: Rule) -> list[str]:
    return [name for name in {**rule.allow, **rule.deny} if name in BY_NAME]


def _controlled(rule: Rule) -> list[str]:
    return list(dict.fromkeys((*rule.force, *rule.require, *_limited(rule))))


def _in_match(rule: Rule) -> Iterator[_Gap]:
    selector = rule.match.pod_selector
    for key in dict.fromkeys(requirement.key for requirement in selector.requirements) if selector else ():
        if key in INJECTED_LABELS:
            what = f"podSelector sees the label {key} only if the pod template has it, and not if the webhook adds it"
            yield _Gap(what, "select a label of your own")
    for example, others in missed_spellings(rule.match.images) if rule.match.images else ():
        what = f"images matches the text in the pod, so it treats {' and '.join(others)} differently from {example}"
        yield _Gap(what, "add a pattern for each spelling")


def _unset_options(rule: Rule) -> Iterator[_Gap]:
    for name in _limited(rule):
        for value in BY_NAME[name].unset:
            if value is None or refuses(rule, name, str(value)):
                effect = "a value that is not in the pod" if value is None else value
                what = f"a pod that leaves {name} unset or empty passes, and may get {effect}"
                yield _Gap(what, f"add require: [{name}]", name, _requires(name))
                break


def _substitutes(rule: Rule) -> Iterator[_Gap]:
    for name in _limited(rule):
        for other in _SUBSTITUTES.get(name, ()) if name not in rule.force else ():
            what = f"a pod can use {other} instead of {name}"
            yield _Gap(what, f'limit that too, or add deny: {{{other}: ["*"]}}', other, _limits(other))
    controlled = _controlled(rule)
    if "ring" in rule.force or "ring" in _limited(rule):
        yield _forbid(
            "a pod can join any ring that it can reach and has the key of, with peer", "discovery", "external"
        )
    if "ready-port" in controlled:
        what = "ready-port has no effect in a pod that turns off its startup probe"
        yield _Gap(what, "add force: {probes: 'readiness,startup,liveness'}", "probes", lambda r: "probes" in r.force)


def _in_container(rule: Rule) -> Iterator[_Gap]:
    controlled = _controlled(rule)
    if names := [name for name in controlled if name in CONTAINER_OPTIONS and name != "entrypoint"]:
        yield _forbid(f"the container's own command can get around {join_names(names)}", "entrypoint", "custom")
    for field, options in _OWN_FIELDS.items():
        if names := [name for name in controlled if name in options]:
            what = f"the container's own {field} can take the place of {join_names(names)}"
            yield _Gap(what, "no rule prevents that, but a ValidatingAdmissionPolicy can")


def _requires(name: str) -> Callable[[Rule], bool]:
    return lambda rule: name in rule.require or name in rule.force


def _limits(name: str) -> Callable[[Rule], bool]:
    return lambda rule: name in rule.force or name in _limited(rule)


def _forbid(what: str, name: str, value: str) -> _Gap:
    """Return a gap that a rule closes by refusing one value of an option, or by forcing another."""

    def is_closed_by(rule: Rule) -> bool:
        return rule.force.get(name, value) != value or refuses(rule, name, value)

    return _Gap(what, f"add deny: {{{name}: [{value}]}}", name, is_closed_by)
