"""Explain a pause of the writes by what they were waiting for in each snapshot."""

from __future__ import annotations

from collections import Counter

from testbed.demo import scene
from testbed.demo.snapshot import Snapshot
from webhook.rings.leadership.record import Obstacle

_MIN_SECONDS = 0.5
"""A shorter part of a pause is not mentioned, because snapshots are not much closer together."""


class Pause:
    """Adds up the parts of one pause."""

    def __init__(self) -> None:
        self._seconds = Counter[str]()
        self._notes: dict[str, str] = {}

    def add(self, snapshot: Snapshot, seconds: float) -> None:
        """Count the time after a snapshot in which writes failed."""
        cause, depends_on_ring = _cause(snapshot)
        self._seconds[cause] += seconds
        ring = [pod for pod in snapshot.pods if pod.ring == scene.RING and pod.phase != "terminating"]
        if depends_on_ring and any(pod.group != scene.REDIS_GROUP for pod in ring):
            self._notes[cause] = (
                f" For that, a leader probes its whole ring, which has {len(ring)} pods here. Without the pods that"
                " bind to Redis, it would be faster."
            )

    def explain(self) -> str:
        """Return sentences that each start with a space, or "" if no part of the pause was long enough."""
        parts = ((cause, seconds) for cause, seconds in self._seconds.items() if seconds >= _MIN_SECONDS)
        return "".join(f" For {seconds:.1f} s, {cause}.{self._notes.get(cause, '')}" for cause, seconds in parts)


def _cause(snapshot: Snapshot) -> tuple[str, bool]:
    """Return why writes fail, and whether that lasts longer in a larger ring."""
    leader = snapshot.leader
    if snapshot.hold == Obstacle.LEADER_UNREACHABLE.explanation:
        return "the controller gave the former leader the time to notice that it is alone, and to step down", True
    if snapshot.hold:
        return f"the election was held open, because {snapshot.hold}", False
    if leader is None:
        return "no pod had the leader label, so that two leaders never get writes at once", False
    if leader.cut_off:
        return f"{leader.nickname} had not noticed yet that it is alone", True
    if leader.phase in ("off", "restarting"):
        return f"the failure of {leader.nickname} was not certain yet", False
    return f"{leader.nickname} had the leader label, but did not receive or accept writes", False
