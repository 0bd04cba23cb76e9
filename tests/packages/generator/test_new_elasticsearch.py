"""The quorum, the memory, and the readiness command that `new` prints for Elasticsearch."""

import json
import subprocess

import pytest

from tests.packages.generator.test_new_clustered import api, new, variables
from webhook.common.manifests.substitution import MARKER
from webhook.common.plans.catalog import find_plan
from webhook.common.plans.model import combine

__all__ = ["api", "new"]

LINE = ("core/elasticsearch", "--clustered")
RECOVERY_COUNTS = (
    "relocating_shards",
    "initializing_shards",
    "delayed_unassigned_shards",
    "number_of_pending_tasks",
    "number_of_in_flight_fetch",
)
FAKE_WGET = """timeout() {
  case $8 in
    http://10.0.0.1:9201/_nodes/*) response=$PROCESS ;;
    http://10.0.0.1:9201/_cluster/health*) response=$HEALTH ;;
    *) response=$MASTER ;;
  esac
  [ -n "$response" ] && echo "$response"
}
"""


def test_quorum_follows_the_replicas_and_stays_at_zero(new, api):
    for replicas, quorum in ((1, "1"), (3, "2"), (4, "3"), (5, "3"), (0, "3"), (3, "2")):
        assert variables(new(*LINE, f"--replicas={replicas}").apply(api))["CLUSTER_QUORUM"] == quorum


def test_variables_in_the_settings_are_safe_from_flux(new):
    assert MARKER in new(*LINE, "--ready-command=true").objects["StatefulSet"]["metadata"]["annotations"]


def test_key_that_the_user_has_added_is_not_repeated(new, api):
    new(*LINE).apply(api)
    for _ in ("changed", "the same"):
        config = str(new(*LINE, r'--config=node.data = "true\npath.repo: /mine"').apply(api).config)
        assert (config.count("path.repo"), "/mine" in config, "allow_mmap" in config) == (1, True, True)


def test_cluster_with_its_own_hosts_keeps_the_name_that_they_may_have(new):
    assert "cluster" not in new(*LINE, '--config=discovery.ping_unicast_hosts = ["masters"]').config


@pytest.mark.parametrize("version", ["6.6.2", "7.0.0"])
def test_version_with_other_settings_gets_no_preset(version, new):
    assert new(*LINE, version=version).config == {}


@pytest.mark.parametrize(("heap", "memory"), [("1g", "2Gi"), ("256m", "768Mi"), ("3G", "6Gi"), ("a lot", None)])
def test_memory_request_fits_the_heap(heap, memory, new):
    printed = new(*LINE, f'--config=runtime.heapsize = "{heap}"')
    assert (printed.container["resources"]["requests"].get("memory"), "memory" in printed.notes) == (memory, False)


def test_larger_heap_of_a_running_cluster_gets_a_note(new, api):
    new(*LINE, '--config=runtime.heapsize = "1g"').apply(api).container["resources"]["limits"] = {"memory": "3Gi"}
    notes = new(*LINE, '--config=runtime.heapsize = "2g"').notes
    assert "resources.requests.memory and resources.limits.memory to 4Gi" in notes


@pytest.fixture
def is_ready(tmp_path):
    for folder in ("config", "var"):
        (tmp_path / folder).mkdir()
    (tmp_path / "config/elasticsearch.yml").write_text("http.port: 9201\n")
    script = combine(find_plan(LINE[0]).presets).ready_command.replace("/hab/svc/elasticsearch", str(tmp_path))

    def is_ready(status, process="first", master="10.0.0.12", **counts):
        health = {"status": status, "unassigned_shards": 3} | dict.fromkeys(RECOVERY_COUNTS, 0) | counts
        env = {"POD_IP": "10.0.0.1", "PROCESS": process, "MASTER": master}
        env["HEALTH"] = json.dumps(health, separators=(",", ":")) if status else ""
        return subprocess.run(["/bin/sh", "-c", FAKE_WGET + script], env=env).returncode == 0

    return is_ready


@pytest.mark.parametrize("count", RECOVERY_COUNTS)
def test_member_waits_for_recoveries_only_after_its_own_start(count, is_ready):
    recovering = {count: 10}
    assert not is_ready(None)
    assert not is_ready("yellow", **recovering)
    assert is_ready("yellow")
    assert is_ready("red", **recovering)
    assert not is_ready("green", process="")
    assert not is_ready("yellow", process="second", **recovering)


def test_master_serves_after_a_cold_start_while_replicas_recover(is_ready):
    assert not is_ready("red", master="10.0.0.1", initializing_shards=1)
    assert is_ready("yellow", master="10.0.0.1", initializing_shards=1)
