"""Explain a pause of the writes by what they have waited for the longest."""

from collections import Counter

from testbed.demo.snapshot import Snapshot

_MIN_SECONDS = 0.5
"""A shorter part of a pause is not mentioned, because snapshots are not much closer together."""


class Pause:
    """Adds up the parts of one pause."""

    def __init__(self) -> None:
        self._seconds = Counter[str]()

    def add(self, snapshot: Snapshot, seconds: float) -> None:
        """Count the time after a snapshot in which writes failed."""
        self._seconds[_cause(snapshot)] += seconds

    def main_cause(self) -> str:
        """Return a clause about the longest part of the pause, or "" if none was long enough."""
        return next((cause for cause, seconds in self._seconds.most_common(1) if seconds >= _MIN_SECONDS), "")


def _cause(snapshot: Snapshot) -> str:
    leader = snapshot.leader
    if leader and (leader.cut_off or leader.phase in ("off", "restarting")):
        return f"the controller first made sure that {leader.nickname} could no longer acknowledge any"
    if snapshot.hold:
        return "the controller held the election open until another pod could safely lead"
    if leader is None:
        return "the Service selects no pod until the next leader has taken over"
    return f"{leader.nickname} needed that time to take over"
