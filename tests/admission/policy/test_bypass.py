"""A rule applies to what the Supervisor gets, however the pod sets it: by variables, wrappers, files or a record."""

import json
from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, from_secret, injected, variable, with_redis
from tests.admission.policy.helpers import inject_with_rule, policy, problems
from webhook.inject.annotations.context import InjectionContext, Layer
from webhook.inject.engine import inject
from webhook.inject.patch import Pod, apply
from webhook.inject.reasons import Reason
from webhook.inject.record import checksums

APP = "spec.containers[app]"
SECRET, MAYBE = from_secret("S"), from_secret("S", optional=True)
NO_UPDATES = "deny: {update-strategy: [at-once, rolling]}"
ON_STABLE = ("allow: {channel: [stable]}", "deny: {channel: [unstable]}", "force: {channel: stable}")


def with_args(*args: str, **annotations: str) -> Pod:
    """Return a pod whose args can use $(S), a value that is not in the pod."""
    return a_pod(with_redis(**annotations), env=[SECRET], args=list(args))


def with_env(*entries: dict[str, Any], **values: str) -> Pod:
    return a_pod(env=[*entries, *(variable(name, value) for name, value in values.items())])


def wrapped(command: list[str], *args: str) -> Pod:
    variables = [variable("RUN", "run"), variable("CHANNEL", "unstable")]
    return a_pod(with_redis(entrypoint="custom", gateway_auth="none"), command=command, args=list(args), env=variables)


def script(text: str) -> Pod:
    return wrapped(["sh", "-c", text, "x"])


def mounted(path: str, **more: str) -> Pod:
    volumes = [{"name": "c", "configMap": {"name": "c"}}]
    return a_pod(spec={"volumes": volumes}, volumeMounts=[{"name": "c", "mountPath": path, **more}])


STRATEGIES = [
    *(
        a_pod(env=entries, args=["--strategy=$(S)"])
        for entries in (
            [variable("A", "at-once"), variable("S", "$(A)")],
            [variable("A", "at"), variable("S", "$(A)-once")],
            [variable("S", "none"), variable("S", "at-once")],
            [SECRET],
        )
    ),
    script('exec hab sup run -s at-once "$@"'),
    script('hab-sup run -vsat-once "$@"'),
    script('hab sup ru -s at-once "$@"'),
    script("exec /init.sh \\\n  '-s' at-once \"$@\""),
    script('exec "$@" -s at-once'),
    wrapped(["sh", "-c"], 'exec hab sup run --strategy at-once "$@"'),
    wrapped(["bash"], "-ec", 'exec /init.sh -s at-once "$@"', "web"),
    wrapped(["dumb-init"], "--", "/init.sh", "--strategy=at-once"),
    wrapped(["dumb-init"], "--", "/init.sh", "-s", "at-once"),
    wrapped(["/entry.sh"], "-s", "at-once", "--", "/init.sh"),
]
CHANNELS = [
    wrapped(["hab", "sup", "run", "--channel=unstable"], "core/redis"),
    wrapped(["hab", "sup", "run", "--channel"], "unstable", "core/redis"),
    wrapped(["tini", "--", "/init.sh", "--channel=unstable"]),
    wrapped(["hab", "sup", "$(RUN)", "--channel=$(CHANNEL)"], "core/redis"),
    wrapped(["/entry.sh", "--channel=unstable"]),
    wrapped(["sh", "-c", 'exec hab sup run --channel unstable "$@"', "--"], "core/redis"),
    script("exec hab sup run --channel=stable"),  # a script is not parsed, so it must not name the flag at all
]
OLDER_URL = with_env(from_secret("HAB_BLDR_URL", optional=True), HAB_DEPOT_URL="https://a")
ANY_FLAG = with_args("--newer", "$(S)", peer="bastion")
UNKNOWN = f"{APP}.args: policy rule a: a value that is not in the pod is not allowed"
MISSING = f"{APP}.env: policy rule a: it is missing; set it"

DENIED = [
    # the container's own flags and variables
    ("allow: {channel: [stable]}", with_args("--channel=x"), f"{APP}.args"),
    ("force: {discovery: managed}", with_args("--local-gossip-mode"), f"{APP}.args"),
    ("force: {service: web}", with_args("run", "core/redis"), "habitat.sh/service"),
    ("force: {package: core/web}", with_args("run", "core/redis", service="web"), f"{APP}.args"),
    ("allow: {license: [accept]}", with_env(HAB_LICENSE="no"), f"{APP}.env"),
    ("force: {license: accept}", with_env(HAB_LICENSE="no"), f"{APP}.env"),
    ("allow: {ring-key: [managed]}", with_env(HAB_RING_KEY="k"), f"{APP}.env"),
    ("force: {ring-key: managed}", with_env(HAB_RING_KEY="k"), f"{APP}.env"),
    ("allow: {builder-url: ['https://a']}", with_env(HAB_BLDR_URL="b"), f"{APP}.env"),
    ("deny: {builder-url: ['https://b']}", with_env(HAB_BLDR_URL="", HAB_DEPOT_URL="https://b"), f"{APP}.env"),
    ("force: {http-port: 9631}", with_env(A="0.0.0.0", HAB_LISTEN_HTTP="$(A):80"), f"{APP}.env"),
    *((NO_UPDATES, pod, APP) for pod in STRATEGIES),
    *((rule, pod, APP) for pod in CHANNELS for rule in ON_STABLE),
    # values that are not in the pod
    ("deny: {peer: ['10.6.*']}", with_args("--peer=$(S)"), UNKNOWN),
    ("allow: {peer: ['10.1.*']}", with_args("--peer=10.1.0.1$(S)"), UNKNOWN),
    ("deny: {peer: ['10.6.*']}", with_args("--peer-watch-file=/etc/peers"), UNKNOWN),
    ("deny: {bind: ['*:evil.*']}", with_args("--bind=a:$(S)", ring="a"), UNKNOWN),
    ("deny: {event-meta: ['team=*']}", with_args("--event-meta=$(S)=1"), UNKNOWN),
    ("deny: {package: ['evil/*']}", with_args("run", "$(S)"), UNKNOWN),
    ("deny: {service: [evil]}", with_args("run", "$(S)"), UNKNOWN),
    ("allow: {service: [redis]}", with_args("run", "$(S)/redis"), UNKNOWN),
    ("deny: {package: ['core/redis/1.*']}", with_args("run", "core/redis/$(S)"), UNKNOWN),
    ("deny: {package: ['evil/*']}", with_args("run", "/tmp/evil.hart"), UNKNOWN),
    ("deny: {service: [evil]}", with_args("run", "/tmp/evil.hart"), UNKNOWN),
    ("force: {http-port: 9631}", with_env(from_secret("HAB_LISTEN_HTTP")), f"{APP}.env"),
    ("allow: {http-port: [9631]}", with_env(from_secret("HAB_LISTEN_HTTP")), f"{APP}.env"),
    ("deny: {builder-url: ['https://b']}", with_env(from_secret("HAB_DEPOT_URL", optional=True)), f"{APP}.env"),
    ("allow: {builder-url: ['https://a']}", OLDER_URL, f"{APP}.env"),
    *((f"require: [{option}]", ANY_FLAG, f"{APP}.args") for option in ("channel", "ring-key")),
    *((f"deny: {{{option}: [x]}}", ANY_FLAG, UNKNOWN) for option in ("channel", "ring-key")),
    # empty variables, which override annotations
    ("require: [gateway-auth-secret]", with_env(HAB_SUP_GATEWAY_AUTH_TOKEN=""), MISSING),
    ("require: [builder-auth-secret]", with_env(HAB_AUTH_TOKEN=""), MISSING),
    ("require: [builder-url]", with_env(HAB_BLDR_URL="", HAB_DEPOT_URL=""), MISSING),
    (
        "require: [gateway-auth-secret], defaults: {gateway-auth-secret: t}",
        with_env(HAB_SUP_GATEWAY_AUTH_TOKEN=""),
        MISSING,
    ),
    ("require: [config]", a_pod(with_redis(config="a = 1"), env=[variable("HAB_REDIS", "")]), MISSING),
]


@pytest.mark.parametrize(("rule", "pod", "start"), DENIED)
def test_rule_is_not_bypassed_by_the_container(rule: str, pod: Pod, start: str) -> None:
    outcome = inject_with_rule(rule, pod)
    assert outcome.reason is Reason.POLICY_DENIED
    [problem] = problems(outcome)
    assert problem.startswith(start)


ALLOWED = [
    (NO_UPDATES, a_pod(env=[variable("S", "none")], args=["--strategy=$(S)"])),
    (NO_UPDATES, script('set -eus; exec tini -s -- hab sup run "$@"')),
    (NO_UPDATES, script('hab sup run --org="${ORG:-some}" "$@" & curl -s localhost:9631; wait')),
    (NO_UPDATES, script('exec hab sup run -v -tstandalone "$@"')),
    ("allow: {service: [redis]}", with_args("run", "core/redis/$(S)")),
    ("force: {http-port: 9631}", with_env(A="0.0.0.0", HAB_LISTEN_HTTP="$(A):9631")),
    ("force: {http-port: 9631}", with_args("--listen-http=$(POD_IP):9631")),
    ("allow: {channel: [a]}, require: [channel]", wrapped(["hab", "sup", "run", "--channel=a"], "core/redis")),
    *(("allow: {group: [default]}", pod) for pod in CHANNELS),
    ("require: [builder-url]", OLDER_URL),
    ("require: [channel, ring-key]", with_args("--newer", "$(S)", channel="a", ring_key="managed")),
    ("force: {config: 'port = 1', config-map: ours}", a_pod()),
]


@pytest.mark.parametrize(("rule", "pod"), ALLOWED)
def test_rule_allows_a_container_that_meets_it(rule: str, pod: Pod) -> None:
    assert inject_with_rule(rule, pod).reason is Reason.INJECTED


@pytest.mark.parametrize(
    ("option", "name"),
    [("ring-key", "HAB_RING_KEY"), ("license", "HAB_LICENSE"), ("gateway-auth-secret", "HAB_SUP_GATEWAY_AUTH_TOKEN")],
)
def test_requirement_is_not_met_by_a_variable_that_may_be_missing_or_empty(option: str, name: str) -> None:
    def problems_with(*entries: dict[str, Any]) -> list[str]:
        return problems(inject_with_rule(f"require: [{option}]", a_pod({"service": "redis"}, env=list(entries))))

    assert problems_with(from_secret(name)) == problems_with(SECRET, variable(name, "$(S)")) == []
    for entries in (
        [from_secret(name, optional=True)],
        [{"name": name, "valueFrom": {"configMapKeyRef": {"name": "n", "key": "k", "optional": True}}}],
        [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": "metadata.annotations['absent']"}}}],
        [MAYBE, variable(name, "$(S)")],
        [SECRET, MAYBE, variable(name, " $(S)")],
        [variable(name, " ")],
        [variable(name, "$(S)"), SECRET],
    ):
        [problem] = problems_with(*entries)
        assert "missing" in problem.partition("policy rule a: ")[2], entries


@pytest.mark.parametrize(
    ("rule", "entry", "expected"),
    [
        ("allow: {builder-url: ['https://good']}", variable("HAB_BLDR_URL", "http://evil"), None),
        (
            "require: [gateway-auth-secret]",
            from_secret("HAB_SUP_GATEWAY_AUTH_TOKEN", key="token", optional=True),
            {"secretKeyRef": {"name": "s", "key": "token"}},
        ),
    ],
)
@pytest.mark.parametrize("has_checksum", [True, False])
def test_forged_record_carries_no_variable_past_a_rule(
    rule: str, entry: dict[str, Any], expected: Any, has_checksum: bool
) -> None:
    record = {"version": "1", "container": "app", "digest": "", "added": {"env": [entry["name"]]}, "created": []}
    record["sums"] = {"env": checksums([entry]) if has_checksum else []}
    annotations = with_redis(gateway_auth_secret="s", injected=json.dumps(record))
    pod = a_pod(annotations, env=[entry], envFrom=[{"secretRef": {"name": "s", "optional": True}}])
    after = apply(pod, inject_with_rule(rule, pod).operations)
    assert env(after["spec"]["containers"][0])[entry["name"]] == expected
    assert inject_with_rule(rule, after).reason is Reason.ALREADY_CURRENT


# The Supervisor's configuration file is not in the pod, and can set almost every option.

CONFIGURED = [
    ("args", with_args("--config-files=/etc/x.toml")),
    ("args", script('exec hab sup run --config-files=/etc/x.toml "$@"')),
    ("command and args", wrapped(["hab", "sup", "run", "core/redis", "--config-files", "/etc/x.toml"])),
    ("volumeMounts", mounted("/hab/sup/default/config/sup.toml", subPath="sup.toml")),
    *(("volumeMounts", mounted(f"{start}hab/sup/default/config/")) for start in ("/", "", "//")),
]
LIMITS = {
    NO_UPDATES: "update-strategy",
    "allow: {http-port: [9631]}": "http-port",
    "force: {update-strategy: none}": "update-strategy",
    "force: {discovery: managed}": "discovery",
    "deny: {ring-key: [none]}": "ring-key",
}


@pytest.mark.parametrize(("where", "pod"), CONFIGURED)
def test_configuration_file_is_refused_only_by_rules_that_it_could_bypass(where: str, pod: Pod) -> None:
    may_set = "policy rule a: the Supervisor's configuration file may set"
    for rule, option in LIMITS.items():
        [problem] = inject_with_rule(rule, pod).problems
        assert (problem.where, problem.what, problem.rule) == (f"{APP}.{where}", f"{may_set} {option}", "policy rule a")
        assert any(may_set in warning for warning in inject_with_rule(f"action: warn, {rule}", pod).warnings)
    assert not inject_with_rule("deny: {license: [accept]}, require: [license], force: {ring: blue}", pod).problems
    [warning] = inject(pod).warnings
    assert "configuration file may override what is injected" in warning


OVERRIDES = "the file user.toml overrides config, which policy rule a forces"
INSIDE = f"{APP}.volumeMounts: another volume is mounted inside"


@pytest.mark.parametrize(
    ("force", "pod", "start"),
    [
        ("config-map: ours", mounted("/hab/user/redis/config/user.toml", subPath="x"), INSIDE),
        ("discovery: managed", mounted("/habitat/peers", subPath="x"), INSIDE),
        ("config: a = 1", a_pod(with_redis(config_map="mine")), f"habitat.sh/config-map: {OVERRIDES}"),
        ("config: a = 1", a_pod(with_redis(config_secret="mine")), f"habitat.sh/config-secret: {OVERRIDES}"),
        *(
            ("config: a = 1", mounted(f"/hab/user/redis{below}"), f"{APP}.volumeMounts: {OVERRIDES}")
            for below in ("", "/config", "/config/user.toml")
        ),
    ],
)
def test_file_of_the_user_does_not_override_what_a_rule_forces(force: str, pod: Pod, start: str) -> None:
    [problem] = problems(inject_with_rule(f"force: {{{force}}}", pod))
    assert problem.startswith(start)


@pytest.mark.parametrize("rule", ["force: {config: a = 1}", "allow: {config: ['a = *']}", "deny: {config: ['*b*']}"])
def test_variables_do_not_add_to_a_limited_config(rule: str) -> None:
    pod = a_pod(with_redis(config="a = 1", config_from_env="b=POD_NAME"))
    [problem] = problems(inject_with_rule(rule, pod))
    assert problem.startswith("habitat.sh/config-from-env: ")
    assert "policy rule a" in problem


def test_forced_variables_are_not_masked_by_a_limit_on_config() -> None:
    rule = "force: {config-from-env: b=POD_NAME}, deny: {config: ['*c*']}"
    pod = a_pod(envFrom=[{"secretRef": {"name": "s"}}])
    container, _ = injected(pod, InjectionContext(rules=policy(f"- {{name: a, {rule}}}").rules(pod, "shop", {})))
    assert env(container)["HAB_REDIS"] == '"b" = <POD_NAME>'


def test_default_file_of_the_namespace_yields_to_a_forced_config() -> None:
    rules = policy("- {name: a, force: {config: a = 1}}").rules(a_pod(), "shop", {})
    context = InjectionContext(rules=rules.with_defaults(Layer("namespace shop", {"config-map": "x"})))
    container, outcome = injected(a_pod(), context)
    assert (env(container)["HAB_REDIS"], len(container["volumeMounts"])) == ("a = 1", 1)
    assert "the default config-map of namespace shop is ignored" in outcome.warnings[-1]
