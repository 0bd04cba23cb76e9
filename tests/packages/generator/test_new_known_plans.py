"""`habitat-webhook new` for public plans that it knows, and beside what already runs in the namespace."""

import os
import shutil
import subprocess
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import wait_for
from testbed.processes.command_line import inject_with_engine, parse_yaml_stream, run, template
from testbed.samples.ring_pods import stored
from testbed.servers.apiserver import FakeApiServer, fake_api_server
from testbed.servers.builder import FakeBuilder
from testbed.supervisor.startup.expansion import expand
from tests.admission.workloads import warnings_at_apply
from tests.packages.generator.test_new import LEADER_GROUP, generate, pod, run_new
from tests.packages.hooks.postgresql.member import PLAN
from tests.support.script_facts import launch_facts
from webhook.common.plans import catalog
from webhook.rings.core.pod_parser import ring_pod

RELEASE = "20261102120000"
OPEN = ("--config", 'protected-mode = "no"')


@pytest.fixture
def builder(builder: FakeBuilder) -> FakeBuilder:
    defaults = 'port = 6379\nprotected-mode = "yes"\nrequirepass = ""\nmin-slaves-to-write = false'
    builder.publish(f"core/redis/4.0.14/{RELEASE}", "pkg_exposes=(port)", defaults, (6379,))
    for package in ("core/mysql/5.7.35", "core/postgresql/9.6.24", "acme/mysql/5.7.35"):
        builder.publish(f"{package}/{RELEASE}", "pkg_exposes=(port)", "port = 3306", (3306,))
    for package in ("core/postgresql13/13.18", "core/postgresql17/17.2"):
        defaults = "port = 5432\n[superuser]\npassword = 'admin'"
        builder.publish(f"{package}/{RELEASE}", "pkg_exports=([port]=port)\npkg_exposes=(port)", defaults, (5432,))
    return builder


@pytest.fixture
def api(tmp_path: Path) -> Iterator[FakeApiServer]:
    with fake_api_server(tmp_path) as server:
        server["namespaces/shop"]["metadata"]["labels"] = {"habitat.sh/injection": "enabled"}
        server["mutatingwebhookconfigurations"] = 403  # The default settings are then assumed.
        yield server


def secret_of(documents: list[dict[str, Any]]) -> dict[str, Any] | None:
    return next((document for document in documents if document["kind"] == "Secret"), None)


def test_redis_group_gets_a_password_that_only_its_secret_has(builder: FakeBuilder) -> None:
    documents = generate(builder, *LEADER_GROUP)
    (annotations, spec), secret = pod(documents[0]), secret_of(documents)
    assert secret is not None
    password = secret["stringData"]["password"]
    assert tomllib.loads(secret["stringData"]["user.toml"]) == {"requirepass": password, "masterauth": password}
    assert annotations["habitat.sh/config-secret"] == secret["metadata"]["name"]
    [variable] = spec["containers"][0]["env"]
    assert variable["valueFrom"]["secretKeyRef"] == {"name": secret["metadata"]["name"], "key": "password"}
    assert password not in str(documents[0])
    again = run_new(builder, *LEADER_GROUP)
    assert password not in again.stdout
    assert "protected mode" not in again.stderr


@pytest.mark.parametrize(
    ("arguments", "config", "has_secret"),
    [
        ((), {"min-slaves-to-write": 1}, True),
        (("--replicas", "1"), {}, True),
        (("--config", "min-slaves-to-write = false"), {"min-slaves-to-write": False}, True),
        (("--config", 'protected-mode = "yes"'), {"protected-mode": "yes", "min-slaves-to-write": 1}, True),
        (OPEN, {"protected-mode": "no", "min-slaves-to-write": 1}, False),
        (("--replicas=1", "--config", 'requirepass = "a"'), {"requirepass": "a", "masterauth": "a"}, False),
        (("--topology", "standalone"), {}, True),
        (("--topology", "standalone", *OPEN), {"protected-mode": "no"}, False),
        (("--topology", "standalone", "--config", 'requirepass = "a"'), {"requirepass": "a"}, False),
    ],
)
def test_flags_win_over_the_settings_of_a_plan(
    arguments: tuple[str, ...], config: dict[str, Any], has_secret: bool, builder: FakeBuilder
) -> None:
    documents = generate(builder, *LEADER_GROUP, "--storage=none", *arguments)
    assert tomllib.loads(pod(documents[0])[0].get("habitat.sh/config", "")) == config
    assert (secret_of(documents) is not None) == has_secret


def test_plan_applies_to_its_versions_and_sets_tables(builder: FakeBuilder, monkeypatch: pytest.MonkeyPatch) -> None:
    text = """
        origin = "acme"
        names = ["mysql"]
        min_version = [5]
        max_version = 5
        is_database = true
        [leader]
        annotations = {"habitat.sh/checks-replication" = "true"}
        settings = [{path = "replication.mode", value = "sync", reason = "it waits"}]
        passwords = [{key = "root", settings = ["users.root"]}]
    """
    monkeypatch.setattr(catalog, "PLANS", [catalog.parse_plan(text, "mysql.toml")])
    workload, secret, *_ = generate(builder, "acme/mysql", "--topology=leader", "--config", "[replication]\nlag = 1")
    assert tomllib.loads(pod(workload)[0]["habitat.sh/config"]) == {"replication": {"lag": 1, "mode": "sync"}}
    assert tomllib.loads(secret["stringData"]["user.toml"]) == {"users": {"root": secret["stringData"]["root"]}}
    assert "can lose all data" not in run_new(builder, "acme/mysql", "--topology=leader").output
    assert [catalog.find_plan("acme/mysql", version).is_database for version in ("4.9", "5.7", "10")] == [
        False,
        True,
        False,
    ]


MASTER, SYNCED, COPYING = "role:master", "role:slave\nmaster_link_status:up", "role:slave\nmaster_link_status:down"
REWRITES = "aof_rewrite_in_progress:1\naof_rewrite_scheduled:0\naof_last_rewrite_time_sec:"
AOF_FAILS, SAVE_FAILS = "aof_last_write_status:err", "rdb_last_bgsave_status:err\naof_enabled:"
FOLLOWS = "slaveof 10.0.0.1 7000"


@pytest.mark.parametrize(
    ("line", "info", "is_ready"),
    [
        ("", MASTER, True),
        (FOLLOWS, SYNCED, True),
        (FOLLOWS, COPYING, False),
        (FOLLOWS, f"{REWRITES}-1\n{SYNCED}", False),
        (FOLLOWS, f"{REWRITES}0\n{SYNCED}", True),
        ("", f"{REWRITES}-1\n{MASTER}", True),
        (FOLLOWS, MASTER, False),
        (FOLLOWS, f"{AOF_FAILS}\n{SYNCED}", False),
        (FOLLOWS, f"{SAVE_FAILS}0\n{SYNCED}", False),
        (FOLLOWS, f"{SAVE_FAILS}1\n{SYNCED}", True),
        ("", f"{SAVE_FAILS}0\n{MASTER}", True),  # It answers PING only if its settings let it accept writes.
        (f"# slaveof <masterip> <masterport>{FOLLOWS}", MASTER, False),  # Supervisor 2 renders this.
    ],
)
@pytest.mark.parametrize("pong", ["PONG", "LOADING Redis is loading the dataset in memory"])
def test_redis_is_ready_only_in_the_role_of_its_configuration(
    pong: str, line: str, info: str, is_ready: bool, builder: FakeBuilder, tmp_path: Path
) -> None:
    (tmp_path / "redis/config").mkdir(parents=True)
    config = f"port 7000\n# slaveof <masterip> <masterport>\n{line}\n# requirepass foobared\nrequirepass a*b c\n"
    (tmp_path / "redis/config/redis.config").write_text(config)
    client = tmp_path / "redis-cli"
    client.write_text(
        f"#!/bin/sh\n[ \"$* $(xargs)\" = '-p 7000 auth a*b c ping info' ] && echo '{pong}' && echo '{info}'"
    )
    client.chmod(0o755)
    *shell, script = pod(generate(builder, *LEADER_GROUP)[0])[1]["containers"][0]["readinessProbe"]["exec"]["command"]
    command = [*shell, expand(script, {}).replace("/hab/svc", str(tmp_path))]
    result = subprocess.run(command, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, check=False)
    assert (result.returncode == 0) == (is_ready and pong == "PONG")


@pytest.mark.skipif(not shutil.which("redis-server"), reason="Redis not found: apt-get install redis-server")
@pytest.mark.parametrize("password", ["", '""', "a*b", '"a b"', "'a \"b\" %s'", r'"a\x20\\b"'])
def test_redis_is_ready_with_every_spelling_of_a_password(password: str, builder: FakeBuilder, tmp_path: Path) -> None:
    (tmp_path / "redis/config").mkdir(parents=True)
    config, client = tmp_path / "redis/config/redis.config", tmp_path / "redis-cli"
    config.write_text("port 0\nunixsocket socket\n" + (password and f"requirepass {password}\n"))
    client.write_text(f'#!/bin/sh\nexec {shutil.which("redis-cli")} -s socket "$@"')
    client.chmod(0o755)
    *shell, script = pod(generate(builder, *LEADER_GROUP)[0])[1]["containers"][0]["readinessProbe"]["exec"]["command"]
    command = [*shell, expand(script, {}).replace("/hab/svc", str(tmp_path))]
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "REDISCLI_AUTH": "outdated"}
    with subprocess.Popen(["redis-server", config], cwd=tmp_path, stdout=subprocess.DEVNULL) as server:
        try:
            ping = [client, "ping"]
            wait_for("Redis", lambda: subprocess.run(ping, cwd=tmp_path, capture_output=True, check=False).stdout)
            assert subprocess.run(command, cwd=tmp_path, env=variables, check=False).returncode == 0
        finally:
            server.kill()


@pytest.mark.parametrize("package", ["core/postgresql13", "core/postgresql17"])
def test_postgresql_group_mounts_our_hooks_and_its_password(package: str, builder: FakeBuilder) -> None:
    result = run_new(builder, package, "--topology=leader", "--accept-license", "--storage=1Gi", "--restricted")
    workload, secret, *_, config_map = parse_yaml_stream(result.stdout)
    annotations, spec = pod(workload)
    [container], volumes = spec["containers"], {volume["name"]: volume for volume in spec["volumes"]}
    mounted = {mount["mountPath"]: volumes[mount["name"]] for mount in container["volumeMounts"]}
    hooks = mounted[container["args"][0].removeprefix("--config-from=")]["configMap"]
    files = {item["path"]: config_map["data"][item["key"]] for item in hooks["items"]}
    assert hooks["name"] == config_map["metadata"]["name"]
    assert files == {str(file.relative_to(PLAN)): file.read_text() for file in PLAN.rglob("*") if file.is_file()}

    assert mounted["/dev/shm"]["emptyDir"] == {"medium": "Memory"}

    password_file = Path(tomllib.loads(files["default.toml"])["superuser"]["password_file"])
    assert mounted[str(password_file.parent)]["secret"]["secretName"] == secret["metadata"]["name"]
    assert list(secret["stringData"]) == [password_file.name]
    assert "habitat.sh/config-secret" not in annotations
    assert annotations["habitat.sh/health-check-interval"] == "1"
    assert ("does not work" in result.output, "can lose" in result.output) == (False, False)
    assert warnings_at_apply(result.stdout) == []
    assert run_new(builder, package, "--topology=leader", "--defaults").stdout == files["default.toml"]
    assert "config-from" not in run_new(builder, package).stdout


@pytest.mark.parametrize(
    ("arguments", "config", "has_secret"),
    [
        ((), {}, True),
        (("--replicas=1",), {"synchronous": False}, True),
        (("--replicas=2",), {"synchronous": True}, True),
        (("--replicas=2", "--config=synchronous = false"), {"synchronous": False}, True),
        (("--config=superuser.password = 'a'",), {"superuser": {"password": "a"}}, False),
    ],
)
def test_postgresql_settings_follow_the_size_and_the_flags(
    arguments: tuple[str, ...], config: dict[str, Any], has_secret: bool, builder: FakeBuilder
) -> None:
    documents = generate(builder, "core/postgresql17", "--topology=leader", *arguments)
    annotations, spec = pod(documents[0])
    assert tomllib.loads(annotations.get("habitat.sh/config", "")) == config
    assert (secret_of(documents) is not None, "secretName" in str(spec)) == (has_secret, has_secret)


@pytest.mark.parametrize("flags", [("--storage=none",), ("--storage=1Gi",), ("--storage=1Gi", "--restricted")], ids=str)
@pytest.mark.parametrize("package", ["core/redis", "core/postgresql17"])
def test_database_group_has_the_restart_script_and_is_known_to_replicate(package, flags, builder: FakeBuilder) -> None:
    workload, *_ = parse_yaml_stream(run_new(builder, package, "--topology=leader", "--accept-license", *flags).stdout)
    member = workload["spec"]["template"]
    member["spec"].setdefault("volumes", []).append({"name": "data", "persistentVolumeClaim": {"claimName": "data-0"}})
    injected = inject_with_engine(member)
    assert launch_facts(injected).rejoins
    assert ring_pod(injected).replicates


@pytest.mark.parametrize("name", ["postgresql", "postgresql13", "postgresql17", "postgresql-with-ext15"])
def test_every_public_plan_of_postgresql_has_the_defect(name: str) -> None:
    assert "never promotes" in catalog.find_plan(f"core/{name}", "latest").defect


@pytest.mark.parametrize(
    ("arguments", "note"),
    [
        (("core/redis", "--config=maxmemory = 1"), "maxmemory may have no effect"),
        (("core/postgresql17", "--topology=leader", "--config=max_connections = 1"), "mean settings.max_connections?"),
        (("core/postgresql17", "--topology=leader", "--config=log_level = 'x'"), "mean settings.log_min_messages?"),
        (("core/postgresql17", "--topology=leader", "--config=settings.a_b.max = 1"), 'write settings."a_b.max"'),
        (("core/postgresql17", "--topology=leader", "--config=a_b.max = 1"), 'mean settings."a_b.max"?'),
    ],
)
def test_misleading_setting_gets_a_note(arguments: tuple[str, ...], note: str, builder: FakeBuilder) -> None:
    assert note in run_new(builder, *arguments).stderr


def test_setting_with_a_dot_in_quotes_gets_no_note(builder: FakeBuilder) -> None:
    assert (
        "a_b"
        not in run_new(builder, "core/postgresql17", "--topology=leader", '--config=settings."a_b.max" = 1').stderr
    )


def test_lost_and_found_is_removed_only_for_a_plan_that_needs_an_empty_volume(builder: FakeBuilder) -> None:
    _, spec = pod(generate(builder, "core/mysql", "--storage=1Gi", "--restricted")[0])
    [cleaner], [service] = spec["initContainers"], spec["containers"]
    assert f"rmdir {cleaner['volumeMounts'][0]['mountPath']}/lost+found" in cleaner["command"][-1]
    assert (cleaner["image"], cleaner["securityContext"]) == (service["image"], service["securityContext"])
    assert "initContainers" not in pod(generate(builder, "core/mysql", "--storage=none")[0])[1]
    assert "initContainers" not in pod(generate(builder, "acme/mysql", "--storage=1Gi")[0])[1]


def in_cluster(api: FakeApiServer, builder: FakeBuilder, *arguments: str) -> Any:
    result = run("new", *LEADER_GROUP, *arguments, "--kubeconfig", api.kubeconfig, HAB_BLDR_URL=builder.url)
    assert result.exit_code == 0, result.stderr
    return result


def test_stateful_set_is_checked_with_its_claim_templates(api: FakeApiServer, builder: FakeBuilder) -> None:
    [note] = in_cluster(api, builder, *OPEN, "--storage=1Gi", "--image=registry.example.com").stderr.splitlines()
    assert "Lua scripts" in note


@pytest.mark.parametrize(
    ("arguments", "ring", "is_noticed"),
    [
        (("--name=cache", "--group=default"), "redis", True),
        (("--name=cache", "--group=default", "--topology=standalone"), "redis", True),
        (("--name=cache",), "redis", False),
        (("--name=cache", "--group=default"), "other", False),
        ((), "redis", False),
    ],
)
def test_other_workload_in_the_same_group_is_noticed(
    arguments: tuple[str, ...], ring: str, is_noticed: bool, api: FakeApiServer, builder: FakeBuilder
) -> None:
    running = template(topology="leader", ring=ring) | {"apiVersion": "v1", "kind": "Pod"}
    running["metadata"] |= {"name": "redis-abc-1", "namespace": "shop"}
    api["pods"] = [stored(inject_with_engine(running), owner="redis-abc", labels={"pod-template-hash": "abc"})]
    notes = in_cluster(api, builder, "--storage=none", *arguments).stderr
    assert ("group redis.default of Deployment/redis" in notes, "add --group cache" in notes) == (
        is_noticed,
        is_noticed,
    )
