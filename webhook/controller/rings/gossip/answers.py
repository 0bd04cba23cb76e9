"""Ask Supervisors what they know, and keep only as much of it as fits: any program can invent members."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Collection, Iterable
from typing import Any

from webhook.controller.rings.gossip.reported import ReportedState
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.pods import Member

MOST_LINES = 30_000
"""Members and elections in all answers to one look. Each takes 400 bytes, and many looks are under way at a time."""


def gather(
    ask: Callable[[Member], ReportedState | ProbeError], pods: Collection[Member], several: Callable[..., Iterable[Any]]
) -> dict[str, ReportedState | ProbeError]:
    """Return the answers by pod uid. Where they are too long together, the longest ones are brief.

    several: the built-in `map`, or an executor's to ask several at a time.
    """
    found: dict[str, ReportedState | ProbeError] = {}
    lock, lines = threading.Lock(), 0

    def add(pod: Member) -> None:
        nonlocal lines
        answer = ask(pod)
        with lock:
            found[pod.uid] = answer
            lines += _lines(answer)
            while lines > MOST_LINES:
                longest = max(found, key=lambda uid: _lines(found[uid]))
                lines -= _lines(found[longest])
                found[longest] = _brief(found[longest], groups[longest])
                lines += _lines(found[longest])

    groups = {pod.uid: pod.service for pod in pods}
    deque(several(add, pods), maxlen=0)
    return {uid: found[uid] for uid in groups}


def _lines(answer: ReportedState | ProbeError) -> int:
    return len(answer.members) + len(answer.elections) if isinstance(answer, ReportedState) else 0


def _brief(answer: ReportedState | ProbeError, group: str) -> ReportedState | ProbeError:
    if isinstance(answer, ProbeError):
        return answer
    return ReportedState(
        {}, {name: election for name, election in answer.elections.items() if name == group}, brief=True
    )
