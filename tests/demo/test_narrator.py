"""The narrator reports each change once, with the nicknames of the pods."""

from __future__ import annotations

from dataclasses import replace

import pytest

from testbed.demo.narrator import LASTING_SECONDS, Narrator
from testbed.demo.snapshot import Snapshot
from testbed.demo.state import State
from testbed.demo.terminal import TerminalListener
from tests.demo.sample import HEALTHY, with_pod
from webhook.rings.leadership.record import Obstacle


def narrate(narrator: Narrator, snapshot: Snapshot, now: float = 0.0) -> list[str]:
    return [text for _, text in (*narrator.describe_pods(snapshot), *narrator.describe_consequences(snapshot, now))]


def test_narrator_reports_a_failover_once() -> None:
    narrator = Narrator()
    narrate(narrator, HEALTHY)
    after = with_pod(with_pod(HEALTHY, "redis A", leads=False, phase="restarting"), "redis B", leads=True)
    event = {"reason": "LeaderElected", "note": "demo-redis-b leads redis.default.", "warning": False}
    after = replace(after, events=[event], outages={"Writes": [1.5]})
    assert narrate(narrator, after) == [
        "The container of redis A has exited. Kubernetes restarts it after a back-off.",
        "redis B is the leader now.",
        "redis B leads redis.default.",
        "Writes failed for 1.5 s, and are served again.",
    ]
    assert narrate(narrator, after) == []


@pytest.mark.parametrize("shares_ring", [True, False])
def test_narrator_says_what_the_writes_have_waited_for(shares_ring: bool) -> None:
    narrator, healthy = Narrator(), replace(HEALTHY, pods=HEALTHY.pods[: 3 if shares_ring else 2])
    off = replace(with_pod(healthy, "redis A", phase="off"), writes_are_failing=True)
    narrate(narrator, off, 0)
    narrate(narrator, replace(off, hold=Obstacle.LEADER_UNREACHABLE.explanation), 6)
    *_, text = narrate(narrator, replace(healthy, outages={"Writes": [27.0]}), 27)
    assert "For 6.0 s, the failure of redis A was not certain yet. For 21.0 s, the controller gave the former" in text
    assert ("its whole ring, which has 3 pods" in text) is shares_ring
    assert narrate(narrator, replace(healthy, outages={"Writes": [27.0, 0.1]}), 60) == [
        "Writes failed for 0.1 s, and are served again."
    ]


@pytest.mark.parametrize(("lost", "ending"), [(0, "✓ Done."), (1, "! Data was lost. Done.")])
def test_terminal_shows_no_success_after_a_lost_write(capsys: pytest.CaptureFixture, lost: int, ending: str) -> None:
    state = State((), TerminalListener())
    entry = state.start_entry("Kill the leader")
    if lost:
        state.add_loss(entry, lost)
    state.finish_entry(entry, "Done.")
    assert capsys.readouterr().out.endswith(f"{ending}\n")


def test_narrator_reports_only_an_error_that_lasts() -> None:
    narrator = Narrator()
    narrate(narrator, HEALTHY)
    error = {"ring": "habitat-demo/demo", "code": "NoPeer", "message": "demo-web-a has no peer", "pods": []}
    failing = replace(HEALTHY, errors=[error])
    assert narrate(narrator, failing) + narrate(narrator, HEALTHY, 1) + narrate(narrator, failing, 100) == []
    assert narrate(narrator, failing, 100 + LASTING_SECONDS) == ["NoPeer: web A has no peer"]
    assert (narrator.lasting_errors(failing), narrate(narrator, failing, 200)) == ([error], [])
