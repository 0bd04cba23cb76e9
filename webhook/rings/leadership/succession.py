"""Decide when a running leader hands over, and which member succeeds a leader.

Data comes before speed. The leader moves as seldom as possible, and to the member that is most likely to have the data.
CloudNativePG and Patroni also move the primary last, and only to a replica that has caught up.

`RULES` lists the only reasons for a handover, and `best_successor` chooses the next leader. A rollout alone is no
reason: the leader's pod has a deletion cost, so a Deployment replaces it last.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from webhook.rings.leadership import ranking, rules, timings
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.in_sync import copy_of, keeps_data
from webhook.rings.leadership.record import MAX_COPIES, Copy, Record
from webhook.rings.leadership.state import ChangeReason, GroupState
from webhook.rings.leadership.switchover import ANY, Refusal, forced
from webhook.rings.pods import RingPod
from webhook.rings.repairs import RepairKind


@dataclass(frozen=True, slots=True)
class RunningLeader:
    """A leader that answers the controller, and its group."""

    group: Group
    state: GroupState
    member: Member

    @property
    def record(self) -> Record:
        return self.state.record

    @property
    def pod(self) -> RingPod:
        return self.member.pod

    @property
    def is_stuck(self) -> bool:
        """Whether its service has the wrong role and serves no client, so that any handover is better than none."""
        return self.member.has_wrong_role and not self.pod.ready

    @property
    def can_wait(self) -> bool:
        """Whether it can keep leading until a better moment for a handover."""
        return not self.pod.terminating_or_finished and not self.is_stuck

    def waits_for_repair_of(self, successor: Member) -> bool:
        """Return whether the service of a member would miss its appointment, and there is time to repair its role."""
        return self.can_wait and successor.misses(successor)

    @property
    def followers(self) -> list[Member]:
        """The members that could replace it. In a large group, more are Ready than the record can name."""
        is_full = len(self.record.in_sync) >= MAX_COPIES
        return [
            member
            for member in self.group.candidates
            if member is not self.member and (self.is_stuck or not member.crash_looping)
            if rules.only_a_member_with_the_data_leads(self.group, self.record, member)
            or (is_full and member.pod.ready)
        ]


def pod_is_deleted(running: RunningLeader) -> bool:
    """Hand over before the leader stops, while its preStop hook still runs.

    A `suitability` hook can rank the followers only after the last write, so such a group fails over afterwards.
    """
    return running.pod.terminating_or_finished and not running.member.has_suitability_hook


def switchover_is_requested(running: RunningLeader) -> bool:
    """Hand over if the leader's pod has the annotation habitat.sh/switchover."""
    return running.pod.switchover not in (None, forced(running.pod.name)) and not running.pod.terminating_or_finished


def switchover_is_forced(running: RunningLeader) -> bool:
    """Hand over if another pod has a request to lead, whatever data it has."""
    return running.group.forced not in (None, running.member)


def service_has_wrong_role(running: RunningLeader) -> bool:
    """Hand over if the leader's service has missed its appointment. Its next change of role runs the hook again."""
    return running.member.has_wrong_role and running.member.misses(running.member)


def kubelet_is_lost(running: RunningLeader) -> bool:
    """Hand over from a pod that Kubernetes has taken out of its Service, because its node no longer reports."""
    return running.pod.node_lost


def leader_stays_unready(running: RunningLeader) -> bool:
    """Hand over if the leader has not been Ready for the time in habitat.sh/leader-unhealthy-after."""
    pod = running.pod
    if pod.ready or pod.unhealthy_after is None or pod.unready_since is None:
        return False
    return running.group.now - max(pod.unready_since, running.record.led_since) >= pod.unhealthy_after


def best_ready_member(running: RunningLeader) -> Member | None:
    """Return the best Ready follower. The others may still catch up while the leader runs."""
    return best_successor(running.group, running.state, (m for m in running.followers if m.pod.ready))


def best_follower(running: RunningLeader) -> Member | None:
    """Return the best follower of a leader that may never have served, and that no follower could then copy."""
    return (
        best_ready_member(running)
        if running.pod.ready
        else best_successor(running.group, running.state, running.followers)
    )


def best_untried_member(running: RunningLeader) -> Member | None:
    """Return the best follower that has been Ready. Followers can stop being Ready because their leader is unhealthy.

    Skip members that were unhealthy leaders. Leadership would go in circles if leading makes a service unhealthy.
    """
    untried = (m for m in running.followers if m.member_id not in running.state.replaced_at)
    return best_successor(running.group, running.state, (m for m in untried if m.pod.has_been_ready))


def requested_member(running: RunningLeader) -> Member | Refusal | None:
    """Return the target of a switchover. A named target overrides a `suitability` hook, and may be a canary."""
    pod, name = running.pod, running.pod.switchover
    if name in ("", ANY):
        return _any_member(running)
    if name == pod.name:
        return Refusal.ALREADY_LEADS
    target = next((m for m in running.group.members if (m.pod.namespace, m.pod.name) == (pod.namespace, name)), None)
    if target is None or not target.supervisor or target.pod.terminating_or_finished:
        return Refusal.NO_SUCH_MEMBER
    if target.crash_looping:
        return Refusal.TARGET_CRASHES
    if not target.pod.ready:
        return Refusal.TARGET_NOT_READY
    return target if target in running.followers and _has_caught_up(running, target) else None


def _any_member(running: RunningLeader) -> Member | Refusal | None:
    if running.member.has_suitability_hook:
        return Refusal.TARGET_REQUIRED
    others = (member for member in running.group.members if member is not running.member)
    if not any(m.pod.ready and m.pod.live and m.supervisor and not m.crash_looping for m in others):
        return Refusal.NO_READY_MEMBER
    return best_successor(running.group, running.state, (m for m in running.followers if _has_caught_up(running, m)))


def _has_caught_up(running: RunningLeader, member: Member) -> bool:
    """Return whether a member is Ready with this leader. After a change, its status may be from the time before."""
    appointed_at = running.record.led_since
    is_new_status = (member.pod.ready_since or 0.0) > appointed_at
    return member.pod.ready and (is_new_status or running.group.now - appointed_at >= timings.READINESS)


def refuse_forced_request(group: Group) -> dict[str, Refusal]:
    """Return the refusal of a forced request by pod uid, if its pod does not answer. One lost probe is no reason."""
    target = group.asks_to_lead
    if target is None or target.supervisor or group.now - (target.unreachable_since or 0.0) < timings.CONFIRMATION:
        return {}
    return {target.pod.uid: Refusal.NO_SUCH_MEMBER}


def refuse_all_requests(group: Group, leader: Member | None) -> dict[str, Refusal]:
    """Return the refusals in a group whose members elect, by pod uid."""
    pods = (member.pod for member in (leader, group.asks_to_lead) if member and member.pod.switchover is not None)
    return {
        pod.uid: Refusal.APPOINTMENT_OFF if group.has_key or not pod.controller_picks_leader else Refusal.KEY_UNKNOWN
        for pod in pods
    }


@dataclass(frozen=True, slots=True)
class HandoverRule:
    """One reason for a running leader to hand over."""

    applies: Callable[[RunningLeader], bool]
    choose_successor: Callable[[RunningLeader], Member | Refusal | None]
    reason: ChangeReason


RULES = (
    HandoverRule(switchover_is_forced, lambda running: running.group.forced, ChangeReason.FORCED),
    HandoverRule(pod_is_deleted, best_ready_member, ChangeReason.POD_DELETED),
    HandoverRule(switchover_is_requested, requested_member, ChangeReason.SWITCHOVER),
    HandoverRule(service_has_wrong_role, best_follower, ChangeReason.WRONG_ROLE),
    HandoverRule(kubelet_is_lost, best_ready_member, ChangeReason.KUBELET_LOST),
    HandoverRule(leader_stays_unready, best_untried_member, ChangeReason.NOT_READY),
)


@dataclass(frozen=True, slots=True)
class HandoverPlan:
    """A rule that applies. Its choice is None while it has no successor."""

    choice: Member | Refusal | None
    reason: ChangeReason
    requested_on: str = ""
    """The uid of the pod with the request, if the reason is one."""


def plan_handover(running: RunningLeader) -> HandoverPlan | None:
    """Return the plan of the first rule that has a choice, or else of the first one that applies."""
    group = running.group
    requests = {ChangeReason.SWITCHOVER: running.member, ChangeReason.FORCED: group.forced}
    plans = []
    for rule in RULES:
        if rule.applies(running):
            requester = requests.get(rule.reason)
            plans.append(
                HandoverPlan(rule.choose_successor(running), rule.reason, requester.pod.uid if requester else "")
            )
    return min(plans, key=lambda plan: plan.choice is None, default=None)


def can_still_succeed(running: RunningLeader, successor: Member) -> bool:
    """Return whether a handover to a member may continue. A probe that fails does not end it."""
    if not successor.may_run or successor.pod.terminating_or_finished or running.waits_for_repair_of(successor):
        return False
    return successor.report is None or successor is running.group.forced or successor in running.followers


def last_leader_is_starting(group: Group, record: Record, with_data: Iterable[Member]) -> bool:
    """Return whether all of these members have restarted, and the volume with the last writes is about to be back."""
    last = group.holder(record.leader) if record.leader and record.leader.on_volume else None
    if last is None or last.report or not last.is_starting(group.now) or not keeps_data(group, record):
        return False
    return not any(group.running(copy_of(group, record.in_sync, member)) for member in with_data)


def better_copy_is_joining(group: Group, state: GroupState, best: Member, others: Iterable[Member]) -> bool:
    """Return whether one of these others may have better data than a member, and is about to see its group again.

    The result of a `suitability` hook is unknown until the member has taken part in a comparison.
    """
    rank = _rank_of_data(group, state, best)

    def may_be_better(member: Member) -> bool:
        its_rank = _rank_of_data(group, state, member)
        return its_rank < rank or (its_rank == rank and member.has_suitability_hook)

    def is_joining(member: Member) -> bool:
        return best.sees(member) or best.is_back_from_cut(group.now) or member.is_back_from_cut(group.now)

    return keeps_data(group, state.record) and any(is_joining(member) and may_be_better(member) for member in others)


def after_failure(group: Group, state: GroupState, allowed: Sequence[Member], reason: ChangeReason) -> Member | None:
    """Return the member that leads after a failure. After a crash, that is the same one if no other is better."""
    former = group.running(state.record.leader)
    others = [member for member in allowed if member is not former]
    if reason.kind is not RepairKind.REPLACE_UNHEALTHY:
        return best_successor(group, state, others)
    if keeps_data(group, state.record):
        return best_successor(group, state, allowed)
    untried = (m for m in others if m.member_id not in state.replaced_at and not m.crash_looping)
    return best_successor(group, state, untried) or (former if former in allowed else None)


def best_successor(group: Group, state: GroupState, candidates: Iterable[Member]) -> Member | None:
    """Return the candidate that is most likely to have the data, and to keep running."""
    record = state.record
    stable_templates = _stable_templates(group, record)

    def rank(member: Member) -> tuple[float | str, ...]:
        pod, has_restarted = member.pod, _has_restarted(member, copy_of(group, record.in_sync, member))
        is_last_leader = record.leader is not None and group.holder(record.leader) is member
        is_canary = stable_templates.get(pod.workload, pod.template_hash) != pod.template_hash
        return (
            *_rank_of_data(group, state, member),
            member.adoption is not None,
            pod.node_lost,
            not (is_last_leader and has_restarted),  # Its volume has the last writes.
            not pod.ready,
            pod.ready and pod.uid in state.apart_at,  # It may be Ready with an earlier leader.
            not pod.has_been_ready,
            -sum(other.follows(member) for other in group.reporting),  # A handover to it may have begun.
            is_canary,  # A canary runs a release that is not proven yet.
            -(pod.unready_since or 0.0) if pod.has_been_ready else 0.0,  # It has copied the leader until then.
            max(pod.ready_since or 0.0, pod.running_since or 0.0),  # The member that has been Ready longest wins.
            pod.created,
            member.member_id,
        )

    return min(candidates, key=rank, default=None)


def _rank_of_data(group: Group, state: GroupState, member: Member) -> tuple[int, ...]:
    """Return a key that is lower for a better copy. A copy is only as good as the leader that it has followed."""
    copy = copy_of(group, state.record.in_sync, member)
    advancement = ranking.advancement(state, member)
    return member.crash_looping, _has_restarted(member, copy), -advancement, -copy.epoch if copy else 0


def _has_restarted(member: Member, copy: Copy | None) -> bool:
    """Return whether a service has only what it had saved."""
    return copy is not None and (not member.runs_container_of(copy) or member.has_crashed_since(copy))


def _stable_templates(group: Group, record: Record) -> dict[tuple[str, str, str], str]:
    """Return the hash of each workload's stable pod template, from its pods. The controller cannot read workloads.

    A StatefulSet updates its highest ordinals first, so its lowest has the stable template. In other workloads it is
    the template of the last leader, or else that of the oldest pod.
    """

    def precedence(pod: RingPod) -> tuple[float, float]:
        ordinal = pod.name.rpartition("-")[2]
        if pod.owner.kind == "StatefulSet" and ordinal.isascii() and ordinal.isdigit():
            return int(ordinal), pod.created
        return record.leader is None or pod.uid != record.leader.uid, pod.created

    ordered = sorted((member.pod for member in group.members), key=precedence, reverse=True)
    return {pod.workload: pod.template_hash for pod in ordered}  # The last pod of each workload wins.
