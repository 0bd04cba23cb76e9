"""A gateway is closed, unless its pod says otherwise. A pod in which that cannot work is refused."""

from typing import Any

import pytest

from testbed.samples.pods import (
    a_pod,
    env,
    from_secret,
    in_shop,
    injected,
    left_open,
    patched,
    problems,
    variable,
    with_redis,
)
from tests.admission.policy.helpers import inject_with_rule
from webhook.inject.annotations.context import InjectionContext, Rules
from webhook.inject.annotations.demands import Action, Demand, ValueSet
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE as TOKEN
from webhook.inject.annotations.variables import resolve_env
from webhook.inject.engine import inject
from webhook.inject.gateway import GUARD_VARIABLE
from webhook.inject.uninject import uninject
from webhook.rings.core.pod_parser import ring_pod

MANAGED = with_redis(gateway_auth="managed")
BY_DEFAULT = in_shop(gateway_auth="managed")
SECRET = "habitat-ring-redis-gateway-token"
REFERENCE = {"secretKeyRef": {"name": SECRET, "key": "token"}}
EVENT_STREAM = with_redis(
    event_stream_url="a.example.com:4222",
    event_stream_application="a",
    event_stream_environment="e",
    event_stream_token_secret="s",
)
CENSUS = {"exec": {"command": ["wget", "http://localhost:9631/census"]}}
REWRITTEN = variable("ISTIO_KUBE_APP_PROBERS", '{"/app-health/app/readyz":{"httpGet":{"port":9631}}}')
PROXY = {"name": "istio-proxy", "image": "i", "env": [REWRITTEN]}
SIDECAR = {"name": "other", "image": "i", "startupProbe": {"httpGet": {"port": 9631}}}


LOOPBACK, ALONE = "127.0.0.1:9631", {"discovery": "none"}
BY_POD_ADDRESS = {"exec": {"command": ["sh", "-c", "wget http://$POD_IP:9631/census"]}}


@pytest.mark.parametrize(
    ("annotations", "container", "token", "address"),
    [
        ({}, {}, REFERENCE, "0.0.0.0:9631"),
        ({"ready-port": "none"}, {}, REFERENCE, "0.0.0.0:9631"),
        ({}, {"env": [variable(GUARD_VARIABLE, "4")]}, REFERENCE, "0.0.0.0:9631"),
        ({"entrypoint": "custom", "probes": "none"}, {"command": ["/start"]}, REFERENCE, "0.0.0.0:9631"),
        ({"entrypoint": "custom", "gateway-auth": "managed"}, {"command": ["/start"]}, REFERENCE, "0.0.0.0:9631"),
        ({"gateway-auth": "managed"}, {"args": ["--key=/k", "--certs=/c"]}, REFERENCE, "0.0.0.0:9631"),
        ({}, {"env": [variable(TOKEN, "own")]}, "own", "0.0.0.0:9631"),
        (ALONE, {}, None, LOOPBACK),
        (ALONE, {"livenessProbe": CENSUS}, None, LOOPBACK),
        (ALONE | {"gateway-auth": "managed"}, {}, None, LOOPBACK),
        ({"peer": "10.0.0.1"}, {}, None, LOOPBACK),
        ({}, {"args": ["--peer=10.0.0.1"]}, None, LOOPBACK),
        ({}, {"env": [variable("HAB_LISTEN_HTTP", LOOPBACK)]}, None, LOOPBACK),
    ],
)
def test_gateway_is_closed_in_every_shape_of_pod(annotations, container, token, address):
    variables = env(injected(a_pod(with_redis() | annotations, **container))[0])
    assert (variables.get(TOKEN), variables["HAB_LISTEN_HTTP"], GUARD_VARIABLE in variables) == (
        token,
        address,
        bool(token),
    )


@pytest.mark.parametrize("context", [in_shop(), BY_DEFAULT], ids=["built-in", "namespace"])
@pytest.mark.parametrize(
    ("annotations", "container", "reason"),
    [
        ({}, {"env": [variable(TOKEN, "")]}, f"env {TOKEN} may be empty"),
        ({}, {"env": [from_secret(TOKEN, optional=True)]}, f"env {TOKEN} may be empty"),
        ({}, {"readinessProbe": {"httpGet": {"port": "hab-http"}}}, "readinessProbe of app cannot query"),
        ({}, {"livenessProbe": CENSUS}, "livenessProbe of app cannot query"),
        ({}, {"lifecycle": {"preStop": CENSUS}}, "preStop of app cannot query"),
        ({"container": "app"}, {"spec": {"initContainers": [SIDECAR]}}, "startupProbe of other cannot query"),
        ({}, {"spec": {"initContainers": [PROXY]}}, "a probe that Istio has rewritten"),
        ({"entrypoint": "custom"}, {"command": ["/start"]}, "the image may have no shell"),
        (ALONE | {"entrypoint": "custom"}, {"command": ["/start"]}, "the image may have no shell"),
        ({}, {"args": ["--key=/k", "--certs=/c"]}, "the image's wget may not support TLS"),
        (ALONE, {"livenessProbe": {"tcpSocket": {"port": 9631}}}, "livenessProbe of app cannot query"),
        (ALONE, {"livenessProbe": BY_POD_ADDRESS}, "livenessProbe of app cannot query"),
        (ALONE, {"args": ["--listen-http=0.0.0.0:9631"]}, "the container's own --listen-http"),
    ],
)
def test_pod_whose_gateway_cannot_be_closed_has_to_say_none(annotations, container, reason, context):
    pod = a_pod(with_redis() | annotations, **container)
    [problem] = map(str, inject(pod, context).problems)
    assert problem.startswith(f"habitat.sh/gateway-auth: {reason}")
    assert "set habitat.sh/gateway-auth: none" in problem
    injected(left_open(pod), context)
    injected(pod, in_shop(gateway_auth="none"))


@pytest.mark.parametrize(
    "entries", [[variable(TOKEN, "")], [from_secret(TOKEN)], [{"name": TOKEN, "valueFrom": REFERENCE}, {"name": TOKEN}]]
)
def test_pod_that_asks_for_the_managed_token_cannot_have_its_own(entries):
    [problem] = problems(a_pod(MANAGED, env=entries))
    assert problem.startswith(f"habitat.sh/gateway-auth: env sets {TOKEN}")


def test_running_pod_is_not_judged_by_the_injected_probes_that_istio_has_rewritten():
    pod = a_pod(spec={"initContainers": [PROXY]})
    assert not inject(pod, InjectionContext(pod_exists=True)).problems


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(with_redis(gateway_auth_secret="own")),
        a_pod(env=[variable(TOKEN, "own")]),
        a_pod(command=["hab", "sup", "run", "core/redis"]),
    ],
    ids=["own Secret", "own variable", "own Supervisor"],
)
def test_rule_that_demands_the_managed_token_is_not_met_by_the_default(pod):
    assert [bool(p.rule) for p in inject_with_rule("allow: {gateway-auth: [managed]}", pod).problems] == [True]
    assert not inject_with_rule("allow: {gateway-auth: [managed]}", a_pod()).problems


@pytest.mark.parametrize(
    ("own", "defaults", "secret"),
    [
        ({}, {"gateway_auth": "managed"}, SECRET),
        ({"ring_key": "none"}, {"gateway_auth": "managed"}, SECRET),
        ({"gateway_auth": "none"}, {"gateway_auth": "managed"}, None),
        ({"gateway_auth_secret": "own"}, {"gateway_auth": "managed"}, "own"),
        ({"gateway_auth": "managed"}, {"gateway_auth_secret": "own"}, SECRET),
        ({"gateway_auth": "none"}, {"gateway_auth_secret": "own"}, "own"),
        ({}, {"gateway_auth": "managed", "gateway_auth_secret": "own"}, "own"),
    ],
)
def test_stronger_source_chooses_the_token(own: dict[str, str], defaults: dict[str, str], secret: str | None) -> None:
    pod = patched(a_pod(with_redis(**own)), in_shop(**defaults))
    assert env(pod["spec"]["containers"][0]).get(TOKEN) == (
        secret and {"secretKeyRef": {"name": secret, "key": "token"}}
    )
    gateway = ring_pod(pod).gateway
    assert (gateway.has_token, gateway.managed_token) == (bool(secret), secret == SECRET)


def test_rule_that_masks_env_from_never_empties_the_token() -> None:
    demand = Demand("r", Action.ENFORCE, deny={"gateway-auth-secret": ValueSet()})
    pod = a_pod(MANAGED, envFrom=[{"secretRef": {"name": "s"}}])
    container, outcome = injected(pod, InjectionContext(rules=Rules(demands=(demand,))))
    assert (env(container)[TOKEN], outcome.warnings) == (REFERENCE, ())


@pytest.mark.parametrize(("token", "threads"), [("", "+0"), ("12", "12+0")])
@pytest.mark.parametrize(
    ("annotations", "args"),
    [({"gateway-auth-secret": SECRET}, []), ({}, []), (EVENT_STREAM, []), ({}, ["--config-files=/sup.toml"])],
)
def test_only_an_empty_token_gives_the_gateway_zero_threads(
    annotations: dict[str, str], args: list[str], token: str, threads: str
) -> None:
    entries = injected(a_pod(with_redis() | annotations, args=args))[0]["env"]
    resolved = [variable(entry["name"], token) if entry.get("valueFrom") == REFERENCE else entry for entry in entries]
    assert resolve_env(resolved, "shop")[GUARD_VARIABLE] == threads


@pytest.mark.parametrize("annotations", [MANAGED, with_redis()])
@pytest.mark.parametrize(
    ("own", "expected"),
    [
        *(
            (variable("RUST_LOG", level), f"{level},habitat_core::env=off")
            for level in ("warn", "INFO", "habitat_core", "error,habitat_core::env=debug")
        ),
        (variable("RUST_LOG", "app=off,trace/x$"), "app=off,trace,habitat_core::env=off/x$$"),
        (variable("RUST_LOG", "$(LEVEL)"), "habitat_core::env=off,$(RUST_LOG)"),
        (from_secret("RUST_LOG"), "habitat_core::env=off,$(RUST_LOG)"),
    ],
)
def test_log_level_that_may_show_the_token_is_overridden(
    annotations: dict[str, str], own: dict[str, Any], expected: str
) -> None:
    original = a_pod(annotations, env=[own])
    pod = patched(original, BY_DEFAULT)
    entries = pod["spec"]["containers"][0]["env"]
    assert [entry for entry in entries if entry["name"] == "RUST_LOG"] == [own, variable("RUST_LOG", expected)]
    assert inject(pod, BY_DEFAULT).operations == []
    assert uninject(pod) == original


@pytest.mark.parametrize(("level", "expected"), [("debug", "debug,habitat_core::env=off"), ("error", "error")])
def test_override_follows_an_edited_log_level(level: str, expected: str) -> None:
    pod = patched(a_pod(MANAGED, env=[variable("RUST_LOG", "info")]))
    pod["spec"]["containers"][0]["env"][0]["value"] = level
    assert env(patched(pod)["spec"]["containers"][0])["RUST_LOG"] == expected


@pytest.mark.parametrize("level", ["", "error", "app=debug", "app", "info,habitat_core::env=off", "habitat_core=loud"])
def test_log_level_that_hides_the_token_stays(level: str) -> None:
    own = variable("RUST_LOG", level)
    assert [entry for entry in injected(a_pod(MANAGED, env=[own]))[0]["env"] if entry["name"] == "RUST_LOG"] == [own]


def test_empty_token_of_a_gateway_that_may_be_open_stops_nothing():
    assert GUARD_VARIABLE not in str(injected(left_open(a_pod(env=[variable(TOKEN, "")]))))


def test_pod_that_only_a_rule_opts_in_is_refused_instead_of_left_open():
    pod = a_pod({}, readinessProbe={"httpGet": {"port": 9631}})
    outcome = inject_with_rule("inject: true, defaults: {service: redis, license: accept-no-persist}", pod)
    assert [problem.where for problem in outcome.problems] == ["habitat.sh/gateway-auth"]


@pytest.mark.parametrize(
    "rule",
    [
        "allow: {gateway-auth: [none], config-update: [live]}",
        "deny: {gateway-auth: [managed], config-update: [rollout]}",
    ],
)
def test_built_in_default_that_a_rule_forbids_makes_no_pod_fail(rule):
    outcome = inject_with_rule(rule, a_pod(with_redis(config_map="settings")))
    assert (outcome.spec.options.gateway_auth, outcome.spec.options.config_update) == ("none", "live")


@pytest.mark.parametrize(
    ("host", "is_own"),
    [
        *((host, True) for host in ("127.0.0.1", "[::1]", "${POD_IP}", '"$MINE"', "$(hostname -i)", "`hostname`")),
        *((host, False) for host in ("db", "db.localhost", "10.127.0.0.1", "10.0.0.7", "$DB_HOST", "${DB_HOST}")),
    ],
)
def test_only_a_probe_of_the_pods_own_gateway_is_refused(host: str, *, is_own: bool) -> None:
    mine = {"name": "MINE", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}
    probes = [{"exec": {"command": ["sh", "-c", f"wget http://{host}:9631/census"]}}]
    probes += [] if is_own or "$" in host else [{"httpGet": {"host": host, "port": 9631}}]
    for probe in probes:
        outcome = inject(a_pod(readinessProbe=probe, env=[mine]), InjectionContext("shop"))
        assert (bool(outcome.problems), outcome.warnings) == (is_own, ())
