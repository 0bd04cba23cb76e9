"""Test the time without a leader that `status` shows for a dead node."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from testbed.samples.ring_pods import with_fields
from tests.diagnosis.rings.test_leaders import HEALTH, LATER, LEADER, LEADING, B, C, report
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import Style, render
from webhook.rings.healing.health import NameSample
from webhook.rings.leadership.timings import NODE_LOST, step_down_seconds
from webhook.rings.observation.client import ProbeError

OTHERS = [with_fields(C, name=name, uid=name, service_group="api.default", has_leader_topology=False) for name in "de"]
ALONE = math.ceil(step_down_seconds(3, 3))


@pytest.mark.parametrize(
    ("pods", "seconds", "advice"),
    [
        ([LEADER, B, C], ALONE, "\n"),
        ([LEADER, B, C, *OTHERS], math.ceil(step_down_seconds(3, 5)), f"; {ALONE} s in a ring of its own"),
        ([LEADER, B], math.ceil(NODE_LOST), "; a third pod shortens that"),
    ],
)
def test_time_after_a_dead_node_is_shown_with_the_way_to_shorten_it(pods, seconds, advice):
    result = report(*pods, stored=LEADING)
    assert f"writes stop for about {seconds} s{advice}" in render(result, Style(LATER))
    assert as_json(result, LATER)["rings"][0]["groups"][0]["failoverSeconds"] == seconds


@pytest.mark.parametrize(
    ("pods", "health"),
    [
        ([LEADER], HEALTH),
        ([LEADER, B, with_fields(C, controller_picks_leader=False)], HEALTH),
        ([LEADER, B, C], replace(HEALTH, unreachable={ProbeError.KEY: NameSample(3, ("a", "b", "c"))})),
        ([LEADER, B, C], None),
    ],
)
def test_no_time_is_promised_unless_the_controller_can_appoint_a_follower(pods, health):
    result = report(*pods, stored=LEADING, health=health)
    assert "failover of" not in render(result, Style(LATER))
    assert as_json(result, LATER)["rings"][0]["groups"][0]["failoverSeconds"] is None
