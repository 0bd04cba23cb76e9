"""A page receives all parts once, and then their changes."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from webhook.diagnosis.web.dashboard import feed as module
from webhook.diagnosis.web.dashboard.feed import Feed


def received(stream: Iterator[bytes]) -> dict[str, Any]:
    """Return the next event."""
    event = next(message for message in stream if message.startswith(b"data: "))
    assert event.endswith(b"}\n\n")
    return dict(json.loads(event.removeprefix(b"data: ")))


def test_feed_sends_everything_and_then_only_the_newest_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "KEEP_ALIVE_SECONDS", 0.01)
    feed = Feed()
    feed.publish({"a": b"1", "b": b'"x"'})
    early = feed.follow()
    assert received(early) == {"a": 1, "b": "x"}
    for value in (b"2", b"3"):
        feed.publish({"a": value, "b": b'"x"', "c": b"0"})
    assert received(early) == {"a": 3, "c": 0}
    assert received(feed.follow()) == {"a": 3, "b": "x", "c": 0}
    feed.publish({"a": b"3"})
    assert next(early).startswith(b":"), "a comment, without data"
