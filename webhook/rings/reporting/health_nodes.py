"""Tell a lost node from a hanging kubelet and from a NetworkPolicy. The controller has no permission to read nodes.

| the pod's probes | the other members | Kubernetes               | conclusion                 |
|------------------|-------------------|--------------------------|----------------------------|
| time out         | have lost it      | has not noticed that yet | its node is lost           |
| no response      | do not reach it   | has marked it            | its node is lost           |
| any              | reach it          | has marked it            | its kubelet hangs          |
| time out         | say nothing       | has not noticed that yet | none yet: it has *stopped* |
| time out         | any               | keeps it Ready           | the controller is blocked  |

A pod that accepts connections, and responds too late, shows that its node works and that no firewall blocks it.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.rumors import Health
from webhook.rings.observation.client import ProbeError
from webhook.rings.rounds.result import RoundResult

MARK_SECONDS = 50
"""Kubernetes marks a node and its pods as not Ready after this silence (--node-monitor-grace-period, since 1.32)."""

EVICTION_SECONDS = 300
"""It deletes the pods this long after the mark, unless they have another toleration for an unreachable node."""

_UNMARKED_SECONDS = MARK_SECONDS + 20.0
"""The node of a pod that is still Ready after this silence works."""

_END_OF_HANG_SECONDS = 60.0

_STARTUP_SECONDS = 30.0
"""A Supervisor that has never answered, although its container has just started, is on a node that works."""


@dataclass(frozen=True, slots=True)
class NodeHealth:
    """What the rounds of one ring have shown about its nodes."""

    lost: frozenset[str] = frozenset()
    hanging: frozenset[str] = frozenset()
    """The nodes whose kubelet no longer reports, while their Supervisors run."""
    stopped: frozenset[str] = frozenset()
    """The uids of the other pods whose probes have begun to time out, for a reason that is not known yet."""
    timeouts: Mapping[str, float] = field(default_factory=dict)
    """Since when the probes of each pod time out, by uid. It is -inf where the controller is known to be blocked."""
    answering: Collection[str] = ()
    """The uids of the pods whose Supervisor has identified itself."""
    slow: Mapping[str, tuple[float, float]] = field(default_factory=dict)
    """When each pod that counts as slow was first and last seen so, by uid."""

    def explains(self, pod: RingPod) -> bool:
        """Return whether the silence of a pod says nothing about its ring, or about NetworkPolicies."""
        return pod.node in self.lost or pod.uid in self.stopped


@dataclass(frozen=True, slots=True)
class _Signs:
    """What one round shows about the pods of a ring."""

    reporting: Collection[str]
    """The uids of the pods that have responded, or have at least accepted a connection."""
    timing_out: Collection[str]
    overdue: Collection[str]
    """The uids of the pods that have timed out for longer than Kubernetes needs to mark a node."""
    reached: Collection[str]
    """The addresses at which all members reach a Supervisor."""
    suspected: Collection[str]
    """The addresses at which a member has lost one."""


def assess_nodes(
    pods: Sequence[RingPod], result: RoundResult, before: NodeHealth, now: float, *, was_blocked: bool = False
) -> NodeHealth:
    """Return the state of the nodes after a round. `was_blocked` says that the previous controller was blocked."""
    answering = {supervisor.pod.uid for supervisor in result.supervisors}
    reporting = {supervisor.pod.uid for supervisor in result.supervisors if supervisor.reported}
    slow, timeouts = _slow_periods(result, before, now), {}
    for pod in pods:
        if result.unreachable.get(pod.uid) is ProbeError.UNREACHABLE and pod.uid not in reporting:
            timeouts[pod.uid] = _timing_out_since(pod, before, now, was_blocked=was_blocked)
    suspect_nodes = _suspect_nodes(pods, timeouts)
    if not suspect_nodes:
        return NodeHealth(timeouts=timeouts, answering=answering, slow=slow)

    overdue = {uid for uid, since in timeouts.items() if now - since >= _UNMARKED_SECONDS}
    signs = _Signs(reporting | slow.keys(), timeouts, overdue, *_opinions_of_members(result))
    lost, hanging = _lost_and_hanging(suspect_nodes, signs, before)
    recent = timeouts.keys() - overdue
    stopped = frozenset(pod.uid for pod in pods if pod.uid in recent and pod.node not in lost)
    return NodeHealth(lost, hanging, stopped, timeouts, answering, slow)


def _slow_periods(result: RoundResult, before: NodeHealth, now: float) -> dict[str, tuple[float, float]]:
    """Return the pods that accept connections, and do not respond in time.

    A hang ends with failing connections, when the listen queue is full or the kubelet kills the container. So a pod
    stays slow for a while, but not for longer than it has been, because a node can also die during a request.
    """
    periods = {}
    for uid, error in result.unreachable.items():
        first, last = before.slow.get(uid, (now, -math.inf))
        if error is ProbeError.SLOW:
            periods[uid] = first, now
        elif now - last <= min(last - first, _END_OF_HANG_SECONDS):
            periods[uid] = first, last
    return periods


def _timing_out_since(pod: RingPod, before: NodeHealth, now: float, *, was_blocked: bool) -> float:
    if pod.uid in before.timeouts:
        return before.timeouts[pod.uid]
    has_never_answered = pod.uid not in before.answering and now - (pod.running_since or 0.0) < _STARTUP_SECONDS
    return -math.inf if was_blocked or has_never_answered else now


def _suspect_nodes(pods: Sequence[RingPod], timing_out: Collection[str]) -> dict[str, list[RingPod]]:
    """Return the nodes with a pod that times out or that Kubernetes has marked, each with its running pods."""
    nodes: dict[str, list[RingPod]] = {p.node: [] for p in pods if p.node and (p.uid in timing_out or p.node_lost)}
    for pod in pods:
        if pod.node in nodes and pod.address and pod.running_since is not None:
            nodes[pod.node].append(pod)
    return nodes


def _lost_and_hanging(
    nodes: Mapping[str, Sequence[RingPod]], signs: _Signs, before: NodeHealth
) -> tuple[frozenset[str], frozenset[str]]:
    lost, hanging = set(), set()
    for node, running in nodes.items():
        is_marked = any(pod.node_lost for pod in running)
        if is_marked and _runs_despite_mark(running, signs, was_hanging=node in before.hanging):
            hanging.add(node)
        elif is_marked or _is_lost_before_mark(running, signs, was_lost=node in before.lost):
            lost.add(node)
    return frozenset(lost), frozenset(hanging)


def _runs_despite_mark(running: Sequence[RingPod], signs: _Signs, *, was_hanging: bool) -> bool:
    if not signs.reporting:
        return was_hanging
    return any(pod.uid in signs.reporting or pod.address in signs.reached for pod in running)


def _is_lost_before_mark(running: Sequence[RingPod], signs: _Signs, *, was_lost: bool) -> bool:
    if not running or any(pod.uid in signs.reporting for pod in running):
        return False
    if any(pod.ready and pod.uid in signs.overdue for pod in running):  # Only the controller is blocked.
        return False
    if was_lost:
        return True
    are_all_unreachable = all(p.uid in signs.timing_out or p.address in signs.suspected for p in running if p.gossips)
    return are_all_unreachable and any(pod.address in signs.suspected for pod in running)


def _opinions_of_members(result: RoundResult) -> tuple[set[str], set[str]]:
    """Return the addresses at which the members reach a Supervisor, and those at which they have lost one.

    An address can have several entries, because a container that restarts gets a new member id.
    """
    reached: set[str] = set()
    suspected: set[str] = set()
    for report in (supervisor.reported for supervisor in result.supervisors if supervisor.reported):
        alive = {entry.address for entry in report.members.values() if entry.health is Health.ALIVE}
        reached |= alive
        suspected |= {entry.address for entry in report.members.values()} - alive
    return reached - suspected, suspected
