"""What the rules of a policy do to a pod: order, demands, actions."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, with_redis
from tests.admission.policy.helpers import inject_with_policy, inject_with_rule, policy, problems
from webhook.common.names.rings import shared_rings
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason

# order ----------------------------------------------------------------------------------------------------------------

ORDERED = """
    - {name: one, force: {group: one}, defaults: {channel: one}}
    - {name: two, match: {namespaces: [shop]}, force: {group: two, org: two}, defaults: {channel: two, ring: two}}
    - {name: other, match: {namespaces: [lab]}, force: {topology: leader}}
"""


def test_all_matching_rules_apply_and_the_first_value_wins() -> None:
    rules = policy(ORDERED).rules(a_pod(), "shop", {})
    assert rules.matched == ("one", "two")
    assert [(layer.source, dict(layer.values)) for layer in rules.forced] == [
        ("policy rule one", {"group": "one"}),
        ("policy rule two", {"org": "two"}),
    ]
    assert [dict(layer.values) for layer in rules.defaults] == [{"channel": "one"}, {"ring": "two"}]


def test_demands_of_all_rules_are_combined() -> None:
    rules = "- {name: a, require: [license]}\n- {name: b, require: [license, group]}"
    reported = problems(inject_with_policy(rules, a_pod({"service": "redis"})))
    assert [line.split(":")[1].strip() for line in reported] == ["policy rule a", "policy rule b", "policy rule b"]


# demands --------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("rule", "annotations", "message"),
    [
        ("require: [group]", {}, "habitat.sh/group: policy rule a: it is missing; set it (allowed: "),
        ("require: [group]", {"group": "g"}, None),
        ("allow: {channel: [stable, 'team-*']}", {"channel": "team-x"}, None),
        ("allow: {channel: [stable]}", {}, None),
        ("allow: {channel: [a]}", {"channel": "x"}, 'channel: policy rule a: "x" is not allowed; allowed: a'),
        ("allow: {topology: [leader]}", {}, 'habitat.sh/topology: policy rule a: "standalone" is not allowed'),
        ("allow: {shutdown-timeout: {max: 8}}", {"shutdown-timeout": "9"}, '"9" is not allowed; allowed: at most 8'),
        ("allow: {shutdown-timeout: {min: 2}}", {"shutdown-timeout": "1"}, "allowed: at least 2"),
        ("allow: {shutdown-timeout: {min: 2, max: 8}}", {"shutdown-timeout": "8"}, None),
        ("allow: {bind: ['*:service/*']}", {"bind": "db:service/pg,x:y.z", "ring": "a"}, '"x:y.z" is not allowed'),
        ("deny: {bind: ['*:service/*.*']}", {"bind": "db:service/pg"}, None),
        ("deny: {bind: ['*:service/*.*']}", {"bind": "db:service/pg.other"}, '"db:service/pg.other" is'),
        ("allow: {bind: ['db:*']}", {"bind": "db:a.b,x:y.z", "ring": "a"}, '"x:y.z" is not allowed'),
        ("deny: {peer: ['hab-*']}", {"peer": "10.0.0.1,hab-1"}, '"hab-1" is not allowed; use any value except hab-*'),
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
        ("refuse: not here, message: Ask Ann.", {}, "spec: policy rule a: not here; Ask Ann."),
    ],
)
def test_pod_that_does_not_meet_a_demand_is_refused(
    rule: str, annotations: dict[str, str], message: str | None
) -> None:
    outcome = inject_with_rule(rule, a_pod(with_redis() | annotations))
    if message is None:
        assert problems(outcome) == []
    else:
        assert outcome.reason is Reason.POLICY_DENIED
        assert message in problems(outcome)[0]
        assert outcome.unmet == (("policy rule a", "enforce"),)
        assert "docs/policy.md#a-rule-refused-my-pod" in outcome.message()


def test_forced_ring_may_be_named_by_its_long_name_in_its_own_namespace() -> None:
    outcome = inject_with_rule("force: {ring: pay.shop}", a_pod())
    assert outcome.spec is not None
    assert outcome.spec.options.ring == "pay"


@pytest.mark.parametrize("allowed", ["shared.infra", "'*.infra'"])
def test_allowed_ring_has_a_short_name_in_its_own_namespace(allowed: str) -> None:
    rule = f"allow: {{ring: [{allowed}]}}"
    for name in ("shared", "shared.infra"):
        assert not inject_with_rule(rule, a_pod(with_redis(ring=name)), namespace="infra").problems
    assert inject_with_rule(rule, a_pod(with_redis(ring="shared"))).reason is Reason.POLICY_DENIED


def test_problems_and_violations_are_reported_together() -> None:
    outcome = inject_with_rule("require: [org]", a_pod(with_redis(topology="star")))
    assert outcome.reason is Reason.INVALID
    assert [problem.where for problem in outcome.problems] == ["habitat.sh/topology", "habitat.sh/org"]


@pytest.mark.parametrize(("own", "warned"), [("star", True), ("standalone", True), ("leader", False)])
def test_forced_value_warns_of_another_one_in_the_pod(own: str, warned: bool) -> None:
    outcome = inject_with_rule("force: {topology: leader}", a_pod(with_redis(topology=own)))
    assert outcome.problems == ()
    assert outcome.warnings == ("habitat.sh/topology has no effect: policy rule a overrides it",) * warned


# opting in ------------------------------------------------------------------------------------------------------------

OPT_IN, NEVER = "- {name: a, inject: true, defaults: {service: redis}}", "- {name: b, inject: never}"
ENABLED = {"habitat.sh/injection": "enabled"}
CONTAINERS = [{"name": "a", "image": "x"}, {"name": "b", "image": "y"}]


@pytest.mark.parametrize(
    "pod",
    [a_pod({}, command=["/bin/backup"]), a_pod({}, spec={"containers": CONTAINERS}), a_pod({}, args=["serve"])],
    ids=["own command", "which container?", "no such args"],
)
def test_pod_that_only_a_policy_opts_in_is_left_alone_when_it_cannot_be_injected(pod: dict[str, Any]) -> None:
    outcome = inject_with_policy(OPT_IN, pod)
    assert (outcome.reason, outcome.problems, outcome.operations, outcome.warnings) == (Reason.UNSUITABLE, (), [], ())
    assert outcome.audit[0].startswith("not injected because of ")
    annotated = pod | {"metadata": {"annotations": {"habitat.sh/group": "blue"}}}
    assert inject_with_policy(OPT_IN, annotated).reason is Reason.INVALID


# actions --------------------------------------------------------------------------------------------------------------

STRICT = (
    "force: {channel: stable}, defaults: {group: g}, require: [org], deny: {topology: [standalone]}, refuse: not here"
)


@pytest.mark.parametrize("action", ["warn", "audit"])
def test_rule_that_is_not_enforced_changes_nothing_and_reports_its_effect(action: str) -> None:
    outcome = inject_with_rule(f"action: {action}, {STRICT}", a_pod(with_redis(channel="x")))
    assert outcome.operations == inject(a_pod(with_redis(channel="x")), InjectionContext(namespace="shop")).operations
    messages = outcome.warnings if action == "warn" else outcome.audit
    places = [text.partition(": ")[0].removeprefix("habitat.sh/") for text in messages]
    assert places == ["spec", "org", "topology", "channel", "group"]
    assert 'policy rule a: it would be forced to "stable"' in messages[3]
    assert outcome.unmet == (("policy rule a", action),)
    assert (outcome.audit, outcome.warnings)[action == "audit"] == ()


@pytest.mark.parametrize("action", ["warn", "audit"])
def test_rule_that_is_not_enforced_opts_nothing_in_and_nothing_out(action: str) -> None:
    opted_in = inject_with_rule(f"action: {action}, inject: true", a_pod({}))
    assert (opted_in.reason, opted_in.operations) == (Reason.NOT_ANNOTATED, [])
    assert "policy rule a: the pod would be injected" in opted_in.warnings + opted_in.audit
    kept = inject_with_rule(f"action: {action}, inject: never", a_pod())
    assert kept.reason is Reason.INJECTED
    assert "spec: policy rule a: the pod would not be injected" in kept.warnings + kept.audit


# injection itself -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("rules", "annotations", "labels", "reason"),
    [
        (OPT_IN, {}, ENABLED, "Injected"),
        (OPT_IN, {}, {}, "NamespaceNotEnabled"),
        (OPT_IN, {}, {"habitat.sh/injection": "disabled"}, "NamespaceDisabled"),
        (OPT_IN, {"inject": "false"}, ENABLED, "OptedOut"),
        (OPT_IN, {"inject": "true"}, {}, "Injected"),
        ("- {name: a, inject: true}", {}, ENABLED, "Unsuitable"),
        (NEVER, {"service": "redis"}, ENABLED, "PolicyNever"),
        (NEVER, {"service": "redis", "inject": "true"}, {}, "PolicyNever"),
        (f"{NEVER}\n{OPT_IN}", {}, ENABLED, "PolicyNever"),
        (f"{OPT_IN}\n{NEVER}", {}, ENABLED, "Injected"),
        (OPT_IN + "\n- {name: b, require: [license]}", {}, ENABLED, "PolicyDenied"),
    ],
)
def test_rules_decide_which_pods_are_injected(
    rules: str, annotations: dict[str, str], labels: dict[str, str], reason: str
) -> None:
    assert inject_with_policy(rules, a_pod(annotations), labels=labels).reason.code == reason


def test_sidecars_and_shared_rings_of_the_policy_add_to_the_installations() -> None:
    loaded = policy("- {name: a, require: [service]}", more="sidecars: [log]\nsharedRings: [s.infra]\n")
    settings = loaded.settings(EngineSettings(sidecars=frozenset({"x"}), shared_rings=frozenset({"r.infra"})))
    assert (settings.sidecars, settings.shared_rings) == ({"x", "log"}, {"r.infra", "s.infra"})
    assert loaded.settings(EngineSettings(shared_rings=None)).shared_rings is None


@pytest.mark.parametrize("typed", ["010", "0xFF", "0b1", "1_000", "42"])
def test_name_that_looks_like_a_number_stays_as_typed(typed: str) -> None:
    outcome = inject_with_rule(f"force: {{org: {typed}}}, allow: {{org: [{typed}]}}", a_pod(with_redis()))
    assert (outcome.problems, outcome.spec.options.org) == ((), typed)


@pytest.mark.parametrize("action", ["enforce", "warn", "audit"])
@pytest.mark.parametrize("end", [".", "!", ""])
def test_sentences_of_a_rule_are_joined_without_their_punctuation(action: str, end: str) -> None:
    outcome = inject_with_rule(f"action: {action}, refuse: Use acme.com{end}, message: Ask Ann.", a_pod(with_redis()))
    assert "spec: policy rule a: Use acme.com; Ask Ann." in (*problems(outcome), *outcome.warnings, *outcome.audit)


@pytest.mark.parametrize(("namespace", "is_allowed"), [("infra", True), ("shop", True), ("other", False)])
def test_policy_does_not_open_a_ring_that_the_installation_limits(namespace: str, *, is_allowed: bool) -> None:
    pod, settings = (
        a_pod(with_redis(ring="shared.infra")),
        EngineSettings(shared_rings=shared_rings("shared.infra:shop")),
    )
    loaded = policy("- {name: a, defaults: {channel: stable}}", more="sharedRings: [shared.infra]\n")
    refusals = problems(inject(pod, loaded.apply_to(InjectionContext(namespace, settings=settings), pod)))
    assert [("is not shared with namespace other" in text) for text in refusals] == ([] if is_allowed else [True])
