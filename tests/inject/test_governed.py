"""Test pods that other tools have written or changed, and the settings for the rules of a cluster."""

import subprocess
from typing import Any

import pytest

from testbed.samples import other_webhooks
from testbed.samples.pods import a_pod, in_shop, injected, left_open, patched, variable, with_redis
from tests.support.platforms import needs_proc
from tests.support.pods import fill_in_defaults
from webhook.diagnosis.explain.parts import injected_parts
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

HTTP = {"name": "http", "containerPort": 8080}
CHART_PROBE = {"httpGet": {"path": "/", "port": "http", "scheme": "HTTP"}}
CHART = {"ports": [HTTP], "livenessProbe": CHART_PROBE, "readinessProbe": CHART_PROBE}
BIND = {"bind": "db:postgresql.default", "ring": "postgresql"}

# Probes of a chart


@pytest.mark.parametrize("waits", [BIND, {"bind": "db:service/db"}, {"topology": "leader"}], ids=str)
@pytest.mark.parametrize(
    "action",
    [
        CHART_PROBE,
        {"tcpSocket": {"port": 8080}},
        {"grpc": {"port": 8080, "service": ""}},
        {"exec": {"command": ["/bin/ping"]}},
        {"httpGet": {"path": "/services/redis/default/health", "port": 9631, "scheme": "HTTP"}},
    ],
    ids=["HTTP", "TCP", "gRPC", "command", "health"],
)
def test_own_liveness_probe_does_not_start_before_it_can_pass(waits, action) -> None:
    pod = a_pod(with_redis(**waits), **CHART | {"livenessProbe": action | {"timeoutSeconds": 20}})
    pod = left_open(pod)
    probe = injected(pod)[0]["startupProbe"]
    assert probe == action | {"periodSeconds": 1, "timeoutSeconds": 20, "failureThreshold": 2**31 - 1}
    assert "startup" in str(injected_parts(patched(pod), "app"))


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(with_redis(probes="startup", **BIND), livenessProbe=CHART_PROBE),
        a_pod(with_redis(entrypoint="custom", **BIND), command=["/start"], livenessProbe=CHART_PROBE),
    ],
    ids=["no readiness probe", "no shell"],
)
def test_liveness_probe_is_repeated_wherever_the_script_is_not_injected(pod) -> None:
    assert CHART_PROBE.items() <= injected(left_open(pod))[0]["startupProbe"].items()


@pytest.mark.parametrize(
    ("annotations", "fields", "has_warning"),
    [
        ({}, {}, False),
        (BIND | {"binding_mode": "relaxed"}, {}, False),
        (BIND, {"livenessProbe": {"httpGet": {"path": "/", "port": 9631}}}, False),
        (BIND | {"ready_port": "none"}, {}, True),
    ],
    ids=["no bind", "relaxed bind", "liveness of the Supervisor", "turned off"],
)
def test_startup_probe_of_other_charts_still_queries_the_supervisor(annotations, fields, has_warning) -> None:
    container, outcome = injected(left_open(a_pod(with_redis(**annotations), **CHART | fields)))
    assert container["startupProbe"]["httpGet"]["port"] == 9631
    assert len(outcome.advice) == has_warning


def test_pod_that_gets_no_startup_probe_for_its_liveness_probe_gets_a_warning() -> None:
    sidecar = {"name": "side", "image": "i", "restartPolicy": "Always", **CHART}
    for pod in (
        a_pod(with_redis(probes="none", **BIND), **CHART),
        a_pod(with_redis(container="side", **BIND), image="i", spec={"initContainers": [sidecar]}),
    ):
        [warning] = inject(pod).advice
        assert "add a startupProbe" in warning
    own = {"tcpSocket": {"port": 8080}}
    container, outcome = injected(a_pod(with_redis(**BIND), startupProbe=own, **CHART))
    assert (container["startupProbe"], outcome.warnings) == (own, ())


@pytest.mark.parametrize(
    "liveness",
    [{"livenessProbe": {"httpGet": {"port": "http"} | more}} for more in ({}, {"protocol": "HTTP1"})] + [{}],
    ids=["own", "own, with the default of Kubernetes 1.38", "injected"],
)
def test_startup_probe_is_current_after_defaults_and_a_mesh(liveness) -> None:
    original = a_pod(with_redis(**BIND), ports=[HTTP], readinessProbe=CHART_PROBE, **liveness)
    pod = patched(original)
    fill_in_defaults(pod)
    assert "startupProbe" not in uninject(pod)["spec"]["containers"][0]
    other_webhooks.add_istio(pod)
    outcome = inject(pod)
    assert (outcome.reason, outcome.advice) == (Reason.ALREADY_CURRENT, ())


# Proxies


@pytest.mark.parametrize(
    ("annotations", "variables"),
    [
        ({"gateway_auth": "managed"}, []),
        ({"gateway_auth_secret": "token"}, []),
        ({}, [variable("HAB_SUP_GATEWAY_AUTH_TOKEN", "t")]),
        ({}, [variable("HAB_LISTEN_HTTP", "127.0.0.1:9631")]),
    ],
    ids=["managed token", "token in a Secret", "own token", "loopback"],
)
@needs_proc
def test_no_probe_uses_a_proxy(tmp_path, annotations, variables) -> None:
    (tmp_path / "wget").write_text('#!/bin/sh\necho "proxy=$http_proxy$https_proxy"\n')
    (tmp_path / "wget").chmod(0o755)
    container, _ = injected(a_pod(with_redis(ready_port="none", **annotations), env=variables))
    environment = {"PATH": str(tmp_path), "http_proxy": "proxy", "https_proxy": "proxy"}
    for name in ("startupProbe", "readinessProbe", "livenessProbe"):
        assert subprocess.check_output(container[name]["exec"]["command"], env=environment) == b"proxy=\n"


# Flags from a Compose file


@pytest.mark.parametrize(
    ("args", "discovery"),
    [
        (["--peer", "mongodb"], "external"),
        (["--peer-watch-file=/peers"], "external"),
        (["--local-gossip-mode"], "none"),
    ],
)
def test_flag_that_turns_off_the_managed_ring_gets_a_warning_unless_that_is_requested(args, discovery) -> None:
    pod = a_pod(args=args)
    for context in (None, in_shop(discovery="dns")):
        [warning] = inject(pod, context).advice
        assert warning.endswith(f"habitat.sh/discovery: {discovery}")
    assert inject(pod, in_shop(discovery=discovery)).warnings == ()
    assert inject(a_pod(with_redis(discovery=discovery), args=args)).warnings == ()


# Rules of the cluster

EVERY_VOLUME = with_redis(files_secret="f", config_map="c", config_update="rollout")
LIMITED = InjectionContext(settings=EngineSettings(empty_dir_size_limit="1024Mi"))
INHERITING = InjectionContext(settings=EngineSettings(inherits_security_context=True))


def empty_dirs(pod: dict[str, Any]) -> dict[str, Any]:
    return {volume["name"]: volume["emptyDir"] for volume in pod["spec"]["volumes"] if "emptyDir" in volume}


def test_every_injected_empty_dir_gets_the_size_limit_and_those_of_the_user_stay() -> None:
    own = {"volumes": [{"name": "habitat-tmp", "emptyDir": {}}, {"name": "own", "emptyDir": {}}]}
    pod = a_pod(EVERY_VOLUME, spec=own, securityContext={"runAsUser": 1000, "runAsGroup": 1000})
    expected = {name: {"sizeLimit": "1024Mi"} for name in empty_dirs(patched(pod))} | {"habitat-tmp": {}, "own": {}}
    assert len(expected) == 8
    assert empty_dirs(patched(pod, LIMITED)) == empty_dirs(patched(patched(pod), LIMITED)) == expected
    assert uninject(patched(pod, LIMITED)) == pod


@pytest.mark.parametrize("size", ["1Gi", "100Mi"], ids=["as the API server writes it", "lowered by a webhook"])
def test_size_limit_that_was_changed_stays(size) -> None:
    pod = patched(a_pod(EVERY_VOLUME), LIMITED)
    for empty_dir in empty_dirs(pod).values():
        empty_dir["sizeLimit"] = size
    assert inject(pod, LIMITED).reason is Reason.ALREADY_CURRENT


@pytest.mark.parametrize(
    "security",
    [None, {"capabilities": {"drop": ["MKNOD"]}}, {"runAsUser": 1000, "seccompProfile": {"type": "Unconfined"}}],
    ids=["root", "anyuid of OpenShift", "a user"],
)
def test_init_container_can_inherit_the_security_context_so_that_the_same_rules_admit_it(security) -> None:
    pod = a_pod(EVERY_VOLUME, **{"securityContext": security} if security else {})
    for before in (pod, patched(pod)):
        after = patched(before, INHERITING)
        assert after["spec"]["initContainers"][0]["securityContext"] == (security or {})
        assert inject(after, INHERITING).reason is Reason.ALREADY_CURRENT
    assert patched(patched(pod, INHERITING))["spec"] == patched(pod)["spec"]
