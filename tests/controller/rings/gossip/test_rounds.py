"""Looking after many rings at a time."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from types import SimpleNamespace

import pytest

from tests.controller.rings.members import member
from webhook.annotations.rings import Ring
from webhook.controller.rings.gossip import rounds as rounds_module
from webhook.controller.rings.gossip.message import Rumor
from webhook.controller.rings.gossip.reported import ReportedState, Speaker
from webhook.controller.rings.gossip.roster import Line, ProbeError
from webhook.controller.rings.gossip.rounds import WORKERS, Rounds
from webhook.controller.rings.gossip.shares import Shares
from webhook.controller.rings.pods import Member
from webhook.runtime.log import Log

OURS = Ring("shop", "default")


class Blocked:
    """A line to pods behind a NetworkPolicy that drops what is sent, but for one namespace."""

    def identify(self, pod: Member) -> Speaker | ProbeError:
        if pod.namespace == OURS.namespace:
            return Speaker(pod.uid)
        time.sleep(0.5)
        return ProbeError.UNREACHABLE

    def fetch_state(self, _: Member) -> ReportedState | ProbeError:
        return ReportedState({}, {})

    def send(self, _pod: Member, _rumor: Rumor) -> ProbeError | None:
        return None


class Slow(Blocked):
    """Pods of other namespaces answer late. looked: ends the wait."""

    def __init__(self, looked: threading.Event) -> None:
        self._looked = looked

    def identify(self, pod: Member) -> Speaker | ProbeError:
        if pod.namespace != OURS.namespace:
            self._looked.wait(20.0)
        return Speaker(pod.uid)


@contextlib.contextmanager
def running(
    line: Line, looked: threading.Event, *, pods: int = 1, allowed: Callable[[], bool] = lambda: True
) -> Iterator[Rounds]:
    """Rounds for rings of so many pods. looked: set when our ring has been looked at."""
    rounds = Rounds(
        line,
        lambda ring: [member(n, namespace=ring.namespace, ring=ring) for n in range(pods)],
        allowed=allowed,
        current=lambda _: True,
        looked=lambda ring, _: looked.set() if ring == OURS else None,
        log=Log("error"),
    )
    rounds.start()
    try:
        yield rounds
    finally:
        rounds.stop()


def test_ring_is_looked_at_soon_though_hundreds_of_pods_of_other_rings_cannot_be_reached() -> None:
    looked = threading.Event()
    with running(Blocked(), looked, pods=10) as rounds:
        for number in range(60):
            rounds.enqueue(Ring(f"blocked-{number}", "default"))
        time.sleep(0.2)
        rounds.enqueue(OURS)
        assert looked.wait(4.0)


def test_ring_is_looked_at_soon_after_a_lease_that_was_renewed_late() -> None:
    """Nothing begins anew then, so what has happened meanwhile must not wait for the next sweep."""
    looked, renewed = threading.Event(), time.monotonic() + 0.5
    with running(Blocked(), looked, allowed=lambda: time.monotonic() > renewed) as rounds:
        rounds.enqueue(OURS)
        assert looked.wait(4.0)


def test_supervisor_that_starts_is_asked_again_though_the_clock_was_set_back(monkeypatch: pytest.MonkeyPatch) -> None:
    asked, now = threading.Semaphore(0), time.time()
    clock = iter([now])

    class Starting(Blocked):
        def identify(self, pod: Member) -> Speaker | ProbeError:
            asked.release()
            return ProbeError.CLOSED

    monkeypatch.setattr(rounds_module, "time", SimpleNamespace(time=lambda: next(clock, now - 3600)))
    with running(Starting(), threading.Event()) as rounds:
        rounds.enqueue(OURS)
        assert asked.acquire(timeout=4.0)
        assert asked.acquire(timeout=4.0)


def test_ring_is_looked_at_while_all_rings_of_another_namespace_answer_slowly() -> None:
    looked = threading.Event()
    with running(Slow(looked), looked) as rounds:
        for number in range(2 * WORKERS):
            rounds.enqueue(Ring("slow", f"ring-{number}"))
        time.sleep(0.5)
        rounds.enqueue(OURS)
        assert looked.wait(10.0)


def test_ring_is_looked_at_while_more_pods_of_another_namespace_answer_slowly_than_can_be_asked(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(rounds_module, "_ASKERS", 8)
    monkeypatch.setattr(rounds_module, "_ASKERS_OF_ONE_NAMESPACE", 4)
    looked = threading.Event()
    with running(Slow(looked), looked, pods=30) as rounds:
        rounds.enqueue(Ring("slow", "default"))
        time.sleep(0.5)
        rounds.enqueue(OURS)
        assert looked.wait(10.0)


def test_namespaces_that_use_nothing_are_forgotten() -> None:
    """They come and go for months."""
    shares = Shares(1)
    for number in range(100):
        with shares.of(f"review-{number}"):
            pass
    assert len(shares._of) == 0
