"""Parsing of time windows, and the times that they contain."""

import re
from datetime import UTC, datetime

import pytest

from webhook.controller.follow.planner import _is_open
from webhook.inject.annotations.kinds import WINDOW
from webhook.inject.annotations.window import Window


def is_open(window: str, text: str) -> bool:
    """Return whether a window contains a time in UTC."""
    return _is_open(Window.parse(window), datetime.fromisoformat(text).replace(tzinfo=UTC))


@pytest.mark.parametrize(
    ("window", "inside", "outside"),
    [
        ("Mon-Fri 09:00-17:00", ["2026-12-14T09:00", "2026-12-18T16:59"], ["2026-12-14T08:59", "2026-12-19T12:00"]),
        ("09:00-17:00 UTC", ["2026-12-19T12:00"], ["2026-12-19T17:00"]),
        ("Sat,Sun 00:00-24:00", ["2026-12-19T00:00", "2026-12-20T23:59"], ["2026-12-21T00:00"]),
        ("Fri-Mon 12:00-13:00", ["2026-12-18T12:00", "2026-12-21T12:00"], ["2026-12-22T12:00"]),
        ("Sun 22:00-02:00", ["2026-12-20T22:00", "2026-12-21T01:59"], ["2026-12-20T01:00", "2026-12-21T22:00"]),
        # One hour earlier in summer.
        ("09:00-17:00 Europe/Berlin", ["2026-12-14T08:00", "2026-07-14T07:00"], ["2026-12-14T07:59"]),
    ],
)
def test_times_in_and_around_a_window(window: str, inside: list[str], outside: list[str]) -> None:
    assert re.search(WINDOW.schema["pattern"], window)
    assert [text for text in inside if not is_open(window, text)] == []
    assert [text for text in outside if is_open(window, text)] == []


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("9-17", "is not a time window"),
        ("Mon-Fri", "is not a time window"),
        ("Mo-Fr 09:00-17:00", "is not a time window"),
        ("09:00-25:00", "is not a time window"),
        ("09:00-09:00", "begins and ends at the same time"),
        ("09:00-17:00 Europe/Atlantis", '"Europe/Atlantis" is not a time zone'),
        ("09:00-17:00 Europe", '"Europe" is not a time zone'),
        ("09:00-17:00 a/../../../../etc/passwd", "is not a time window"),
        ("Mon," * 1000 + "Mon 09:00-17:00", "is not a time window"),
    ],
)
def test_invalid_window_is_refused(text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        WINDOW.parse(text)
