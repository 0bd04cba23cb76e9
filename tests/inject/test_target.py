"""Test which container runs the Supervisor if no annotation names it, and the warning about a second Supervisor."""

from typing import Any

import pytest

from testbed.samples.other_webhooks import add_istio
from testbed.samples.pods import a_pod, variable, with_redis
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject

RELEASE = "1.0-20260101000000"


def container(name: str, image: str = "", **fields: Any) -> dict[str, Any]:
    return {"name": name, "image": image or f"registry.example/{name}:1", **fields}


def target(annotations: dict[str, str], *containers: dict[str, Any], sidecars: tuple[str, ...] = ()) -> str:
    context = InjectionContext(settings=EngineSettings(sidecars=frozenset(sidecars)))
    return inject(a_pod(annotations, spec={"containers": list(containers)}), context).container


@pytest.mark.parametrize(
    ("annotations", "wanted"),
    [
        ({"service": "web"}, container("web")),
        ({"service": "web"}, container("web", "acme/storefront:1")),
        ({"package": "acme/web/1.0"}, container("web")),
        ({"service": "My_App"}, container("my-app")),
        ({"service": "web"}, container("chart-name", "registry.example:5000/acme/web@sha256:0")),
        ({"service": "envoy"}, container("envoy")),
        ({"service": "envoy"}, container("envoy", "acme/edge:1", args=["run", "acme/envoy"])),
    ],
)
def test_container_of_the_service_is_chosen_beside_an_unknown_sidecar(annotations, wanted) -> None:
    metrics = container("metrics")
    assert target(annotations, metrics, wanted) == target(annotations, wanted, metrics) == wanted["name"]


@pytest.mark.parametrize(
    ("application", "sidecar"),
    [
        (container("app", "core/envoy:1"), container("envoy")),
        (container("app", f"acme/edge:{RELEASE}"), container("envoy")),
        (container("app", env=[variable("HAB_LICENSE", "accept")]), container("envoy")),
        (container("app", args=["run", "core/envoy"]), container("envoy")),
        (container("app", command=["/init.sh"]), container("envoy")),
        (container("app"), container("envoy", "mirror.example/envoyproxy/envoy:v1.30.0")),
        (container("app"), container("envoy", args=["-c", "/etc/envoy.yaml"])),
        (container("app"), container("envoy", args=["--config-path=/etc/envoy.yaml"])),
        (container("app"), container("envoy", command=["envoy"])),
    ],
)
def test_target_stays_beside_a_real_sidecar_with_the_name_of_the_service(application, sidecar) -> None:
    assert target({"service": "envoy"}, sidecar, application) == "app"


@pytest.mark.parametrize(
    ("first", "second", "wanted"),
    [
        (container("vault-agent"), container("web"), "web"),
        (container("cloud-sql-proxy"), container("app", "acme/web:1"), "app"),
        (container("envoy", f"acme/web:{RELEASE}"), container("web"), "envoy"),
        (container("envoy"), container("web", "nginx:1"), "envoy"),
        (container("app"), container("web"), "app"),
    ],
)
def test_sidecar_is_not_the_target_only_because_istio_has_made_it_the_default(first, second, wanted) -> None:
    pod = a_pod({"service": "web"}, spec={"containers": [first, second]})
    add_istio(pod)
    assert inject(pod).container == wanted


def test_name_of_the_service_yields_to_what_the_user_and_the_policy_say() -> None:
    pod = container("web"), container("app")
    assert target({"service": "web", "kubectl.kubernetes.io/default-container": "app"}, *pod) == "app"
    assert target({"service": "web"}, *pod, sidecars=("web",)) == "app"


@pytest.mark.parametrize(
    "containers",
    [
        (container("web", "nginx:1"), container("app", "acme/web:1")),
        (container("blue", "acme/web:1"), container("green", "acme/web:2")),
    ],
)
def test_pod_is_refused_if_two_containers_may_be_the_service(containers) -> None:
    assert target({"service": "web"}, *containers) == ""


@pytest.mark.parametrize(
    ("other", "has_warning"),
    [
        (container("db", f"acme/db:{RELEASE}"), True),
        (container("db", "registry.example/core/postgresql:15"), True),
        (container("db", args=["run", "acme/db"]), True),
        (container("db", args=["--peer", "redis"]), True),
        (container("db", env=[variable("HAB_DB", "port = 1")]), True),
        (container("db", command=["hab", "sup", "run"]), True),
        (container("tool", f"core/redis:{RELEASE}", command=["redis-cli", "monitor"]), False),
        (container("proxy", args=["run", "--config", "/etc/proxy"]), False),
        (container("metrics"), False),
    ],
)
def test_second_container_that_starts_a_supervisor_gets_a_warning(other, has_warning) -> None:
    for spec in (
        {"containers": [container("redis"), other]},
        {"containers": [container("redis")], "initContainers": [other | {"restartPolicy": "Always"}]},
    ):
        advice = inject(a_pod(with_redis(container="redis"), spec=spec)).advice
        assert [text.startswith(f"container {other['name']} seems to run") for text in advice] == [True] * has_warning
