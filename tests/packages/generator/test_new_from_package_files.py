"""How `habitat-webhook new` uses the files of a package for the manifest and for its notes."""

import re
import shlex

import pytest

from testbed.processes.command_line import inject, parse_yaml_stream, run
from testbed.samples.harts import SERVICE
from tests.packages.generator.test_new import with_its_ring

WEB = "acme/web/1.0.0/20261201000000"

RELOADS = {"hooks/reconfigure": "kill -HUP 1"}


@pytest.fixture
def new(depot):
    """Return a function that publishes a package, whose plan says nothing, and runs the command for it."""

    def new(config: str, *options: str, files: dict[str, str] | None = None, **metadata: str):
        templates = files or {"config/settings.toml": "{{toToml cfg}}"} | RELOADS
        depot.origins.package(WEB, SERVICE | {"default.toml": config} | templates, **metadata)
        depot.publish(WEB, "source ../other/plan.sh", config)
        line = ("--offline", "--assume-new", "--accept-license", "--image=registry.example.com", *options)
        result = run("new", "acme/web", "--builder", depot.url, *line)
        assert result.exit_code == 0, result.stderr
        assert inject(with_its_ring(result.stdout)).exit_code == 0
        return result

    return new


def pod(result):
    return parse_yaml_stream(result.stdout)[0]["spec"]["template"]


@pytest.mark.parametrize(
    ("metadata", "options", "timeout", "grace"),
    [
        ({}, [], None, None),
        ({"SHUTDOWN_TIMEOUT": "soon"}, [], None, None),
        ({"SHUTDOWN_SIGNAL": "USR1"}, [], "8", None),
        ({"SHUTDOWN_TIMEOUT": "40"}, [], "40", 43),
        ({"SHUTDOWN_TIMEOUT": "90"}, ["--topology=leader", "--ready-command=true"], "90", 95),
    ],
)
def test_pod_stops_as_its_package_declares(new, metadata, options, timeout, grace):
    template = pod(new("port = 80", *options, **metadata))
    assert template["metadata"]["annotations"].get("habitat.sh/shutdown-timeout") == timeout
    assert template["spec"].get("terminationGracePeriodSeconds") == grace


def service_ports(result) -> list[str]:
    ports = parse_yaml_stream(result.stdout)[1]["spec"]["ports"]
    return [f"{port['name']} {port['port']} {port.get('protocol', 'TCP')}" for port in ports]


@pytest.mark.parametrize(
    ("config", "metadata", "ports"),
    [
        ('a = "80"\nb = 81', {"EXPOSES": "80", "EXPORTS": "http-port=a\nport=b"}, ["http 80 TCP"]),
        ("port = 3306\nserver_id = 1", {"EXPORTS": "port=port\nid=server_id"}, ["web 3306 TCP"]),
        ("[zk]\nclientPort = 2181", {"EXPORTS": "client=zk.clientPort"}, ["client 2181 TCP"]),
        ('address = ":8181"', {"EXPORTS": "api=address"}, ["api 8181 TCP"]),
        ("port = 53", {"EXPOSES": "53", "EXPORTS": "port=port"}, ["web 53 TCP", "web-udp 53 UDP"]),
        ('port = 1194\nproto = "udp"', {"EXPORTS": "port=port"}, ["web 1194 UDP"]),
        ("[http.listen]\nport = 8080\n[database]\nport = 5432", {}, ["http 8080 TCP"]),
    ],
)
def test_service_has_the_ports_and_protocols_of_the_package(new, config, metadata, ports):
    result = new(config, **metadata)
    assert service_ports(result) == ports
    assert ("declares no port" in result.stderr) == (not metadata)


def test_port_that_is_turned_off_does_not_delay_the_pod(new):
    config, metadata = "[status]\nenabled = false\nport = 9000", {"EXPOSES": "9000", "EXPORTS": "port=status.port"}
    assert "ports" not in pod(new(config, **metadata))["spec"]["containers"][0]
    assert "ports" in pod(new(config, "--config", "status.enabled = true", **metadata))["spec"]["containers"][0]


@pytest.mark.parametrize(
    ("config", "path", "change"),
    [
        ('port = 3306\nbind = "127.0.0.1"', "port", 'bind = "0.0.0.0"'),
        ('port = 3306\nlisten = ["::1"]', "port", 'listen = ["0.0.0.0"]'),
        ('[api]\nport = 4567\nhost = "localhost"\n[redis]\nhost = "localhost"', "api.port", 'api.host = "0.0.0.0"'),
        ('address = "127.0.0.1:8181"', "address", 'address = "0.0.0.0:8181"'),
        ('port = 6379\nprotected-mode = "yes"', "port", 'protected-mode = "no"'),
    ],
)
def test_note_has_the_setting_that_lets_other_pods_connect(new, config, path, change):
    [note] = new(config, EXPORTS=f"port={path}").stderr.splitlines()
    flag = shlex.split(re.search("--config .*", note)[0])
    assert flag == ["--config", change]
    assert new(config, *flag, EXPORTS=f"port={path}").stderr == ""


@pytest.mark.parametrize(
    ("table", "setting"),
    [('host = "127.0.0.1"\nport = 3000', "host"), ('url = "http://localhost:3000"', "url"), ('host = "localhost"', "")],
)
def test_default_that_seems_to_name_another_service_on_loopback_is_noted_until_it_is_set(new, table, setting):
    config = f"port = 80\n[backend]\n{table}"
    assert (f"the default of backend.{setting} is loopback" in new(config, EXPORTS="port=port").stderr) is bool(setting)
    assert (
        "loopback" not in new(config, "--config", f'backend.{setting or "a"} = "localhost"', EXPORTS="port=port").stderr
    )


def test_loopback_in_a_template_is_pointed_out(new):
    files = {"config/a.conf": "# bind 127.0.0.1\nlisten 127.0.0.1:9999\nbind 127.0.0.1\n"}
    assert "config/a.conf:3 of the package makes the service listen on loopback" in new("", files=files).stderr


@pytest.mark.parametrize(
    ("files", "kind"),
    [
        ({"config/a.conf": "dir {{pkg.svc_data_path}}"}, "StatefulSet"),
        ({"run": "#!/bin/sh\nexport HOME=/hab/svc/web/data\n"}, "Deployment"),  # The build generates this script.
    ],
)
def test_service_that_keeps_data_gets_a_volume(new, files, kind):
    assert parse_yaml_stream(new("a = 1", files=files).stdout)[0]["kind"] == kind


def test_binds_and_hooks_are_those_of_the_package(new):
    plain = new("a = 1", BINDS="database=port host")
    assert "add --bind database:service/SERVICE" in plain.stderr
    assert "habitat.sh/health-check-interval" not in plain.stdout


def test_health_check_runs_often_if_the_package_has_one(new):
    annotations = pod(new("a = 1", files={"hooks/health_check": ""}))["metadata"]["annotations"]
    assert annotations["habitat.sh/health-check-interval"] == "5"


@pytest.mark.parametrize(("user", "uid"), [("hab", 42), ("postgres", 42), ("root", 84)])
def test_restricted_pod_runs_as_a_user_that_has_a_name(new, user, uid):
    assert pod(new("a = 1", "--restricted", SVC_USER=user))["spec"]["securityContext"]["runAsUser"] == uid


def test_low_port_is_allowed_for_a_service_that_is_not_root(new):
    context = pod(new("a = 1", EXPOSES="80"))["spec"]["securityContext"]
    assert context == {"sysctls": [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"}]}


@pytest.mark.parametrize(
    ("template", "is_read"),
    [
        ("{{cfg.log.max-size}}", True),
        ("{{~#if cfg.log.[max-size]~}}", True),
        ("{{#each cfg.log as |value|}}", True),
        ("{{../cfg/log/max-size}}", True),
        ("{{toToml cfg}}", True),
        ("{{cfg.log.max-sizes}} # cfg.log.max-size", False),
    ],
)
def test_setting_that_no_template_reads_gets_a_note(new, template, is_read):
    flags = ("--config=log.max-size = 1", "--config=port = 81")
    notes = new("port = 80", *flags, files={"config/a": template} | RELOADS, EXPORTS="port=port").stderr
    assert notes == "" if is_read else "log.max-size has no effect" in notes and "mean log.max-sizes?" in notes


@pytest.mark.parametrize(("exports", "has_note"), [("port superuser_password", True), ("port", False)])
def test_bind_that_needs_the_password_of_postgresql_gets_a_note(new, exports, has_note):
    notes = new("port = 80", "--bind=database:postgresql15.default", BINDS=f"database={exports}").stderr
    assert ("#bind-to-postgresql" in notes) == has_note
