"""Record since when a leader group has not served. `reporting/outages.py` dates NotServing by this time.

An interruption starts when the group is known not to serve, and ends only when it is known to serve again. In doubt,
the record stays as it is. For example, a follower that is not Ready may only lag, and still let its leader write. So
that follower neither starts an interruption nor ends one.
"""

from enum import Enum, auto

from webhook.rings.core.pods import RingPod
from webhook.rings.leaders import timings
from webhook.rings.leaders.data import in_sync, replication
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Followers, Phase, Record

OUTAGE_SECONDS = 60.0
"""An interruption that lasts this long is an outage."""


class _Writes(Enum):
    """What a round shows about the writes of a group's clients."""

    SUCCEED = auto()
    FAIL = auto()
    UNKNOWN = auto()


def changing_since(group: Group, before: Record, after: Record) -> float:
    """Return since when the group has not served, or 0 if it does. A change of the leader may consist of many attempts.

    `status` cannot tell a slow change from a quick one otherwise, least of all if the controller has stopped in it.

    For example, redis-0 leads, and refuses writes without its only follower, redis-1:

    1. At 100 s, the container of redis-1 ends. Writes fail, so the result is 100.
    2. At 110 s, the new Supervisor of redis-1 answers, but its pod is not Ready. That proves nothing, so it stays 100.
    3. At 130 s, redis-1 is Ready. Writes succeed, so the result is 0.
    """
    if after.leader is None or after.moved_from:
        return 0.0  # The group has not had a leader of its own, so it has nothing to resume.
    if not group.staying:
        return _while_all_terminate(group, before.changing_since)
    match _judge_writes(group, before, after):
        case _Writes.SUCCEED:
            return 0.0
        case _Writes.FAIL:
            return before.changing_since or group.now // 1
        case _Writes.UNKNOWN:
            return before.changing_since


def _judge_writes(group: Group, before: Record, after: Record) -> _Writes:
    """Return whether clients can write. They need a leader, and some leaders need a follower."""
    leader = next((member for member in group.staying if member.serves), None)
    if leader is None or after.phase is Phase.HANDING_OVER or after.lacks_follower:
        return _Writes.FAIL
    if may_be_changing_its_role(leader.pod, before, group.now):
        return _Writes.UNKNOWN

    followers = [member for member in group.staying if not member.serves]
    if not _needs_follower(after, leader, followers) or any(_confirms_writes(group, after, m) for m in followers):
        return _Writes.SUCCEED
    if after.synchronous:
        # Wait for `lacks_follower`, which stores the start in a write of the record that is needed anyway.
        return _Writes.UNKNOWN
    has_lost_followers = after.followers is Followers.REPLICAS and not any(member.supervisor for member in followers)
    return _Writes.FAIL if has_lost_followers else _Writes.UNKNOWN


def may_be_changing_its_role(leader: RingPod, record: Record, now: float) -> bool:
    """Return whether a leader that was appointed in an outage may still have the Ready that it had as a follower."""
    is_in_outage = 0 < record.changing_since <= record.led_since - OUTAGE_SECONDS
    return is_in_outage and (leader.ready_since or 0.0) <= record.led_since > now - timings.READINESS


def _while_all_terminate(group: Group, since: float) -> float:
    """Return the start of an outage, or of the wait for a pod that outlasts its grace period, as on a dead node.

    Otherwise, return 0, because the group may be on its way to zero replicas.
    """
    for member in group.members:
        if (deadline := member.pod.deletion_deadline) and group.now - deadline >= timings.HELD:
            return since or min(deadline, member.unreachable_since or deadline) // 1
    return since if group.now - since >= OUTAGE_SECONDS else 0.0


def _needs_follower(record: Record, leader: Member, followers: list[Member]) -> bool:
    """Return whether the leader accepts no write alone. If it does not answer, a follower's configuration counts."""
    if record.synchronous:
        return record.followers is Followers.REPLICAS  # Its first followers get the time of a first start.
    services = (member.supervisor.service for member in (leader, *followers) if member.supervisor)
    return next((service.needs_follower for service in services if service), False)


def _confirms_writes(group: Group, record: Record, follower: Member) -> bool:
    """Return whether a follower is known to receive the leader's writes."""
    if follower.is_ready:
        return True
    copy = in_sync.copy_of(group, record.in_sync, follower)
    return copy is not None and replication.of(record).confirms_writes(record, copy, follower)
