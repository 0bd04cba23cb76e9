"""Test the Events and the series about outages and losses of data."""

from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest

from testbed.rings.model.pods import NOW, RING, numbered_pod
from testbed.samples.ring_pods import a_ring_pod
from tests.controller.rings.harness import Harness
from tests.controller.rings.test_fencing import DATABASE
from tests.controller.rings.test_group_metrics import KEY, PODS, RECORD, heal, member, scrape
from tests.controller.rings.test_status_in_failures import Watched
from webhook.common.names.rings import Ring
from webhook.controller.reporting import feature, outages, repeated_events
from webhook.diagnosis.status.outages import visible_outages
from webhook.diagnosis.status.report import Scope
from webhook.rings.core import service
from webhook.rings.leaders.record import NO_RECORD

FAILED = member(1, ready=False, created=1.0)


def test_outage_has_a_series_and_an_event_that_is_renewed_until_it_ends(monkeypatch):
    harness = Harness()
    harness.api.add_service(RING)
    write_events = harness.rings.reporting.tick
    harness.watch(FAILED)
    write_events()
    write_events()
    assert [event[:3] for event in harness.events] == [(k, "Warning", "NotServing") for k in ("Service", "ReplicaSet")]
    assert scrape(harness) == {f"group_not_serving {KEY} NoReadyPod": 1}
    monkeypatch.setattr(repeated_events, "REPEAT_SECONDS", 0)
    write_events()
    harness.watch(member(1))
    write_events()
    assert (len(harness.service_events()), scrape(harness)) == (2, {})


def test_pod_that_only_names_a_ring_does_not_hide_its_outage():
    harness = Harness()
    harness.watch(FAILED)
    harness.watch(member(2, namespace="other"), ring=Ring("other", ""))
    assert scrape(harness, "group_not_serving") == {f"{KEY} NoReadyPod": 1}


def test_synchronous_group_is_not_serving_while_it_is_scaled_to_one_pod():
    watched = Watched(DATABASE)
    with closing(watched.cluster) as cluster:
        assert cluster.wait(lambda: cluster.workload.is_available)
        cluster.workload.replicas = 1
        assert cluster.wait(lambda: "NotServing" in watched.codes(), 300, step=5)
        assert "is its only pod" in watched.run(1)["NotServing"]
        cluster.workload.replicas = 3
        assert cluster.wait(lambda: cluster.workload.is_available)
        assert watched.run(1) == {}


def test_loss_of_data_has_a_series_with_its_time():
    harness = Harness()
    heal(harness, *PODS, record=replace(RECORD, data_lost_at=1234.0))
    assert scrape(harness, "group_data_lost_timestamp_seconds") == {KEY: 1234}


def test_group_lacks_no_leader_before_its_first_container_starts_or_after_it_is_scaled_to_0():
    harness = Harness()
    for fields, series in ({"has_started": False}, {}), ({}, {KEY: 0}), ({"terminating_or_finished": True}, {}):
        pod = member(1, ready=False, running_since=None, **fields)
        heal(harness, pod, record=NO_RECORD)
        harness.reconcile(pod)
        assert (scrape(harness, "group_leader"), harness.metric("leaderless_groups")) == (series, len(series))


def replace_pods(harness, monkeypatch, times, **fields):
    """Replace the only pod by a new one at each of these times, and return the last one."""
    for seconds in times:
        for module in (feature, outages):
            monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda now=NOW + seconds: now))
        pod = numbered_pod(seconds, **({"ready": False, "running_since": None, "created": NOW + seconds} | fields))
        harness.watch(pod)
        harness.rings.reporting.tick()
        harness.reconcile(pod)
    return pod


def is_in_status(harness, pod) -> bool:
    stored = service.with_annotation(
        service.desired_service(RING), service.UNREADY_SINCE, harness.api.annotation(RING, service.UNREADY_SINCE) or ""
    )
    return any(visible_outages([pod], [stored], Scope(), pod.created))


def test_workload_whose_pods_keep_being_deleted_is_reported_until_one_is_ready(monkeypatch):
    harness = Harness()
    harness.api.add_service(RING)
    pod = replace_pods(harness, monkeypatch, range(0, 300, 30))
    assert (scrape(harness), is_in_status(harness, pod)) == ({}, False)
    replace_pods(harness, monkeypatch, [300])
    harness.rings.reporting.clear()  # The next controller continues with the stored time.
    pod = replace_pods(harness, monkeypatch, [330])
    assert (len(scrape(harness, "group_not_serving")), is_in_status(harness, pod)) == (1, True)
    assert [event.reason for event in harness.service_events()] == ["NotServing"]
    assert not is_in_status(harness, replace(pod, created=NOW + 86400)), "no controller has renewed the stored time"
    replace_pods(harness, monkeypatch, [360], ready=True)
    assert not harness.api.annotation(RING, service.UNREADY_SINCE)


def test_workload_that_was_scaled_to_0_starts_anew(monkeypatch):
    harness = Harness()
    harness.api.add_service(RING)
    replace_pods(harness, monkeypatch, [0, 30])
    replace_pods(harness, monkeypatch, range(120, 600, 30), terminating_or_finished=True)
    replace_pods(harness, monkeypatch, [600])
    assert scrape(harness) == {}


@pytest.mark.parametrize(("owners", "events"), [("a", 0), ("ab", 0), ("aaa", 1)], ids=["one", "rollout", "scaled"])
def test_single_consul_that_is_scaled_up_gets_a_warning(owners, events):
    harness = Harness()
    options = {"service": "consul", "package": "core/consul"}
    harness.watch(*(a_ring_pod(f"consul-{n}", owner=owner, **options) for n, owner in enumerate(owners)))
    harness.rings.reporting.tick()
    harness.rings.reporting.tick()
    assert [event[1:3] for event in harness.events] == [("Warning", "ClusterPlanFails")] * events
