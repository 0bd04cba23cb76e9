"""Test the Events and the series about outages and losses of data."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace

from testbed.rings.model.pods import RING
from tests.controller.rings.harness import Harness
from tests.controller.rings.test_fencing import DATABASE
from tests.controller.rings.test_group_metrics import KEY, PODS, RECORD, heal, member, scrape
from tests.controller.rings.test_status_in_failures import Watched
from webhook.common.names.rings import Ring
from webhook.controller.reporting import outages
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
    monkeypatch.setattr(outages, "REPEAT_SECONDS", 0)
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
