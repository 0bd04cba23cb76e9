"""The managed gateway token: its variables, its probes, and the settings with which it cannot work."""

from dataclasses import replace
from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, from_secret, in_shop, injected, patched, problems, variable, with_redis
from webhook.common.names.keys import INJECTED
from webhook.inject import InjectionContext, Rules, inject, record, uninject
from webhook.inject.annotations.context import Layer
from webhook.inject.annotations.demands import Action, Demand, ValueSet
from webhook.inject.annotations.variables import resolve_env
from webhook.inject.gateway import GUARD_VARIABLE
from webhook.inject.probes import GATEWAY_TOKEN_VARIABLE as TOKEN
from webhook.rings.core.pod_parser import ring_pod

MANAGED = with_redis(gateway_auth="managed")
BY_DEFAULT = in_shop(gateway_auth="managed")
SECRET = "habitat-ring-default-gateway-token"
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


@pytest.mark.parametrize(
    ("annotations", "container", "reason"),
    [
        ({"discovery": "none"}, {}, "discovery none has no managed token"),
        ({"peer": "10.0.0.1"}, {}, "discovery external has no managed token"),
        ({}, {"env": [variable(TOKEN, "")]}, f"env sets {TOKEN}"),
        ({}, {"env": [from_secret(TOKEN)]}, f"env sets {TOKEN}"),
        ({}, {"env": [{"name": TOKEN, "valueFrom": REFERENCE}, {"name": TOKEN}]}, f"env sets {TOKEN}"),
        ({}, {"env": [variable(GUARD_VARIABLE, "4")]}, f"env sets {GUARD_VARIABLE}"),
        ({}, {"readinessProbe": {"httpGet": {"port": "hab-http"}}}, "readinessProbe of app would get 401"),
        ({}, {"livenessProbe": CENSUS}, "livenessProbe of app would get 401"),
        ({}, {"lifecycle": {"preStop": CENSUS}}, "preStop of app would get 401"),
        ({"container": "app"}, {"spec": {"initContainers": [SIDECAR]}}, "startupProbe of other would get 401"),
        ({}, {"spec": {"initContainers": [PROXY]}}, "a probe that Istio has rewritten"),
    ],
)
def test_conflict_refuses_the_annotation_and_drops_the_default(
    annotations: dict[str, str], container: dict[str, Any], reason: str
) -> None:
    [problem] = problems(a_pod(MANAGED | annotations, **container))
    assert problem.startswith(f"habitat.sh/gateway-auth: {reason}")
    pod = a_pod(with_redis() | annotations, **container)
    with_default, plain = patched(pod, BY_DEFAULT), patched(pod, in_shop())
    records = [record.read({INJECTED: each["metadata"]["annotations"].pop(INJECTED)}) for each in (with_default, plain)]
    assert (with_default, records[0]) == (plain, replace(records[1], ignores_gateway_default=True))
    assert reason in inject(pod, BY_DEFAULT).warnings[-1]


@pytest.mark.parametrize(
    ("annotations", "container"),
    [
        ({"entrypoint": "custom"}, {"command": ["/start"]}),
        ({"ready-port": "none"}, {}),
        ({}, {"args": ["--key=/k", "--certs=/c"]}),
    ],
)
def test_default_skips_a_pod_whose_probes_may_fail(annotations: dict[str, str], container: dict[str, Any]) -> None:
    pod = a_pod(with_redis() | annotations, **container)
    forced = InjectionContext(rules=Rules(forced=(Layer("policy rule r", {"gateway-auth": "managed"}),)))
    assert TOKEN not in env(injected(pod, BY_DEFAULT)[0])
    assert TOKEN in env(injected(pod, forced)[0])
    assert TOKEN in env(injected(a_pod(MANAGED | annotations, **container))[0])
    assert TOKEN in env(injected(a_pod(with_redis(probes="none") | annotations, **container), BY_DEFAULT)[0])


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
@pytest.mark.parametrize(("annotations", "args"), [({}, []), (EVENT_STREAM, []), ({}, ["--config-files=/sup.toml"])])
def test_only_an_empty_token_gives_the_gateway_zero_threads(
    annotations: dict[str, str], args: list[str], token: str, threads: str
) -> None:
    entries = injected(a_pod(MANAGED | annotations, args=args))[0]["env"]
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
