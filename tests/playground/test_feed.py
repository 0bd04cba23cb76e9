"""Pages get the whole picture once, and then what changes."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest

from webhook.playground import feed as module
from webhook.playground.feed import Feed


def received(following: Iterator[bytes]) -> dict[str, Any]:
    """The next event."""
    event = next(each for each in following if each.startswith(b"data: "))
    assert event.endswith(b"}\n\n")
    return dict(json.loads(event.removeprefix(b"data: ")))


def test_page_gets_everything_and_then_only_what_has_changed() -> None:
    feed = Feed()
    feed.publish({"overview": b"1", "a/b": b'"x"'})
    early = feed.follow()
    assert received(early) == {"overview": 1, "a/b": "x"}
    feed.publish({"overview": b"1", "a/b": b'"y"'})
    assert received(early) == {"a/b": "y"}
    assert received(feed.follow()) == {"overview": 1, "a/b": "y"}


def test_slow_page_skips_what_is_old() -> None:
    feed = Feed()
    feed.publish({"a": b"1"})
    slow = feed.follow()
    assert received(slow) == {"a": 1}
    for value in (b"2", b"3", b"4"):
        feed.publish({"a": value, "b": b"0"})
    assert received(slow) == {"a": 4, "b": 0}


def test_nothing_new_is_said_without_data(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "QUIET_SECONDS", 0.01)
    feed = Feed()
    feed.publish({"a": b"1"})
    following = feed.follow()
    received(following)
    feed.publish({"a": b"1"})
    assert next(following).startswith(b":")
