"""Pods that are refused, pods that get a warning, and similar pods that get neither."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, injected, left_open, problems, variable, with_redis
from webhook.inject.budget import MAX_ANNOTATIONS_BYTES, MAX_CONTAINERS, MAX_ITEMS
from webhook.inject.patch import Pod

HEALTH = {"httpGet": {"path": "/services/redis/default/health", "port": 9631}}
BY_NAME = {"httpGet": HEALTH["httpGet"] | {"port": "status"}}
BIND = "db:postgresql.default"
STREAM = with_redis(
    event_stream_url="nats://a:4222", event_stream_environment="production", event_stream_token_secret="token"
)
DNS, CUSTOM = with_redis(discovery="dns", ring="shop"), with_redis(entrypoint="custom")


def with_containers(*names: str) -> Pod:
    return a_pod(spec={"containers": [{"name": name} for name in names]})


def with_label(name: str, value: str) -> Pod:
    pod = a_pod(with_redis(topology="leader"))
    pod["metadata"]["labels"] = {f"habitat.sh/{name}": value}
    return pod


def with_neighbor(kind: str, port: dict[str, Any], *, moved: str = "", **fields: str) -> Pod:
    """Return a pod with another container that declares a port. `moved` names a port option to set to 9700."""
    pod = a_pod(with_redis(container="app") | ({moved: "9700"} if moved else {}))
    pod["spec"].setdefault(kind, []).append({"name": "metrics", "image": "exporter", "ports": [port], **fields})
    return pod


def with_script(text: str) -> Pod:
    return a_pod(CUSTOM, command=["/bin/sh", "-c", text])


def text_only(value: object) -> str:
    return value if isinstance(value, str) else ""


PROBLEMS = [
    # annotations that contradict each other
    (a_pod(with_redis(data_claim="a", data_volume="b")), "habitat.sh/data-volume: data-claim is also set"),
    (a_pod(with_redis(package="core/postgresql")), 'habitat.sh/service: "redis", but habitat.sh/package is'),
    *(
        (
            a_pod(with_redis(peer="10.0.0.1", discovery=kind, ring="a" * (kind == "dns"))),
            "habitat.sh/peer: peers are set, but",
        )
        for kind in ("managed", "none", "dns")
    ),
    (a_pod(with_redis(discovery="external")), "habitat.sh/discovery: external requires peers"),
    (a_pod(with_redis(http_port="7000", ctl_port="7000")), "habitat.sh/ctl-port: 7000 is also"),
    (a_pod(with_redis(gossip_port="9631")), "habitat.sh/gossip-port: 9631 is also"),
    (a_pod(with_redis(bind="db:a.b db:c.d", ring="a")), "habitat.sh/bind: the bind db has two providers"),
    (a_pod(STREAM), "habitat.sh/event-stream-application: it is missing"),
    (a_pod(with_redis(service="license", config="a = 1")), "HAB_LICENSE, which the Supervisor uses itself"),
    # an invalid value is not also reported as missing
    (a_pod(STREAM | {"event-stream-application": "my shop"}), 'habitat.sh/event-stream-application: "my shop"'),
    (a_pod(with_redis(discovery="external", peer="[::1]:9638")), 'habitat.sh/peer: "[::1]:9638" is not'),
    # values
    (a_pod(with_redis(config="a = 1\nb = [1,\nc = }")), "line 3 column"),
    (a_pod(with_redis(config="a = 1\nb =")), "line 2 column"),
    (a_pod(with_redis(config="[1, 2]")), "the TOML is invalid"),
    (a_pod(with_redis(config="a = '" + "x" * 200_000)), "Linux allows 131071 bytes"),
    (a_pod(with_redis(bind=",".join(f"bad{i}" for i in range(200)))), "and 197 more"),
    # the pod's own parts
    (a_pod(with_redis(data_volume="data")), 'no volume "data"'),
    (a_pod(with_redis(container="a"), spec={"initContainers": [{"name": "a"}]}), "must end before the pod starts"),
    (a_pod(command=["/bin/serve"], args=["run", "core/redis"]), "own command replaces the image's entrypoint"),
    (a_pod(env=[variable("T", "e")], args=["--group=a", "--group=$(T)"]), "--group is set twice"),
    (a_pod(args=["run", "--no-color"]), "`run` without a package"),
    (a_pod(args=["--key=/k"]), "--key needs --certs"),
    (a_pod(args=["--certs=/c"]), "--certs needs --key"),
    (a_pod(args=["--ca-certs=/c"]), "--ca-certs needs --certs"),
    (with_label("ring", "other"), 'metadata.labels[habitat.sh/ring]: it is "other"'),
    # labels that the controller trusts, or that a policy limits through their annotations
    (with_label("leader", "true"), "metadata.labels[habitat.sh/leader]: the controller sets this label"),
    (with_label("leader-appointment", "none"), "remove the label, or set the annotation habitat.sh/leader-appointment"),
    (with_label("leader-unhealthy-after", "5"), "metadata.labels[habitat.sh/leader-unhealthy-after]: the webhook sets"),
    # beyond the budget (docs/security.md)
    (a_pod(args=["-v"] * MAX_ITEMS), f"at most {MAX_ITEMS} are allowed"),
    (a_pod(with_redis(config="#" * MAX_ANNOTATIONS_BYTES)), f"Kubernetes allows {MAX_ANNOTATIONS_BYTES} bytes"),
    (with_containers(*map(str, range(MAX_CONTAINERS + 1))), f"at most {MAX_CONTAINERS} are allowed"),
    (with_containers("app", "app"), '"app" is too long or used twice'),
    (with_containers("a" * 100_000), "is too long or used twice"),
]


@pytest.mark.parametrize(("pod", "text"), PROBLEMS, ids=text_only)
def test_inject_reports_one_short_problem(pod: Pod, text: str) -> None:
    [problem] = problems(pod)
    assert text in problem
    assert len(problem) < 600


@pytest.mark.parametrize("name", ["HAB_RING_KEY", "HAB_LISTEN_GOSSIP", "HAB_LISTEN_HTTP", "HAB_LISTEN_CTL"])
def test_inject_refuses_an_empty_variable_that_stops_the_supervisor(name: str) -> None:
    assert f"{name} is empty" in problems(a_pod(env=[variable(name, "")]))[-1]


WARNINGS = [
    (a_pod(with_redis(gateway_auth_secret="none")), "gateway-auth-secret: none is read as the name of an object"),
    (a_pod(with_redis(discovery="managed"), args=["--peer", "a"]), "overrides the annotation habitat.sh/discovery"),
    (a_pod(with_redis(http_port="7000"), args=["--listen-http=0.0.0.0:1"]), "overrides the annotation habitat.sh/http"),
    (a_pod(args=["--verbose"]), "args[0] is not a flag"),
    (a_pod(CUSTOM, command=["/entry.sh"], args=["--strategy=x"]), "--strategy has an invalid value"),
    (with_script("exec hab sup run core/redis --group blue"), 'add "$@"'),
    (a_pod(env=[variable("HAB_REDIS", "a = = 1")]), "env HAB_REDIS is neither TOML nor"),
    (a_pod(env=[variable("HAB_KEEP_LATEST_PACKAGES", "x")]), "env HAB_KEEP_LATEST_PACKAGES is not a whole number"),
    (a_pod(spec={"restartPolicy": "Never"}), "restartPolicy Never"),
    (a_pod(spec={"shareProcessNamespace": True}), "process namespace"),
    (a_pod(DNS, spec={"hostNetwork": True}), "set dnsPolicy: ClusterFirstWithHostNet"),
    (a_pod(DNS, spec={"hostNetwork": True, "dnsPolicy": "ClusterFirst"}), "set dnsPolicy: ClusterFirstWithHostNet"),
    (a_pod(DNS, spec={"dnsPolicy": "Default"}), "set dnsPolicy: ClusterFirstWithHostNet"),
    *(
        (a_pod(volumeMounts=[{"name": "v", "mountPath": path}]), f"a volume at {path} ")
        for path in ("/hab", "/hab/pkgs", "/hab/sup")
    ),
    # All containers of a pod share one network, so the second one to listen on a port fails.
    (with_neighbor("containers", {"containerPort": 9631}), "metrics also uses port 9631/TCP: set habitat.sh/http-port"),
    (with_neighbor("containers", {"containerPort": 9638, "protocol": "UDP"}), "9638/UDP: set habitat.sh/gossip-port"),
    (with_neighbor("containers", {"containerPort": 9632, "protocol": "TCP"}), "9632/TCP: set habitat.sh/ctl-port"),
    (with_neighbor("initContainers", {"containerPort": 9631}, restartPolicy="Always"), "set habitat.sh/http-port"),
    (a_pod(ports=[{"name": "status", "containerPort": 6379}], readinessProbe=BY_NAME), "the gateway listens on 9631"),
    (a_pod(with_redis(gateway_auth_secret="g"), readinessProbe=HEALTH), "readinessProbe does not send the gateway's"),
    # The service's health is 500 while it waits for a leader or for its binds.
    (
        left_open(a_pod(with_redis(topology="leader"), livenessProbe=HEALTH)),
        "the container's livenessProbe kills a pod",
    ),
    (
        left_open(a_pod(with_redis(bind=BIND, ring="a"), startupProbe=HEALTH)),
        "the container's startupProbe kills a pod",
    ),
]


@pytest.mark.parametrize(("pod", "text"), WARNINGS, ids=text_only)
def test_inject_warns_once(pod: Pod, text: str) -> None:
    _, outcome = injected(pod)
    assert sum(text in warning for warning in outcome.warnings) == 1, outcome.warnings


HARMLESS = [
    a_pod(with_redis(config="a = '" + "x" * 130_000 + "'")),
    a_pod(with_redis(config='{"a": 1}')),
    a_pod(env=[variable("HAB_REDIS", '{"a": 1}')]),
    a_pod(env=[variable("HAB_LICENSE", "accept-no-persist")]),
    a_pod({"service": "redis"}, env=[variable("HAB_LICENSE", "accept-no-persist")]),
    a_pod(args=["-v"]),
    with_script('exec /init.sh "$@"'),
    with_script('exec hab sup run core/redis "${@}"'),
    with_script("exec hab sup run core/redis $*"),
    a_pod(DNS),
    a_pod(DNS, spec={"dnsPolicy": "ClusterFirst"}),
    a_pod(spec={"dnsPolicy": "Default"}),
    with_neighbor("initContainers", {"containerPort": 9631}),
    with_neighbor("containers", {"containerPort": 9631, "protocol": "UDP"}),
    with_neighbor("containers", {"containerPort": 9631}, moved="http-port"),
    with_neighbor("containers", {"containerPort": 9638, "protocol": "UDP"}, moved="gossip-port"),
    with_neighbor("containers", {"containerPort": 9632}, moved="ctl-port"),
    left_open(a_pod(ports=[{"name": "status", "containerPort": 9631}], readinessProbe=BY_NAME)),
    left_open(a_pod(with_redis(bind=BIND, ring="a", binding_mode="relaxed"), livenessProbe=HEALTH)),
    left_open(a_pod(with_redis(topology="leader"), readinessProbe=HEALTH)),
    left_open(a_pod(livenessProbe=HEALTH)),
]


@pytest.mark.parametrize("pod", HARMLESS)
def test_inject_does_not_warn(pod: Pod) -> None:
    assert injected(pod)[1].warnings == ()


def test_inject_does_not_warn_of_dns_that_host_network_keeps() -> None:
    [warning] = injected(a_pod(DNS, spec={"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}))[1].warnings
    assert warning.startswith("hostNetwork: ")


@pytest.mark.parametrize("value", ["", "yes", "deny"])
@pytest.mark.parametrize("annotations", [{"service": "redis"}, with_redis()])
def test_inject_warns_of_a_variable_that_does_not_accept_the_license(annotations: dict[str, str], value: str) -> None:
    """The variable stays, so an annotation would not help."""
    _, outcome = injected(a_pod(annotations, env=[variable("HAB_LICENSE", value)]))
    [warning] = [w for w in outcome.warnings if "exits with 1" in w]
    assert warning.startswith("env HAB_LICENSE does not accept Chef's license")


def test_inject_limits_the_number_and_length_of_warnings() -> None:
    _, outcome = injected(a_pod(with_redis() | {f"zz{i}": "x" for i in range(200)}))
    assert len(outcome.warnings) == 6
    assert "195 more" in outcome.warnings[-1]
    _, outcome = injected(with_neighbor("containers", {"containerPort": 9631, "protocol": "TCP"}, name="m" * 63))
    assert max(map(len, outcome.warnings)) == 120
