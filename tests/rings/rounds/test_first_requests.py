"""Test that a deleted leader is asked to keep running before a round probes anything."""

import pytest

from testbed.rings.model.client import ScriptedClient, pod, reported
from testbed.rings.model.pods import NOW
from webhook.rings.leaders.evidence.votes import VoteCache
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.rounds.first_requests import FirstRequests
from webhook.rings.rounds.observer import Observer
from webhook.rings.rounds.schedule import ProbeSchedule


@pytest.mark.parametrize(
    ("labels", "is_asked"),
    [(["true", "true"], True), (["true", ""], True), (["true", "", ""], False), (["", ""], False)],
    ids=["leader", "its label was removed first", "former leader", "follower"],
)
def test_pod_gets_one_request_if_it_has_led_until_its_deletion(labels, is_asked):
    client = ScriptedClient(reported(1, 2, leader=1))
    registry = SupervisorRegistry(client, map)
    Observer(registry, ContainerHistory(), ProbeSchedule(VoteCache())).observe([pod(1), pod(2)], {}, NOW)
    requests, (*earlier, last) = FirstRequests(registry), labels
    for label in earlier:
        requests.send([pod(1, leader_label=label), pod(2)], NOW)
    for _ in range(2):
        requests.send([pod(1, leader_label=last, terminating_or_finished=True), pod(2)], NOW)
    assert [rumor.candidate.startswith("keep-running:id1-") for rumor in client.sent] == [True] * is_asked
