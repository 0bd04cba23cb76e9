"""Test the check that `status` reports every long outage of a scenario."""

import queue
import time
from subprocess import CompletedProcess

import pytest

from testbed.services import silence
from testbed.services.clients import ResponseError, Traffic, client


def exits_with(code: int) -> silence.Status:
    return lambda: CompletedProcess([], code, "", "")


@pytest.mark.parametrize(("code", "misses"), [(0, 1), (1, 0), (2, 1)])
def test_status_must_exit_with_1_while_a_client_of_the_scenario_fails(code, misses, monkeypatch):
    def request(_: int) -> None:
        raise ResponseError

    monkeypatch.setattr(silence, "_POLL_SECONDS", 0.01)
    results = queue.Queue()
    with silence.checked("web", exits_with(code), results.put), client(request, 1) as traffic:
        traffic.began -= silence.OUTAGE_SECONDS
        assert len(results.get(timeout=60).misses) == misses


def test_status_is_not_judged_without_a_lasting_outage():
    failing, working = Traffic(began=1), Traffic(began=1, succeeded={0: time.time()})
    for clients in [], [Traffic()], [Traffic(began=1, ended=2)], [failing, working]:
        assert silence.judge("web", clients, exits_with(0)) is None

    def recovers() -> CompletedProcess[str]:
        failing.succeeded[0] = time.time()
        return exits_with(0)()

    assert silence.judge("web", [failing], recovers) is None
