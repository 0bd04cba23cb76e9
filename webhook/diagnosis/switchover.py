"""Decide whether a switchover can be requested, and how one has ended. This module does no I/O."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from webhook.common.commands import command
from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import PREFIX, SWITCHOVER
from webhook.common.text import join_names, quote_value
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.leaders.evidence.status import can_lead
from webhook.rings.leaders.record import Copy, Followers, Record
from webhook.rings.leaders.switchover import ANY, Refusal, forced


class SwitchoverError(Exception):
    """The leader cannot move, or has not moved as requested. The message says why, and what to do next."""


def in_same_group(pod: RingPod, other: RingPod) -> bool:
    """Return whether two pods take part in the same election. They may belong to different workloads."""
    return pod.has_leader_topology and (pod.ring, pod.service_group) == (other.ring, other.service_group)


def current_leader(workload: Sequence[RingPod], pods: Collection[RingPod]) -> RingPod:
    """Return the leader of the group that a workload's pods belong to, or raise SwitchoverError.

    `pods` has all injected pods of the namespace, because the leader may belong to another workload.
    """
    _check_topology(workload)
    for pod in pods:
        if pod.leader_label == LEADS and any(in_same_group(member, pod) for member in workload):
            return pod
    raise SwitchoverError(
        f"No pod of its group in this namespace has the label {PREFIX}leader. `habitat-webhook status` says why. "
        f"See {DOCS_URL}/leaders.md#when-no-pod-has-the-label"
    )


def _check_topology(workload: Sequence[RingPod]) -> None:
    if not any(pod.has_leader_topology for pod in workload):
        raise SwitchoverError(f"Its pods elect no leader, because they do not have {PREFIX}topology: leader.")


def check_request(leader: RingPod, target: str, pods: Collection[RingPod]) -> None:
    """Raise SwitchoverError if the pods already show that a request would fail. `target` is a pod name or ANY."""
    if leader.terminating_or_finished:
        raise SwitchoverError(f"The leader {leader.name} is being deleted, so the controller already replaces it.")
    if not leader.controller_picks_leader:
        raise SwitchoverError(Refusal.APPOINTMENT_OFF.explanation)
    if leader.switchover is not None:
        raise SwitchoverError(
            f"A switchover to {quote_value(leader.switchover)} is already requested. Wait for it, or withdraw it: "
            f"{withdraw_command(leader)}"
        )
    others = {
        pod.name: pod
        for pod in pods
        if in_same_group(pod, leader) and pod.uid != leader.uid and not pod.terminating_or_finished
    }
    ready = sorted(name for name, pod in others.items() if pod.ready and can_lead(pod))
    choices = f" Ready followers: {join_names(ready)}." if ready else ""
    if target == ANY:
        if not ready:
            raise SwitchoverError(Refusal.NO_READY_MEMBER.explanation)
    elif target == leader.name:
        raise SwitchoverError(f"{target} already leads.{choices}")
    elif target not in others:
        raise SwitchoverError(
            f"{quote_value(target)} is not a running member of the group {leader.service_group}.{choices}"
        )
    elif target not in ready:
        raise SwitchoverError(Refusal.TARGET_NOT_READY.explanation + choices)


def describe_unseen_lag(target: str, record: Record | None) -> str:
    """Return a warning about a named successor, or "" if the record shows that the controller compares positions."""
    if record and (record.synchronous or record.min_position or record.followers is Followers.PASSIVE):
        return ""
    return (
        f"the controller cannot see whether {target} has caught up, unless its package prints a position. The writes "
        f"that it has not received yet are lost. See {DOCS_URL}/leaders.md#switch-over"
    )


def forced_target(name: str, workload: Sequence[RingPod], pods: Collection[RingPod]) -> RingPod:
    """Return the pod that is to lead by force, or raise SwitchoverError. The group need not have a leader."""
    _check_topology(workload)
    running = {pod.name: pod for pod in pods if can_lead(pod) and any(in_same_group(pod, own) for own in workload)}
    target = running.get(name)
    if target is None or target.node_lost:
        choices = sorted(pod.name for pod in running.values() if not pod.node_lost)
        listed = f" Running members: {join_names(choices)}." if choices else ""
        raise SwitchoverError(f"{quote_value(name)} is not a running member of its group.{listed}")
    if not target.controller_picks_leader:
        raise SwitchoverError(Refusal.APPOINTMENT_OFF.explanation)
    if serves_as_leader(target):
        raise SwitchoverError(f"{name} already leads.")
    return target


def describe_loss(target: RingPod, record: Record | None) -> str:
    """Return what is lost if a pod leads by force. The record is None if it cannot be read, or cannot be trusted."""
    if record is None or record.awaits_backup:
        return f"All data that {target.name} does not have is lost, because the other members copy their leader."
    claim = target.data_volume.claim if target.data_volume else ""

    def is_own(copy: Copy) -> bool:
        is_same_pod = copy.uid == target.uid and (copy.on_volume or copy.started_at == target.running_since)
        return is_same_pod or bool(claim and copy.claim == claim)

    if not record.in_sync or any(map(is_own, record.in_sync)):
        return f"{target.name} was in sync. Writes that unreachable members have accepted since then are lost."
    places = join_names([copy.describe() for copy in record.in_sync])
    fell_behind = next((copy.since for copy in record.behind if is_own(copy)), 0)
    if not fell_behind:
        return f"{target.name} has never been in sync. It may be empty, and its data replaces that of {places}."
    time = datetime.fromtimestamp(fell_behind, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
    return f"{target.name} fell behind at about {time}. The later writes are lost, which are in {places}."


def withdraw_command(leader: RingPod) -> str:
    """Return the command that removes a request."""
    return command("kubectl -n {} annotate pod {} {}-", leader.namespace, leader.name, SWITCHOVER)


def serves_as_leader(pod: RingPod) -> bool:
    """Return whether a Service that selects the leader label routes to this pod."""
    return pod.leader_label == LEADS and pod.ready and not pod.terminating_or_finished


def successor(requested: RingPod, pods: Collection[RingPod]) -> RingPod | None:
    """Return the new leader once the switchover is complete. Raise SwitchoverError if the controller has refused it.

    `requested` is the pod with the request, as the API server returned it when the request was written.
    """
    former = next((pod for pod in pods if pod.uid == requested.uid and not pod.terminating_or_finished), None)
    if former and (former.resource_version < requested.resource_version or former.switchover is not None):
        return None  # the watch has not delivered the request yet, or the controller has not handled it
    if former and (code := former.switchover_refused):
        refusal = Refusal.of(code)
        explanation = refusal.explanation if refusal else f"See {DOCS_URL}/leaders.md#switch-over"
        raise SwitchoverError(f"The controller refused the request ({code}). {explanation}")
    is_forced = requested.switchover == forced(requested.name)
    members = (pod for pod in pods if in_same_group(pod, requested) and (pod.uid == requested.uid) == is_forced)
    return next(filter(serves_as_leader, members), None)


@dataclass(slots=True)
class GapTimer:
    """Measures how long a leader's group has no Ready pod with the leader label."""

    leader: RingPod
    seconds: float = 0.0
    _serving: set[str] = field(default_factory=set)
    _last_change: float | None = None

    def observe(self, pods: Collection[RingPod], now: float) -> None:
        """Record the state of the pods. Call this at the start, and after each change."""
        if not self._serving and self._last_change is not None:
            self.seconds += now - self._last_change
        self._serving = {pod.uid for pod in pods if in_same_group(pod, self.leader) and serves_as_leader(pod)}
        self._last_change = now
