"""Keep track of which Supervisor runs in each pod of a ring, and of those that do not answer."""

from __future__ import annotations

import threading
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
"""An unreachable Supervisor is probed again after an eighth of the time since its last answer. One that starts answers
within a second, and one behind a NetworkPolicy costs a probe a minute."""

_STARTING_SECONDS = 5.0

MOST_LINES = 30_000
"""Members and elections in all answers of one round. Each takes 400 bytes, and many rounds run at a time."""


class ProbeError(StrEnum):
    """Why a Supervisor does not answer, or cannot be sent anything."""

    CLOSED = "closed"
    UNREACHABLE = "unreachable"
    TOKEN = "token"  # noqa: S105 -- the word, not a token
    INVALID_RESPONSE = "hidden"
    KEY = "key"


class SupervisorClient(Protocol):
    """The way to the Supervisors. Calls block, and come from several threads."""

    def identify(self, pod: Member) -> Speaker | ProbeError:
        """Return which Supervisor answers at the pod's address now."""

    def fetch_state(self, pod: Member) -> ReportedState | ProbeError:
        """Return what it knows."""

    def send(self, pod: Member, rumor: Rumor) -> ProbeError | None:
        """Send a rumor. Return why that cannot be done, None when it was taken."""


@dataclass(slots=True)
class _Entry:
    """One container. answered: when it last did, or started. due: when to probe it again."""

    pod: Member
    answered: float
    due: float = 0.0
    speaker: Speaker | None = None
    error: ProbeError = ProbeError.CLOSED


@dataclass(slots=True)
class SupervisorRegistry:
    """Of one ring. map: the built-in, or an executor's to ask several at a time."""

    client: SupervisorClient
    map: Callable[..., Iterable[Any]]
    _entries: dict[str, _Entry] = field(default_factory=dict)

    def identify_new(self, running: Sequence[Member], now: float) -> bool:
        """Identify the Supervisors that are not known yet, and return whether another one has answered."""
        self._entries = {m.uid: self._entry(m, now) for m in running}
        asked = [e for e in self._entries.values() if e.speaker is None and e.due <= now]
        answers = self.map(self.client.identify, [e.pod for e in asked])
        for entry, answer in zip(asked, answers, strict=True):
            if isinstance(answer, ProbeError):
                self._failed(entry, answer, now)
            elif is_in(entry.pod, answer.hostname):
                entry.speaker = answer
            else:  # the address has gone to another pod
                self._failed(entry, ProbeError.CLOSED, now)
        return any(e.speaker is not None for e in asked)

    def _entry(self, pod: Member, now: float) -> _Entry:
        known = self._entries.get(pod.uid)
        if known is None or known.pod.running_since != pod.running_since:
            return _Entry(pod, min(now, pod.running_since or now))
        known.pod = pod
        return known

    def _failed(self, entry: _Entry, why: ProbeError, now: float) -> None:
        entry.speaker, entry.error = None, why
        entry.due = now + min(_LATEST, max(_SOONEST, (now - entry.answered) / _PART))

    def mark_unreachable(self, uid: str, why: ProbeError, now: float) -> None:
        """Note that a Supervisor does not answer any more, or is another one: it is identified again."""
        self._entries[uid].answered = now
        self._failed(self._entries[uid], why, now)

    def fetch_states(self, pods: Collection[Member]) -> dict[str, ReportedState | ProbeError]:
        """Return the answers by pod uid. Any program can invent members, so the longest ones may be made brief."""
        found: dict[str, ReportedState | ProbeError] = {}
        groups, lock = {pod.uid: pod.service for pod in pods}, threading.Lock()
        full: dict[str, ReportedState] = {}

        def fetch(pod: Member) -> None:
            answer = self.client.fetch_state(pod)
            with lock:
                found[pod.uid] = answer
                if isinstance(answer, ReportedState):
                    full[pod.uid] = answer
                while sum(map(_lines, full.values())) > MOST_LINES:
                    uid = max(full, key=lambda uid: _lines(full[uid]))
                    own = {name: e for name, e in full.pop(uid).elections.items() if name == groups[uid]}
                    found[uid] = ReportedState({}, own, brief=True)

        list(self.map(fetch, pods))
        return {uid: found[uid] for uid in groups}

    def verify(self, supervisors: Sequence[LiveSupervisor], now: float) -> None:
        """Read their member ids again, and forget those that have changed."""
        answers = self.map(self.client.identify, [s.pod for s in supervisors])
        for supervisor, answer in zip(supervisors, answers, strict=True):
            if isinstance(answer, Speaker) and answer.identity != supervisor.identity:
                self.mark_unreachable(supervisor.pod.uid, ProbeError.CLOSED, now)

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
    def unreachable(self) -> dict[str, ProbeError]:
        """Return those that have not, by pod uid."""
        return {uid: e.error for uid, e in self._entries.items() if e.speaker is None}

    def unidentified(self, now: float) -> Collection[str]:
        """Return the addresses where a Supervisor may live that does not say who it is.

        One that has just started lives under an id that no member has heard of.
        """
        unreachable = (e for e in self._entries.values() if e.speaker is None)
        return {
            e.pod.address
            for e in unreachable
            if e.error is not ProbeError.CLOSED or now - e.answered > _STARTING_SECONDS
        }

    def next_probe(self, now: float) -> float | None:
        """Return the seconds until an unreachable one is due, None when all have answered."""
        return min((max(0.0, e.due - now) for e in self._entries.values() if e.speaker is None), default=None)


def is_in(pod: Member, hostname: str) -> bool:
    """Return whether a Supervisor that says this host name can be in the pod. Some have their domain behind it.

    One that does not say it yet may be of another ring, which only a key would keep apart.
    """
    if not hostname:
        return pod.keyed or not pod.hostname
    return not pod.hostname or f"{hostname}.".startswith(f"{pod.hostname}.")


def _lines(state: ReportedState) -> int:
    return len(state.members) + len(state.elections)
