"""Stream the changes of the dashboard to all open pages. The parts are compared once for all of them."""

import threading
from collections.abc import Iterator, Mapping

import orjson

KEEP_ALIVE_SECONDS = 10.0
"""The interval of keep-alive messages, which reveal that a page was closed."""

_RETRY = b"retry: 1000\n\n"
_KEEP_ALIVE = b": nothing has changed\n\n"


class Feed:
    """Holds the state of a page as named parts in JSON, and streams their changes as server-sent events."""

    def __init__(self) -> None:
        self._parts: dict[str, tuple[int, bytes]] = {}
        self._version = 0
        self._changed = threading.Condition()

    def publish(self, parts: Mapping[str, bytes]) -> None:
        """Replace all parts, and send those that have changed. One part must list the others."""
        with self._changed:
            version = self._version + 1
            before = self._parts
            self._parts = {
                name: (before[name] if name in before and before[name][1] == text else (version, text))
                for name, text in parts.items()
            }
            if any(changed_in == version for changed_in, _ in self._parts.values()):
                self._version = version
                self._changed.notify_all()

    def follow(self) -> Iterator[bytes]:
        """Yield all parts, and then their changes. A slow page skips versions, and gets the newest."""
        yield _RETRY
        sent_version = 0
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._version > sent_version, KEEP_ALIVE_SECONDS)  # noqa: B023 - called here only
                changes = [(name, text) for name, (version, text) in self._parts.items() if version > sent_version]
                sent_version = self._version
            yield _format_event(changes) if changes else _KEEP_ALIVE


def _format_event(parts: list[tuple[str, bytes]]) -> bytes:
    """Return one event. It fits on one line, because orjson writes no line breaks."""
    return b"data: {" + b",".join(orjson.dumps(name) + b":" + text for name, text in parts) + b"}\n\n"
