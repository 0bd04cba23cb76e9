"""Test that `status` notices when no controller works in the simulated cluster, with and without its Lease."""

from collections.abc import Callable

import pytest

from testbed.rings.model.apiserver import epoch
from testbed.rings.model.cluster import Setup
from tests.controller.rings.test_status_in_failures import STATEFUL, Watched, start
from webhook.cli.output.ring_tree import Style
from webhook.cli.output.status_text import render
from webhook.common.findings.ring_codes import RingCode
from webhook.diagnosis.status.lease import read_lease
from webhook.diagnosis.status.report import RingReport

__all__ = ["start"]

Start = Callable[..., Watched]
LONG = 1000


def with_lease(watched: Watched) -> RingReport:
    return watched.report(leases=[*map(read_lease, watched.cluster.server.objects["leases"].values())])


def blame(report: RingReport) -> str:
    return "".join(finding.message for finding in report.all_findings if finding.kind is RingCode.CONTROLLER_DOWN)


def end_controllers(watched: Watched) -> None:
    for node in watched.cluster.setup.controllers:
        watched.cluster.kill_controller(node, LONG)


def test_status_reports_a_lease_that_is_not_renewed_and_promises_no_failover(start: Start) -> None:
    watched = start()
    assert with_lease(watched).rings[0].failover
    end_controllers(watched)
    watched.cluster.run(60)
    report = with_lease(watched)
    assert "no controller has renewed the Lease" in blame(report)
    assert not report.rings[0].failover
    assert not blame(watched.report()), "a quiet ring shows nothing to its team"


@pytest.mark.parametrize(
    ("setup", "action", "seconds", "evidence"),
    [
        (STATEFUL, "kill_container", 1, "has restarted, but is still recorded as the leader"),
        (STATEFUL, "kill_container", LONG, "has stopped"),
        (STATEFUL, "delete_pod", 0, "was replaced"),
        (Setup(), "delete_pod", 0, "has got no peers"),
        (STATEFUL, "power_off", LONG, "is on a lost node"),
    ],
)
def test_status_shows_a_team_the_work_that_no_controller_has_done(
    start: Start, setup: Setup, action: str, seconds: float, evidence: str
) -> None:
    watched = start(setup)
    end_controllers(watched)
    getattr(watched.actions, action)(watched.cluster.labeled, seconds)
    assert watched.cluster.wait(lambda: evidence in blame(watched.report()), step=5)
    assert "takes over" not in render(watched.report(), Style(epoch(watched.cluster.clock.now)))


@pytest.mark.parametrize("obstacle", ["kill_controller", "reject_all"])
def test_status_blames_no_controller_that_is_replaced_or_cannot_reach_the_ring(start: Start, obstacle: str) -> None:
    watched = start()
    getattr(watched.actions, obstacle)(None, LONG)
    watched.actions.kill_container(watched.cluster.labeled, 1)
    assert not watched.cluster.wait(lambda: blame(watched.report()) or blame(with_lease(watched)), 90, step=2)
