"""Test the series of leader groups and of crash-looping workloads, as Prometheus reads them."""

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest
from prometheus_client.parser import text_string_to_metric_families

from testbed.rings.model.pods import NOW, RING, SHARED, numbered_pod
from tests.controller.rings.harness import Harness
from webhook.common.names.rings import Ring
from webhook.controller.reporting import group_metrics
from webhook.rings.core.pods import Owner, RingPod
from webhook.rings.leaders.record import Copy, Followers, Obstacle, Phase, Record
from webhook.rings.leaders.state import Change, ChangeReason, Leadership
from webhook.rings.observation.crash_loops import CrashLoop
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.rounds.result import RoundResult

GROUP = "redis.default"


def member(number: int, **fields: Any) -> RingPod:
    defaults = {"has_leader_topology": True, "service_group": GROUP, "ready": True, "node": f"node-{number}"}
    return numbered_pod(number, **(defaults | fields))


PODS = (member(1, leader_label="true"), member(2), member(3))
COPIES = tuple(Copy.of(pod, pod.uid, 0, NOW) for pod in PODS)
RECORD = Record(leader=COPIES[0], in_sync=COPIES, followers=Followers.REPLICAS, phase=Phase.LEADING)


def heal(harness: Harness, *pods: RingPod, ring: Ring = RING, record: Record = RECORD, **fields: Any) -> None:
    harness.watch(*pods, ring=ring)
    leadership = {pod.service_group: Leadership(record=record, **fields) for pod in pods}
    harness.rings.rounds.on_round(ring, RoundResult(leadership=leadership))


def scrape(harness: Harness, name: str = "") -> dict[str, float]:
    """Return the series with a namespace, as "name label-values", or only the label values of one metric."""
    families = text_string_to_metric_families(harness.metrics.exposition.text().decode())
    samples = (s for family in families for s in family.samples if "namespace" in s.labels)
    series = {}
    for sample in samples:
        labels = harness.metrics.exposition.declared[sample.name].labels
        series[" ".join([sample.name, *(sample.labels[label] for label in labels)]).strip()] = sample.value
    prefix = f"habitat_webhook_{name} " if name else "habitat_webhook_"
    return {key.removeprefix(prefix): value for key, value in series.items() if key.startswith(prefix)}


KEY = f"{RING.namespace} {RING.name} {GROUP}"


def test_group_has_its_series_only_in_the_active_controller_and_while_it_has_pods() -> None:
    harness = Harness()
    heal(harness, *PODS)
    assert len(scrape(harness)) == group_metrics.SERIES_PER_GROUP
    assert {key: value for key, value in scrape(harness).items() if value} == {
        f"group_state {KEY} Leading None": 1,
        f"group_leader {KEY} web-1": 1,
        f"group_members {KEY}": 3,
        f"group_members_with_data {KEY}": 3,
    }
    harness.leading = False
    assert scrape(harness) == {}
    harness.leading = True
    harness.watch(member(1, terminating_or_finished=True))
    assert scrape(harness) == {}


def test_group_that_waits_has_no_leader_although_a_pod_keeps_the_label() -> None:
    harness = Harness()
    heal(harness, *PODS, record=replace(RECORD, phase=Phase.WAITING, obstacle=Obstacle.NO_DATA))
    assert scrape(harness, "group_state") == {f"{KEY} Waiting NoMemberHasData": 1}
    assert scrape(harness, "group_leader") == {KEY: 0}


def test_leader_of_older_pods_counts_while_a_rollout_changes_the_group() -> None:
    harness = Harness()
    heal(harness, PODS[0], member(2, service_group="redis.new"))
    assert scrape(harness, "group_leader")[f"{RING.namespace} {RING.name} redis.new web-1"] == 1


@pytest.mark.parametrize(
    ("third", "options"),
    [
        (member(3, ready=False), {}),
        (member(3, running_since=NOW), {}),
        (member(3, terminating_or_finished=True), {}),
        (member(4), {}),
        (PODS[2], {"dead": frozenset({PODS[2].uid})}),
    ],
    ids=["not Ready", "restarted without a volume", "terminating", "not in sync", "lost"],
)
def test_member_does_not_count_as_a_copy(third: RingPod, options: dict[str, Any]) -> None:
    harness = Harness()
    heal(harness, *PODS[:2], third, **options)
    assert scrape(harness, "group_members_with_data") == {KEY: 2}


def test_stateless_group_and_standbys_have_no_count_of_copies() -> None:
    harness = Harness()
    heal(harness, *(replace(pod, stateless=True) for pod in PODS))
    assert scrape(harness, "group_members_with_data") == {}
    heal(harness, *PODS, record=replace(RECORD, followers=Followers.PASSIVE))
    assert scrape(harness, "group_members_with_data") == {}


def test_node_with_the_majority_is_named() -> None:
    harness = Harness()
    heal(harness, *PODS[:2], member(3, node="node-1"))
    assert scrape(harness, "group_majority_on_one_node") == {f"{KEY} node-1": 1}


def test_each_change_of_the_leader_is_counted_once() -> None:
    harness = Harness()
    asked = Change(former=COPIES[0], reason=ChangeReason.SWITCHOVER, decided_at=1, request=("u", "any"))
    first = replace(asked, former=None, decided_at=0)
    lost = replace(asked, reason=ChangeReason.UNREACHABLE, decided_at=3)
    for change in (None, first, asked, replace(asked, request=None), replace(asked, decided_at=2), lost, lost):
        heal(harness, *PODS, change=change)
    counted = {key: value for key, value in scrape(harness, "group_leader_changes_total").items() if value}
    assert counted == {f"{KEY} Switchover": 2, f"{KEY} Unreachable": 1}


def test_group_of_a_shared_ring_is_in_the_namespaces_of_its_pods() -> None:
    harness = Harness()
    pods = member(1, ring=SHARED, namespace="bank", leader_label="true"), member(2, ring=SHARED, namespace="shop")
    heal(harness, *pods, ring=SHARED)
    assert scrape(harness, "group_leader") == {
        f"bank shared.infra {GROUP} web-1": 1,
        f"shop shared.infra {GROUP} bank/web-1": 1,
    }


def test_crash_loops_are_counted_by_workload() -> None:
    harness = Harness()
    pods = [
        numbered_pod(1, template_hash="a", owner=Owner("apps/v1", "ReplicaSet", "web-a", "1")),
        numbered_pod(2, template_hash="b", owner=Owner("apps/v1", "ReplicaSet", "web-b", "2")),
        numbered_pod(3, template_hash="db-c", owner=Owner("apps/v1", "StatefulSet", "db", "3")),
    ]
    harness.watch(*pods)
    harness.rings.rounds.on_round(
        RING, RoundResult([LiveSupervisor(p, p.uid, crash_loop=CrashLoop("run", 3)) for p in pods])
    )
    assert scrape(harness, "workload_crash_looping_pods") == {"shop Deployment web": 2, "shop StatefulSet db": 1}
    harness.rings.rounds.on_round(RING, RoundResult([LiveSupervisor(pod, pod.uid) for pod in pods]))
    assert scrape(harness) == {}


def test_namespace_with_too_many_groups_loses_only_its_own_series(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group_metrics, "MAX_GROUPS", 10)
    harness, namespaces = Harness(), ["a"] * 30 + ["infra"] * 3 + ["z"]
    pods = [member(n, ring=SHARED, namespace=name, service_group=f"s.g{n}") for n, name in enumerate(namespaces)]
    heal(harness, *pods, ring=SHARED)
    assert Counter(key.split()[0] for key in scrape(harness, "group_members")) == {"a": 6, "infra": 3, "z": 1}
    assert scrape(harness, "omitted_groups_and_workloads") == {"a": 24}
