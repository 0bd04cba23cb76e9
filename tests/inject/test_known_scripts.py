"""The record of a pod says what its scripts do, and scripts without such an entry are still recognized."""

import copy
import json

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from tests.support.script_facts import hook_facts, launch_facts, startup_facts
from webhook.common.names.keys import INJECTED
from webhook.inject import launch_script, shutdown, startup
from webhook.inject.engine import inject
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.scripts import Script

PORTS = [{"name": "redis", "containerPort": 6379}]
READ_ONLY = {"securityContext": {"readOnlyRootFilesystem": True}}
LEADER = {"topology": "leader", "shutdown_timeout": "20"}
MESH = {"initContainers": [{"name": "istio-proxy", "image": "proxy", "restartPolicy": "Always"}]}


def pod_with(options, **fields):
    return patched(a_pod(with_redis(**options), ports=PORTS, **fields))


def all_facts(pod):
    return startup_facts(pod), hook_facts(pod), launch_facts(pod)


def with_entries(pod, change):
    pod = copy.deepcopy(pod)
    fields = json.loads(pod["metadata"]["annotations"][INJECTED])
    pod["metadata"]["annotations"][INJECTED] = json.dumps(fields | {"scripts": change(fields["scripts"])})
    return pod


def test_record_describes_scripts_whatever_their_commands_are(monkeypatch):
    monkeypatch.setattr(startup, "script", lambda *_, **__: "another startup script")
    monkeypatch.setattr(shutdown, "script", lambda *_: "another hook")
    monkeypatch.setattr(launch_script, "_SCRIPT", Script("launch-new-member.sh"))
    assert all_facts(pod := pod_with(LEADER)) == (
        ScriptFacts(checks_process=True, ports=(6379,)),
        ScriptFacts(sleep_seconds=4, handover_seconds=17, stop_seconds=20),
        ScriptFacts(renews_member_id=True, rejoins=True, orders_member_ids=True),
    )
    assert inject(pod).operations == []


def test_record_keeps_the_names_that_pods_store():
    assert list(ScriptFacts(*[1] * len(NO_SCRIPT)).to_json()) == [
        *("checksProcess", "ports", "requiresPorts", "sleepSeconds", "handoverSeconds", "stopSeconds"),
        *("renewsMemberId", "rejoins", "ordersMemberIds", "fillsConfig", "waitsForRing"),
    ]


@pytest.mark.parametrize(
    ("options", "fields"),
    [
        (LEADER, {}),
        (LEADER, READ_ONLY | {"spec": {"hostIPC": True}}),
        ({"topology": "leader"}, READ_ONLY),
        ({"shutdown_timeout": "20"}, READ_ONLY),
        ({"wait_for_ring": "true"}, {}),
        ({"wait_for_ring": "true"}, {"spec": {"hostIPC": True}}),
        ({"config_from_env": "requirepass=PASSWORD"}, {"env": [{"name": "PASSWORD", "value": "x"}]}),
        ({"ready_port": "redis"}, {"spec": MESH, "command": ["/init.sh"]}),
    ],
)
def test_text_gives_the_same_facts_as_the_record_so_that_a_rollback_recognizes_the_scripts(options, fields):
    pod = pod_with(options, **fields)
    assert json.loads(pod["metadata"]["annotations"][INJECTED])["scripts"]
    assert all_facts(with_entries(pod, lambda _: {})) == all_facts(pod)


def test_record_does_not_describe_an_edited_script():
    pod = pod_with(LEADER)
    container = pod["spec"]["containers"][0]
    command = container["startupProbe"]["exec"]["command"]
    command[-1] = command[-1].replace("6379", "6380")
    container["lifecycle"]["preStop"]["exec"]["command"][-1] = "sleep 9 \ud800"
    assert (startup_facts(pod).ports, hook_facts(pod)) == ((6380,), NO_SCRIPT)


@pytest.mark.parametrize(
    "entry",
    [None, [], "", {"ports": 1}, {"ports": [0]}, {"ports": [[]]}, {"rejoins": 1}, {"stopSeconds": True}],
    ids=str,
)
def test_invalid_entry_is_ignored(entry):
    pod = pod_with(LEADER)
    assert all_facts(with_entries(pod, lambda entries: dict.fromkeys(entries, entry))) == all_facts(pod)
    assert all_facts(with_entries(pod, lambda _: entry)) == all_facts(pod)
