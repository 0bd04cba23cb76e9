"""Attribute each lost write, second writer, and election to a cause that docs/leaders.md names.

A fault explains something only if it is of the right kind, has hit the member in question, and was in effect at the
right time. This module knows nothing of the controller, and its times are those of the manual.
"""

from itertools import pairwise

from testbed.rings.faults.facts import Copy, Facts, Fault, Loss, Member, Overlap
from testbed.rings.faults.verdict import FalseAlarm, LostWrite, OwnElection, Rule, SecondWriter, Verdict

REPLICATION_SECONDS = 1.0
"""A healthy follower has a write after this time."""
NOTICE_SECONDS = 18.0
"""The controller notices that a follower has fallen behind within 13 s, after Kubernetes has reported it."""
HOLD_SECONDS = 5.0
"""The controller protects a member that it has reached for this long."""
LOOP_SECONDS = 1.5
"""A service may keep a role for this long after its Supervisor has lost it."""
PROBE_SECONDS = RESTART_SECONDS = 3.0
TERMINATION_SECONDS = 30.0
REPAIR_SECONDS = 15.0
"""A controller that nothing hinders has made a second leader step down after this time."""

NODE_FAILURES = frozenset({"power_off", "reboot", "lose_node", "shut_down", "cut_off"})
BLOCKED = frozenset({"block_node", "reject_node", "reset_node"})
UNREACHABLE = NODE_FAILURES | BLOCKED
CRASHES = frozenset({"kill_process", "crash_loop"})
RESTARTS = frozenset({"panic", "kill_supervisor"})
HANGS = frozenset({"hang", "hang_for_good"})
SLOW = frozenset({"slow_down"})
NO_SUPERVISOR = RESTARTS | HANGS | SLOW
"""The service runs, and its Supervisor does not answer the controllers."""
MEMBER_FAILURES = NODE_FAILURES | CRASHES | RESTARTS | HANGS | {"kill_container"}
PACKET_LOSS = frozenset({"lose_packets", "block_messages"})
UNMANAGED = PACKET_LOSS | {"no_active_controller"}
_AFTER_ELECTION = (LostWrite.ELECTED, LostWrite.TWO_AWAY, LostWrite.MOVED, LostWrite.CLAIM_DELETED)


def judge(facts: Facts, verdict: Verdict) -> None:
    for loss in facts.losses:
        write, cause = loss.write, cause_of_loss(facts, loss)
        text = f"{loss.leader.pod} lacks the write that {write.member.pod} acknowledged at {write.time:.2f} s."
        verdict.attribute(cause, Rule.DATA, loss.time, text)
        if _needs_warning(facts, loss, cause) and not any(_reports(facts, time, loss) for time in facts.warnings):
            verdict.fail(Rule.WARNING, loss.time, f"{text} There is no Warning DataLost.")
    for overlap in facts.overlaps:
        text = f"{overlap.former.pod} and {overlap.latter.pod} both acknowledge writes."
        verdict.attribute(cause_of_overlap(facts, overlap), Rule.ONE_LEADER, overlap.time, text)
    for time, winner in facts.elections:
        cause = cause_of_election(facts, time, winner)
        has_data = any(copy.ready_at < time <= copy.existed_at for copy in facts.copies)
        if has_data and (cause or "suitability" not in facts.package.hooks):  # Such hooks are compared in an election.
            verdict.attribute(cause, Rule.ELECTION, time, f"The members have elected {winner.pod} by themselves.")
    for time in facts.warnings:
        if not any(_reports(facts, time, loss) for loss in facts.losses):
            cause = _cause_of_false_alarm(facts, time)
            verdict.attribute(cause, Rule.EVENT, time, "There is a Warning DataLost, although every copy is intact.")


# -- lost writes ------------------------------------------------------------------------------------------------------
def cause_of_loss(facts: Facts, loss: Loss) -> LostWrite | None:
    write, last = loss.write, loss.last
    remaining = [copy for copy in facts.copies if write.entry in copy.entries and copy.existed_at >= loss.time]
    is_reported = any(_reports(facts, time, loss) for time in facts.warnings)
    if _forced_at(facts, last.time, loss.time, write.member, loss.leader):
        return LostWrite.FORCED
    if is_reported and not remaining:
        return LostWrite.NO_COPY
    if not facts.package.synchronous and (cause := _cause_in_replication(facts, loss, remaining)):
        return cause
    if facts.during(write.time, loss.time, {"resumed_role"}) and not facts.package.synchronous:
        return LostWrite.RESUMED
    if cause := _cause_in_election(facts, loss):
        return cause
    if not facts.package.persists and _is_crash_hidden(facts, loss, remaining):
        return LostWrite.HIDDEN_CRASH
    if all(copy.ready_at > loss.time for copy in remaining):
        return LostWrite.NEVER_READY if remaining else LostWrite.NO_COPY
    if is_reported and not any(last.entry in copy.entries for copy in remaining) and _is_tie(facts, loss, remaining):
        return LostWrite.OLDER_COPY
    return LostWrite.NAMED_LAGGING if _was_named_while_lagging(facts, loss) else None


def _cause_in_election(facts: Facts, loss: Loss) -> LostWrite | None:
    """Return how an election explains a loss. A winner that fences needs a second cause, because it fetches writes."""
    write, last = loss.write, loss.last
    if not facts.package.fenced_by_followers:
        return LostWrite.ELECTED if _have_members_elected(facts, last.time, loss.time) else None
    elections = _own_elections(facts, min(write.time, last.time), loss.time)
    if any(_were_two_away(facts, time) for time, _ in elections):
        return LostWrite.TWO_AWAY
    if any(winner.group != last.member.group for _, winner in elections):
        return LostWrite.MOVED
    has_returned = loss.leader == last.member != write.member
    was_deleted = facts.during(write.time - TERMINATION_SECONDS, loss.time, {"delete_claim"})
    return LostWrite.CLAIM_DELETED if elections and has_returned and was_deleted else None


def _were_two_away(facts: Facts, time: float) -> bool:
    """Return whether a majority has lacked two members, which may have been the only ones with a write."""
    members = {copy.member for copy in facts.copies if copy.existed_at >= time}
    away = {member.pod for member in members if facts.during(time - HOLD_SECONDS, time, MEMBER_FAILURES, member)}
    return len(away) >= 2 and len({member.pod for member in members}) > 3


def _was_named_while_lagging(facts: Facts, loss: Loss) -> bool:
    """Return whether a switchover to the new leader was requested, and nothing could show that it lacked a write."""
    if facts.package.synchronous or facts.package.prints_position:
        return False
    was_named = facts.during(loss.last.time - HOLD_SECONDS, loss.time, {"switch_over"}, loss.leader)
    was_lagging = facts.during(loss.write.time, loss.write.time + REPLICATION_SECONDS, {"lag"}, loss.leader)
    return bool(was_named and was_lagging)


def _cause_in_replication(facts: Facts, loss: Loss, remaining: list[Copy]) -> LostWrite | None:
    """Return why a write had not reached the successor when its leader failed."""
    write, last = loss.write, loss.last
    has_failed = facts.during(write.time, loss.time, MEMBER_FAILURES, write.member, last.member)
    if has_failed and last.time - write.time <= REPLICATION_SECONDS:
        return LostWrite.LAST_WRITES
    for fault in facts.during(0, write.time, CRASHES | {"cut_off"}, write.member):
        if last.time <= _repaired_at(facts, fault.end, RESTART_SECONDS + HOLD_SECONDS):
            return LostWrite.RETURNED
    copies = (copy for copy in facts.copies if copy.member.pod == loss.leader.pod and write.entry not in copy.entries)
    has_older_writes = any(min(copy.entries, default=write.entry) < write.entry for copy in copies)
    if not has_older_writes or last.time > _lag_noticed_at(facts, loss):
        return None
    if facts.during(write.time, loss.time, {"deletion_without_follower"}, write.member, last.member):
        return LostWrite.DELETED_ALONE
    was_hit = facts.during(write.time - NOTICE_SECONDS, loss.time, MEMBER_FAILURES, loss.leader)
    has_better = any(_is_known_to_be_better(facts, copy, loss) for copy in remaining)
    return LostWrite.UNNOTICED_LAG if (has_failed or was_hit) and not has_better else None


def _lag_noticed_at(facts: Facts, loss: Loss) -> float:
    """Return when the controller knows that a follower lacks a write. Only the time in which the leader serves counts.

    It learns that from the leader's Supervisor, and from the follower's kubelet.
    """
    start, end = loss.write.time, loss.last.time
    times = [write.time for write in facts.writes if start <= write.time <= end]
    paused = sum(later - time for time, later in pairwise(times) if later - time > REPLICATION_SECONDS)
    noticed_at = start + paused + NOTICE_SECONDS
    blind = facts.during(start, end, UNMANAGED)
    blind += facts.during(start, end, NO_SUPERVISOR | BLOCKED | {"hang_kubelet"}, loss.last.member, loss.leader)
    for fault in sorted(blind, key=lambda fault: fault.start):
        if fault.start <= noticed_at:
            noticed_at = max(noticed_at, fault.end + NOTICE_SECONDS)
    return noticed_at


def _is_known_to_be_better(facts: Facts, copy: Copy, loss: Loss) -> bool:
    """Return whether a healthy member was ahead, according to its package or because the successor missed a leader."""
    was_hit = facts.during(0, loss.time, MEMBER_FAILURES | UNREACHABLE | {"deletion"}, copy.member)
    led_since = next((write.time for write in facts.writes if write.member == loss.last.member), 0.0)
    was_away = facts.during(loss.last.time, led_since - LOOP_SECONDS, NODE_FAILURES, loss.leader)  # It covers both.
    return (facts.package.is_ranked or bool(was_away)) and copy.ready_at < loss.last.time and not was_hit


def _is_crash_hidden(facts: Facts, loss: Loss, remaining: list[Copy]) -> bool:
    period = loss.last.time - NOTICE_SECONDS, loss.time
    if not facts.during(*period, CRASHES, loss.last.member, loss.leader):
        return False
    hiding = (MEMBER_FAILURES - CRASHES) | BLOCKED | {"deletion"}
    return bool(facts.during(*period, UNMANAGED) or facts.during(*period, hiding, loss.last.member, loss.leader))


def _is_tie(facts: Facts, loss: Loss, remaining: list[Copy]) -> bool:
    """Return whether the copies with a write fell behind just after it, or while no controller could see that."""
    later = {other.write.entry for other in facts.losses if other.write.time > loss.write.time + HOLD_SECONDS}
    is_close = all(later.isdisjoint(copy.entries) for copy in remaining)
    return is_close or bool(facts.during(loss.write.time, loss.last.time, UNMANAGED | BLOCKED))


def _needs_warning(facts: Facts, loss: Loss, cause: LostWrite | None) -> bool:
    if cause is LostWrite.FORCED:
        return loss.last.time - loss.write.time > NOTICE_SECONDS
    if cause in _AFTER_ELECTION:  # A winner that has kept running may lag unnoticed.
        return bool(facts.during(loss.write.time, loss.time, {"container_start"}, loss.leader))
    return cause in (LostWrite.NO_COPY, LostWrite.NEVER_READY, LostWrite.RESUMED)


def _cause_of_false_alarm(facts: Facts, time: float) -> FalseAlarm | None:
    if facts.during(0, time, MEMBER_FAILURES | {"deletion_without_follower", "delete_claim", "force"}):
        return FalseAlarm.COPY_GIVEN_UP
    return FalseAlarm.ELECTED if _have_members_elected(facts, time, time) else None


def _reports(facts: Facts, warned_at: float, loss: Loss) -> bool:
    """Return whether a Warning can be about a loss. A former leader may still serve after another one was forced."""
    forced_at = _forced_at(facts, loss.last.time, loss.time, loss.write.member, loss.leader)
    return min([loss.last.time, *forced_at]) <= warned_at <= _repaired_at(facts, loss.time)


# -- second writers ---------------------------------------------------------------------------------------------------
def cause_of_overlap(facts: Facts, overlap: Overlap) -> SecondWriter | None:
    former, latter, since, time = overlap
    if _forced_at(facts, time, time, former, latter):
        return SecondWriter.FORCED
    if _have_members_elected(facts, time, time):
        return SecondWriter.ELECTED
    if facts.package.fenced_by_followers:
        return None
    if any(time <= _repaired_at(facts, f.end) for f in facts.during(0, time, {"resumed_role"}, former, latter)):
        return SecondWriter.RESUMED
    for restart in facts.during(0, time, {"panic"}, former, latter):
        if time <= _repaired_at(facts, restart.end, 2 * REPAIR_SECONDS):
            return SecondWriter.WRONG_ROLE
    for cut in facts.during(0, time, {"cut_off"}, former, latter):
        if time > _repaired_at(facts, cut.end):
            continue
        if not (facts.package.fences or (facts.package.fenced_after and _was_cut_off_alone(facts, cut, former))):
            return SecondWriter.CUT_OFF
        has_lost_follower = facts.during(cut.start - PROBE_SECONDS, cut.start + PROBE_SECONDS, {"container_end"})
        if has_lost_follower or facts.during(cut.start, since, {"deletion"}, former):
            return SecondWriter.KEPT_QUORUM
        was_blocked = facts.during(cut.start, cut.start, BLOCKED, former)
        if time - since < LOOP_SECONDS + (PROBE_SECONDS if was_blocked else 0):
            return SecondWriter.LATE
    return None


def _was_cut_off_alone(facts: Facts, cut: Fault, leader: Member) -> bool:
    """Return whether a cut has hit a leader, and no follower with it."""
    beside = (copy for copy in facts.copies if cut.hits(copy.member) and copy.member.pod != leader.pod)
    return cut.hits(leader) and not any(copy.existed_at >= cut.start - TERMINATION_SECONDS for copy in beside)


# -- leaders that the controller has not chosen -----------------------------------------------------------------------
def cause_of_election(facts: Facts, time: float, winner: Member) -> OwnElection | None:
    period = time - HOLD_SECONDS, time
    absent = {fault.node for fault in facts.during(*period, {"controller_down", "cut_off"})} & {*facts.controller_nodes}
    if len(absent) == len(facts.controller_nodes) or facts.during(*period, UNREACHABLE | RESTARTS | SLOW, winner):
        return OwnElection.NO_CONTROLLER
    if facts.during(*period, PACKET_LOSS):
        return OwnElection.PACKET_LOSS
    if facts.during(*period, RESTARTS | BLOCKED | SLOW):
        return OwnElection.PARTLY_REACHED
    if facts.during(*period, {"unreported_container"}):
        return OwnElection.UNREPORTED
    is_slow = absent and facts.during(*period, NODE_FAILURES | {"slow_api", "lose_probe", "hang_watch"})
    has_node_failed = any(fault.start >= period[0] for fault in facts.during(*period, NODE_FAILURES))
    if (is_slow and facts.during(*period, {"container_end"})) or (
        has_node_failed and facts.during(*period, {"container_start"}, winner)
    ):
        return OwnElection.BUSY
    return None


def _have_members_elected(facts: Facts, start: float, end: float) -> bool:
    """Return whether the winner of an election that no controller could hold may have led in a period."""
    return bool(_own_elections(facts, start, end))


def _own_elections(facts: Facts, start: float, end: float) -> list[tuple[float, Member]]:
    """Return the times and the winners of those elections."""
    unheld = (election for election in facts.elections if cause_of_election(facts, *election))
    return [(time, winner) for time, winner in unheld if time <= end and start <= _repaired_at(facts, time)]


def _forced_at(facts: Facts, start: float, end: float, former: Member, latter: Member) -> list[float]:
    """Return when a person forced a leader, if that explains a change in a period.

    The groups before and after an edit never meet again, so forcing one explains their differences until the next edit.
    """
    return [
        force.start
        for force in facts.during(0, end, {"force"})
        if start <= _repaired_at(facts, force.start)
        or (former.group != latter.group and not facts.during(force.start, start, {"change_ring", "change_group"}))
    ]


def _repaired_at(facts: Facts, time: float, seconds: float = REPAIR_SECONDS) -> float:
    """Return the end of the first `seconds` after a time in which a controller has reached all members."""
    for fault in facts.faults:
        if fault.action in UNMANAGED | UNREACHABLE | NO_SUPERVISOR | {"hang_kubelet"} and fault.start <= time + seconds:
            time = max(time, fault.end)
    return time + seconds
