"""A policy judges what the Supervisor will get, however the pod puts it together."""

from __future__ import annotations

import pytest

from tests.policy.making import decided
from tests.unit.making import a_pod, injected, with_redis


def variable(name: str, value: str) -> dict[str, str]:
    return {"name": name, "value": value}


FROM_A_SECRET = {"name": "S", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}
CUSTOM = with_redis(entrypoint="custom")


@pytest.mark.parametrize(
    "env",
    [
        [variable("A", "at-once"), variable("S", "$(A)")],
        [variable("A", "at"), variable("S", "$(A)-once")],
        [variable("S", "none"), variable("S", "at-once")],
        [FROM_A_SECRET],
    ],
    ids=["a variable of a variable", "half of it", "the last one wins", "a value that is not in the pod"],
)
def test_denied_value_is_found_behind_variables(env: list[dict[str, str]]) -> None:
    rule = "- name: images-stay\n  deny: {update-strategy: [at-once, rolling]}"
    outcome = decided(rule, a_pod(env=env, args=["--strategy=$(S)"]))
    assert outcome.reason.code == "PolicyDenied"
    assert "images-stay" in outcome.message()
    assert not decided(rule, a_pod(env=[variable("S", "none")], args=["--strategy=$(S)"])).problems


@pytest.mark.parametrize(
    ("args", "rule"),
    [
        (["--peer=$(S)"], "deny: {peer: ['10.6.*']}"),
        (["--peer=10.1.0.1$(S)"], "allow: {peer: ['10.1.*']}"),
        (["--peer-watch-file=/etc/peers"], "deny: {peer: ['10.6.*']}"),
        (["--bind=a:$(S)"], "deny: {bind: ['*:evil.*']}"),
        (["--event-meta=$(S)=1"], "deny: {event-meta: ['team=*']}"),
        (["run", "$(S)"], "deny: {package: ['evil/*']}"),
        (["run", "$(S)"], "deny: {service: [evil]}"),
        (["run", "$(S)/redis"], "allow: {service: [redis]}"),
        (["run", "core/redis/$(S)"], "deny: {package: ['core/redis/1.*']}"),
        (["run", "/tmp/evil.hart"], "deny: {package: ['evil/*']}"),
        (["run", "/tmp/evil.hart"], "deny: {service: [evil]}"),
    ],
)
def test_text_that_is_not_all_in_the_pod_passes_no_limit(args: list[str], rule: str) -> None:
    outcome = decided(f"- {{name: a, {rule}}}", a_pod(env=[FROM_A_SECRET], args=args))
    [problem] = outcome.problems
    assert (problem.where, outcome.reason.code) == ("spec.containers[app].args", "PolicyDenied")
    assert "a value that is not in the pod is not allowed" in problem.what


def test_service_is_known_where_only_the_version_is_not() -> None:
    pod = a_pod(env=[FROM_A_SECRET], args=["run", "core/redis/$(S)"])
    assert not decided("- {name: a, allow: {service: [redis]}}", pod).problems


def test_forced_port_is_compared_with_what_a_variable_makes() -> None:
    rule = "- name: one-port\n  force: {http-port: 9631}"
    bad = [variable("A", "0.0.0.0"), variable("HAB_LISTEN_HTTP", "$(A):80")]
    good = [variable("A", "0.0.0.0"), variable("HAB_LISTEN_HTTP", "$(A):9631")]
    assert "one-port" in decided(rule, a_pod(env=bad)).message()
    assert not decided(rule, a_pod(env=good)).problems
    assert not decided(rule, a_pod(args=["--listen-http=$(POD_IP):9631"])).problems, (
        "the port is known, the address not"
    )


@pytest.mark.parametrize(
    ("command", "args"),
    [
        (["hab", "sup", "run", "--channel=unstable"], ["core/redis"]),
        (["hab", "sup", "run", "--channel"], ["unstable", "core/redis"]),
        (["tini", "--", "/init.sh", "--channel=unstable"], []),
        (["hab", "sup", "$(RUN)", "--channel=$(CHANNEL)"], ["core/redis"]),
        (["/entry.sh", "--channel=unstable"], []),
        (["sh", "-c", 'exec hab sup run --channel unstable "$@"', "--"], ["core/redis"]),
        (["sh", "-c", "exec hab sup run --channel=stable"], []),
    ],
)
def test_flag_in_the_command_does_not_get_around_a_rule(command: list[str], args: list[str]) -> None:
    """What a wrapper names in a line of its own is not read, so a limited option must not stand there at all."""
    env = [variable("RUN", "run"), variable("CHANNEL", "unstable")]
    pod = a_pod(CUSTOM, command=command, args=args, env=env)
    for rule in ("allow: {channel: [stable]}", "deny: {channel: [unstable]}", "force: {channel: stable}"):
        outcome = decided(f"- {{name: a, {rule}}}", pod)
        assert outcome.reason.code == "PolicyDenied"
        assert all(problem.where.startswith("spec.containers[app].") for problem in outcome.problems)
    assert not decided("- {name: a, allow: {group: [default]}}", pod).problems


@pytest.mark.parametrize(
    ("script", "refused"),
    [
        ('exec hab sup run -s at-once "$@"', True),
        ('hab-sup run -vsat-once "$@"', True),
        ('hab sup ru -s at-once "$@"', True),
        ("exec /init.sh \\\n  '-s' at-once \"$@\"", True),
        ('exec "$@" -s at-once', True),
        ('set -eus; exec tini -s -- hab sup run "$@"', False),
        ('hab sup run --org="${ORG:-some}" "$@" & curl -s localhost:9631; wait', False),
        ('exec hab sup run -v -tstandalone "$@"', False),
    ],
)
def test_short_flag_in_a_script_counts_where_the_supervisor_gets_it(script: str, refused: bool) -> None:
    pod = a_pod(CUSTOM, command=["sh", "-c", script, "x"])
    outcome = decided("- {name: a, deny: {update-strategy: [at-once]}}", pod)
    assert outcome.reason.code == ("PolicyDenied" if refused else "Injected")


@pytest.mark.parametrize(
    ("command", "args"),
    [
        (["sh", "-c"], ['exec hab sup run --strategy at-once "$@"']),
        (["bash"], ["-ec", 'exec /init.sh -s at-once "$@"', "web"]),
        (["dumb-init"], ["--", "/init.sh", "--strategy=at-once"]),
        (["dumb-init"], ["--", "/init.sh", "-s", "at-once"]),
        (["/entry.sh"], ["-s", "at-once", "--", "/init.sh"]),
    ],
)
def test_words_of_a_wrapper_in_the_args_do_not_get_around_a_rule(command: list[str], args: list[str]) -> None:
    pod = a_pod(CUSTOM, command=command, args=args)
    assert decided("- {name: a, deny: {update-strategy: [at-once]}}", pod).reason.code == "PolicyDenied"


def test_flag_in_the_command_may_be_what_a_rule_allows() -> None:
    pod = a_pod(CUSTOM, command=["hab", "sup", "run", "--channel=stable"], args=["core/redis"])
    assert not decided("- {name: a, allow: {channel: [stable]}, require: [channel]}", pod).problems


def from_elsewhere(name: str, **source: object) -> dict[str, object]:
    return {"name": name, "valueFrom": source}


OPTIONAL = {"name": "n", "key": "k", "optional": True}
NECESSARY = {"name": "n", "key": "k"}


@pytest.mark.parametrize(
    ("option", "name"),
    [("ring-key", "HAB_RING_KEY"), ("license", "HAB_LICENSE"), ("gateway-auth-secret", "HAB_SUP_GATEWAY_AUTH_TOKEN")],
)
def test_variable_that_may_be_missing_or_empty_meets_no_requirement(option: str, name: str) -> None:
    def outcome(*env: dict[str, object]) -> str:
        made = decided(f"- {{name: a, require: [{option}]}}", a_pod({"service": "redis"}, env=list(env)))
        assert all("missing" in problem.what + "; " + problem.allowed for problem in made.problems)
        return made.reason.code

    secret = from_elsewhere("S", secretKeyRef=NECESSARY)
    assert outcome(from_elsewhere(name, secretKeyRef=NECESSARY)) == "Injected"
    assert outcome(secret, {"name": name, "value": "$(S)"}) == "Injected"
    for refused in (
        [from_elsewhere(name, secretKeyRef=OPTIONAL)],
        [from_elsewhere(name, configMapKeyRef=OPTIONAL)],
        [from_elsewhere(name, fieldRef={"fieldPath": "metadata.annotations['absent']"})],
        [from_elsewhere("S", secretKeyRef=OPTIONAL), {"name": name, "value": "$(S)"}],
        [secret, from_elsewhere("S", secretKeyRef=OPTIONAL), {"name": name, "value": " $(S)"}],
        [{"name": name, "value": " "}],
        [{"name": name, "value": "$(S)"}, secret],
    ):
        assert outcome(*refused) == "PolicyDenied", refused


def test_variable_that_may_be_missing_is_still_limited() -> None:
    pod = a_pod(env=[from_elsewhere("HAB_DEPOT_URL", secretKeyRef=OPTIONAL)])
    assert decided("- {name: a, deny: {builder-url: ['https://b']}}", pod).reason.code == "PolicyDenied"
    older = {"name": "HAB_DEPOT_URL", "value": "https://a"}
    pod = a_pod(env=[from_elsewhere("HAB_BLDR_URL", secretKeyRef=OPTIONAL), older])
    assert not decided("- {name: a, require: [builder-url]}", pod).problems
    assert decided("- {name: a, allow: {builder-url: ['https://a']}}", pod).reason.code == "PolicyDenied"


@pytest.mark.parametrize("option", ["channel", "ring-key"])
def test_arg_that_may_become_any_flag_meets_no_requirement_and_no_limit(option: str) -> None:
    pod = a_pod(with_redis(peer="bastion"), env=[FROM_A_SECRET], args=["--newer", "$(S)"])
    assert decided(f"- {{name: a, require: [{option}]}}", pod).reason.code == "PolicyDenied"
    assert decided(f"- {{name: a, deny: {{{option}: [x]}}}}", pod).reason.code == "PolicyDenied"
    said = a_pod(with_redis() | {option: "managed"}, env=[FROM_A_SECRET], args=["--newer", "$(S)"])
    assert not decided(f"- {{name: a, require: [{option}]}}", said).problems


def test_flag_in_the_command_is_not_given_again() -> None:
    """The Supervisor exits with 2 when a flag with one value is there twice."""
    pod = a_pod(CUSTOM | {"group": "a", "package": "core/redis"}, command=["hab", "sup", "run", "--group=b"])
    container, _ = injected(pod)
    assert container["args"][0] == "core/redis"
    assert not [arg for arg in container["args"] if arg.startswith("--group")]
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/b/health"
