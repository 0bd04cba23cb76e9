"""Try each kind of rule on each option, with every way in which a pod can state a value or get its effect.

The cases are derived from the declarations of the options. Where a rule does not hold, `policy check` must say so.
"""

import json
from collections.abc import Iterator
from dataclasses import replace

import pytest

from testbed.samples.pods import a_pod, from_secret, variable, with_redis
from tests.admission.policy.helpers import inject_with_rule, policy, problems
from webhook.admission.policy.gaps import find_gaps
from webhook.admission.policy.values import NAMES
from webhook.inject.annotations.context import InjectionContext, Layer
from webhook.inject.annotations.demands import single_values
from webhook.inject.annotations.options import BY_NAME, ENV_OPTIONS, REGISTRY
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason

STREAM = {f"event-stream-{part}": BY_NAME[f"event-stream-{part}"].example for part in ("application", "environment")}
STREAM |= {name: BY_NAME[name].example for name in ("event-stream-url", "event-stream-token-secret")}

VALUES = {
    "container": ("other", "app"),
    "entrypoint": ("habitat", "custom"),
    "service": ("web", "redis"),
    "package": ("core/redis/1", "core/redis/2"),
    "probes": ("readiness", "none"),
    "config": ("a = 1", "a = 2"),
    "config-from-env": ("a=POD_NAME", "b=POD_NAME"),
    "bind": ("a:a.default", "b:service/b"),
    "event-meta": ("a=1", "b=2"),
    "ready-port": ("80", "81"),
    "pre-stop-sleep": ("5", "6"),
    "discovery": ("managed", "none"),
    "builder-url": ("https://a.example.com", "https://b.example.com"),
}
"""An allowed and a forbidden value, where the declaration does not lead to two."""

LISTEN = {"http-port": "HTTP", "gossip-port": "GOSSIP", "ctl-port": "CTL"}
VARIABLES = {"builder-url": ["HAB_BLDR_URL", "HAB_DEPOT_URL"], "config": ["HAB_REDIS"]}
VARIABLES |= {"ring-key": ["HAB_RING_KEY", "HAB_RING"]}
VARIABLES |= {option.name: option.variables for option, _ in ENV_OPTIONS}


def values_of(name):
    option = BY_NAME[name]
    if name in VALUES:
        return VALUES[name]
    if words := option.kind.schema.get("enum"):
        return words[0], words[-1]
    for pair in (("2001", "2002"), ("1", "2")) if option.example.isdigit() else (("good", "bad"),):
        if not any(map(option.kind.describe_problem, pair)):
            return pair
    raise AssertionError(f"add two valid values of {name} to VALUES in {__file__}")


def annotations(name, **more):
    more |= {"ring": "shop"} if name == "bind" else {}
    return with_redis(**more) | {key: text for key, text in STREAM.items() if name.startswith("event-") and key != name}


def flags_for(name, text):
    """Yield the lists of words that give an option a value."""
    flag = BY_NAME[name].flag
    if flag and flag.switch:
        yield [flag.name]
    elif flag and name != "bind":
        yield [f"{each}={text}" for each in flag.names]
        yield [word for each in flag.names for word in (each, text)]
    elif name in LISTEN:
        yield [f"--listen-{LISTEN[name].lower()}=0.0.0.0:{text}"]
    elif words := {"bind": "--bind=b:b.default", "discovery": "--local-gossip-mode", "ring-key": "--ring=x"}.get(name):
        yield [words]


def container_ways(name, text) -> Iterator[tuple[str, dict]]:
    """Yield the name of each way in which a container can set an option, and its fields."""
    option = BY_NAME[name]
    for number, words in enumerate(flags_for(name, text)):
        yield f"args {number}", {"args": words}
        entries = [variable(f"V{n}", word) for n, word in enumerate(words)]
        yield f"args from variables {number}", {"args": [f"$({entry['name']})" for entry in entries], "env": entries}
    for key in (*VARIABLES.get(name, ()), *([option.secret.name] if option.secret else ())):
        yield key, {"env": [variable(key, text)]}
        yield f"{key} from a Secret", {"env": [from_secret(key)]}
    if name in LISTEN:
        yield "variable", {"env": [variable(f"HAB_LISTEN_{LISTEN[name]}", f"0.0.0.0:{text}")]}
    if name == "package":
        yield "identifier", {"args": ["run", text]}


def ways(name) -> Iterator[tuple[str, dict]]:
    """Yield the name of each way in which a pod gets the forbidden value, and that pod."""
    text, own = values_of(name)[1], annotations(name)
    yield "annotation", a_pod(own | {name: text})
    for way, fields in container_ways(name, text):
        yield way, a_pod(own, **fields)
        command = {"command": ["hab", "sup"], "args": fields.get("args", [])}
        command["command"] += [] if command["args"][:1] == ["run"] else ["run"]
        yield (
            f"custom entrypoint, {way}",
            a_pod(
                {"gateway-auth": "none"} | own | {"entrypoint": "custom", "package": "core/redis"}, **fields | command
            ),
        )
        yield f"own Supervisor, {way}", a_pod(own, **fields | command)
    for words in flags_for(name, text):
        script = ["sh", "-c", f'exec hab sup run {" ".join(words)} "$@"', "sh"]
        yield f"script {len(words)}", a_pod(own | {"entrypoint": "custom"}, command=script)
        yield f"own Supervisor in a script {len(words)}", a_pod(own, command=script)
    yield from INDIRECT.get(name, ())


def labeled(labels, **more):
    pod = a_pod(with_redis(**more))
    pod["metadata"]["labels"] = labels
    return pod


TLS = "--ca-certs=/a --certs=/b --key=/c"
INDIRECT = {
    "entrypoint": [("own Supervisor", a_pod(command=["hab", "sup", "run", "core/redis"]))],
    "shutdown-timeout": [("grace period", a_pod(spec={"terminationGracePeriodSeconds": 2002}))],
    "probes": [(flag, a_pod(args=flag.split())) for flag in ("--http-disable", "-D", TLS)],
    "bind": [
        (
            "the controller's variable",
            a_pod(with_redis(ring="a"), env=[variable("HABITAT_SERVICE_BINDS", "b:service/b")]),
        )
    ],
    "service-update-period": [("older variable", a_pod(env=[variable("HAB_UPDATE_STRATEGY_PERIOD_MS", "1")]))],
    "ring": [
        ("label beside dns", labeled({"habitat.sh/ring": "bad"}, ring="good", discovery="dns")),
        ("label without a ring", labeled({"habitat.sh/joins": "bad"}, ring="good", discovery="none")),
    ],
}


def rule_for(kind, name):
    good, bad = values_of(name)
    denied = [bad, "b:*"] if name == "bind" else [bad]
    return f"{kind}: " + json.dumps({name: {"allow": [good], "deny": denied, "force": good}[kind]})


READ_FROM_THE_POD = {"stateless", "checks-replication"}
"""The options that the controller reads from their annotations, which is why they can have no default."""


@pytest.mark.parametrize("name", [option.name for option in REGISTRY if option.name not in READ_FROM_THE_POD])
def test_option_has_an_effect(name):
    def patch(text):
        needs = {"topology": "leader"} if name.startswith("leader-") else {}
        pod = a_pod(annotations(name, files_secret="a", **needs) | {name: text}, spec={"subdomain": "members"})
        pod["spec"]["volumes"] = [{"name": "good", "emptyDir": {}}]
        pod["spec"]["containers"][0] |= {"command": ["/own.sh"]} if name == "entrypoint" else {}
        return [operation for operation in inject(pod).operations if not operation["path"].endswith("~1injected")]

    first, second = map(patch, values_of(name))
    assert first != second, f"{name} changes no pod: declare its flag, env, or secret, or implement it in inject/"


@pytest.mark.parametrize("kind", ["allow", "deny", "force"])
@pytest.mark.parametrize("name", NAMES)
def test_forbidden_value_takes_effect_in_no_way(name, kind):
    option, rule = BY_NAME[name], rule_for(kind, name)
    for way, pod in ways(name):
        outcome = inject_with_rule(rule, pod)
        if kind == "force" and way in ("annotation", "grace period") and not outcome.problems:
            assert getattr(outcome.spec.options, option.field) == option.kind.parse(values_of(name)[0]), way
        elif kind == "force" and outcome.reason is Reason.INJECTED:  # A flag overrides the variable.
            assert (bool(option.flag), way.partition(", ")[2] or way) in {(True, w) for w in variable_ways(name)}, way
        elif kind == "force" and way == "annotation":  # The forced value needs more than this pod has.
            assert not any(problem.rule for problem in outcome.problems), way
        else:
            assert any(problem.rule for problem in outcome.problems), (way, outcome.reason, problems(outcome))


def variable_ways(name):
    return [f"{key}{suffix}" for key in VARIABLES.get(name, ()) for suffix in ("", " from a Secret")]


@pytest.mark.parametrize("kind", ["allow", "deny"])
@pytest.mark.parametrize("name", [name for name in NAMES if "namespace" in BY_NAME[name].scope])
def test_forbidden_default_does_not_take_effect(name, kind):
    option, bad, pod = BY_NAME[name], values_of(name)[1], a_pod({"service": "redis"})
    context = policy(f"- {{name: a, {rule_for(kind, name)}}}").apply_to(InjectionContext(), pod)
    outcome = inject(pod, replace(context, rules=context.rules.with_defaults(Layer("namespace shop", {name: bad}))))
    assert outcome.problems or getattr(outcome.spec.options, option.field) != option.kind.parse(bad)


@pytest.mark.parametrize("name", NAMES)
def test_allowed_value_passes_every_rule(name):
    pod = a_pod(annotations(name) | {name: values_of(name)[0]})
    for rule in (*(rule_for(kind, name) for kind in ("allow", "deny", "force")), f"require: [{name}]"):
        assert not any(problem.rule for problem in inject_with_rule(rule, pod).problems), rule


@pytest.mark.parametrize("name", [name for name in NAMES if name != "service"])
def test_requirement_is_not_met_by_an_empty_annotation_or_by_a_derived_value(name):
    pod = a_pod({"service": "redis", name: ""}, spec={"terminationGracePeriodSeconds": 600})
    outcome = inject_with_rule(f"require: [{name}], defaults: {json.dumps({name: values_of(name)[0]})}", pod)
    assert any(problem.rule for problem in outcome.problems) == (name != "ring-key")  # The webhook adds a key.


def notes(*rules):
    text = "\n".join(f"- {{name: r{n}, {rule}}}" for n, rule in enumerate(rules))
    return [note.text for note in find_gaps(policy(text).document)]


@pytest.mark.parametrize("name", [name for name in NAMES if BY_NAME[name].unset])
def test_author_is_told_if_an_unset_option_gets_around_a_limit(name):
    option = BY_NAME[name]
    allowed = next(text for text in values_of(name) if single_values(option, option.kind.parse(text)) != option.unset)
    rule, advice = f"allow: {json.dumps({name: [allowed]})}", f"add require: [{name}]"
    assert inject_with_rule(rule, a_pod(with_redis() | {name: ""})).reason is Reason.INJECTED
    assert any(note.endswith(advice) for note in notes(rule))
    assert not any(note.endswith(advice) for note in notes(rule, f"require: [{name}]"))


@pytest.mark.parametrize(
    ("rule", "cure"),
    [
        ("deny: {update-strategy: [at-once]}", "deny: {entrypoint: [custom]}"),
        ("allow: {config-map: [ours]}", 'deny: {config-secret: ["*"]}'),
        ("deny: {data-volume: [x]}", 'deny: {data-claim: ["*"]}'),
        ("force: {ring: blue}", "deny: {discovery: [external]}"),
        ("require: [ready-port]", "force: {probes: 'readiness,startup,liveness'}"),
    ],
)
def test_note_names_the_rule_that_closes_the_gap_for_the_same_pods(rule, cure):
    def is_advised(*rules):
        return any(note.startswith("policy rule r0") and note.endswith(f"add {cure}") for note in notes(*rules))

    assert is_advised(rule)
    assert not is_advised(rule, cure)
    assert is_advised(rule, f"match: {{namespaces: [shop]}}, {cure}")
    assert is_advised(rule, f"action: warn, {cure}")


@pytest.mark.parametrize(
    ("pattern", "missed"),
    [("docker.io/*", "treats web "), ("*:latest", "treats web and "), ("redis:*", "redis@sha256:… differently")],
)
def test_author_is_told_of_images_that_a_pattern_misses(pattern, missed):
    [note] = notes(f"match: {{images: ['{pattern}']}}, refuse: not here")
    assert missed in note


def test_patterns_that_match_every_spelling_get_no_note():
    assert notes("match: {images: ['!registry.example.com/*']}, refuse: not here") == []


def test_label_that_the_webhook_adds_matches_in_no_call():
    rule = "match: {podSelector: {matchLabels: {habitat.sh/topology: leader}}}, refuse: no leaders"
    pod = a_pod(with_redis(topology="leader"))
    assert inject_with_rule(rule, apply(pod, inject_with_rule(rule, pod).operations)).reason is Reason.ALREADY_CURRENT
    assert inject_with_rule(rule, labeled({"habitat.sh/topology": "leader"}, topology="leader")).problems
    assert "only if the pod template has it" in notes(rule)[0]


OWN_SUPERVISOR = {"command": ["hab", "sup", "run", "core/redis"]}


@pytest.mark.parametrize(
    "rule",
    [
        "force: {channel: stable, gateway-auth: managed}",
        "defaults: {ring: blue}, allow: {ring: [blue]}, require: [config-map]",
        "allow: {service: [redis]}, deny: {update-strategy: [at-once]}",
        "action: warn, deny: {entrypoint: [custom]}",
    ],
)
def test_own_supervisor_that_violates_no_enforced_rule_still_starts(rule):
    outcome = inject_with_rule(rule, a_pod(**OWN_SUPERVISOR))
    assert (outcome.reason, outcome.operations) == (Reason.HAND_WRITTEN_SUPERVISOR, [])
    assert [warning for warning in outcome.warnings if warning not in outcome.advice] == [outcome.reason.advice]


def test_own_supervisor_without_annotations_is_left_alone():
    outcome = inject_with_rule("inject: true, deny: {entrypoint: [custom]}", a_pod({}, **OWN_SUPERVISOR))
    assert outcome.reason is Reason.HAND_WRITTEN_SUPERVISOR


def test_refusal_says_where_the_value_comes_from():
    pod = a_pod(spec={"terminationGracePeriodSeconds": 600})
    [problem] = problems(inject_with_rule("allow: {shutdown-timeout: {max: 120}}", pod))
    assert problem == (
        'spec.terminationGracePeriodSeconds: policy rule a: "600" is not allowed; allowed: at most 120; '
        "the grace period sets shutdown-timeout, so set habitat.sh/shutdown-timeout"
    )
    pod["metadata"]["annotations"]["habitat.sh/shutdown-timeout"] = "120"
    assert inject_with_rule("allow: {shutdown-timeout: {max: 120}}", pod).reason is Reason.INJECTED
