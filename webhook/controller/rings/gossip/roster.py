"""Keep track of which Supervisor runs in each pod of a ring, and of those that do not answer."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Protocol

from webhook.controller.rings.gossip.message import Rumor
from webhook.controller.rings.gossip.repairs import LiveSupervisor, age
from webhook.controller.rings.gossip.reported import ReportedState, Speaker
from webhook.controller.rings.pods import Member

_SOONEST, _LATEST = 0.25, 60.0
_PART = 8
"""A silent Supervisor is asked again after an eighth of the time that it has been silent. One that starts answers
within a second, and one behind a NetworkPolicy costs a question a minute."""

_STARTING_SECONDS = 5.0


class ProbeError(StrEnum):
    """Why a Supervisor does not answer, or cannot be told anything."""

    CLOSED = "closed"
    UNREACHABLE = "unreachable"
    TOKEN = "token"  # noqa: S105 -- the word, not a token
    INVALID_RESPONSE = "hidden"
    KEY = "key"


class Line(Protocol):
    """The way to the Supervisors. Calls block, and come from several threads."""

    def identify(self, pod: Member) -> Speaker | ProbeError:
        """Return which Supervisor answers at the pod's address now."""

    def fetch_state(self, pod: Member) -> ReportedState | ProbeError:
        """Return what it knows."""

    def send(self, pod: Member, rumor: Rumor) -> ProbeError | None:
        """Send a rumor. Return why that cannot be done, None when it was taken."""


@dataclass(slots=True)
class _Entry:
    """One container. heard: when it last answered, or started. due: when to ask it again."""

    pod: Member
    heard: float
    due: float = 0.0
    speaker: Speaker | None = None
    error: ProbeError = ProbeError.CLOSED


@dataclass(slots=True)
class Roster:
    """Of one ring. map: the built-in, or an executor's to ask several at a time."""

    line: Line
    map: Callable[..., Iterable[Any]]
    _entries: dict[str, _Entry] = field(default_factory=dict)

    def call(self, running: Sequence[Member], now: float) -> bool:
        """Ask those that are not known yet who they are, and return whether another one has answered."""
        self._entries = {m.uid: self._entry(m, now) for m in running}
        asked = [e for e in self._entries.values() if e.speaker is None and e.due <= now]
        answers = self.map(self.line.identify, [e.pod for e in asked])
        for entry, answer in zip(asked, answers, strict=True):
            if isinstance(answer, ProbeError):
                self._silent(entry, answer, now)
            elif is_in(entry.pod, answer.hostname):
                entry.speaker = answer
            else:  # the address has gone to another pod
                self._silent(entry, ProbeError.CLOSED, now)
        return any(e.speaker is not None for e in asked)

    def _entry(self, pod: Member, now: float) -> _Entry:
        known = self._entries.get(pod.uid)
        if known is None or known.pod.running_since != pod.running_since:
            return _Entry(pod, min(now, pod.running_since or now))
        known.pod = pod
        return known

    def _silent(self, entry: _Entry, why: ProbeError, now: float) -> None:
        entry.speaker, entry.error = None, why
        entry.due = now + min(_LATEST, max(_SOONEST, (now - entry.heard) / _PART))

    def lose(self, uid: str, why: ProbeError, now: float) -> None:
        """Note that a Supervisor does not answer any more, or is another one: who is there is asked anew."""
        self._entries[uid].heard = now
        self._silent(self._entries[uid], why, now)

    def verify(self, supervisors: Sequence[LiveSupervisor], now: float) -> None:
        """Read their member ids again, and forget those that have changed."""
        for supervisor, answer in zip(
            supervisors, self.map(self.line.identify, [s.pod for s in supervisors]), strict=True
        ):
            if isinstance(answer, Speaker) and answer.identity != supervisor.identity:
                self.lose(supervisor.pod.uid, ProbeError.CLOSED, now)

    def has_ended(self, supervisor: LiveSupervisor) -> bool:
        """Return whether its container has stopped or restarted, refuses connections, or has another Supervisor."""
        entry = self._entries.get(supervisor.pod.uid)
        if entry is None or entry.pod.running_since != supervisor.pod.running_since:
            return True
        return entry.speaker.identity != supervisor.identity if entry.speaker else entry.error is ProbeError.CLOSED

    @property
    def supervisors(self) -> list[LiveSupervisor]:
        """Return those that have said who they are, the oldest first."""
        known = ((e.pod, e.speaker) for e in self._entries.values() if e.speaker is not None)
        return sorted((LiveSupervisor(pod, speaker.identity, speaker.chooses) for pod, speaker in known), key=age)

    @property
    def silent(self) -> dict[str, ProbeError]:
        """Return those that have not, by pod uid."""
        return {uid: e.error for uid, e in self._entries.items() if e.speaker is None}

    def unclear(self, now: float) -> Collection[str]:
        """Return the addresses where a Supervisor may live that does not say who it is.

        One that has just started lives under an id that no member has heard of.
        """
        silent = (e for e in self._entries.values() if e.speaker is None)
        starts = _STARTING_SECONDS
        return {e.pod.address for e in silent if e.error is not ProbeError.CLOSED or now - e.heard > starts}

    def next_call(self, now: float) -> float | None:
        """Return the seconds until a silent one is due, None when all have answered."""
        return min((max(0.0, e.due - now) for e in self._entries.values() if e.speaker is None), default=None)


def is_in(pod: Member, hostname: str) -> bool:
    """Return whether a Supervisor that says this host name can be in the pod. Some have their domain behind it.

    One that does not say it yet may be of another ring, which only a key would keep apart.
    """
    if not hostname:
        return pod.keyed or not pod.hostname
    return not pod.hostname or f"{hostname}.".startswith(f"{pod.hostname}.")
