"""Test when followers get a suspicion about a leader that the controller has lost."""

from dataclasses import replace

import pytest

from testbed.rings.model.client import pod
from tests.rings.leaders.groups import group, member, silent, state, view
from webhook.rings.gossip.rumors import Health
from webhook.rings.leaders.effects.suspicion import about_lost_leader

LOST = silent(1, 4, fenced_after=12, node="far")
SUSPECTS_4 = view(1, 2, 3, suspect=[4])


@pytest.mark.parametrize(
    ("leader", "report", "neighbor", "is_sent"),
    [
        (LOST, SUSPECTS_4, pod(4, node="far"), True),
        (LOST, SUSPECTS_4, pod(4, node="other"), False),
        (LOST, SUSPECTS_4, pod(4, node="far", ready=False), False),
        (LOST, SUSPECTS_4, pod(4, node="far", terminating_or_finished=True), False),
        (LOST, view(1, 2, 3, dead=[4]), pod(4, node="far"), False),
        (LOST, view(2, 3, suspect=[1, 4]), pod(4, node="far"), False),
        (replace(LOST, is_down=True), SUSPECTS_4, pod(4, node="far"), False),
        (silent(1, 4, node="far"), SUSPECTS_4, pod(4, node="far"), False),
        (member(1, fenced_after=12, node="far"), SUSPECTS_4, pod(4, node="far"), False),
        (member(3, node="far"), SUSPECTS_4, pod(4, node="far"), False),
    ],
    ids=[
        "node lost",
        "another node",
        "not Ready",
        "deleted",
        "dead for long",
        "already suspected",
        "only its Supervisor is down",
        "no fencing",
        "leader answers",
        "leader gone",
    ],
)
def test_suspicion_is_sent_only_if_the_follower_suspects_a_healthy_pod_beside_the_leader(
    leader, report, neighbor, is_sent
):
    messages = about_lost_leader(group(leader, member(2, report), ring_pods=[neighbor]), state().record)
    assert [(m.recipient.member_id, m.rumor.member, m.rumor.health) for m in messages] == (
        [("id2", "id1", Health.SUSPECT)] * is_sent
    )
