"""Test which groups cannot serve, and after how long."""

import math
from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW, SHARED, numbered_pod
from webhook.rings.core.pods import Owner
from webhook.rings.gossip.reported_services import parse_loaded_service
from webhook.rings.leaders.record import NO_RECORD, Copy, Followers, Phase, Record
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting.outages import find_outages
from webhook.rings.reporting.service_state import GroupSummary, from_text, summarize_services, to_text
from webhook.rings.rounds.result import RoundResult

READY = {}
FAILED = {"ready": False, "unready_since": NOW}
RESTARTED = FAILED | {"accepted_at": NOW - 3600, "running_since": NOW + 20}
PENDING = {"ready": False, "created": NOW, "running_since": None, "has_started": False}
STARTING = PENDING | {"accepted_at": NOW + 9, "unready_since": NOW + 9, "running_since": NOW + 12, "has_started": True}
STANDBY = {"ready": False, "accepted_at": NOW - 3601, "unready_since": NOW - 3601}
TERMINATING, LEADS, LOST = {"terminating_or_finished": True}, {"leader_label": "true"}, {"node_lost": True}

COPY = Copy.of(numbered_pod(0), "", 0, NOW - 3600)
REPLICAS = Record(leader=COPY, in_sync=(COPY,), followers=Followers.REPLICAS)
PASSIVE, SYNCHRONOUS = replace(REPLICAS, followers=Followers.PASSIVE), replace(REPLICAS, synchronous=True)
FENCING = replace(SYNCHRONOUS, in_sync=(replace(COPY, fencing=True),))
NEVER_FOLLOWED = replace(FENCING, followers=Followers.UNKNOWN)
LAGGING = replace(SYNCHRONOUS, behind=(replace(COPY, since=NOW),))
SCALED_DOWN = replace(FENCING, behind=(replace(COPY, since=NOW),))


def owned_by(kind: str, name: str = "other") -> dict[str, Owner]:
    return {"owner": Owner("v1", kind, name, name)}


def symptoms(record: Record | None, pods: list[dict], seconds: float) -> list[str]:
    """Return the outages some seconds after NOW. Pods with a record are a leader group."""
    members = [numbered_pod(n, has_leader_topology=record is not None, **fields) for n, fields in enumerate(pods)]
    outages = find_outages(members, lambda _: {"web.default": record}, lambda _: {}, NOW + seconds)
    return [outage.symptom.code for outage in outages]


def evicted(created: float, **fields) -> dict:
    """Return a pod that the kubelet has evicted 25 seconds after its creation."""
    times = {"created": NOW + created, "finished_at": NOW + created + 25}
    return PENDING | TERMINATING | {"finished": True, "failure": "Evicted: no space"} | times | fields


EVICTED = [evicted(seconds) for seconds in range(0, 275, 25)]
LATEST = PENDING | {"created": NOW + 275}

OUTAGES = {
    "each pod is evicted": (None, [*EVICTED, LATEST], 300, "NoReadyPod"),
    "an old eviction does not count": (None, [evicted(-86400), *EVICTED, LATEST], 300, "NoReadyPod"),
    "an evicted pod has served": (
        None,
        [evicted(-25, accepted_at=NOW - 25, unready_since=NOW), *EVICTED, LATEST],
        300,
        "NoReadyPod",
    ),
    "all probes fail": (None, [FAILED, FAILED], 40, "NoReadyPod"),
    "a new pod does not hide it": (None, [FAILED, PENDING | {"created": NOW + 30}], 40, "NoReadyPod"),
    "another workload does not hide it": (None, [FAILED, owned_by("StatefulSet")], 40, "NoReadyPod"),
    "in no ring": (None, [FAILED | {"ring": None}], 40, "NoReadyPod"),
    "no node fits": (None, [PENDING], 300, "NoReadyPod"),
    "a first start": (None, [STARTING], 300, "NoReadyPod"),
    "the only pod is replaced": (None, [FAILED | TERMINATING, STARTING], 300, "NoReadyPod"),
    "a scale-up during a long drain": (
        None,
        [FAILED | TERMINATING | {"unready_since": NOW - 400}, STARTING],
        300,
        "NoReadyPod",
    ),
    "a first start of a leader group": (NO_RECORD, [STARTING | LEADS, STARTING], 300, "NoReadyPod"),
    "a power failure": (REPLICAS, [RESTARTED | LEADS, RESTARTED], 40, "NoReadyPod"),
    "all members are replaced": (REPLICAS, [STARTING, PENDING], 60, "NoReadyPod"),
    "a new leader does not hide it": (
        replace(REPLICAS, changing_since=NOW - 50),
        [STARTING | LEADS, READY],
        10,
        "LeaderNotReady",
    ),
    "nor does an empty start": (Record(changing_since=NOW - 50, data_lost_at=NOW), [STARTING], 10, "NoReadyPod"),
    "an older pod does not date it": (
        Record(changing_since=NOW, data_lost_at=NOW),
        [PENDING | {"created": NOW - 100}],
        60,
        "NoReadyPod",
    ),
    "the leader hangs": (REPLICAS, [FAILED | LEADS, READY], 40, "LeaderNotReady"),
    "followers fail later": (REPLICAS, [FAILED | LEADS, FAILED | {"unready_since": NOW + 30}], 40, "LeaderNotReady"),
    "evicted, not replaced": (None, [FAILED | TERMINATING | LOST | owned_by("StatefulSet")], 40, "NoReadyPod"),
    "the leader of standbys hangs": (PASSIVE, [FAILED | LEADS, STANDBY], 40, "NoReadyPod"),
    "the leader of standbys is deleted": (PASSIVE, [STANDBY, PENDING], 60, "NoReadyPod"),
    "a standby takes over": (replace(PASSIVE, leader=replace(COPY, since=NOW)), [STANDBY | LEADS], 60, "NoReadyPod"),
    "no follower confirms": (SYNCHRONOUS, [LEADS, PENDING], 60, "NoFollower"),
    "no follower has copied a forced leader": (SYNCHRONOUS, [LEADS, FAILED], 40, "NoFollower"),
    "a leader that is Ready again does not hide it": (
        replace(SYNCHRONOUS, in_sync=(COPY, COPY), changing_since=NOW - 50),
        [LEADS | {"ready_since": NOW + 5}, FAILED],
        10,
        "NoFollower",
    ),
    "nor does its follower by falling behind": (
        replace(LAGGING, changing_since=NOW - 50),
        [LEADS | {"ready_since": NOW + 5}, FAILED],
        10,
        "NoFollower",
    ),
    "the follower starts again": (LAGGING, [LEADS, RESTARTED], 40, "NoFollower"),
    "all followers have lost their stream": (FENCING, [LEADS, FAILED, FAILED], 40, "NoFollower"),
    "a new follower does not hide it": (SCALED_DOWN, [LEADS, PENDING | {"created": NOW + 50}], 60, "NoFollower"),
    "scaled to one pod": (SCALED_DOWN, [LEADS], 60, "NoFollower"),
    "the last follower ends": (SCALED_DOWN, [LEADS, FAILED | TERMINATING], 60, "NoFollower"),
    "one pod is restored": (FENCING, [LEADS | {"ready_since": NOW}], 60, "NoFollower"),
    "a quota refuses the followers": (NEVER_FOLLOWED, [LEADS | {"ready_since": NOW}], 300, "NoFollower"),
    "no node fits the first followers": (NEVER_FOLLOWED, [LEADS, PENDING], 300, "NoFollower"),
}
QUIET = {
    "a slow rollout": (None, [READY, STARTING]),
    "a rollout to another ring": (None, [READY, STARTING | {"ring": SHARED}]),
    "a stalled edit": (REPLICAS, [LEADS, STARTING | {"ring": SHARED}]),
    "standbys": (PASSIVE, [LEADS, STANDBY, STANDBY]),
    "a handover": (REPLICAS, [READY, FAILED]),
    "asynchronous followers": (REPLICAS, [LEADS, PENDING]),
    "a follower that lags": (LAGGING, [LEADS, FAILED]),
    "a follower that lags, as the controller records it": (replace(LAGGING, changing_since=NOW + 5), [LEADS, FAILED]),
    "a follower that lags, and streams": (replace(FENCING, in_sync=FENCING.in_sync * 2), [LEADS, FAILED, FAILED]),
    "a follower that has just caught up": (FENCING, [LEADS, READY, FAILED]),
    "one asynchronous pod": (REPLICAS, [LEADS]),
    "a follower in sync whose pod is not listed": (replace(FENCING, in_sync=FENCING.in_sync * 2), [LEADS]),
    "synchronous standbys": (replace(FENCING, followers=Followers.PASSIVE), [LEADS, STANDBY]),
    "a pod serves after evictions": (None, [*EVICTED, READY]),
    "scaled to 0 after evictions": (None, EVICTED),
    "a Job that waits": (None, [PENDING | owned_by("Job")]),
    "a finished pod": (None, [FAILED | TERMINATING | {"finished": True}]),
    "scaled to 0": (REPLICAS, [FAILED | TERMINATING | LEADS]),
    "one of two bare pods": (None, [FAILED | owned_by("Pod", "a"), owned_by("Pod", "b")]),
}


@pytest.mark.parametrize(("record", "pods", "seconds", "symptom"), OUTAGES.values(), ids=OUTAGES)
def test_outage_begins_after_its_grace_period(record, pods, seconds, symptom):
    assert (symptoms(record, pods, seconds - 1), symptoms(record, pods, seconds)) == ([], [symptom])


@pytest.mark.parametrize(("record", "pods"), QUIET.values(), ids=QUIET)
def test_group_that_serves_or_has_no_clients_is_no_outage(record, pods):
    assert symptoms(record, pods, 86400) == []


def test_outage_quotes_the_kubelet_about_evicted_pods():
    pods = [numbered_pod(n, **fields) for n, fields in enumerate([*EVICTED, LATEST])]
    (outage,) = find_outages(pods, lambda _: {}, lambda _: {}, NOW + 300)
    assert outage.describe("shop").message == (
        "web.default cannot serve, because no pod is Ready: web-11. "
        "The kubelet has ended 11 earlier pods (Evicted: no space)"
    )


def test_outage_of_a_leader_without_followers_says_what_to_do():
    leader = numbered_pod(0, has_leader_topology=True, **LEADS)
    (outage,) = find_outages([leader], lambda _: {"web.default": SCALED_DOWN}, lambda _: {}, NOW + 60)
    assert outage.describe(leader.namespace).message == (
        f"web.default cannot serve, because its writes wait for a follower, and {leader.name} is its only pod. "
        "Add pods, or turn off synchronous replication"
    )


@pytest.mark.parametrize(
    ("settings", "refuses_writes"),
    [
        ({"min-slaves-to-write": 1}, True),
        ({"min-replicas-to-write": "2", "min-replicas-max-lag": False}, True),
        ({"min-slaves-to-write": False}, False),
        ({"min-slaves-to-write": "0"}, False),
        ({"min-slaves-to-write": 1, "min-slaves-max-lag": "0"}, False),
    ],
)
def test_redis_scaled_to_one_pod_is_an_outage_if_its_settings_require_a_follower(settings, refuses_writes):
    leader = numbered_pod(0, has_leader_topology=True, **LEADS)
    loaded = parse_loaded_service({"service_group": "web.default", "cfg": settings})
    stored = to_text(
        summarize_services(leader.ring, RoundResult([LiveSupervisor(leader, "id", frozenset(), service=loaded)]))
    )
    outages = find_outages([leader], lambda _: {"web.default": REPLICAS}, lambda _: from_text(stored), NOW + 60)
    advice = [outage.describe(None).message.rpartition(". ")[2] for outage in outages]
    assert advice == ["Add pods, or turn off min-slaves-to-write in its configuration"] * refuses_writes


@pytest.mark.parametrize(
    ("settings", "lacks_file"), [({"appendonly": "no"}, True), ({"appendonly": "Yes"}, False), ({}, False)]
)
def test_summary_stores_that_redis_saves_only_snapshots(settings, lacks_file):
    pod, loaded = numbered_pod(0), parse_loaded_service({"service_group": "web.default", "cfg": settings})
    stored = to_text(
        summarize_services(pod.ring, RoundResult([LiveSupervisor(pod, "id", frozenset(), service=loaded)]))
    )
    assert from_text(stored)["web.default"].lacks_append_only_file is lacks_file


def test_terminating_leader_does_not_date_the_missing_follower_of_its_successor() -> None:
    assert symptoms(SYNCHRONOUS, [LEADS | TERMINATING | FAILED, LEADS | {"ready_since": NOW}], 5) == []


@pytest.mark.parametrize(
    ("record", "follower", "is_outage"),
    [
        (REPLICAS, STARTING, True),
        (REPLICAS, READY, False),
        (replace(LAGGING, synchronous=False), FAILED, False),
        (replace(LAGGING, synchronous=False, leader=replace(COPY, since=NOW + 30)), FAILED, True),
        (replace(REPLICAS, in_sync=(COPY, COPY), changing_since=NOW), STARTING, True),
    ],
    ids=["first copy", "Ready", "lagging", "copy of a new leader", "end of a long failover"],
)
def test_redis_that_needs_a_follower_does_not_serve_while_its_only_one_copies(record, follower, is_outage):
    pods = [numbered_pod(n, has_leader_topology=True, **fields) for n, fields in enumerate((LEADS, follower))]
    summary = {"web.default": GroupSummary(needs_follower=True)}
    assert bool(list(find_outages(pods, lambda _: {"web.default": record}, lambda _: summary, NOW + 60))) == is_outage


@pytest.mark.parametrize(
    ("configuration", "seconds"),
    [
        ({}, 0),
        ({"min-slaves-to-write": 1, "min-slaves-max-lag": False}, 12),
        ({"min-replicas-to-write": "1", "min-replicas-max-lag": "30"}, 32),
        ({"min-slaves-to-write": False}, math.inf),
        ({"min-slaves-to-write": 1, "min-replicas-to-write": 0}, 12),
        ({"min-slaves-to-write": False, "min-replicas-to-write": 1}, math.inf),
        ({"min-slaves-to-write": 1, "min-slaves-max-lag": "0"}, math.inf),
        ({"min-slaves-to-write": 1, "min-slaves-max-lag": "9" * 5000}, math.inf),
    ],
)
def test_settings_of_redis_say_how_long_an_isolated_leader_accepts_writes(configuration, seconds):
    assert parse_loaded_service({"service_group": "redis.default", "cfg": configuration}).min_fenced_after == seconds


@pytest.mark.parametrize(("seconds", "count"), [(39, 0), (41, 1)])
def test_pod_whose_clock_is_ahead_gets_its_time_from_when_the_controller_has_seen_it_fail(seconds, count):
    pod = numbered_pod(0, has_leader_topology=False, **RESTARTED | {"unready_since": NOW + 3600})
    assert len(list(find_outages([pod], lambda _: {}, lambda _: {}, NOW + seconds, lambda _: NOW))) == count


@pytest.mark.parametrize(("ahead", "count"), [(60, 0), (3600, 1)])
def test_small_skew_is_no_outage_without_the_memory_of_a_controller(ahead, count):
    pod = numbered_pod(0, has_leader_topology=False, **RESTARTED | {"unready_since": NOW + ahead})
    assert len(list(find_outages([pod], lambda _: {}, lambda _: {}, NOW))) == count


@pytest.mark.parametrize(
    ("leader", "follower", "is_advised"),
    [({}, READY, True), ({}, FAILED, False), (LOST, READY, False), (RESTARTED, READY, False)],
    ids=["broken leader", "no Ready follower", "lost node", "the controller replaces it anyway"],
)
def test_switchover_is_advised_for_a_leader_that_runs_and_is_not_ready(leader, follower, is_advised) -> None:
    pods = [numbered_pod(n, has_leader_topology=True, **f) for n, f in enumerate([LEADS | FAILED | leader, follower])]
    record = replace(REPLICAS, in_sync=(COPY, Copy.of(pods[1], "", 0, NOW - 3600)), phase=Phase.LEADING)
    (outage,) = find_outages(pods, lambda _: {"web.default": record}, lambda _: {}, NOW + 100)
    assert outage.describe("shop").advice.endswith(" -n shop --to web-1") == is_advised


@pytest.mark.parametrize(
    ("follower", "ending"),
    [(READY, "--to {}"), (FAILED | {"unready_since": NOW + 50}, "--to {} --force"), (FAILED, None)],
    ids=["Ready", "has given up its leader", "fails at the same time"],
)
def test_leader_that_fails_alone_gets_the_switchover_that_works(follower, ending):
    pods = [numbered_pod(n, has_leader_topology=True, **fields) for n, fields in enumerate((LEADS | FAILED, follower))]
    copies = tuple(Copy.of(pod, "", 0, NOW - 3600) for pod in pods)
    record = replace(REPLICAS, leader=copies[0], in_sync=copies, phase=Phase.LEADING)
    [outage] = find_outages(pods, lambda _: {"web.default": record}, lambda _: {}, NOW + 100)
    advice = outage.describe(None).advice
    assert advice.endswith(ending.format(pods[1].name)) if ending else "switchover" not in advice


@pytest.mark.parametrize(
    ("leader", "follower", "led_for", "count"),
    [
        ({}, READY, 3600, 1),
        ({}, READY, 5, 0),
        ({}, STARTING, 3600, 0),
        (RESTARTED, READY, 3600, 0),
        (TERMINATING, READY, 3600, 0),
    ],
    ids=["stalled", "changes its role", "rollout", "restarted", "deleted"],
)
def test_status_reports_at_once_a_leader_that_has_failed_alone(leader, follower, led_for, count):
    pods = [numbered_pod(n, has_leader_topology=True, **f) for n, f in enumerate([LEADS | FAILED | leader, follower])]
    copy = replace(COPY, since=NOW - led_for)
    record = replace(REPLICAS, leader=copy, in_sync=(copy, Copy.of(pods[1], "", 0, NOW - 3600)), phase=Phase.LEADING)
    arguments = pods, lambda _: {"web.default": record}, lambda _: {}, NOW + 1
    assert (len(list(find_outages(*arguments, is_prompt=True))), list(find_outages(*arguments))) == (count, [])


@pytest.mark.parametrize("is_single", [True, False])
def test_leader_that_can_get_no_follower_is_reported_at_once(is_single):
    leader = numbered_pod(0, has_leader_topology=True, **LEADS)
    single = [leader.workload] * is_single
    outages = find_outages([leader], lambda _: {"web.default": SCALED_DOWN}, lambda _: {}, NOW + 1, single=single)
    assert [outage.symptom.code for outage in outages] == ["NoFollower"] * is_single
