"""Estimate for how long a leader group has no leader after the node of its leader has died."""

from __future__ import annotations

import math
from collections.abc import Iterator

from webhook.annotations.context import DOCS_URL
from webhook.diagnosis.rings.facts import RingFacts
from webhook.diagnosis.rings.report import FailoverTime, RingStatus
from webhook.rings.leadership.timings import NODE_LOST, step_down_seconds
from webhook.rings.observation.client import ProbeError

_PAIR = 2
"""The follower in a group of this size is no majority, so it waits until Kubernetes has given up the leader's node."""


def failover_times(facts: RingFacts) -> dict[str, FailoverTime]:
    """Return the time for each group that has a follower, and whose next leader the controller would appoint."""
    if facts.health is None or not facts.health.unreachable.keys().isdisjoint((ProbeError.KEY, ProbeError.TOKEN)):
        return {}
    running = [pod for pod in facts.active_pods if pod.running_since is not None]
    ring_size = max(len(running), facts.health.members if facts.partial else 0)
    times = {}
    for group in facts.records:
        members = [pod for pod in running if pod.service_group == group]
        if len(members) >= _PAIR and all(pod.controller_picks_leader for pod in members):
            size = len(members)
            seconds = NODE_LOST if size == _PAIR else step_down_seconds(size, ring_size)
            times[group] = FailoverTime(size, math.ceil(seconds), math.ceil(step_down_seconds(size, size)))
    return times


def describe_failovers(status: RingStatus) -> Iterator[tuple[str, str]]:
    """Yield each group with a text that gives its time, and says how to shorten it."""
    for group, time in sorted(status.failover.items()):
        text = f"if the leader's node dies, writes stop for about {time.seconds} s"
        if time.members == _PAIR:
            text += "; a third pod shortens that"
        elif time.seconds_in_own_ring < time.seconds:
            text += f"; {time.seconds_in_own_ring} s in a ring of its own, see {DOCS_URL}/leaders.md#failures"
        yield group, text
