"""The narrator reports each change once, with the nicknames of the pods."""

from dataclasses import replace

import pytest

from testbed.demo.narrator import LASTING_SECONDS, Narrator
from testbed.demo.snapshot import Snapshot
from testbed.demo.state import State
from testbed.demo.terminal import TerminalListener
from tests.demo.sample import HEALTHY, with_pod


def narrate(narrator: Narrator, snapshot: Snapshot, now: float = 0.0) -> list[str]:
    return [text for _, text in (*narrator.describe_pods(snapshot), *narrator.describe_consequences(snapshot, now))]


def test_narrator_reports_a_failover_once() -> None:
    narrator = Narrator()
    narrate(narrator, HEALTHY)
    after = with_pod(with_pod(HEALTHY, "db A", leads=False, phase="restarting"), "db B", leads=True)
    event = {"reason": "LeaderElected", "note": "demo-db-b leads db.default.", "warning": False}
    after = replace(after, events=[event], outages={"Writes": [1.5]})
    assert narrate(narrator, after) == [
        "The container of db A has exited. Kubernetes restarts it after a back-off.",
        "db B is the leader now.",
        "db B leads db.default.",
        "Writes failed for 1.5 s, and are served again.",
    ]
    assert narrate(narrator, after) == []


@pytest.mark.parametrize(
    ("unlabeled_at", "cause"),
    [
        (6, "the controller first made sure that db A could no longer acknowledge any"),
        (1, "the Service selects no pod until the next leader has taken over"),
    ],
)
def test_narrator_explains_a_pause_by_its_longest_part(unlabeled_at: int, cause: str) -> None:
    narrator = Narrator()
    off = replace(with_pod(HEALTHY, "db A", phase="off"), writes_are_failing=True)
    narrate(narrator, off, 0)
    narrate(narrator, with_pod(off, "db A", leads=False), unlabeled_at)
    *_, text = narrate(narrator, replace(HEALTHY, outages={"Writes": [8.0]}), 8)
    assert text == f"Writes failed for 8.0 s, mainly because {cause}."
    assert narrate(narrator, replace(HEALTHY, outages={"Writes": [8.0, 0.1]}), 60) == [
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
