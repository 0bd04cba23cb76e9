"""Tell a lost node from a hanging kubelet and from a NetworkPolicy. The controller has no permission to read nodes.

| the pod's probes | the other members | Kubernetes               | conclusion                 |
|------------------|-------------------|--------------------------|----------------------------|
| time out         | have lost it      | has not noticed that yet | its node is lost           |
| no response      | do not reach it   | has marked it            | its node is lost           |
| any              | reach it          | has marked it            | its kubelet hangs          |
| time out         | say nothing       | has not noticed that yet | none yet: it has *stopped* |
| time out         | any               | keeps it Ready           | the controller is blocked  |
"""

from __future__ import annotations

import math
from collections import defaultdict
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

    def explains(self, pod: RingPod) -> bool:
        """Return whether the silence of a pod says nothing about its ring, or about NetworkPolicies."""
        return pod.node in self.lost or pod.uid in self.stopped


def assess_nodes(
    pods: Sequence[RingPod], result: RoundResult, before: NodeHealth, now: float, *, was_blocked: bool = False
) -> NodeHealth:
    """Return the state of the nodes after a round. `was_blocked` says that the previous controller was blocked."""
    reporting = {supervisor.pod.uid for supervisor in result.supervisors if supervisor.reported}
    timeouts = {
        pod.uid: before.timeouts.get(pod.uid, -math.inf if was_blocked or _never_answered(pod, before, now) else now)
        for pod in pods
        if result.unreachable.get(pod.uid) is ProbeError.UNREACHABLE and pod.uid not in reporting
    }
    answering = {supervisor.pod.uid for supervisor in result.supervisors}
    suspect_nodes = {pod.node for pod in pods if pod.node and (pod.uid in timeouts or pod.node_lost)}
    if not suspect_nodes:
        return NodeHealth(timeouts=timeouts, answering=answering)
    overdue = {uid for uid, since in timeouts.items() if now - since >= _UNMARKED_SECONDS}
    reached, doubted = _opinions_of_members(result)
    by_node: dict[str, list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.node in suspect_nodes and pod.address and pod.running_since is not None:
            by_node[pod.node].append(pod)
    lost, hanging = set[str](), set[str]()
    for node, running in by_node.items():
        responds = any(pod.uid in reporting for pod in running)
        if any(pod.node_lost for pod in running):
            is_reached = any(pod.address in reached for pod in running) if reporting else node in before.hanging
            (hanging if responds or is_reached else lost).add(node)
        elif not responds and not any(pod.ready and pod.uid in overdue for pod in running):
            all_silent = all(pod.uid in timeouts or pod.address in doubted for pod in running if pod.gossips)
            if node in before.lost or (all_silent and any(pod.address in doubted for pod in running)):
                lost.add(node)
    stopped = frozenset(p.uid for p in pods if p.uid in timeouts and p.uid not in overdue and p.node not in lost)
    return NodeHealth(frozenset(lost), frozenset(hanging), stopped, timeouts, answering)


def _never_answered(pod: RingPod, before: NodeHealth, now: float) -> bool:
    return pod.uid not in before.answering and now - (pod.running_since or 0.0) < _STARTUP_SECONDS


def _opinions_of_members(result: RoundResult) -> tuple[set[str], set[str]]:
    """Return the addresses at which the members reach a Supervisor, and those at which they have lost one.

    An address can have several entries, because a container that restarts gets a new member id.
    """
    reached: set[str] = set()
    doubted: set[str] = set()
    for report in (supervisor.reported for supervisor in result.supervisors if supervisor.reported):
        alive = {entry.address for entry in report.members.values() if entry.health is Health.ALIVE}
        reached |= alive
        doubted |= {entry.address for entry in report.members.values()} - alive
    return reached - doubted, doubted
