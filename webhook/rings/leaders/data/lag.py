"""Take the copies that miss writes out of sync.

A follower falls behind if it is not Ready or the leader does not reach it, *while the leader serves*. So a follower
that stops being Ready because the leader has failed stays in sync.

That takes up to `timings.ISOLATION`, about 13 s, plus the time until Kubernetes reports the pod as not Ready. If the
leader fails meanwhile, the follower can succeed it, and no loss is reported. A synchronous group can wait longer,
because its positions show which follower has the last write.
"""

import math
from collections.abc import Mapping
from dataclasses import replace

from webhook.rings.leaders import timings
from webhook.rings.leaders.data import replication
from webhook.rings.leaders.data.in_sync import (
    copy_of,
)
from webhook.rings.leaders.data.losses import move_behind
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Copy, Record


def lagging(group: Group, record: Record, leader: Member, before: Mapping[str, float]) -> dict[str, float]:
    """Return since when each copy in sync has missed writes, by pod uid. `before` is the result of the last round.

    A copy begins to miss writes only while the leader serves. A pause of the leader does not make up for them.
    """
    result, kind = {}, replication.of(record)
    for copy in record.in_sync:
        member = group.holder(copy)
        if member is leader or not (leader.serves or copy.uid in before):
            continue
        if member is None or member is not group.running(copy) or member.has_wrong_role:
            result[copy.uid] = before.get(copy.uid, group.now) if kind.awaits_ended_copies else -math.inf
        elif (not member.is_ready or not _is_reached(member, leader)) and not kind.confirms_writes(
            record, copy, member
        ):
            result[copy.uid] = before.get(copy.uid, min(group.now, member.unreachable_since or group.now))
    return result


def _is_reached(member: Member, leader: Member) -> bool:
    """Return whether a leader reaches a member. If its restarted Supervisor cannot say, the last probe counts."""
    return member.supervisor is not None if leader.health_of(member) is None else leader.reaches(member)


def without_lagging(group: Group, record: Record, leader: Member, since: Mapping[str, float]) -> Record:
    """Return the record without the copies that have missed writes for too long."""
    kind = replication.of(record)
    if not leader.serves or not kind.may_drop_copies(leader) or not copy_of(group, record.in_sync, leader):
        return record
    if overdue := _overdue(group, record, leader, since):
        # With a later time, a copy on a deleted claim would pass for one on a new claim of the same name.
        kept = [replace(copy, since=group.now // 1) for copy in overdue if group.may_return(copy)]
        record = kind.with_min_position(move_behind(record, overdue, kept), leader)
    return replace(record, behind=tuple(filter(group.may_return, record.behind)))


def _overdue(group: Group, record: Record, leader: Member, since: Mapping[str, float]) -> list[Copy]:
    copies = [copy for copy in record.in_sync if copy.uid in since]
    answering = [copy for copy in copies if (member := group.running(copy)) and member.supervisor]
    limits = dict.fromkeys(copies, timings.LAG)
    if leader.report and group.is_isolated(leader) and group.has_majority_of_followers:
        limits |= dict.fromkeys(answering, math.inf)  # One of them is about to replace the leader.
    elif 2 * len(answering) > group.size:
        limits |= dict.fromkeys(answering, replication.of(record).majority_lag_seconds)
    return [copy for copy in copies if group.now - since[copy.uid] >= limits[copy]]
