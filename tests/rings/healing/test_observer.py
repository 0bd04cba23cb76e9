"""Test since when the observer regards a member as unreachable, because a failover waits from that time."""

from __future__ import annotations

import pytest

from testbed.rings.model.client import ScriptedClient, pod, reported
from testbed.rings.model.pods import NOW
from webhook.rings.healing.observer import SILENCE_SECONDS, Observer
from webhook.rings.healing.schedule import ProbeSchedule
from webhook.rings.leadership.votes import VoteCache
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.registry import SupervisorRegistry


@pytest.mark.parametrize("probe_fails_first", [False, True])
@pytest.mark.parametrize(("seconds_ago", "counted"), [(0, 0), (1.5, 1.5), (8, 2)])
def test_silence_counts_from_the_closed_connection(probe_fails_first: bool, seconds_ago: float, counted: float) -> None:
    client, pods = ScriptedClient(reported(1, leader=1)), [pod(1, leader_label="true")]
    registry, uid = SupervisorRegistry(client, map), pods[0].uid
    observer = Observer(registry, ContainerHistory(), ProbeSchedule(VoteCache()))
    observer.observe(pods, {}, NOW)
    client.blocked.add(uid)
    if probe_fails_first:
        assert observer.observe(pods, {}, NOW + 10).probes_failed
    observer.observe(pods, {uid: seconds_ago}, NOW + 10.5)
    assert registry.last_known(uid).unreachable_since == NOW + 10.5 - counted - SILENCE_SECONDS
