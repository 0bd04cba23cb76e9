"""Order the members and the copies of a group, the best first. CloudNativePG orders its instances in a similar way."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from webhook.common.objects.owners import Workload
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.data import replication
from webhook.rings.leaders.data.comparison import advancement
from webhook.rings.leaders.data.in_sync import copy_of
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.record import Copy, Record
from webhook.rings.leaders.state import GroupState


class DataRank(NamedTuple):
    """How good the data of a member is. The first criterion that differs decides, and the lower value wins."""

    missed_leaders: int
    """This counts only with fencing by followers. Otherwise the epoch comes last."""
    is_crash_looping: bool
    has_restarted: bool
    """A service that has restarted has only what it had saved."""
    negated_position: int
    negated_epoch: int
    """A copy is only as good as the leader that it has followed."""


class Rank(NamedTuple):
    """How good a member is as the next leader. The first criterion that differs decides, and the lower value wins."""

    data: DataRank
    may_miss_appointment: bool
    is_node_lost: bool
    lacks_last_leaders_volume: bool
    """Among members that have restarted, the last leader has the last writes."""
    is_unready: bool
    is_readiness_untrusted: bool
    was_never_ready: bool
    negated_followers: int
    """If members already follow it, a handover to it has begun."""
    is_canary: bool
    """A canary runs a release that is not proven yet."""
    negated_ready_until: float
    """A member that is no longer Ready has copied the leader until then."""
    ready_since: float
    created: float
    member_id: str


def best_successor(group: Group, state: GroupState, candidates: Iterable[Member]) -> Member | None:
    """Return the candidate that is most likely to have the data, and to keep running."""
    stable_templates = _stable_templates(group, state.record)

    def rank(member: Member) -> Rank:
        data = rank_of_data(group, state, member)
        return Rank(
            data=data,
            may_miss_appointment=member.adoption is not None,
            is_node_lost=member.is_node_lost,
            lacks_last_leaders_volume=not (data.has_restarted and member is group.holder(state.record.leader)),
            is_unready=not member.is_ready,
            is_readiness_untrusted=not state.readiness.trusts(group, state.record, member),
            was_never_ready=not member.has_been_ready,
            negated_followers=-sum(other.follows(member) for other in group.reporting),
            is_canary=member.pod.template_hash != stable_templates[member.pod.workload],
            negated_ready_until=-member.ready_until,
            ready_since=max(member.ready_since, member.started_at),
            created=member.pod.created,
            member_id=member.member_id,
        )

    return min(candidates, key=rank, default=None)


def rank_of_data(group: Group, state: GroupState, member: Member) -> DataRank:
    copy = copy_of(group, state.record.in_sync, member)
    return DataRank(
        missed_leaders=replication.of(state.record).missed_leaders(state.record, copy) if copy else 0,
        is_crash_looping=member.crash_looping,
        has_restarted=copy is not None and member.has_restarted_since(copy),
        negated_position=-advancement(state, member),
        negated_epoch=-copy.epoch if copy else 0,
    )


def newest_first(copies: Iterable[Copy]) -> tuple[Copy, ...]:
    """Order copies that are behind by the last leader that they have followed, and then by when they fell behind."""
    return tuple(sorted(copies, key=lambda copy: (-copy.epoch, -copy.since)))


def newest(ordered: Sequence[Copy]) -> tuple[Copy, ...]:
    """Return the first of these copies, and those that fell behind with it. Their times are whole seconds."""
    return tuple(copy for copy in ordered if copy.epoch == ordered[0].epoch and copy.since >= ordered[0].since - 1)


def _stable_templates(group: Group, record: Record) -> dict[Workload, str]:
    """Return the hash of each workload's stable pod template, from its pods. The controller cannot read workloads.

    A StatefulSet updates its highest ordinals first, so its lowest has the stable template. In other workloads it is
    the template of the last leader, or else that of the oldest pod.
    """

    def precedence(pod: RingPod) -> tuple[float, float]:
        ordinal = pod.name.rpartition("-")[2]
        if pod.owner.kind == "StatefulSet" and ordinal.isdecimal():
            return int(ordinal), pod.created
        return record.leader is None or pod.uid != record.leader.uid, pod.created

    ordered = sorted((member.pod for member in group.members), key=precedence, reverse=True)
    return {pod.workload: pod.template_hash for pod in ordered}  # The last pod of each workload wins.
