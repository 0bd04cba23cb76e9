"""Hold everything that the page and the terminal show."""

import threading
import time
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

import orjson

from webhook.diagnosis.web.dashboard.feed import Feed

Source = Literal["you", "cluster", "controller", "client", "status", "lost"]
"""Where a line of the story comes from."""

MAX_ENTRIES = 12
MAX_LINES_PER_ENTRY = 200


@dataclass(slots=True)
class Step:
    """A step of the startup. `seconds` is its duration, once it is done."""

    title: str
    state: Literal["done", "running", "pending"] = "pending"
    seconds: float = 0.0


@dataclass(frozen=True, slots=True)
class Exhibit:
    """A statement of the tour, and the evidence for it."""

    text: str
    source: Sequence[str] = ()
    """The lines that the user has written."""
    command: str = ""
    output: Sequence[str] = ()
    added: Mapping[str, str] = field(default_factory=dict)
    """What was added to a pod, by the name of each part."""


@dataclass(frozen=True, slots=True)
class Chapter:
    """A part of the tour with which the demo begins."""

    title: str
    exhibits: Sequence[Exhibit]


@dataclass(frozen=True, slots=True)
class Line:
    """One sentence of the story. `seconds` count from the start of its entry."""

    seconds: float
    source: Source
    text: str


@dataclass(slots=True)
class Entry:
    """Something that was done to the cluster, and what followed."""

    id: int
    title: str
    command: str
    started_at: float
    """The start, in seconds since the epoch."""
    ring: str = ""
    """The ring that the page should show."""
    lines: list[Line] = field(default_factory=list)
    result: str = ""
    """The closing sentences. It is "" while the entry is in progress."""
    succeeded: bool = True
    lost: int = 0
    """The number of acknowledged writes that were lost. With any, the entry is not shown as a success."""
    failed: int = 0
    """The number of the client's requests that have failed meanwhile."""
    is_tour: bool = False
    """Whether the chapters of the tour describe the same events. The terminal then prints only the result."""


class Listener:
    """Is notified of what happens. This base class ignores it."""

    def step_started(self, step: Step) -> None: ...

    def step_finished(self, step: Step) -> None: ...

    def chapter_added(self, chapter: Chapter) -> None: ...

    def entry_started(self, entry: Entry) -> None: ...

    def line_added(self, entry: Entry, line: Line) -> None: ...

    def entry_finished(self, entry: Entry) -> None: ...


class State:
    """The startup, the tour, the story and the live view, which `feed` streams to pages. Any thread may use it."""

    def __init__(self, steps: Iterable[str], listener: Listener | None = None) -> None:
        self.feed = Feed()
        self._listener = listener or Listener()
        self._lock = threading.RLock()
        self._steps = [Step(title) for title in steps]
        self._step_started_at = 0.0
        self._cluster: dict[str, Any] = {"phase": "starting", "reason": "", "export": "", "steps": self._steps}
        self._tour: list[Chapter] = []
        self._story: deque[Entry] = deque(maxlen=MAX_ENTRIES)
        self._view: Mapping[str, bytes] = {}
        self._publish()

    def next_step(self) -> None:
        """Finish the current step of the startup, and start the next one."""
        with self._lock:
            now = time.monotonic()
            if current := next((step for step in self._steps if step.state == "running"), None):
                current.state, current.seconds = "done", round(now - self._step_started_at, 1)
                self._listener.step_finished(current)
            if following := next((step for step in self._steps if step.state == "pending"), None):
                following.state, self._step_started_at = "running", now
                self._listener.step_started(following)
            self._publish()

    def set_live(self, export_line: str) -> None:
        """Say that the cluster runs. `export_line` prepares a shell for it."""
        with self._lock:
            self._cluster |= {"phase": "live", "export": export_line}
            self._publish()

    def set_unavailable(self, reason: str, *, has_dashboard: bool = False) -> None:
        """Say why the page has no live view, and what to do."""
        with self._lock:
            self._cluster |= {"phase": "unavailable", "reason": reason, "dashboard": has_dashboard}
            self._publish()

    def set_view(self, parts: Mapping[str, bytes]) -> None:
        """Replace the parts that describe the running cluster."""
        with self._lock:
            self._view = parts
            self._publish()

    def add_chapter(self, chapter: Chapter) -> None:
        with self._lock:
            self._tour.append(chapter)
            self._listener.chapter_added(chapter)
            self._publish()

    @property
    def latest_entry(self) -> Entry | None:
        with self._lock:
            return self._story[0] if self._story else None

    def start_entry(self, title: str, command: str = "", ring: str = "", *, is_tour: bool = False) -> Entry:
        with self._lock:
            entry_id = self._story[0].id + 1 if self._story else 1
            entry = Entry(entry_id, title, command, time.time(), ring, is_tour=is_tour)
            self._story.appendleft(entry)
            self._listener.entry_started(entry)
            self._publish()
            return entry

    def add_line(self, entry: Entry, source: Source, text: str) -> None:
        with self._lock:
            line = Line(round(time.time() - entry.started_at, 1), source, text)
            entry.lines = [*entry.lines[1 - MAX_LINES_PER_ENTRY :], line]
            self._listener.line_added(entry, line)
            self._publish()

    def add_loss(self, entry: Entry, writes: int) -> None:
        """Record that writes are lost, even if the entry is closed already."""
        with self._lock:
            entry.lost += writes
            count, pronoun = (
                ("1 acknowledged write is", "it") if writes == 1 else (f"{writes:,} acknowledged writes are", "them")
            )
            self.add_line(entry, "lost", f"{count} lost, because the new leader had not copied {pronoun} yet.")

    def finish_entry(self, entry: Entry, result: str, *, succeeded: bool = True) -> None:
        """Close an entry, unless it is closed already."""
        with self._lock:
            if not entry.result:
                entry.result, entry.succeeded = result, succeeded
                self._listener.entry_finished(entry)
                self._publish()

    def _publish(self) -> None:
        own = {"cluster": self._cluster, "tour": self._tour, "story": list(self._story)}
        self.feed.publish({**self._view, **{name: orjson.dumps(part) for name, part in own.items()}})
