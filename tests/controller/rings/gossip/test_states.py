"""The state of a ring comes to its Service once it lasts, and an Event says what is new in it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from tests.support.ring_pods import a_member
from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.view import Names, View, to_text
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile import states
from webhook.controller.rings.reconcile.states import LASTS_SECONDS, States

RING = Ring("shop", "default")
BLOCKED = View(silent={ProbeError.UNREACHABLE: Names(1, ("web-0",))})


class Services:
    """One Service, as the watch shows it and as it is."""

    def __init__(self) -> None:
        self.found = service.desired(RING)
        self.writes = 0

    def of(self, _: Ring) -> dict[str, Any]:
        return self.found

    def note(self, _: Ring, state: str) -> str | None:
        self.writes += 1
        before, self.found = service.ring_state(self.found), service.with_ring_state(self.found, state)
        return before


class Place:
    """States of one ring, whose clock a test moves."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 0.0
        monkeypatch.setattr(states.time, "monotonic", lambda: self.now)
        self.services = Services()
        self.state: str | None = None
        self.events: list[tuple[str, str, str]] = []
        self.states = States(self.services, lambda _: self.state, self._tell)  # type: ignore[arg-type]  # it has what is used

    def _tell(self, _ring: Ring, _members: Sequence[Member], kind: str, reason: str, note: str) -> None:
        self.events.append((kind, reason, note))

    def reconcile(self, seen: View, after: float = 0.0) -> float | None:
        self.now += after
        self.state = to_text(seen)
        return self.states.reconcile(RING, [a_member("web-0", "10.0.0.1")])


@pytest.fixture
def place(monkeypatch: pytest.MonkeyPatch) -> Place:
    return Place(monkeypatch)


def test_state_is_written_once_it_has_lasted(place: Place) -> None:
    assert place.reconcile(View(2)) == LASTS_SECONDS
    assert place.reconcile(View(3), after=2) == LASTS_SECONDS - 2
    assert place.reconcile(View(3), after=3) is None
    assert service.ring_state(place.services.found) == to_text(View(3))
    for _ in range(3):
        assert place.reconcile(View(3), after=10) is None
    assert place.services.writes == 1


def test_change_of_a_moment_is_never_written(place: Place) -> None:
    place.services.found = service.with_ring_state(place.services.found, to_text(View(3)))
    place.reconcile(View(2), after=10)
    place.reconcile(View(3), after=4)
    place.reconcile(View(2), after=4)
    assert place.services.writes == 0


def test_event_about_a_gateway_token_is_no_warning(place: Place) -> None:
    for _ in range(2):
        place.reconcile(View(silent={ProbeError.TOKEN: Names(1, ("web-0",))}), after=10)
    assert [event[:2] for event in place.events] == [("Normal", "GatewayGuarded")]


def test_event_tells_once_what_to_allow(place: Place) -> None:
    for seen in (View(2), BLOCKED, View(1, silent=BLOCKED.silent)):
        place.reconcile(seen, after=10)
        place.reconcile(seen, after=10)
    ((kind, reason, note),) = place.events
    assert (kind, reason) == ("Warning", "ControllerBlocked")
    assert "Allow TCP ports 9631 and 9638" in note


def test_split_is_no_event_since_the_controller_mends_it(place: Place) -> None:
    place.reconcile(View(2, {"web.default": ""}, lost=Names(1, ("web-0",))))
    place.reconcile(View(2, {"web.default": ""}, lost=Names(1, ("web-0",))), after=10)
    assert place.services.writes == 1
    assert place.events == []


def test_state_goes_when_the_controller_does_not_speak_with_rings_any_more(place: Place) -> None:
    place.services.found = service.with_ring_state(place.services.found, to_text(View(3)))
    place.state = ""
    place.states.reconcile(RING, [])
    place.now += 10
    place.states.reconcile(RING, [])
    assert service.RING_STATE not in place.services.found["metadata"]["annotations"]


def test_ring_that_is_empty_for_a_moment_begins_anew(place: Place) -> None:
    assert place.reconcile(View(2)) == LASTS_SECONDS
    place.states.forget(RING)
    assert place.reconcile(View(2), after=3) == LASTS_SECONDS
