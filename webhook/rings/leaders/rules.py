"""State the six rules that protect the data of a group whose leader the controller appoints.

Many services copy everything from their leader, so one wrong leader erases the data everywhere. The state machine asks
these functions before it acts. The fault checker (testbed/rings/faults) judges it by the same rules.
"""

import math
from collections.abc import Sequence

from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.ring_codes import RingCode
from webhook.common.plans.self_fencing import fenced_after
from webhook.common.text import join_names
from webhook.rings.leaders import timings
from webhook.rings.leaders.data import replication
from webhook.rings.leaders.data.in_sync import copy_of, keeps_data
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Phase, Record
from webhook.rings.leaders.state import GroupState, Handover, Notice
from webhook.rings.observation.census import Census
from webhook.rings.observation.container_state import Stall

FAILURES_URL = f"{DOCS_URL}/leaders.md#failures"


def has_the_data(group: Group, record: Record, member: Member) -> bool:
    """Rule 1. Return whether a member may lead, as far as data is concerned. If none may, the group waits."""
    return not keeps_data(group, record) or copy_of(group, record.in_sync, member) is not None


def has_every_acknowledged_write(group: Group, record: Record, member: Member) -> bool:
    """Rule 1, for the last writes. Return whether a member has all that its kind of replication promises to keep."""
    return replication.of(record).has_every_write(group, record, member)


def needs_hold(member: Member, leader: Member | None) -> bool:
    """Rule 2. Return whether the election of a member must be held open, because it cannot follow this leader.

    Members elect at random. A member starts an election 9 s after it first suspects its leader, so the hold is sent
    when the suspicion begins.

    After a leader has stopped, the members need only a second. Without a standby, the hold can be too late if the
    controller is waiting for the API server or for a pod. If a node fails just as a container starts, both controllers
    wait. A member that is reached again, or whose Supervisor has restarted, is unprotected for up to 5 s.
    """
    return leader is None or not member.sees(leader)


def rules_out_another_majority(group: Group, record: Record, successor: Member) -> bool:
    """Rule 3, for the group. Return whether a member may be appointed, because no majority can run without it.

    One of two members is no majority, but neither is the other. That one leads once the first has been given up.
    Pods that were deleted on a lost node no longer count, although they may still run behind a cut. Until the
    node counts as lost, its terminating pods do, and so do starting ones of which the leader may never have heard.
    """
    running = [
        m for m in group.members if (m.may_run or _may_have_restarted(group, m)) and not m.is_abandoned(group.now)
    ]
    together = {m for m in running if m.supervisor and successor.sees(m)}
    apart = [m for m in running if m not in together and not _is_joining(group, record, m)]
    leader = group.running(record.leader)
    if leader and (since := leader.unreachable_since) is not None and _may_keep_its_quorum(group, record, since, apart):
        return False
    wins_tie = len(together) == len(apart) and all(m.is_lost(group.now) for m in apart if m.may_run)
    return len(together) > len(apart) or wins_tie


def has_majority(group: Group, record: Record, member: Member) -> bool:
    """Return whether rule 3 lets a member lead, or a person has overruled it."""
    return member is group.forced or rules_out_another_majority(group, record, member)


def _may_have_restarted(group: Group, member: Member) -> bool:
    """Return whether a container that had ended is on an unreachable node, whose kubelet cannot report a restart."""
    return not member.pod.terminating_or_finished and member.pod.node in group.unreachable_nodes


def _is_joining(group: Group, record: Record, member: Member) -> bool:
    """Return whether a member is new and has not joined, so that it cannot be part of a majority elsewhere."""
    is_new = member.is_starting(group.now) and not member.has_been_ready
    is_cut_off = member.supervisor is None and bool(member.member_id)
    return is_new and not is_cut_off and member is not group.running(record.leader)


def _may_keep_its_quorum(group: Group, record: Record, silent_since: float, apart: Sequence[Member]) -> bool:
    """Return whether an unreachable leader may never step down, because it misses less than half of its voters.

    For example, A leads B and C, and then the controller cannot reach A:

    | case | A's side | A's voters | A keeps its quorum |
    |---|---|---|---|
    | A is cut off alone. | A | 3 | no, so B or C may be appointed |
    | A and B are cut off on one node, and D replaces B. | A, B | 3 | yes, although C and D seem a majority |
    | The pods of B and C are gone, and D and E have replaced them. | A | 1 | yes, if it has heard of both departures |
    """
    leader = group.running_leader(record)
    is_notified = record.phase is Phase.HANDING_OVER

    def is_on_its_side(member: Member) -> bool:
        # The leader does not know that a pod on its own node was deleted.
        is_deleted_beside_it = member.is_abandoned(group.now) and member.pod.node == leader.pod.node
        # A member that is back from the same cut has kept up its quorum, unless the leader was told to hand over.
        still_supports_it = member.reaches(leader) and not is_notified
        return member in apart or is_deleted_beside_it or still_supports_it

    # The leader has never heard of later pods, and a voter whose pod is gone may have announced its departure.
    remaining = sum(member.pod.created <= silent_since for member in group.members)
    voters = min(record.voters or len(record.in_sync), remaining)
    may_serve = leader in apart and not is_fenced(group, record, leader)
    return may_serve and 2 * sum(map(is_on_its_side, group.members)) > voters


def dead_members_may_depart(group: Group, record: Record) -> bool:
    """Rule 3, for the next controller. Return whether it would know that the leader needs fewer members for a quorum.

    Each departure lowers that quorum. A controller that is cut off with the leader can send one, but not store it.
    A leader that is cut off in the second in which its last follower departs keeps its quorum, and is still replaced.
    """
    return record.voters >= group.stored_voters or group.record_stored


def is_fenced(group: Group, record: Record, leader: Member) -> bool:
    """Rule 3, for fencing by followers. Return whether an unreachable leader need not step down."""
    return replication.of(record).is_fenced(group, leader)


def time_to_step_down(group: Group, state: GroupState, leader: Member) -> float:
    """Rule 3, for an unreachable leader. Return the seconds until it has stepped down, or has fenced itself.

    The wait begins when the leader loses its members. The controller cannot see that moment, so it estimates it:

    - Usually, it takes the leader's last response to the controller.
    - If the members still reached the leader after that, it takes their first suspicion, minus the time that a
      suspicion needs.

    The estimate can be 3 s too early if the controller loses the leader shortly before the members do. Each pod of
    another group that is cut off with the leader adds 3 s to that error. After the Supervisor has stepped down, its
    service keeps its role for up to 1.5 s, or until a running hook has ended.

    The wait protects a service that refuses writes during an election. The controller cannot know whether one does.
    It ends sooner for a service that is declared to refuse writes without its followers.

    A leader that `must_end` has to end with its container instead, unless a person forces another one.
    """
    since = leader.unreachable_since
    if since is None or is_fenced(group, state.record, leader):
        return 0.0
    lost_at, stalled_at = (_lost_members_at(state, time) for time in (since, leader.stalled_since or since))
    if must_end(group, state.record, leader) and group.forced is None:
        stops_at = _container_ends_at(group, leader, stalled_at, lost_at)
    else:
        stops_at = stalled_at + group.step_down_seconds
    return max(0.0, min(stops_at, _fences_itself_at(group, state.record, lost_at)) - group.now)


def _lost_members_at(state: GroupState, silent_since: float) -> float:
    """Return when the members have lost a leader that has not answered the controller since some time."""
    if state.reached_at <= silent_since:
        return silent_since
    suspected_since = state.suspected_since or state.reached_at
    # No suspicion takes that long, so the members have lost it later, and may have noticed that at once.
    is_separate_failure = suspected_since - silent_since > timings.ISOLATION
    return max(silent_since, suspected_since - (timings.FIRST_SUSPICION if is_separate_failure else timings.SUSPICION))


def cannot_step_down(record: Record, leader: Member) -> bool:
    """Rule 3, for a leader whose Supervisor hangs or is down. Return whether its service would write beside another.

    Followers that fence their leader prevent that.
    """
    return leader.is_unsupervised and not replication.of(record).fences_former_leader


def must_end(group: Group, record: Record, leader: Member) -> bool:
    """Rule 3, for a leader that cannot step down. Return whether its successor waits for the end of its container.

    Redis and PostgreSQL keep their role when their Supervisor steps down. So if their whole node has stalled, a
    successor risks no more than after a partition of that node.
    """
    is_redis = any(0 < member.min_fenced_after < math.inf for member in group.members)
    ignores_elections = leader.pod.ignores_elections or is_redis
    return cannot_step_down(record, leader) and not (ignores_elections and _has_node_stalled(group, leader))


def _has_node_stalled(group: Group, leader: Member) -> bool:
    """Return whether more than a leader's Supervisor is silent: its kubelet, or its service.

    Another silent Supervisor on that node is no evidence, because both services may still replicate and serve.
    """
    detached = [bool(member.position and member.position.detached) for member in group.reporting]
    return leader.is_node_lost or leader.is_service_silent or (any(detached) and all(detached))


def _container_ends_at(group: Group, member: Member, stalled_at: float, lost_at: float) -> float:
    """Return when a container without a working Supervisor counts as ended, unless its end is seen before.

    The kubelet runs its probes behind a cut, too, so their time counts from the stall. The wait does not end while the
    container is still seen to run, or just after its pod was lost, which may be a single probe that has failed.

    A lost node leaves no trace on a pod that was not Ready, and a rollout deletes pods, too. So such a pod has to be
    deleted by force.
    """
    if member.stall is Stall.ACCEPTS:
        return math.inf
    if member.pod.terminating_or_finished and member.is_node_lost:
        return lost_at
    return max(stalled_at + member.pod.hang_seconds, lost_at + group.step_down_seconds)


def _fences_itself_at(group: Group, record: Record, lost_at: float) -> float:
    """Return when a leader refuses writes that has lost its members at some time, or infinity if it may never do so.

    One follower on its side is enough for it to continue. So each member that it has known must report that it has
    lost the leader, too. A member that is back from the same cut may have replicated until then.

    That time can be one probe too early. A successor that restarts in its new role needs longer than that anyway.
    """
    leader = group.running_leader(record)
    others = [m for m in group.members if m is not leader and (m.may_run or _may_have_restarted(group, m))]
    is_alone = all(member.report and not member.reaches(leader) for member in others)
    are_all_found = sum(member.pod.created <= lost_at for member in others) >= record.voters - 1
    # The followers of a leader that hangs must leave it in order, but they would elect to compare their hooks.
    hangs = cannot_step_down(record, leader)
    would_elect = hangs and any(member.has_suitability_hook for member in others)
    if not is_alone or not are_all_found or would_elect:
        return math.inf
    # Without a declaration, the settings count only in place of the much longer wait for a container's end.
    declared = leader.pod.fenced_after or (leader.min_fenced_after if hangs else 0.0)
    seconds = fenced_after(declared or None, (member.min_fenced_after for member in group.members))
    margin = timings.EARLY_ESTIMATE if any(member.has_reconfigure_hook for member in others) else 0.0
    return max([lost_at + margin, *(member.returned_at for member in others)]) + seconds


def has_stepped_down(group: Group, former: Member, notified_at: float | None = None) -> bool:
    """Rule 3, for a leader that was notified of its successor. Return whether its service has given up its role.

    Services follow the census, which can lag. A leader that has stopped answering since it was notified gets the same
    time as one that is cut off.
    """
    if former.supervisor:
        return former.follows_another and former.census is Census.CURRENT and former.adoption is None
    has_had_time = notified_at is not None and group.now >= notified_at + group.step_down_seconds
    return has_had_time and not (former.is_down or former.stall)


def members_to_notify_first(group: Group, record: Record, successor: Member, former: Member | None) -> list[Member]:
    """Rule 3, for members that answer. Return those that must follow a successor before it hears of its appointment.

    These are the leaders. If the former one cannot step down, they are its other followers, too: it accepts writes
    until its last follower has left, so the successor has to be that one.
    """
    keeps_leading = former is not None and cannot_step_down(record, former)
    return [
        member
        for member in group.reporting
        if member is not successor
        if member.claims_to_lead
        or ((member is former or keeps_leading) and member.sees(successor) and not has_stepped_down(group, member))
    ]


def can_complete_handover(leader: Member, successor: Member) -> bool:
    """Rule 4. Return whether a handover may begin by removing the label, because it can also be completed.

    A leader whose Supervisor has restarted would skip the hook that makes its service step down.
    """
    return leader.sees(successor) and successor.sees(leader) and successor.has_quorum and not leader.misses(successor)


def is_handover_overdue(group: Group, handover: Handover, leader: Member) -> bool:
    """Rule 4, for a handover that has begun. Return whether it has failed, because it is far behind its plan.

    A leader that was notified and then stopped answering cannot be appointed again, so it gets its time.
    """
    allowed = handover.delay + timings.CONFIRMATION
    if handover.notified_at is not None and leader.supervisor is None:
        allowed += group.step_down_seconds
    return group.now - max(handover.started_at, handover.waits_until) > allowed


def data_loss_notice(group: Group, before: Record, after: Record) -> Notice | None:
    """Rule 5. Return the Warning for a group that continues without the copies that were in sync."""
    if after.data_lost_at in (0, before.data_lost_at):  # An inherited record has none.
        return _unverified_notice(group, before, after)
    places = [copy.describe() for copy in before.in_sync]
    lost = f" Its latest data was in {join_names(places)}." if places else ""
    if kept := [copy.describe() for copy in after.in_sync]:
        outcome = f"continues with the data of {join_names(kept)}, which may lack writes or be empty"
    else:
        outcome = "starts empty"
    note = f"{group.name} {outcome}.{lost} {RingCode.DATA_LOST.advice}"
    return Notice(RingCode.DATA_LOST, f"{note} See {FAILURES_URL}")


def _unverified_notice(group: Group, before: Record, after: Record) -> Notice | None:
    """Rule 5, without evidence. Return the Warning that the controller cannot tell whether data was lost."""
    if after.unverified_at <= before.unverified_at:
        return None
    kind = RingCode.DATA_NOT_VERIFIED
    return Notice(kind, f"{group.name}: {kind.meaning} {kind.advice} See {FAILURES_URL}")


def has_data_in_old_pods(group: Group) -> bool:
    """Rule 6. Return whether a group must not start, because its workload's data is in old pods that may still run."""
    return bool(group.old_pods)
