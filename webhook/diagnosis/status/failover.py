"""Estimate for how long a leader group accepts no writes after the node of its leader has died."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from webhook.common.findings.links import DOCS_URL
from webhook.common.plans.self_fencing import fenced_after
from webhook.common.text import join_names
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.report import FailoverTime, RingStatus
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.timings import PROBE_SECONDS
from webhook.rings.leaders.record import Record
from webhook.rings.leaders.timings import MAX_STEP_DOWN, NODE_LOST, POSITION, step_down_seconds
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.service_state import GroupSummary

_PAIR = 2

_TAKEOVER_SECONDS = 3
"""The Supervisor applies the result, the pod gets the label and becomes Ready, and kube-proxy routes to it."""

_DETACH_SECONDS = 5.5
"""With our hooks, a follower of PostgreSQL reports a lost stream in its first check after `wal_receiver_timeout`."""


def failover_times(facts: RingFacts, health: RingHealth | None) -> dict[str, FailoverTime]:
    """Return the time for each group that has a follower, and whose next leader the controller would appoint."""
    if health is None or not health.unreachable.keys().isdisjoint((ProbeError.KEY, ProbeError.TOKEN)):
        return {}
    running = [pod for pod in facts.active_pods if pod.gossips and pod.running_since is not None]
    ring_size = max(len(running), health.members if facts.partial else 0)
    times = {}
    for group, record in facts.records.items():
        members = [pod for pod in running if pod.service_group == group]
        if len(members) >= _PAIR and all(pod.controller_picks_leader for pod in members):
            configured = facts.service_state.get(group, GroupSummary()).min_fenced_after
            times[group] = _estimate(_Loss.of(members, record, configured, facts.lost_nodes), ring_size)
    return times


@dataclass(frozen=True, slots=True)
class _Loss:
    """A group after the death of its leader's node."""

    record: Record
    size: int
    lost_followers: Sequence[RingPod]
    """The followers on that node, and on nodes that are lost already."""
    fence_seconds: float
    needs_follower: bool
    """Whether a leader accepts writes only with a follower."""

    @classmethod
    def of(cls, members: Sequence[RingPod], record: Record, configured: float, lost_nodes: Iterable[str]) -> _Loss:
        leader = next((pod for pod in members if record.leader and pod.uid == record.leader.uid), None)
        nodes = {leader.node, *lost_nodes} if leader else set()
        lost = [pod for pod in members if pod is not leader and pod.node in nodes]
        fence = max(fenced_after(pod.fenced_after, [configured]) for pod in members)
        needs_follower = record.synchronous or 0 < configured < math.inf or fence < math.inf
        return cls(record, len(members), lost, fence, needs_follower)

    @property
    def survivors(self) -> int:
        return self.size - 1 - len(self.lost_followers)


def _estimate(loss: _Loss, ring_size: int) -> FailoverTime:
    if obstacle := _obstacle(loss):
        return FailoverTime(None, None, obstacle)
    if 2 * loss.survivors == loss.size:  # `rules.rules_out_another_majority` decides a tie only for a lost node.
        cure = "a third pod" if loss.size == _PAIR else "a majority on other nodes"
        return FailoverTime(round(NODE_LOST), round(NODE_LOST), f"{cure} shortens that")
    return FailoverTime(_pause(loss, ring_size), _pause(loss, loss.size))


def _obstacle(loss: _Loss) -> str:
    """Return why writes would not resume by themselves, or "" if they would."""
    if 2 * loss.survivors < loss.size:
        return f"only {loss.survivors} of {loss.size} members would remain"
    in_sync = {copy.uid for copy in loss.record.in_sync} if loss.record.synchronous else set()
    if witnesses := [pod.name for pod in loss.lost_followers if pod.uid in in_sync]:
        return f"only the leader and {join_names(witnesses)} may have the last write"
    return "the next leader would need a follower" if loss.needs_follower and loss.survivors == 1 else ""


def _pause(loss: _Loss, ring_size: int) -> int:
    """Return the typical time to notice the failure, to wait for the former leader, and to reach the next one."""
    beside = len(loss.lost_followers)
    if loss.record.fencing and not beside:
        return round(_DETACH_SECONDS + POSITION + _TAKEOVER_SECONDS)
    # The suspicion of any member of the ring must spread to the followers, which takes logarithmic time. They also
    # spend a probe on each other member that is lost.
    suspicion = PROBE_SECONDS * (math.log2(ring_size / loss.size) + beside)
    # A follower that is cut off with the leader may keep it from fencing itself (`rules._fences_itself_at`).
    fence_seconds = math.inf if beside else loss.fence_seconds
    wait = min(suspicion + step_down_seconds(loss.size, ring_size, beside), MAX_STEP_DOWN, fence_seconds)
    return round(wait + _TAKEOVER_SECONDS)


def describe_failovers(status: RingStatus) -> Iterator[tuple[str, str]]:
    """Yield each group with a text that gives its time and how to shorten it, or says why there is none."""
    for group, time in sorted(status.failover.items()):
        if time.seconds is None:
            yield group, f"if the leader's node dies, writes stop until it or its pods are back, because {time.remark}"
            continue
        text = f"if the leader's node dies, writes stop for about {time.seconds} s"
        if time.remark:
            text += f"; {time.remark}"
        elif time.seconds_in_own_ring != time.seconds:
            link = f"{DOCS_URL}/leaders.md#how-long-a-failover-waits"
            text += f"; {time.seconds_in_own_ring} s in a ring of its own, see {link}"
        yield group, text
