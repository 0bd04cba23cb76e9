"""What each file in webhook/common/plans makes `new` print, and which presets a running workload is spared."""

import os
import re
import subprocess

import pytest

from testbed.manual.page import passage
from testbed.processes.command_line import inject
from tests.packages.generator.test_new_clustered import api, new, variables
from webhook.common.plans.catalog import PLANS, parse_plan
from webhook.common.plans.model import combine

__all__ = ["api", "new"]

SINGLE, CLUSTER = "--storage=1Gi", "--clustered"
PACKAGES = {f"{plan.origin}/{plan.names[0]}": plan for plan in PLANS if plan.covers("6.8.0")}
LINES = [(name, SINGLE) for name in PACKAGES] + [(name, CLUSTER) for name, plan in PACKAGES.items() if plan.cluster]
STARTED = ',"name":"etcd-1","clientURLs":["https://10.0.0.1:2379"]'
RISKY = {
    ("core/etcd", SINGLE): "ETCD_AUTO_COMPACTION_RETENTION",
    ("core/etcd", CLUSTER): "ETCD_AUTO_COMPACTION_RETENTION",
    ("core/elasticsearch", SINGLE): "allow_mmap",
    ("core/elasticsearch", CLUSTER): "${CLUSTER_QUORUM}",
    ("core/consul", SINGLE): 'expect = "1"',
    ("core/rabbitmq", SINGLE): "default_pass",
    ("core/rabbitmq", CLUSTER): "total_memory_available_override_value",
}


@pytest.mark.parametrize("line", LINES, ids=" ".join)
def test_manifest_of_each_plan_passes_strict_and_stays_the_same(line, new, api):
    first = new(*line).apply(api)
    injected, second = inject(first.text, "--strict"), new(*line)
    assert injected.exit_code == 0, injected.stderr
    assert (second.text, re.findall("the manifest (?:changes|removes|adds|keeps) .*", second.notes)) == (first.text, [])


@pytest.mark.parametrize(
    "plan",
    [plan for plan in PLANS if plan.presets or plan.is_database or plan.login.passwords],
    ids=lambda p: p.names[0],
)
def test_plan_with_a_setup_is_in_the_manual_and_has_valid_scripts(plan):
    assert plan.names[0].removesuffix("11") in passage("image-from-a-package.md", "known-packages")
    for setup in (plan.leader, *plan.presets):
        for script in (setup.ready_command, *(text for name, text in setup.files.items() if name.endswith(".env"))):
            subprocess.run(["/bin/sh", "-n", "-c", script], check=True)


@pytest.mark.parametrize(("client", "is_ready"), [("echo PONG role:master", True), ("exec sleep 600", False)])
def test_readiness_command_of_a_new_redis_group_ends_by_itself(client, is_ready, new, tmp_path):
    (tmp_path / "redis-cli").write_text(f"#!/bin/sh\n{client}")
    (tmp_path / "redis-cli").chmod(0o755)
    *shell, script = new("core/redis", "--topology=leader").container["readinessProbe"]["exec"]["command"]
    command = [
        *shell,
        script.replace("/hab/svc", str(tmp_path)).replace("sleep 60 ", f"sleep {600 if is_ready else 1} "),
    ]
    result = subprocess.run(command, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, capture_output=True, timeout=60)
    assert (result.returncode == 0) is is_ready


@pytest.mark.parametrize(
    ("text", "message"),
    [("requets = {}", "requets"), ("[[presets]]\nshape = 'many'", r"presets\[0\].shape"), ("a =", "line 3")],
)
def test_mistake_in_a_plan_names_its_file_and_its_place(text, message):
    with pytest.raises(ValueError, match=rf"(?s)ledger\.toml.*{message}"):
        parse_plan(f'origin = "acme"\nnames = ["ledger"]\n{text}', "ledger.toml")


@pytest.mark.parametrize("line", RISKY, ids=" ".join)
def test_risky_preset_reaches_only_a_new_workload_or_one_that_asks(line, new, api):
    def outcome(printed):
        return RISKY[line] in printed.text, "add --recommended" in printed.notes

    assert outcome(new(*line)) == (True, False)
    assert outcome(new(*line, "--no-recommended").apply(api)) == (False, False)
    assert outcome(new(*line)) == (False, True)
    adopted = new(*line, "--recommended").apply(api)
    assert (outcome(adopted), new(*line).text) == ((True, False), adopted.text)


@pytest.mark.parametrize("option", ['--config=default_user="a"', "--config=loopback_users.guest=false", "--secret=a"])
def test_broker_with_a_login_of_its_own_gets_no_other(option, new, api):
    for _ in ("new", "running"):
        assert "admin" not in new("core/rabbitmq", SINGLE, option).apply(api).text.lower()


@pytest.mark.parametrize(
    ("options", "quota"), [([SINGLE], str(2**28)), (["--storage=1Ti"], str(2**33)), (["--storage=none"], None)]
)
def test_quota_of_etcd_fits_its_volume(options, quota, new):
    assert variables(new("core/etcd", *options)).get("ETCD_QUOTA_BACKEND_BYTES") == quota


def test_variables_for_etcdctl_follow_the_settings_and_break_no_readiness_command(new, api):
    line = ("core/etcd", '--config=etcd-http-proto = "http"\netcd-client-end = 99')
    assert variables(new(*line).apply(api))["ETCDCTL_ENDPOINTS"] == "http://$(MEMBER_NAME):99"
    assert variables(new(line[0], line[1] + "9"))["ETCDCTL_ENDPOINTS"] == "http://$(MEMBER_NAME):999"
    assert "ETCDCTL_" not in new(*line, "--ready-command=etcdctl --endpoints=a endpoint health").text


@pytest.mark.parametrize("option", ["--name=a --group=b", "--config=server.mode=false"])
def test_consul_that_may_be_no_single_new_server_stays_as_it_is(option, new, api):
    for _ in ("new", "running"):
        printed = new("core/consul", "--config=ports.http=8500", *option.split()).apply(api)
        assert ("env" in printed.container, "expect" in printed.text) == (False, False)


@pytest.mark.parametrize(
    ("has_data", "member", "exit_code"),
    [(False, "", 0), (False, ',"name":"etcd-1"', 0), (False, STARTED, 1), (True, STARTED, 0)],
    ids=["added", "first start", "lost volume", "restart"],
)
def test_member_of_etcd_that_has_lost_its_data_does_not_start(has_data, member, exit_code, tmp_path):
    if has_data:
        (tmp_path / "member/wal").mkdir(parents=True)
    script = 'curl() { echo "$RESPONSE"; }; sleep() { :; }\n' + PACKAGES["core/etcd"].presets[0].files["members.env"]
    env = {"ETCD_NAME": "etcd-1", "ETCD_DATA_DIR": str(tmp_path), "CLUSTER_MEMBERS": "etcd-0 etcd-1"}
    env["RESPONSE"] = f'[{{"id":1,"peerURLs":["https://etcd-1:2380"]{member}}}]'
    assert subprocess.run(["/bin/sh", "-c", script], env=env).returncode == exit_code


def test_variables_for_rabbitmq_keep_the_folder_of_its_code(tmp_path):
    (tmp_path / "env").write_text(f"export RABBITMQ_HOME={tmp_path} HOME={tmp_path}")  # As in the plan's config/env.
    script = combine(PACKAGES["core/rabbitmq"].presets).files["rabbitmq.env"]
    script = script.replace("/hab/svc/rabbitmq/config", str(tmp_path)) + "echo $RABBITMQ_HOME $HOME"
    output = subprocess.check_output(["/bin/sh", "-c", script], env={"RABBITMQ_HOME": "/code"}, text=True)
    assert output == f"/code {tmp_path}\n"


def test_ports_between_members_are_declared_but_not_offered_to_clients(new):
    printed = new("core/rabbitmq", CLUSTER)
    assert [port["containerPort"] for port in printed.container["ports"]] == [7000, 4369, 25672]
    assert printed.text.count(" port: 4369") == 1
    assert "4369" not in new("core/rabbitmq", CLUSTER, "--no-recommended").text


@pytest.mark.parametrize(("size", "advice"), [("2Gi", ["--cascade=orphan"]), ("1024Mi", []), ("1M", ["cannot shrink"])])
def test_other_size_of_volumes_gets_a_note(size, advice, new, api):
    new("acme/ledger", SINGLE).apply(api)
    notes = new("acme/ledger", f"--storage={size}").notes
    assert [text for text in ("--cascade=orphan", "cannot shrink") if text in notes] == advice


@pytest.mark.parametrize(("is_default", "is_printed"), [("false", True), ("true", False), (None, False)])
def test_claims_without_their_stateful_set_keep_their_class(is_default, is_printed, new, api):
    api["persistentvolumeclaims"] = [{"metadata": {"name": "data-ledger-0"}, "spec": {"storageClassName": "fast"}}]
    annotations = {"storageclass.kubernetes.io/is-default-class": is_default}
    api["storageclasses/fast"] = {"metadata": {"annotations": annotations}} if is_default else 403
    printed = new("acme/ledger", SINGLE)
    assert ("storageClassName: fast" in printed.text, '"fast"' in printed.notes) == (is_printed, is_default != "true")
