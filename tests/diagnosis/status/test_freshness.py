"""Test the cases of a missing controller that need no history."""

from dataclasses import replace

import pytest

from testbed.samples.ring_pods import NOW, with_fields
from tests.diagnosis.status.test_leaders import HEALTH, LATER, LEADER, LEADING, B, C, codes, report
from webhook.diagnosis.status.lease import ControllerLease
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Obstacle, Phase
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample, RingHealth

RESTARTED = with_fields(LEADER, running_since=NOW.timestamp() + 100)


@pytest.mark.parametrize(
    ("leader", "health", "is_blamed"),
    [
        (RESTARTED, HEALTH, True),
        (with_fields(RESTARTED, running_since=LATER - 20), HEALTH, False),
        (with_fields(RESTARTED, controller_picks_leader=False), HEALTH, False),
        (RESTARTED, None, False),
        (RESTARTED, replace(HEALTH, unreachable={ProbeError.KEY: NameSample(1, ("a",))}), False),
        (RESTARTED, replace(HEALTH, refused_token=NameSample(1, ("a",))), False),
    ],
)
def test_restarted_leader_is_evidence_only_if_a_controller_would_have_replaced_it(
    leader: RingPod, health: RingHealth | None, *, is_blamed: bool
) -> None:
    assert ("ControllerDown" in codes(report(leader, B, C, health=health, stored=LEADING))) is is_blamed


def test_long_lease_also_extends_the_time_for_undone_work() -> None:
    lease = ControllerLease("hab", "lease", renewed_at=LATER - 100, seconds=120)
    leader = with_fields(LEADER, running_since=LATER - 100)
    assert "ControllerDown" not in codes(report(leader, B, C, stored=LEADING, leases=[lease]))


def test_advice_names_no_switchover_without_a_controller() -> None:
    waiting = replace(LEADING, phase=Phase.WAITING, obstacle=Obstacle.NO_DATA)

    def advice(renewed_at: float) -> str:
        result = report(B, C, stored=waiting, leases=[ControllerLease("hab", "lease", renewed_at)])
        return next(finding.advice for finding in result.all_findings if finding.kind.code == "WaitingForData")

    assert "switchover" in advice(LATER)
    assert advice(LATER - 60) == "First get the controller working again: see the finding ControllerDown."
