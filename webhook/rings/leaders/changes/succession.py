"""Decide when a running leader hands over, and which members may succeed it.

Data comes before speed. The leader moves as seldom as possible, and to the member that is most likely to have the data.
CloudNativePG and Patroni also move the primary last, and only to a replica that has caught up.

`RULES` lists the only reasons for a handover, and `data.order` chooses the next leader. A rollout alone is no
reason: the leader's pod has a deletion cost, so a Deployment replaces it last.
"""

from collections.abc import Callable
from dataclasses import dataclass

from webhook.rings.core.pods import RingPod
from webhook.rings.leaders import rules, timings
from webhook.rings.leaders.data.order import best_successor, rank_of_data
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import MAX_COPIES, Record
from webhook.rings.leaders.state import ChangeReason, GroupState
from webhook.rings.leaders.switchover import ANY, Refusal, forced

_PROBE_SKEW_SECONDS = 3.0
"""Pods that get the same fault at once stop being Ready within this time."""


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
        return self.member.has_wrong_role and not self.member.is_ready

    @property
    def can_wait(self) -> bool:
        """Whether it can keep leading until a better moment for a handover."""
        return not self.pod.terminating_or_finished and not self.is_stuck

    def waits_for_repair_of(self, successor: Member) -> bool:
        """Return whether the service of a member would miss its appointment, and there is time to repair its role."""
        return self.can_wait and successor.would_miss_promotion

    @property
    def followers(self) -> list[Member]:
        """The members that could replace it. In a large group, more are Ready than the record can name."""
        is_full = len(self.record.in_sync) >= MAX_COPIES
        return [
            member
            for member in self.group.candidates
            if member is not self.member and (self.is_stuck or not member.crash_looping)
            if rules.has_the_data(self.group, self.record, member) or (is_full and member.is_ready)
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
    return running.member.has_wrong_role and running.member.would_miss_promotion


def kubelet_is_lost(running: RunningLeader) -> bool:
    """Hand over from a pod that Kubernetes has taken out of its Service, because its node no longer reports."""
    return running.member.is_node_lost


def leader_stays_unready(running: RunningLeader) -> bool:
    """Hand over if the leader has not been Ready for the time in habitat.sh/leader-unhealthy-after.

    A service may refuse writes during an election, so a leader that regains its majority gets time to become Ready.
    """
    now = running.group.now
    has_just_resumed = now - running.state.lacked_majority_at < timings.READINESS
    return running.member.is_unhealthy(running.record.led_since, now) and not has_just_resumed


def best_ready_member(running: RunningLeader) -> Member | None:
    """Return the best Ready follower. The others may still catch up while the leader runs."""
    return best_successor(running.group, running.state, (m for m in running.followers if m.is_ready))


def best_caught_up_member(running: RunningLeader) -> Member | None:
    """Return the best follower whose Ready cannot be from the time before this leader."""
    return best_successor(running.group, running.state, (m for m in running.followers if _has_caught_up(running, m)))


def best_follower(running: RunningLeader) -> Member | None:
    """Return the best follower of a leader that may never have served, and that no follower could then copy."""
    if running.member.is_ready:
        return best_caught_up_member(running)
    return best_successor(running.group, running.state, running.followers)


def best_untried_member(running: RunningLeader) -> Member | None:
    """Return the best follower that has been Ready. Followers can stop being Ready because their leader is unhealthy.

    Skip members that were unhealthy leaders. Leadership would go in circles if leading makes a service unhealthy.
    """
    untried = (m for m in running.followers if m.member_id not in running.state.replaced_at)
    return best_successor(running.group, running.state, (m for m in untried if _may_be_healthy(running, m)))


def _may_be_healthy(running: RunningLeader, follower: Member) -> bool:
    """Return whether a follower has been Ready. One of Redis must have stayed so beside the leader's present process.

    Otherwise, it has the same fault, or the leader only restarts. A successor would save and load for just as long.
    """
    leader = running.member
    process = leader.supervisor.process if leader.supervisor else None
    if process is None or not leader.pod.reads_replication_field or _has_restarted_alone(running, follower):
        return follower.has_been_ready
    # When the leader has loaded its data, a follower can become Ready a moment before it.
    since = max(leader.ready_until, process.since, follower.ready_since)
    until = running.group.now if follower.is_ready else follower.ready_until
    may_restart = process.since > leader.ready_until - timings.READINESS
    return process.pid is not None and until > since + (timings.READINESS if may_restart else _PROBE_SKEW_SECONDS)


def _has_restarted_alone(running: RunningLeader, follower: Member) -> bool:
    """Return whether a follower has restarted with its group, while the leader still has its earlier process.

    Both save the same data when they stop. A leader that needs more than twice as long may be unable to save it.
    """
    leader_started_at, started_at = running.member.service_started_at, follower.service_started_at
    if leader_started_at is None or started_at is None:
        return False
    if rank_of_data(running.group, running.state, follower).has_restarted:
        return False  # It has crashed, so it has saved nothing, and lacks what the others are still saving.
    # A group restarts for a new leader, or for a new setting. Each member gets a setting at another time, and only its
    # probe shows when. Only the follower that has stopped last has the last writes.
    restarts = [running.record.led_since]
    in_sync = (m for m in running.group.staying if rules.has_the_data(running.group, running.record, m))
    if all(m is running.member or (not m.is_ready and m.ready_until <= follower.ready_until) for m in in_sync):
        restarts.append(min(running.member.ready_until, follower.ready_until) - timings.READINESS)
    return any(
        leader_started_at < began - timings.READINESS and 0 < 2 * (started_at - began) < running.group.now - began
        for began in restarts
    )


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
    if not target.is_ready:
        return Refusal.TARGET_NOT_READY
    return target if target in running.followers and _has_caught_up(running, target) else None


def _any_member(running: RunningLeader) -> Member | Refusal | None:
    if running.member.has_suitability_hook:
        return Refusal.TARGET_REQUIRED
    if all(member is running.member or member.crash_looping for member in running.group.ready):
        return Refusal.NO_READY_MEMBER
    return best_caught_up_member(running)


def _has_caught_up(running: RunningLeader, member: Member) -> bool:
    return running.state.readiness.has_caught_up(running.group, running.record, member)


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
    catch_up_seconds: float = 0.0
    """How long the leader can wait for a successor that is behind. In the other cases, it stops or has failed."""


RULES = (
    HandoverRule(switchover_is_forced, lambda running: running.group.forced, ChangeReason.FORCED),
    HandoverRule(pod_is_deleted, best_ready_member, ChangeReason.POD_DELETED),
    HandoverRule(switchover_is_requested, requested_member, ChangeReason.SWITCHOVER, timings.LAG),
    HandoverRule(service_has_wrong_role, best_follower, ChangeReason.WRONG_ROLE),
    HandoverRule(kubelet_is_lost, best_ready_member, ChangeReason.KUBELET_LOST),
    HandoverRule(leader_stays_unready, best_untried_member, ChangeReason.NOT_READY),
)


@dataclass(frozen=True, slots=True)
class HandoverPlan:
    """A rule that applies. Its choice is None while it has no successor."""

    choice: Member | Refusal | None
    rule: HandoverRule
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
            plans.append(HandoverPlan(rule.choose_successor(running), rule, requester.pod.uid if requester else ""))
    return min(plans, key=lambda plan: plan.choice is None, default=None)


def can_still_succeed(running: RunningLeader, successor: Member) -> bool:
    """Return whether a handover to a member may continue. A probe that fails does not end it."""
    if not successor.may_run or successor.pod.terminating_or_finished or running.waits_for_repair_of(successor):
        return False
    return successor.report is None or successor is running.group.forced or successor in running.followers
