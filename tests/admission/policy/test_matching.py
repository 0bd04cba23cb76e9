# ruff: noqa: E501 - a row of a table is one line
"""Which rules of a policy match a pod."""

from itertools import product
from typing import Any

import pytest

from testbed.samples.pods import a_pod, with_redis
from tests.admission.policy.helpers import inject_with_policy, policy, problems
from tests.support.allocations import allocated
from webhook.inject.reasons import Reason


def rule_matches(match: str, pod: dict[str, Any] | None = None, *, namespace: str = "shop", labels: Any = None) -> bool:
    rules = policy(f"- name: a\n  match: {match}\n  force: {{channel: stable}}").rules(
        pod or a_pod(), namespace, labels if labels is not None else {}
    )
    return rules.matched == ("a",)


MATCHES = [
    ("{}", True),
    ("{namespaces: [shop]}", True),
    ("{namespaces: ['sh*', lab]}", True),
    ("{namespaces: [lab]}", False),
    ("{namespaces: ['!shop']}", False),
    ("{namespaces: ['!lab']}", True),
    ("{namespaces: ['s*', '!shop']}", False),
    ("{namespaceSelector: {matchLabels: {tier: web}}}", True),
    ("{namespaceSelector: {matchLabels: {tier: db}}}", False),
    ("{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}", True),
    ("{namespaceSelector: {matchExpressions: [{key: tier, operator: In, values: [web, db]}]}}", True),
    ("{namespaceSelector: {matchExpressions: [{key: tier, operator: NotIn, values: [web]}]}}", False),
    ("{namespaceSelector: {matchExpressions: [{key: none, operator: NotIn, values: [web]}]}}", True),
    ("{namespaceSelector: {matchExpressions: [{key: tier, operator: Exists}]}}", True),
    ("{namespaceSelector: {matchExpressions: [{key: tier, operator: DoesNotExist}]}}", False),
    ("{podSelector: {matchLabels: {app: redis}}}", True),
    ("{podSelector: {matchLabels: {app: web}}}", False),
    ("{images: ['core/*']}", True),
    ("{images: ['*/redis']}", False),
    ("{images: ['!core/*']}", False),
    ("{namespaces: [shop], images: [other]}", False),
]


@pytest.mark.parametrize(("match", "expected"), MATCHES)
def test_all_criteria_must_match(match: str, *, expected: bool) -> None:
    pod = a_pod()
    pod["metadata"]["labels"] = {"app": "redis"}
    assert rule_matches(match, pod, labels={"tier": "web"}) is expected


def test_pod_with_one_image_that_matches_is_matched() -> None:
    pod = a_pod(spec={"containers": [{"name": "a", "image": "core/redis"}, {"name": "b", "image": "docker.io/x"}]})
    assert rule_matches("{images: ['docker.io/*']}", pod)
    assert rule_matches("{images: ['!core/*']}", pod)


def test_image_of_a_native_sidecar_counts_and_that_of_an_init_container_does_not() -> None:
    """A native sidecar can run the Supervisor, so it must not escape a rule about images."""
    foreign = {"name": "hab", "image": "docker.io/redis"}
    rule = "- {name: a, match: {images: ['!core/*']}, refuse: Images come from core.}"
    sidecar = {"initContainers": [foreign | {"restartPolicy": "Always"}]}
    outcome = inject_with_policy(rule, a_pod(with_redis(container="hab"), spec=sidecar))
    assert problems(outcome) == ["spec: policy rule a: Images come from core; ask your platform team"]
    assert inject_with_policy(rule, a_pod(spec={"initContainers": [foreign]})).reason is Reason.INJECTED


@pytest.mark.parametrize("letter", ["x", "🐳"])
def test_cache_of_pods_is_bounded_in_bytes(letter: str) -> None:
    """Python stores a whole text with four bytes for each character if one of them needs that."""
    rules = policy("- {name: a, match: {images: ['core/*']}, force: {channel: stable}}")
    pods = (a_pod(image=f"core/{number}{letter}" + "x" * 1_000_000) for number in range(100))
    matched, _, peak = allocated(lambda: {rules.rules(pod, "shop", {}).matched for pod in pods})
    assert matched == {("a",)}
    assert peak < 60_000_000


@pytest.mark.parametrize("odd", [{}, {"metadata": None}, {"spec": {"containers": None}}, {"spec": {"containers": [7]}}])
def test_odd_pod_is_matched_without_an_exception(odd: dict[str, Any]) -> None:
    assert not rule_matches("{podSelector: {matchLabels: {a: b}}, images: [x]}", odd)


def test_rule_that_needs_unknown_labels_is_skipped_with_a_warning() -> None:
    rules = """
        - {name: by-label, match: {namespaceSelector: {matchLabels: {tier: web}}}, refuse: never}
        - {name: by-name, match: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}, force: {channel: a}}
        - {name: elsewhere, match: {namespaces: [lab], namespaceSelector: {matchLabels: {tier: web}}}, refuse: never}
    """
    outcome = inject_with_policy(rules, a_pod())
    assert outcome.reason is Reason.INJECTED
    assert outcome.spec is not None
    assert outcome.spec.options.channel == "a"
    warning = "policy rule by-label is not applied, because the labels of the namespace are not known here"
    assert outcome.warnings == (warning,)


def test_cached_rules_equal_those_of_the_verdicts() -> None:
    """The cache has one entry for pods that no rule can tell apart."""
    rules = [f"- {{name: r{n}, match: {match}, require: [service]}}" for n, (match, _) in enumerate(MATCHES)]
    loaded = policy("\n".join(rules))
    of_namespaces = (None, {}, {"tier": "web"}, {"tier": "db", "none": "web"})
    for image, app, namespace, labels in product(
        ("core/redis", "other"), ("redis", "web"), ("shop", "lab"), of_namespaces
    ):
        pod = a_pod(image=image)
        pod["metadata"]["labels"] = {"app": app}
        combined, verdicts = loaded.rules(pod, namespace, labels), list(loaded.verdicts(pod, namespace, labels))
        assert combined.matched == tuple(rule.name for rule, mismatch in verdicts if not mismatch)
        assert len(combined.notes) == sum("not known" in mismatch for _, mismatch in verdicts)
        assert loaded.rules(pod, namespace, labels) is combined
