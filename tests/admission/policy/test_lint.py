"""Warnings about rules that are valid, but do less than they seem to."""

import pytest

from tests.admission.policy.helpers import policy

FORCE_X, FORCE_Z = "force: {channel: x}", "force: {channel: z}"
SHOP = "match: {namespaces: [shop]}"
NEVER = "it can never match: "
NOT_B, EXISTS = "{key: a, operator: NotIn, values: [b]}", "{key: a, operator: Exists}"


def warnings(*rules: str) -> list[str]:
    """Return the warnings about rules with these keys. The rules are named a and b."""
    text = "\n".join(f"- {{name: {name}, {rule}}}" for name, rule in zip("ab", rules, strict=False))
    return [problem.text for problem in policy(text).warnings]


def selects(what: str, expressions: str, labels: str = "z: z") -> str:
    return f"{what}Selector: {{matchLabels: {{{labels}}}, matchExpressions: [{expressions}]}}"


@pytest.mark.parametrize(
    ("match", "text"),
    [
        ("namespaces: [kube-system]", NEVER + "pods of kube-system"),
        ("namespaces: [kube-system, b]", "kube-system has no effect"),
        ("namespaces: [a, '!a']", NEVER + "namespaces: a is excluded by"),
        ("images: ['x/*', '!x*']", NEVER + "images: x/* is excluded by"),
        (selects("pod", NOT_B, "a: b"), NEVER + "podSelector requires a=b and a!=b"),
        (selects("pod", EXISTS + ", {key: a, operator: DoesNotExist}"), NEVER + "podSelector requires a and !a"),
        (selects("namespace", "{key: a, operator: In, values: [c]}", "a: b"), "namespaceSelector requires a=b and a=c"),
        (selects("namespace", EXISTS, "habitat.sh/injection: disabled"), NEVER + "pods of a namespace with such"),
    ],
)
def test_lint_warns_of_a_match_without_effect(match: str, text: str) -> None:
    [warning] = warnings(f"match: {{{match}}}, inject: never")
    assert text in warning


@pytest.mark.parametrize(
    ("rules", "text"),
    [
        ([""], "it has no effect"),
        ([f"inject: never, {FORCE_X}"], "with inject: never, nothing else"),
        (["inject: true"], "policy.optIn"),
        ([FORCE_X + ", defaults: {channel: z}"], "defaults.channel has no effect: the rule forces it"),
        ([FORCE_X + ", require: [channel]"], "require: channel has no effect"),
        ([FORCE_X + ", allow: {channel: [z]}"], "force.channel: x is not allowed by the rule itself"),
        (["force: {probes: none}, deny: {probes: [none]}"], "force.probes: none is not allowed by the rule"),
        ([FORCE_X, FORCE_Z], "force.channel has no effect: rule a sets it"),
        (["match: {namespaces: ['s*']}, " + FORCE_X, f"{SHOP}, {FORCE_Z}"], "has no effect: rule a sets it first"),
        ([FORCE_X, "deny: {channel: [x]}"], "policy rule a: force.channel: x is not allowed by rule b"),
        ([SHOP + ", allow: {channel: [z]}", f"{SHOP}, {FORCE_X}"], "rule b: force.channel: x is not allowed by rule a"),
        (["inject: never", "match: {images: [x]}, inject: true"], "inject has no effect: rule a"),
    ],
)
def test_lint_warns_of_keys_without_effect(rules: list[str], text: str) -> None:
    assert any(text in warning for warning in warnings(*rules)), warnings(*rules)


@pytest.mark.parametrize(
    "rules",
    [
        ["match: {namespaces: [shop, '!lab']}, " + FORCE_X],
        [f"match: {{{selects('pod', NOT_B)}}}, inject: never"],
        [f"{SHOP}, {FORCE_X}", FORCE_Z],
        [f"action: audit, {FORCE_X}", FORCE_Z],
        ["defaults: {ring-key: managed}, require: [ring-key]"],
        [FORCE_X, "allow: {channel: [x]}, deny: {channel: [z]}"],
        [FORCE_X, "action: warn, deny: {channel: [x]}"],
        [FORCE_X, SHOP + ", deny: {channel: [x]}"],
    ],
)
def test_lint_accepts_rules_that_have_an_effect(rules: list[str]) -> None:
    assert warnings(*rules) == []
