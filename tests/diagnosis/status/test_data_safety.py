"""Test that `status` notes each condition for safe data that a group does not meet."""

from dataclasses import replace

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from testbed.samples.ring_pods import stored
from webhook.diagnosis.cluster.observed_pods import observe_pod
from webhook.diagnosis.status.data_safety import DataGroup, data_findings
from webhook.inject import probes, saved_state
from webhook.inject.patch import Patch
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders.record import Copy, Followers, Record
from webhook.rings.reporting.service_state import GroupSummary

SAFE = {
    "topology": "leader",
    "checks_replication": "true",
    "data_volume": "data",
    "restart_delay": "10",
    "shutdown_timeout": "60",
}
CLAIM = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data-0"}}]}
COPY = Copy(namespace="shop", pod="p", uid="u")
IN_SYNC = Record(in_sync=(COPY, COPY), followers=Followers.REPLICAS)
FENCED = GroupSummary(needs_follower=True)
SNAPSHOTS = replace(FENCED, lacks_append_only_file=True)
COMMAND = {"readinessProbe": {"exec": {"command": ["/bin/sh", "-c", "has-caught-up"]}}}
OWN_PACKAGE, STANDALONE = {"service": "db"}, dict.fromkeys(SAFE)
POSTGRESQL = {"service": "postgresql15", "package": "core/postgresql15"}
OUR_HOOKS = {"args": ["--config-from", "/hooks"], "image": "core/postgresql15:15.6"}


def notes(options=None, *, spec=CLAIM, record=IN_SYNC, summary=FENCED, count=3, **container) -> dict[str, str]:
    """Return the message and the advice of each note about a group. An option that is None is left out."""
    chosen = {name: value for name, value in (SAFE | (options or {})).items() if value is not None}
    pods, safeguards = [], {}
    for number in range(count):
        bare = a_pod(with_redis(**chosen), spec=spec, **container)
        bare["metadata"] |= {"name": f"db-{number}", "namespace": "shop"}
        raw = stored(patched(bare))
        pods.append(pod := ring_pod(raw))
        safeguards[pod.uid] = observe_pod(raw).safeguards
    found = data_findings(DataGroup(pods[0].service_group, pods, record, summary), safeguards, lambda pod: pod.name)
    return {finding.kind.code: f"{finding.message}. {finding.advice}" for finding in found}


OWN_COMMAND = {"ready_port": "80", "entrypoint": "custom", "gateway_auth": "none"}
NO_SHELL = {"command": ["hab", "sup", "run", "core/redis"]}
HAZARDS = {
    "no volume": ({"data_volume": None}, {"spec": {}}, "NoDataVolume", "move-data-to-a-volume"),
    "a single Redis without one": (STANDALONE, {"spec": {}}, "NoDataVolume", "redis.default"),
    "nor an etcd": (STANDALONE | {"service": "etcd", "package": "core/etcd"}, {"spec": {}}, "NoDataVolume", "etcd"),
    "only snapshots": ({}, {"summary": SNAPSHOTS}, "NoAppendOnlyFile", "that setting alone erases it"),
    "no known shell": (OWN_COMMAND, NO_SHELL, "NoRestartScript", "set command: [/init.sh]"),
    "shared /dev/shm": ({}, {"spec": CLAIM | {"hostIPC": True}}, "NoRestartScript", "medium: Memory at /dev/shm"),
    "a guess": ({"checks_replication": None}, COMMAND, "ReplicationNotDeclared", "only assumed"),
    "passive followers": (
        OWN_PACKAGE | {"checks_replication": None},
        {"record": replace(IN_SYNC, followers=Followers.PASSIVE)},
        "ReplicationNotDeclared",
        "any of them may lead",
    ),
    "no appointment": ({"leader_appointment": "none"}, {}, "UnsafeFailover", "remove habitat.sh/leader-appointment"),
    "an external ring": ({"peer": "10.0.0.9"}, {}, "UnsafeFailover", "at random"),
    "Redis needs no follower": ({}, {"summary": GroupSummary()}, "UnsafeFailover", "min-slaves-to-write = 1"),
    "asynchronous PostgreSQL": (POSTGRESQL, OUR_HOOKS, "UnsafeFailover", "synchronous = true"),
    "a suitability hook": (
        OWN_PACKAGE,
        {"summary": GroupSummary(frozenset({"suitability"}))},
        "UnsafeFailover",
        "hook",
    ),
    "no restart delay": ({"restart_delay": None}, {}, "UnsafeFailover", "without habitat.sh/restart-delay, the"),
}
QUIET = {
    "Redis": ({}, {}),
    "another package with a setting of Redis": (OWN_PACKAGE, {"summary": SNAPSHOTS}),
    "PostgreSQL": (POSTGRESQL | {"restart_delay": None}, OUR_HOOKS | {"record": replace(IN_SYNC, synchronous=True)}),
    "a stateless group": (STANDALONE | {"topology": "leader", "stateless": "true"}, {"spec": {}}),
    "a web server": (STANDALONE | {"service": "web"}, {"spec": {}}),
    "a volume of the node": ({}, {"spec": {"volumes": [{"name": "data", "hostPath": {"path": "/data"}}]}}),
}


@pytest.mark.parametrize(("options", "fields", "code", "words"), HAZARDS.values(), ids=HAZARDS)
def test_hazard_has_one_note_for_all_of_its_pods(options, fields, code, words):
    found = notes(options, **fields)
    assert list(found) == [code]
    assert found[code].startswith("db-0, db-1 and db-2: ")
    assert words in found[code]


OWN_MEMORY = {"hostIPC": True, "volumes": [*CLAIM["volumes"], {"name": "shm", "emptyDir": {"medium": "Memory"}}]}
CURES = [
    ("no volume", {"data_volume": "data"}, {"spec": CLAIM}),
    ("a single Redis without one", {"stateless": "true"}, {}),
    ("nor an etcd", {"data_volume": "data"}, {"spec": CLAIM}),
    ("only snapshots", {}, {"summary": FENCED}),
    ("no known shell", {}, {"command": ["/init.sh"]}),
    ("shared /dev/shm", {}, {"spec": OWN_MEMORY, "volumeMounts": [{"name": "shm", "mountPath": "/dev/shm"}]}),
    *(
        (hazard, declaration, {})
        for hazard in ("a guess", "passive followers")
        for declaration in ({"checks_replication": "true"}, {"checks_replication": "false"}, {"stateless": "true"})
    ),
    ("no appointment", {"leader_appointment": None}, {}),
    ("an external ring", {"peer": None}, {}),
    ("Redis needs no follower", {}, {"summary": FENCED}),
    ("asynchronous PostgreSQL", {}, {"record": replace(IN_SYNC, synchronous=True)}),
    ("a suitability hook", {}, {"summary": GroupSummary()}),
    ("no restart delay", {"restart_delay": "10"}, {}),
]
"""What the manifest or the controller's report has after the user has followed the advice for each hazard."""


@pytest.mark.parametrize(("hazard", "new_options", "new_fields"), CURES, ids=[cure[0] for cure in CURES])
def test_note_ends_when_its_advice_is_followed(hazard, new_options, new_fields):
    options, fields, _, _ = HAZARDS[hazard]
    assert notes(options | new_options, **fields | new_fields) == {}


def test_each_hazard_has_a_cure():
    assert {hazard for hazard, _, _ in CURES} == set(HAZARDS)


@pytest.mark.parametrize(("options", "fields"), QUIET.values(), ids=QUIET)
def test_group_that_meets_the_conditions_has_no_note(options, fields):
    assert notes(options, **fields) == {}


@pytest.mark.parametrize(
    ("options", "count", "is_named"),
    [
        ({}, 3, True),
        ({}, 1, False),
        ({"leader_unhealthy_after": None}, 3, False),
        ({"topology": None, "checks_replication": None}, 3, False),
        ({"leader_appointment": "none"}, 3, False),
    ],
    ids=["group", "one pod", "no annotation", "no leader", "no appointment"],
)
def test_note_on_snapshots_names_a_handover_only_if_one_can_happen(options, count, is_named):
    found = notes({"leader_unhealthy_after": "25"} | options, summary=SNAPSHOTS, count=count)
    assert ("If all volumes are full" in found["NoAppendOnlyFile"]) == is_named


def test_liveness_probe_of_an_earlier_release_is_noted_only_in_a_pod_with_data(monkeypatch):
    monkeypatch.setattr(probes, "may_have_data", lambda *_: False)
    assert list(notes()) == ["ShortLivenessProbe"]
    assert notes(STANDALONE | {"service": "web"}, spec={}) == {}
    monkeypatch.undo()  # The pods are replaced.
    assert notes() == {}


def test_pods_without_ordered_member_ids_get_a_note_that_asks_for_no_restart(monkeypatch):
    earlier = saved_state.rejoin("labels", on_volume=False).replace("|| fresh=yes", "|| exit")
    monkeypatch.setattr(saved_state, "rejoin", lambda *_, **__: earlier)
    monkeypatch.setattr(Patch, "declare", lambda *_: None)
    [(code, text)] = notes().items()
    assert (code, "No restart is needed" in text, "kubectl" in text) == ("UnorderedMemberIds", True, False)


LOGS = {"spec": CLAIM, "volumeMounts": [{"name": "data", "mountPath": "/logs"}]}
RABBITMQ = {"service": "rabbitmq", "package": "core/rabbitmq", "data_volume": "data"}


@pytest.mark.parametrize(
    ("options", "fields", "needs_backup"),
    [
        ({}, {}, False),
        (STANDALONE | {"data_volume": "data"}, {}, False),
        (STANDALONE, LOGS, True),
        ({"checks_replication": None}, {}, True),
        (STANDALONE | RABBITMQ, {}, True),
    ],
    ids=["checked group", "volume", "volume for logs", "unchecked group", "data in var"],
)
def test_rollout_is_advised_without_a_backup_only_if_it_keeps_the_data(monkeypatch, options, fields, needs_backup):
    monkeypatch.setattr(probes, "may_have_data", lambda *_: False)
    assert ("Back up the data" in notes(options, **fields)["ShortLivenessProbe"]) is needs_backup


@pytest.mark.parametrize(
    "options", [{"leader_appointment": "none"}, {"peer": "10.0.0.9"}, {"checks_replication": None}]
)
def test_advice_for_a_rollout_that_can_lose_data_begins_with_a_backup(options):
    found = notes(OWN_PACKAGE | OWN_COMMAND | {"restart_delay": None} | options, **NO_SHELL)
    assert ["Back up the data" in found[code] for code in ("NoRestartScript", "UnsafeFailover")] == [True, True]
