# ruff: noqa: E501 - a row of a table is one line
"""What the rules of a policy do to a pod: order, demands, actions."""

from __future__ import annotations

from typing import Any

import pytest

from tests.policy.making import decided, policy, problems, warned
from tests.unit.making import a_pod, with_redis
from webhook.annotations.situation import Situation
from webhook.inject import EngineSettings, Reason, inject

# order ----------------------------------------------------------------------------------------------------------------

ORDERED = """
    - {name: one, force: {group: one}, defaults: {channel: one}}
    - {name: two, match: {namespaces: [shop]}, force: {group: two, org: two}, defaults: {channel: two, ring: two}}
    - {name: other, match: {namespaces: [lab]}, force: {topology: leader}}
"""


def test_all_rules_that_match_hold_and_the_first_that_says_a_value_wins() -> None:
    rules = policy(ORDERED).rules(a_pod(), "shop", {})
    assert rules.matched == ("one", "two")
    assert [(layer.source, dict(layer.values)) for layer in rules.forced] == [
        ("policy rule one", {"group": "one"}),
        ("policy rule two", {"org": "two"}),
    ]
    assert [dict(layer.values) for layer in rules.defaults] == [{"channel": "one"}, {"ring": "two"}]


def test_demands_of_all_rules_are_gathered() -> None:
    rules = "- {name: a, require: [license]}\n- {name: b, require: [license, group]}"
    found = problems(decided(rules, a_pod({"service": "redis"})))
    assert [line.split(":")[1].strip() for line in found] == ["policy rule a", "policy rule b", "policy rule b"]


# demands --------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("rule", "annotations", "said"),
    [
        ("require: [group]", {}, "habitat.sh/group: policy rule a: it is missing; set it (allowed: "),
        ("require: [group]", {"group": "g"}, None),
        ("allow: {channel: [stable, 'team-*']}", {"channel": "team-x"}, None),
        ("allow: {channel: [stable]}", {}, None),
        (
            "allow: {channel: [stable]}",
            {"channel": "x"},
            'habitat.sh/channel: policy rule a: "x" is not allowed; allowed: stable',
        ),
        ("allow: {topology: [leader]}", {}, 'habitat.sh/topology: policy rule a: "standalone" is not allowed'),
        ("allow: {shutdown-timeout: {max: 8}}", {"shutdown-timeout": "9"}, '"9" is not allowed; allowed: at most 8'),
        ("allow: {shutdown-timeout: {min: 2}}", {"shutdown-timeout": "1"}, "allowed: at least 2"),
        ("allow: {shutdown-timeout: {min: 2, max: 8}}", {"shutdown-timeout": "8"}, None),
        ("allow: {bind: ['db:*']}", {"bind": "db:a.b,x:y.z"}, '"x:y.z" is not allowed'),
        ("deny: {peer: ['hab-*']}", {"peer": "10.0.0.1,hab-1"}, '"hab-1" is not allowed; not allowed: hab-*'),
        ("deny: {peer: ['HAB-*']}", {"peer": "Hab-1"}, '"Hab-1" is not allowed'),
        ("deny: {builder-url: ['https://a.b*']}", {"builder-url": "https://A.b/c"}, '"https://A.b/c" is not allowed'),
        ("allow: {builder-url: ['https://A.b']}", {"builder-url": "https://a.B"}, None),
        ("deny: {channel: [Stable]}", {"channel": "stable"}, None),
        ("deny: {http-port: [9631]}", {}, '"9631" is not allowed'),
        ("deny: {update-strategy: [rolling]}", {"update-strategy": "none"}, None),
        ("deny: {probes: [none]}", {"probes": "none"}, 'habitat.sh/probes: policy rule a: "none" is not allowed'),
        ("deny: {probes: [none]}", {}, None),
        ("allow: {probes: [readiness]}", {"probes": "none"}, '"none" is not allowed; allowed: readiness'),
        ("require: [probes]", {"probes": "none"}, "policy rule a: it is missing; set it, but not to none (allowed: "),
        ("deny: {bind: ['*']}", {}, None),
        ("refuse: not here", {}, "spec: policy rule a: not here; ask your platform team"),
        ("{refuse: not here, message: Ask Ann.}", {}, "spec: policy rule a: not here; Ask Ann."),
    ],
)
def test_pod_that_does_not_meet_a_demand_is_refused(rule: str, annotations: dict[str, str], said: str | None) -> None:
    body = rule.removeprefix("{").removesuffix("}") if rule.startswith("{") else rule
    outcome = decided(f"- {{name: a, {body}}}", a_pod(with_redis() | annotations))
    if said is None:
        assert problems(outcome) == []
    else:
        assert outcome.reason is Reason.POLICY_DENIED
        assert said in problems(outcome)[0]
        assert outcome.unmet == (("policy rule a", "enforce"),)
        assert "docs/policy.md#a-rule-refused-my-pod" in outcome.message()


@pytest.mark.parametrize(
    ("rule", "container", "where"),
    [
        ("allow: {channel: [stable]}", {"args": ["--channel=x"]}, "spec.containers[app].args"),
        ("allow: {license: [accept]}", {"env": [{"name": "HAB_LICENSE", "value": "no"}]}, "spec.containers[app].env"),
        ("allow: {ring-key: [managed]}", {"env": [{"name": "HAB_RING_KEY", "value": "k"}]}, "spec.containers[app].env"),
        (
            "allow: {builder-url: ['https://a']}",
            {"env": [{"name": "HAB_BLDR_URL", "value": "b"}]},
            "spec.containers[app].env",
        ),
        ("force: {ring-key: managed}", {"env": [{"name": "HAB_RING_KEY", "value": "k"}]}, "spec.containers[app].env"),
        ("force: {license: accept}", {"env": [{"name": "HAB_LICENSE", "value": "no"}]}, "spec.containers[app].env"),
        ("force: {discovery: managed}", {"args": ["--local-gossip-mode"]}, "spec.containers[app].args"),
        ("force: {service: web}", {"args": ["run", "core/redis"]}, "habitat.sh/service"),
        ("force: {package: core/web}", {"args": ["run", "core/redis"]}, "spec.containers[app].args"),
    ],
)
def test_container_does_not_get_around_a_rule_by_its_own_words(
    rule: str, container: dict[str, Any], where: str
) -> None:
    outcome = decided(f"- {{name: a, {rule}}}", a_pod({"license": "accept", "service": "redis"}, **container))
    assert any(p.rule == "policy rule a" for p in outcome.problems), (outcome.reason, outcome.problems)
    assert where in {problem.where for problem in outcome.problems}


@pytest.mark.parametrize(("name", "value"), [("leader-appointment", "none"), ("leader-unhealthy-after", "5")])
def test_label_of_the_pod_does_not_replace_an_annotation_that_a_rule_denies(name: str, value: str) -> None:
    """The controller reads these labels, which the webhook writes from the annotations."""
    pod = a_pod(with_redis(topology="leader"))
    pod["metadata"]["labels"] = {f"habitat.sh/{name}": value}
    [problem] = decided(f"- {{name: a, deny: {{{name}: [{value}]}}}}", pod).problems
    assert problem.where == f"metadata.labels[habitat.sh/{name}]"
    assert problem.allowed == f"remove the label, or set the annotation habitat.sh/{name}"


def test_forced_ring_may_be_named_by_its_long_name_at_home() -> None:
    outcome = decided("- {name: a, force: {ring: pay.shop}}", a_pod())
    assert outcome.spec is not None
    assert outcome.spec.options.ring == "pay"


@pytest.mark.parametrize("allowed", ["shared.infra", "'*.infra'"])
def test_allowed_ring_has_a_short_name_at_home(allowed: str) -> None:
    rule = f"- {{name: a, allow: {{ring: [{allowed}]}}}}"
    for name in ("shared", "shared.infra"):
        assert not decided(rule, a_pod(with_redis(ring=name)), namespace="infra").problems
    assert decided(rule, a_pod(with_redis(ring="shared"))).reason is Reason.POLICY_DENIED


def test_mistakes_and_demands_are_said_together() -> None:
    outcome = decided("- {name: a, require: [org]}", a_pod(with_redis(topology="star")))
    assert outcome.reason is Reason.INVALID
    assert [problem.where for problem in outcome.problems] == ["habitat.sh/topology", "habitat.sh/org"]


def test_value_is_forced_over_a_bad_one_of_the_pod() -> None:
    outcome = decided("- {name: a, force: {topology: leader}}", a_pod(with_redis(topology="star")))
    assert outcome.problems == ()
    assert "habitat.sh/topology has no effect: policy rule a overrides it" in outcome.warnings


def test_pod_that_says_what_is_forced_is_told_nothing() -> None:
    outcome = decided("- {name: a, force: {topology: leader}}", a_pod(with_redis(topology="leader")))
    assert not any("has no effect" in warning for warning in outcome.warnings)


# opting in ------------------------------------------------------------------------------------------------------------

CONTAINERS = [{"name": "a", "image": "x"}, {"name": "b", "image": "y"}]
OPTED_IN = "- {name: a, inject: true, defaults: {service: redis}}"


@pytest.mark.parametrize(
    "pod",
    [a_pod({}, command=["/bin/backup"]), a_pod({}, spec={"containers": CONTAINERS}), a_pod({}, args=["serve"])],
    ids=["own command", "which container?", "no such args"],
)
def test_pod_that_only_a_policy_opts_in_is_left_alone_when_it_cannot_be_injected(pod: dict[str, Any]) -> None:
    outcome = decided(OPTED_IN, pod)
    assert (outcome.reason, outcome.problems, outcome.operations, outcome.warnings) == (Reason.UNSUITABLE, (), [], ())
    assert outcome.audit[0].startswith("not injected because of ")
    annotated = pod | {"metadata": {"annotations": {"habitat.sh/group": "blue"}}}
    assert decided(OPTED_IN, annotated).reason is Reason.INVALID


def test_pod_that_only_a_policy_opts_in_still_has_to_meet_its_rules() -> None:
    assert decided(f"{OPTED_IN}\n- {{name: b, require: [license]}}", a_pod({})).reason is Reason.POLICY_DENIED


# actions --------------------------------------------------------------------------------------------------------------

STRICT = (
    "force: {channel: stable}, defaults: {group: g}, require: [org], deny: {topology: [standalone]}, refuse: not here"
)


@pytest.mark.parametrize("action", ["warn", "audit"])
def test_rule_that_is_not_enforced_changes_nothing_and_says_what_it_would(action: str) -> None:
    outcome = decided(f"- {{name: a, action: {action}, {STRICT}}}", a_pod(with_redis(channel="x")))
    assert outcome.operations == inject(a_pod(with_redis(channel="x")), Situation(namespace="shop")).operations
    said = outcome.warnings if action == "warn" else outcome.audit
    assert [text.split(": ", 2)[0] for text in said] == [
        "spec",
        "habitat.sh/org",
        "habitat.sh/topology",
        "habitat.sh/channel",
        "habitat.sh/group",
    ]
    assert 'policy rule a: it would be forced to "stable"' in said[3]
    assert outcome.unmet == (("policy rule a", action),)
    assert (outcome.audit, outcome.warnings)[action == "audit"] == ()


@pytest.mark.parametrize("action", ["warn", "audit"])
def test_rule_that_is_not_enforced_opts_nothing_in_and_nothing_out(action: str) -> None:
    opted_in = decided(f"- {{name: a, action: {action}, inject: true}}", a_pod({}))
    assert (opted_in.reason, opted_in.operations) == (Reason.NOT_ANNOTATED, [])
    assert "policy rule a: the pod would be injected" in opted_in.warnings + opted_in.audit
    kept = decided(f"- {{name: a, action: {action}, inject: never}}", a_pod())
    assert kept.reason is Reason.INJECTED
    assert "spec: policy rule a: the pod would not be injected" in kept.warnings + kept.audit


# injection itself -----------------------------------------------------------------------------------------------------

OPT_IN = "- {name: a, inject: true, defaults: {service: redis, license: accept}}"


@pytest.mark.parametrize(
    ("rules", "annotations", "labels", "reason"),
    [
        (OPT_IN, {}, {"habitat.sh/injection": "enabled"}, "Injected"),
        (OPT_IN, {}, {}, "NamespaceNotEnabled"),
        (OPT_IN, {}, {"habitat.sh/injection": "disabled"}, "NamespaceDisabled"),
        (OPT_IN, {"inject": "false"}, {"habitat.sh/injection": "enabled"}, "OptedOut"),
        (OPT_IN, {"inject": "true"}, {}, "Injected"),
        ("- {name: a, inject: true}", {}, {"habitat.sh/injection": "enabled"}, "Unsuitable"),
        ("- {name: a, inject: never}", {"service": "redis"}, {"habitat.sh/injection": "enabled"}, "PolicyNever"),
        ("- {name: a, inject: never}", {"service": "redis", "inject": "true"}, {}, "PolicyNever"),
        (
            "- {name: a, inject: never}\n- {name: b, inject: true}",
            {},
            {"habitat.sh/injection": "enabled"},
            "PolicyNever",
        ),
        (OPT_IN + "\n- {name: b, inject: never}", {}, {"habitat.sh/injection": "enabled"}, "Injected"),
    ],
)
def test_rules_decide_which_pods_are_injected(
    rules: str, annotations: dict[str, str], labels: dict[str, str], reason: str
) -> None:
    assert decided(rules, a_pod(annotations), labels=labels).reason.code == reason


def test_sidecars_and_shared_rings_of_the_policy_add_to_the_installations() -> None:
    made = policy("- {name: a, require: [service]}", more="sidecars: [log]\nsharedRings: [s.infra]\n")
    settings = made.settings(EngineSettings(sidecars=frozenset({"x"}), shared_rings=frozenset({"r.infra"})))
    assert (settings.sidecars, settings.shared_rings) == ({"x", "log"}, {"r.infra", "s.infra"})
    assert made.settings(EngineSettings(shared_rings=None)).shared_rings is None


# rules that do less than they seem to ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("rules", "said"),
    [
        ("- {name: a, match: {namespaces: [kube-system]}, inject: never}", "it can never match: pods of kube-system"),
        ("- {name: a, match: {namespaces: [kube-system, b]}, inject: never}", "kube-system has no effect"),
        (
            "- {name: a, match: {namespaces: [a, '!a']}, inject: never}",
            "it can never match: namespaces: a is excluded by",
        ),
        (
            "- {name: a, match: {images: ['x/*', '!x*']}, inject: never}",
            "it can never match: images: x/* is excluded by",
        ),
        (
            (
                "- {name: a, match: {podSelector: {matchLabels: {a: b}, "
                "matchExpressions: [{key: a, operator: NotIn, values: [b]}]}}, inject: never}"
            ),
            "it can never match: podSelector wants a=b and a!=b",
        ),
        (
            (
                "- {name: a, match: {podSelector: {matchExpressions: "
                "[{key: a, operator: Exists}, {key: a, operator: DoesNotExist}]}}, inject: never}"
            ),
            "it can never match: podSelector wants a and !a",
        ),
        (
            (
                "- {name: a, match: {namespaceSelector: {matchExpressions: "
                "[{key: a, operator: In, values: [b]}, {key: a, operator: In, values: [c]}]}}, inject: never}"
            ),
            "it can never match: namespaceSelector wants a=b and a=c",
        ),
        (
            "- {name: a, match: {namespaceSelector: {matchLabels: {habitat.sh/injection: disabled}}}, inject: never}",
            "it can never match: pods of a namespace with such a label",
        ),
        ("- {name: a}", "it has no effect"),
        ("- {name: a, inject: never, force: {channel: x}}", "with inject: never, nothing else"),
        ("- {name: a, inject: true}", "policy.optIn"),
        (
            "- {name: a, force: {channel: x}, defaults: {channel: z}}",
            "defaults.channel has no effect: the rule forces it",
        ),
        ("- {name: a, force: {channel: x}, require: [channel]}", "require: channel has no effect"),
        (
            "- {name: a, force: {channel: x}, allow: {channel: [z]}}",
            "force.channel: x is not allowed by the rule itself",
        ),
        (
            "- {name: a, force: {channel: x}}\n- {name: b, force: {channel: z}}",
            "force.channel has no effect: rule a sets it",
        ),
        (
            (
                "- {name: a, match: {namespaces: ['s*']}, force: {channel: x}}\n"
                "- {name: b, match: {namespaces: [shop]}, force: {channel: z}}"
            ),
            "force.channel has no effect: rule a sets it first",
        ),
        ("- {name: a, force: {probes: none}, deny: {probes: [none]}}", "force.probes: none is not allowed by the rule"),
        (
            "- {name: a, force: {channel: x}}\n- {name: b, deny: {channel: [x]}}",
            "policy rule a: force.channel: x is not allowed by rule b",
        ),
        (
            (
                "- {name: a, match: {namespaces: [shop]}, allow: {channel: [z]}}\n"
                "- {name: b, match: {namespaces: [shop]}, force: {channel: x}}"
            ),
            "policy rule b: force.channel: x is not allowed by rule a",
        ),
        ("- {name: a, inject: never}\n- {name: b, match: {images: [x]}, inject: true}", "inject has no effect: rule a"),
    ],
)
def test_rule_that_does_less_than_it_seems_to_is_warned_of(rules: str, said: str) -> None:
    assert any(said in text for text in warned(rules)), warned(rules)


@pytest.mark.parametrize(
    "rules",
    [
        "- {name: a, match: {namespaces: [shop, '!lab']}, force: {channel: x}}",
        "- {name: a, match: {podSelector: {matchExpressions: [{key: a, operator: NotIn, values: [b]}]}}, inject: never}",
        "- {name: a, match: {namespaces: [lab]}, force: {channel: x}}\n- {name: b, force: {channel: z}}",
        "- {name: a, action: audit, force: {channel: x}}\n- {name: b, force: {channel: z}}",
        "- {name: a, defaults: {ring-key: managed}, require: [ring-key]}",
        "- {name: a, force: {channel: x}}\n- {name: b, allow: {channel: [x]}, deny: {channel: [z]}}",
        "- {name: a, force: {channel: x}}\n- {name: b, action: warn, deny: {channel: [x]}}",
        "- {name: a, force: {channel: x}}\n- {name: b, match: {namespaces: [shop]}, deny: {channel: [x]}}",
    ],
)
def test_rule_that_does_what_it_says_is_not_warned_of(rules: str) -> None:
    assert warned(rules) == []
