"""`habitat-webhook new`: the generated manifest, its notes, and packages that cannot have a manifest."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import rtoml
from click.testing import Result

from testbed.processes.command_line import inject, parse_yaml_stream, run
from testbed.samples.harts import SERVICE
from testbed.servers.builder import TOKEN, FakeBuilder
from testbed.servers.depot import FakeDepot
from testbed.servers.scripted import Request, scripted
from testbed.supervisor.startup.expansion import expand
from tests.admission.workloads import warnings_at_apply
from webhook.inject.workloads import KubeObject
from webhook.packages.images.cache import user_cache
from webhook.packages.images.follow import read_follower
from webhook.packages.images.habitat.builder_client import BuilderClient

REDIS = "core/redis/8.2.1/20261102120000"
REDIS_PLAN = """\
pkg_name=redis
pkg_origin=core
pkg_exports=(
  [port]=port          # clients
  [cluster-port]=cluster.port
)
pkg_exposes=(port cluster-port)
"""
REDIS_CONFIG = """\
# The port for clients
port = 6379
protected-mode = "no"

[cluster]
port = 16379
"""
WEB = "acme/web/1.4.0/20261201101500"
WEB_PLAN = """\
pkg_svc_user="root"
pkg_binds=([database]="port host" [queue]=port)
pkg_binds_optional=(
  [cache]="port"
)
"""


@pytest.fixture
def builder(builder: FakeBuilder) -> FakeBuilder:
    builder.publish(REDIS, REDIS_PLAN, REDIS_CONFIG, (6379, 16379))
    builder.publish(WEB, WEB_PLAN)
    return builder


def run_new(builder: FakeBuilder, *arguments: str, **environment: str) -> Result:
    return run("new", *arguments, "--offline", "--assume-new", HAB_BLDR_URL=builder.url, **environment)


def with_its_ring(manifest: str) -> str:
    """Uncomment the line that a bind to a service group needs."""
    return manifest.replace("# habitat.sh/ring:", "habitat.sh/ring:")


def generate(builder: FakeBuilder, *arguments: str, warnings: int = 0) -> list[dict[str, Any]]:
    """Return the generated objects. Assert that they can be injected, with this many warnings besides the license."""
    result = run_new(builder, *arguments)
    assert result.exit_code == 0, result.stderr
    injected = inject(with_its_ring(result.stdout))
    assert injected.exit_code == 0, injected.stderr
    assert "injected into container" in injected.stderr
    assert len([text for text in warnings_at_apply(with_its_ring(result.stdout)) if "license" not in text]) == warnings
    return parse_yaml_stream(result.stdout)


def error_of(builder: FakeBuilder, *arguments: str, **environment: str) -> str:
    result = run_new(builder, *arguments, **environment)
    assert (result.exit_code, result.stdout) == (2, "")
    return result.stderr


def pod(deployment: dict[str, Any]) -> tuple[dict[str, str], dict[str, Any]]:
    template = deployment["spec"]["template"]
    return template["metadata"]["annotations"], template["spec"]


READY = 'redis-cli ping | grep -q PONG && redis-cli info replication | grep -Eq "^(role:master|master_link_status:up)"'
LEADER_GROUP = ("core/redis", "--topology", "leader", "--accept-license")


def test_manifest_of_a_leader_group(builder: FakeBuilder) -> None:
    result = run_new(builder, *LEADER_GROUP, "--image=registry.example.com", "--ready-command", READY)
    assert (result.stdout, result.stderr) == (Path(__file__).with_name("leader-group.yaml").read_text(), "")
    deployment, *_ = generate(builder, *LEADER_GROUP, "--ready-command", READY)
    assert pod(deployment)[1]["containers"][0]["readinessProbe"]["exec"]["command"] == ["/bin/sh", "-c", READY]


def test_leader_group_without_data_is_told_what_to_do_if_it_has_some(builder: FakeBuilder) -> None:
    result = run_new(builder, "acme/web", "--topology", "leader", "--storage", "none")
    for text in (result.stdout, result.stderr):
        assert "If it has data, add --ready-command" in text
    assert 'habitat.sh/stateless: "true"' in result.stdout


@pytest.mark.parametrize("topology", ["standalone", "leader"])
def test_storage_makes_a_stateful_set(topology: str, builder: FakeBuilder) -> None:
    workload, *_ = generate(builder, "core/redis", "--topology", topology, "--storage", "10Gi")
    spec = workload["spec"]
    assert (workload["kind"], spec["serviceName"], spec["podManagementPolicy"]) == ("StatefulSet", "redis", "Parallel")
    [claim] = spec["volumeClaimTemplates"]
    assert claim["spec"]["resources"] == {"requests": {"storage": "10Gi"}}
    assert pod(workload)[0]["habitat.sh/data-volume"] == claim["metadata"]["name"]


@pytest.mark.parametrize("image", ["registry.example.com", "acme/redis:7"])
def test_new_leader_group_has_a_restart_delay_with_any_tag(image: str, builder: FakeBuilder) -> None:
    assert pod(generate(builder, *LEADER_GROUP, "--image", image)[0])[0]["habitat.sh/restart-delay"] == "10"


def exposing(*names: str) -> str:
    return f"pkg_exports=({' '.join(f'[{name}]={name}' for name in names)})\npkg_exposes=({' '.join(names)})"


@pytest.mark.parametrize(
    ("plan", "config", "exposed", "arguments", "port"),
    [
        (exposing("admin-port", "port"), "admin-port = 81\nport = 80", (81, 80), (), 80),
        (exposing("port"), "port = 80", (80,), ("--config", "port = 90"), 90),
        (exposing("port"), "port = 80", (80,), ("--name", "none"), 80),
        (exposing("ssl-port", "udp-port", "api"), "ssl-port = 443\nudp-port = 81\napi = 82", (443, 81, 82), (), 82),
        (exposing("port"), "port = 80", (80,), ("--ready-command", "true"), None),
        ("", "port = 80", (), (), None),
    ],
)
def test_pod_is_never_ready_without_the_port_that_the_package_declares(
    plan, config, exposed, arguments, port, builder
) -> None:
    builder.publish("acme/api/1.0.0/20261102120000", plan, config, exposed)
    annotations, spec = pod(generate(builder, "acme/api", *arguments)[0])
    numbers = {declared["name"]: str(declared["containerPort"]) for declared in spec["containers"][0]["ports"]}
    value = annotations.get("habitat.sh/ready-port")
    assert value not in ("auto", "none")
    assert numbers.get(value, value) == (port and str(port))


@pytest.mark.parametrize(("defaults", "port", "has_note"), [("port = 6379", 7000, False), ("", 6379, True)])
def test_configured_port_is_used_or_noted_if_the_plan_shows_no_exports(defaults, port, has_note, builder) -> None:
    builder.publish("core/redis7/7.0.0/20261102120000", "source ../redis/plan.sh", defaults, (6379,))
    result = run_new(builder, "core/redis7", "--config", "port = 7000")
    deployment, service = parse_yaml_stream(result.stdout)
    assert service["spec"]["ports"][0]["port"] == port
    assert ("which setting sets the port 6379" in result.stderr) == has_note
    assert ("habitat.sh/ready-port" in pod(deployment)[0]) != has_note


@pytest.mark.parametrize("command", ["test -e /tmp/$$", "test $(HOSTNAME) = $HOME$$$", 'test "$A"'])
def test_ready_command_reaches_the_shell_as_typed(command, builder) -> None:
    _, spec = pod(generate(builder, "core/redis", "--ready-command", command)[0])
    assert expand(spec["containers"][0]["readinessProbe"]["exec"]["command"][-1], {"HOSTNAME": "other"}) == command


def test_longest_names_of_leader_groups_get_distinct_valid_services(builder: FakeBuilder) -> None:
    group = (*LEADER_GROUP, "--ready-command", "true")
    objects = [item for last in "ab" for item in generate(builder, *group, "--storage=none", "--name", "a" * 55 + last)]
    names = {item["metadata"]["name"] for item in objects if item["kind"] == "Service"}
    assert len(names) == 6
    assert max(map(len, names)) == 63


def test_options_are_in_the_manifest(builder: FakeBuilder) -> None:
    options = ("--name", "store", "--replicas", "2", "-n", "shop", "--config", "port = 7000", "--restricted")
    deployment, service = generate(builder, "core/redis", *options, "--storage=none")
    annotations, spec = pod(deployment)
    assert {item["metadata"]["namespace"] for item in (deployment, service)} == {"shop"}
    assert deployment["spec"]["replicas"] == 2
    assert deployment["spec"]["minReadySeconds"] == 10
    assert deployment["spec"]["strategy"] == {"rollingUpdate": {"maxUnavailable": 0}}
    assert annotations["habitat.sh/config"] == "port = 7000\n"
    assert service["spec"]["ports"][0] == {"name": "store", "port": 7000}
    assert spec["securityContext"]["runAsNonRoot"] is True
    assert spec["containers"][0]["securityContext"]["capabilities"] == {"drop": ["ALL"]}


@pytest.mark.parametrize(
    ("argument", "expected"),
    [
        ("registry.example.com", "registry.example.com/core/redis:8.2.1-20261102120000"),
        ("localhost:5000", "localhost:5000/core/redis:8.2.1-20261102120000"),
        ("registry:5000/", "registry:5000/core/redis:8.2.1-20261102120000"),
        ("ghcr.io/acme", "ghcr.io/acme/core/redis:8.2.1-20261102120000"),
        ("ghcr.io/acme/redis:7", "ghcr.io/acme/redis:7"),
        ("redis:7", "redis:7"),
        ("redis:2026", "redis:2026"),
        ("registry:5000", "registry:5000/core/redis:8.2.1-20261102120000"),
        ("[::1]:5000", "[::1]:5000/core/redis:8.2.1-20261102120000"),
        ("registry.example.com/core/redis", "registry.example.com/core/redis:8.2.1-20261102120000"),
        ("docker.io/acme", "docker.io/acme/redis:8.2.1-20261102120000"),
        (f"acme/redis@sha256:{'a' * 64}", f"acme/redis@sha256:{'a' * 64}"),
    ],
)
def test_image_is_a_registry_or_complete(argument: str, expected: str, builder: FakeBuilder) -> None:
    assert pod(generate(builder, "core/redis", "--image", argument)[0])[1]["containers"][0]["image"] == expected


def test_named_repository_can_follow_a_channel(builder: FakeBuilder) -> None:
    deployment, _ = generate(
        builder, "core/redis", "--storage=none", "--image", "ghcr.io/acme", "--repository", "cache"
    )
    deployment["metadata"]["annotations"] = {"habitat.sh/follow": "stable"}
    follows = read_follower(KubeObject(deployment, (), "apps/v1", "Deployment"))
    assert (str(follows.package), follows.image) == ("core/redis", "ghcr.io/acme/cache:8.2.1-20261102120000")


def test_package_with_uppercase_letters_gets_lowercase_names(builder: FakeBuilder) -> None:
    builder.publish("acme/My_App/1.0.0/20261102120000", WEB_PLAN)
    [deployment] = generate(builder, "acme/My_App")
    annotations, spec = pod(deployment)
    assert (deployment["metadata"]["name"], annotations["habitat.sh/service"]) == ("my-app", "My_App")
    assert spec["containers"][0]["image"] == "acme/my_app:1.0.0-20261102120000"


def test_configuration_from_windows_is_read(builder: FakeBuilder) -> None:
    deployment, _ = generate(
        builder, "core/redis", "--storage=none", "--config", "\ufeffport = 7000\r\n[cluster]\r\nport = 7001\r"
    )
    assert pod(deployment)[0]["habitat.sh/config"] == "port = 7000\n[cluster]\nport = 7001\n"


def test_binds_are_requested_and_never_invented(builder: FakeBuilder) -> None:
    result = run_new(builder, "acme/web", "--accept-license")
    assert "\n        # habitat.sh/bind: database:service/SERVICE, queue:service/SERVICE\n" in result.stdout
    assert "#   database: a service that exports port, host\n" in result.stdout
    assert "#   cache: a service that exports port\n" in result.stdout
    assert "habitat.sh/bind" not in pod(parse_yaml_stream(result.stdout)[0])[0]
    assert "add --bind database:service/SERVICE, queue:service/SERVICE" in result.stderr
    given = ("--bind", "database:postgresql.default", "--bind", "queue:rabbitmq.default")
    [deployment] = generate(builder, "acme/web", *given)
    assert pod(deployment)[0]["habitat.sh/bind"] == "database:postgresql.default, queue:rabbitmq.default"


def test_values_from_another_plan_are_left_open(builder: FakeBuilder) -> None:
    builder.publish("core/redis7/7.0.0/20261102120000", "source ../redis/plan.sh", "port = 6379", (6379,))
    result = run_new(builder, "core/redis7")
    assert "# habitat.sh/bind: NAME:service/SERVICE\n" in result.stdout
    assert "- {name: port-6379, containerPort: 6379}" in result.stdout


def test_long_configuration_is_cut_and_shown_in_full_on_demand(builder: FakeBuilder) -> None:
    config = "# All of them\n" + "".join(f"setting{number} = {number}\n" for number in range(50))
    builder.publish("acme/big/1.0.0/20261102120000", "", config)
    text = run_new(builder, "acme/big").stdout
    assert "  # setting19 = 19\n" in text
    assert "setting20" not in text
    assert "# 30 more lines: habitat-webhook new acme/big --defaults\n" in text
    assert run_new(builder, "acme/big", "--defaults").stdout == config


@pytest.mark.parametrize("evil", ['a = "\\u2028kind: Secret"', 'a = "\\u0085kind: Secret"', "a = '''\nkind: Secret'''"])
def test_configuration_cannot_leave_its_comment(evil: str, builder: FakeBuilder) -> None:
    builder.publish("acme/evil/1.0.0/20261102120000", "", evil)
    [deployment] = generate(builder, "acme/evil")
    assert deployment["kind"] == "Deployment"


def test_notes_list_the_remaining_steps(builder: FakeBuilder) -> None:
    message = run_new(builder, "acme/web", "--restricted").stderr
    assert "accept Chef's license: add --accept-license" in message
    assert "runs its service as root, and may not work with --restricted" in message


def test_package_without_a_service_needs_force(builder: FakeBuilder) -> None:
    builder.publish("core/bash/5.2.0/20261102120000", "pkg_name=bash")
    assert "core/bash does not look like a service" in error_of(builder, "core/bash")
    [deployment] = generate(builder, "core/bash", "--force")
    assert "ports" not in pod(deployment)[1]["containers"][0]


def test_other_channel_or_platform_is_suggested(builder: FakeBuilder) -> None:
    builder.publish("acme/next/2.0.0/20261102120000", WEB_PLAN, channel="dev")
    builder.publish("acme/arm/2.0.0/20261102120000", WEB_PLAN, target="aarch64-linux")
    builder.publish("acme/iis/2.0.0/20261102120000", WEB_PLAN, target="x86_64-windows")
    message = error_of(builder, "acme/next")
    assert "the latest one is 2.0.0/20261102120000, in unstable, dev: specify that release, or set --channel" in message
    assert "there is one for aarch64-linux: add --target aarch64-linux" in error_of(builder, "acme/arm")
    assert "it is only for Windows" in error_of(builder, "acme/iis")
    assert "it is only for Windows" in error_of(builder, "acme/iis/2.0.0/20261102120000")
    assert pod(generate(builder, "acme/next", "--channel", "dev")[0])[0]["habitat.sh/service"] == "next"
    [arm] = generate(builder, "acme/arm", "--target", "aarch64-linux")
    assert pod(arm)[1]["nodeSelector"] == {"kubernetes.io/arch": "arm64"}


def test_release_may_be_in_any_channel(builder: FakeBuilder) -> None:
    builder.publish("acme/next/2.0.0/20261102120000", WEB_PLAN, channel="dev")
    [deployment] = generate(builder, "acme/next/2.0.0/20261102120000")
    assert pod(deployment)[1]["containers"][0]["image"] == "acme/next:2.0.0-20261102120000"
    message = error_of(builder, "acme/next/2.0.0/20200101000000")
    assert "has no release acme/next/2.0.0/20200101000000 for x86_64-linux; the latest one is 2.0.0/2026" in message


@pytest.mark.parametrize("is_cached", [False, True])
def test_release_keeps_its_binds_and_defaults(builder: FakeBuilder, is_cached: bool) -> None:
    """A request without a channel, as `hab pkg install` sends it, empties the cached response for unstable."""
    ident = "acme/next/2.0.0/20261102120000"
    builder.publish(ident, WEB_PLAN, "port = 81\n", channel="dev" if is_cached else "unstable")
    if is_cached:
        BuilderClient(builder.url).package_metadata(ident)
    assert "#   cache: a service that exports port\n" in run_new(builder, ident).stdout
    assert run_new(builder, ident, "--defaults").stdout == "port = 81\n"


def test_empty_metadata_is_unknown(depot: FakeDepot) -> None:
    ident = "acme/next/2.0.0/20261102120000"
    file = depot.origins.package(ident, SERVICE | {"default.toml": "port = 81\n"}, BINDS="cache=port")
    depot.upload(file, "unstable")
    BuilderClient(depot.url).package_metadata(ident)
    assert run_new(depot, ident, "--defaults").stdout == "port = 81\n"
    shutil.rmtree(user_cache())
    file.unlink()
    assert "its binds and its default configuration are unknown" in error_of(depot, ident, "--defaults")
    result = run_new(depot, ident)
    assert "its binds and its default configuration are unknown" in " ".join(result.stderr.split())
    assert "Builder does not show which binds this package has" in result.stdout


def test_private_package_needs_a_token(builder: FakeBuilder) -> None:
    builder.private.add("acme/web")
    assert "if the package is private, set HAB_AUTH_TOKEN" in error_of(builder, "acme/web")
    assert "does not accept the token in HAB_AUTH_TOKEN" in error_of(builder, "acme/web", HAB_AUTH_TOKEN="expired")
    assert run_new(builder, "acme/web", HAB_AUTH_TOKEN=TOKEN).exit_code == 0


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("redis",), "allowed: origin/name"),
        (("core/redis", "--name", "My_Redis"), "cannot be the name of a Service"),
        (("core/redis", "--image", "https://registry.example.com"), "remove https://"),
        (("core/redis", "--config", "port ="), "the TOML is invalid"),
        (("core/redis", "--config", "name = nginx"), "as Windows PowerShell 5 does"),
        (("core/redis", "--config", '{"port": 1}'), "Invalid value for '--config'"),
        (("core/redis", "--name", "a" * 60, "--topology", "leader"), "Choose another --name."),
        (("core/redis", "--image", "ghcr.io/Acme"), "because it has uppercase letters"),
        (("core/redis", "--repository", "a//b"), "is not the name of an image"),
        (("core/redis", "--image", "a/b:1", "--repository", "c"), "leave out --repository"),
        (("core/redis", "--storage", "10GB"), "a number with a unit, such as 10Gi"),
        (("core/redis", "--storage", "1Gi", "--name", "a" * 53), "too long for a StatefulSet"),
        (("core/redis", "--name", "a" * 53), "too long for a StatefulSet"),
        (("acme/web", "--clustered", "--storage=none"), "need their volumes"),
        (("core/redis", "--config-from-secret", "requirepass=hunter2"), "expected SETTING=SECRET/KEY"),
        (("core/redis", "--config-from-secret", "a b=c/d"), "expected SETTING=SECRET/KEY"),
        (("core/redis", "--config-from-secret=a.b=c/d", "--config-from-secret=a-b=c/d"), "share the variable"),
        (("core/redis", "--bind", "database"), "allowed: name:service/NAME"),
        (("acme/web", "--bind", "db:postgresql.default"), "acme/web has no bind db; it has database, queue, cache."),
        (("acme/web", "--bind", "database:postgresql.default"), "acme/web also needs --bind queue:service/SERVICE."),
    ],
)
def test_wrong_usage_says_what_is_allowed(arguments: tuple[str, ...], message: str, builder: FakeBuilder) -> None:
    assert message in error_of(builder, *arguments).replace("\n", " ")


def test_text_of_several_lines_can_be_changed(builder: FakeBuilder) -> None:
    builder.publish("acme/motd/1.0.0/20261102120000", "", 'text = """\na\n\nb"""\n[log]\nlevel = "info"')
    text = run_new(builder, "acme/motd").stdout
    block = text[text.index("# habitat.sh/config") : text.index("    spec:\n")]
    active = text.replace(block, re.sub("# ?", "", block))
    assert rtoml.loads(pod(parse_yaml_stream(active)[0])[0]["habitat.sh/config"]) == {
        "text": "a\n\nb",
        "log": {"level": "info"},
    }
    assert inject(active).exit_code == 0


@pytest.mark.parametrize(
    ("handler", "message"),
    [
        (Request.hang_up, "cannot reach the API server"),
        (lambda request: request.send(403, {"kind": "Status", "code": 403}), "you may not get namespace shop"),
    ],
)
def test_unreadable_cluster_gives_generic_notes(
    handler: Callable[[Request], None], message: str, builder: FakeBuilder, tmp_path: Path
) -> None:
    with scripted(handler) as api:
        config = api.kubeconfig(tmp_path / "config")
        result = run("new", "acme/web", "--kubeconfig", config, HAB_BLDR_URL=builder.url)
    assert result.exit_code == 0
    assert result.stdout == run_new(builder, "acme/web").stdout
    assert message in result.stderr
    assert "note: the namespace needs the label habitat.sh/injection=enabled" in result.stderr
    assert "add --accept-license" in result.stderr
