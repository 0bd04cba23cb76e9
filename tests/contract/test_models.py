"""The models refuse what real Supervisors and Pod Security refuse (testbed/supervisor.md).

The other tests of this folder fail if a model is too strict, but would pass with one that accepts everything.
"""

from typing import Any

import pytest

from testbed.supervisor.startup import RING_KEY, Exit, Image, Request, World, predict_verdict, response_status
from testbed.supervisor.startup.filesystem import REQUIRED_DIRECTORIES
from tests.contract.helpers import args, env, pod_of, ready
from tests.support.pod_parts import HARDENED
from tests.support.pod_security import violations

HEALTH = "/services/web/default/health"
NEVER = "NeverReady"


def start_result(container: dict[str, Any], image: Image | None = None, **spec: Any) -> int | str:
    """Return the exit code, or the name of the verdict, of a container that is not injected but accepts the license."""
    variables = [{"name": "HAB_LICENSE", "value": "accept-no-persist"}, *container.get("env", ())]
    world = World(secrets={"broken": {"user.toml": "port ="}})
    verdict = predict_verdict(pod_of(container | {"env": variables}, **spec), "app", image, world)
    return verdict.code if isinstance(verdict, Exit) else type(verdict).__name__


USAGE_ERRORS = {
    "misplaced package": ["core/web", "--group=blue core/web", "-- core/web", "start core/web", "run web"],
    "swallowed package": ["run --peer 10.0.0.1 a/b", "run --bind a:b.c a/b", "run --config-files /a.toml a/b"],
    "repeated": ["--group=a --group=a", "-t leader --topology=leader", "--permanent-peer -I", "-vv"],
    "conflict": ["--peer=a --peer-watch-file=/p", "--ring=a --ring-key=b"],
    "not local": [f"--local-gossip-mode --{flag}=0.0.0.0:1" for flag in ("peer", "peer-watch-file", "listen-gossip")],
    "needs another": ["--certs=/c", "--ca-certs=/c --key=/k", "--event-stream-url=a:1"],
    "unknown": ["--not-a-flag", "-x", "--verbose", "--no-color=true"],
    "no value": ["--group", "--group --org=a", "--peer-watch-file=", "--bind="],
    "value": ["--topology=Leader", "--shutdown-timeout=4294967296", "--bind=a:b", "--event-meta=k=", "--url=a.b"],
    "address": ["--sys-ip-address=$(POD_IP)", "--listen-http=0.0.0.0", "--listen-gossip=localhost:9638"],
    "peer": ["--peer=::1", "--peer=[::1]:9638", "--peer=10.0.0.1:70000", "--peer=10.0.1"],
}


@pytest.mark.parametrize("line", [line for lines in USAGE_ERRORS.values() for line in lines])
def test_supervisor_exits_with_2_after_a_usage_error(line: str) -> None:
    assert start_result(args(*line.split())) == 2


def test_supervisor_exits_with_2_if_a_flag_is_newer_than_its_image() -> None:
    assert start_result(args("start", "core/web", "--sys-ip-address=10.0.0.1"), Image(version=(0, 55, 0))) == 2


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({}, "Ready"),
        ({"command": ["/init.sh"]}, 2),
        ({"command": ["/start.sh"]}, "Foreign"),
        (args("sh"), "Foreign"),
        (args("--help") | env(HAB_LICENSE=""), 0),
        (args("--config-files", "/a.toml"), "Ready"),
        (args("run"), NEVER),
        (args("--group=a.b"), NEVER),
        (args("--local-gossip-mode") | env(HAB_LISTEN_GOSSIP="0.0.0.0:9638"), 2),
        (args("--listen-http=0.0.0.0:1") | env(HAB_LISTEN_HTTP="nonsense"), "Ready"),
        *((env(**{name: ""}), 2) for name in ("HAB_LISTEN_HTTP", "HAB_LISTEN_CTL", "HAB_AUTOMATE_AUTH_TOKEN")),
        *((env(HAB_RING_KEY=text), 86) for text in ("", RING_KEY.replace("\n", "\\n"), RING_KEY[:-1])),
        (env(HAB_RING=""), 86),
        (env(HAB_RING="a", HAB_RING_KEY=RING_KEY), 2),
        (env(HAB_LICENSE="yes"), 1),
        (env(HAB_WEB="port ="), NEVER),
        ({"securityContext": {"runAsNonRoot": True}}, NEVER),
        ({"livenessProbe": {"httpGet": {"path": HEALTH, "port": 9631}}}, NEVER),
        ({"livenessProbe": {"exec": {"command": ["wget", "-T", "1", "http://127.0.0.1:9631/"]}}}, NEVER),
        (args("--listen-http=127.0.0.1:9631") | {"livenessProbe": {"tcpSocket": {"port": 9631}}}, NEVER),
    ],
    ids=str,
)
def test_supervisor_starts_as_observed(container: dict[str, Any], expected: int | str) -> None:
    assert start_result(container) == expected


USER, OWN_GROUP = {"runAsUser": 1000}, {"runAsUser": 1000, "runAsGroup": 1000}
READ_ONLY = {"readOnlyRootFilesystem": True}
SECRETS = ("/hab/cache/keys", "/hab/user/web/config")


@pytest.mark.parametrize(
    ("security", "paths", "variables", "expected"),
    [
        (OWN_GROUP, REQUIRED_DIRECTORIES, {}, 1),
        *((OWN_GROUP, {*REQUIRED_DIRECTORIES} - {path}, {"HOME": "/tmp"}, 1) for path in REQUIRED_DIRECTORIES[:-1]),
        *((USER | READ_ONLY, {*REQUIRED_DIRECTORIES} - {path}, {}, 1) for path in REQUIRED_DIRECTORIES),
        (USER | READ_ONLY, REQUIRED_DIRECTORIES, {}, "Ready"),
        (USER | READ_ONLY, REQUIRED_DIRECTORIES, {"HAB_RING_KEY": RING_KEY}, 86),
        (USER | READ_ONLY, [*REQUIRED_DIRECTORIES, "/hab/svc/web/files"], {}, NEVER),
        (USER, ["/hab/svc/web/data"], {}, NEVER),
        (USER, [], {"HOME": "/root"}, 86),
        (READ_ONLY, {*REQUIRED_DIRECTORIES, "/hab/svc/web"} - {"/hab/svc"}, {}, NEVER),
        (READ_ONLY, REQUIRED_DIRECTORIES, {"HAB_LICENSE": "accept"}, 1),
        ({}, ["/hab"], {}, 1),
        ({}, ["/hab/pkgs"], {}, 1),
        ({}, ["/hab/cache/keys"], {"HAB_RING_KEY": RING_KEY}, 86),
        ({}, ["/hab/user/web/config"], {}, NEVER),
    ],
)
def test_supervisor_needs_its_folders(
    security: dict[str, Any], paths: list[str], variables: dict[str, str], expected: int | str
) -> None:
    volumes = [{"name": "empty", "emptyDir": {}}, {"name": "secret", "secret": {"secretName": "broken"}}]
    mounts = [{"name": "secret" if path in SECRETS else "empty", "mountPath": path} for path in paths]
    assert (
        start_result(env(**variables) | {"securityContext": security, "volumeMounts": mounts}, volumes=volumes)
        == expected
    )


@pytest.mark.parametrize(
    ("container", "gateway_request", "status"),
    [
        ({}, Request(HEALTH, 9631, method="HEAD"), 404),
        ({}, Request("/services/web/blue/health", 9631), 404),
        ({}, Request("/x", 9631), 404),
        ({}, Request("/", 8080), None),
        ({}, Request("/", 9631, "HTTPS"), None),
        (args("--org=acme"), Request(HEALTH, 9631), 404),
        (args("--http-disable"), Request("/", 9631), None),
        (args("--key=/k", "--certs=/c"), Request("/", 9631), None),
        (args("--key=/k", "--certs=/c", "--ca-certs=/a"), Request("/", 9631, "HTTPS"), None),
        (env(HAB_SUP_GATEWAY_AUTH_TOKEN="t"), Request("/", 9631, headers={"Authorization": "bearer t"}), 401),
    ],
)
def test_gateway_refuses_a_wrong_request(
    container: dict[str, Any], gateway_request: Request, status: int | None
) -> None:
    assert response_status(ready(container, {"gateway-auth": "none"}).supervisor, gateway_request) == status


SECURE = HARDENED | {"runAsNonRoot": True}


@pytest.mark.parametrize(
    ("container", "spec"),
    [
        *(({"securityContext": {k: v for k, v in SECURE.items() if k != name}}, {}) for name in SECURE),
        ({"securityContext": SECURE | {"privileged": True}}, {}),
        ({"ports": [{"containerPort": 80, "hostPort": 80}]}, {}),
        ({"livenessProbe": {"httpGet": {"host": "127.0.0.1", "port": 80}}}, {}),
        ({}, {"hostNetwork": True}),
        ({}, {"securityContext": {"runAsUser": 0}}),
        ({}, {"volumes": [{"name": "a", "hostPath": {"path": "/"}}]}),
        ({}, {"initContainers": [{"name": "other", "securityContext": HARDENED}]}),
    ],
)
def test_pod_security_finds_the_violation(container: dict[str, Any], spec: dict[str, Any]) -> None:
    assert len(violations(pod_of({"securityContext": SECURE} | container, **spec))) == 1
