"""Count whom the members of a group follow, to find a leader that they have elected by themselves.

A pod leads if it says so itself and most of its group agree. The group is what Kubernetes lists, so a part that the
network has cut off is never a majority. Pods that have just started have no vote, because they do not know their group
yet. A leader would otherwise lose its label whenever its group doubles.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import ReportedState
from webhook.rings.leaders import timings
from webhook.rings.observation.supervisors import LiveSupervisor

MAX_VOTERS_PROBED = 64
"""One round probes at most this many members of a group. That is a majority of 127; larger groups need `VoteCache`."""


@dataclass(frozen=True, slots=True)
class Votes:
    """Whom the members of one group follow. Pods are named by their uid."""

    leader: str = ""
    """The pod that leads, or "" while that is not certain."""
    not_leading: frozenset[str] = frozenset()
    """The pods that certainly do not lead."""
    settled: bool = False
    """Whether the probed members follow the pod that has the label habitat.sh/leader."""


def electorate(pods: Iterable[RingPod], now: float) -> set[str]:
    """Return the uids of the pods that have a vote: the running ones that are neither joining nor terminating.

    If the whole group is joining, all of its pods have a vote.
    """
    running = [pod for pod in pods if pod.running_since is not None and not pod.terminating_or_finished]
    return {pod.uid for pod in running if not _is_joining(pod, now)} or {pod.uid for pod in running}


def _is_joining(pod: RingPod, now: float) -> bool:
    return not pod.has_been_ready and now - (pod.running_since or 0.0) < timings.FIRST_VOTE


def count_votes(
    supervisors: Sequence[LiveSupervisor], pods: Sequence[RingPod], now: float, ended: Collection[str] = ()
) -> Votes:
    """Count the votes of one group. `ended` has the uids of the pods whose Supervisor has ended."""
    electors = electorate(pods, now)
    majority = len(electors) // 2 + 1
    probed = [supervisor for supervisor in supervisors if supervisor.reported]
    votes = Counter(supervisor.reported_leader for supervisor in probed if supervisor.pod.uid in electors)
    votes_by_pod = {supervisor.pod.uid: votes[supervisor.member_id] for supervisor in supervisors}

    claiming = [supervisor.pod.uid for supervisor in probed if supervisor.reported_leader == supervisor.member_id]
    leader = next((uid for uid in claiming if votes_by_pod[uid] >= majority), "")

    # The member id of an unreachable pod is not known, so each vote for an unknown member may be for this pod.
    total = votes.total()
    unknown_votes = total - votes[None] - sum(votes_by_pod.values())
    outvoted = {pod.uid for pod in pods if total - votes_by_pod.get(pod.uid, unknown_votes) >= majority}
    following = {supervisor.pod.uid for supervisor in probed}.difference(claiming)
    not_leading = following | set(ended) | outvoted

    labeled = {pod.uid for pod in pods if pod.leader_label} | ({leader} - {""})
    followed = {supervisor.pod.uid for supervisor in supervisors if supervisor.member_id in votes}
    settled = bool(labeled) and (labeled == {leader} or (labeled == followed and None not in votes))
    return Votes(leader, frozenset(not_leading), settled=settled)


@dataclass(slots=True)
class VoteCache:
    """Remembers whom the members of a very large group follow, because each round probes only some of them."""

    _votes: dict[str, tuple[float, ReportedState]] = field(default_factory=dict)
    """When each member was probed, and the elections that it reported, by member id."""

    def has_vote(self, supervisor: LiveSupervisor) -> bool:
        """Return whether a vote of this member is remembered."""
        return supervisor.member_id in self._votes

    def with_cached_votes(self, supervisors: Sequence[LiveSupervisor], now: float) -> Sequence[LiveSupervisor]:
        """Return the Supervisors, with an earlier report for those that this round has not probed.

        A member's claim to lead is never cached, so a leader must confirm it in each round.
        """
        if len(supervisors) < 2 * MAX_VOTERS_PROBED:
            self._votes = {}
            return supervisors
        votes = {member_id: vote for member_id, vote in self._votes.items() if now - vote[0] < timings.VOTE_RETENTION}
        for supervisor in supervisors:
            if supervisor.reported:
                elections = supervisor.reported.elections.items()
                for_others = {group: e for group, e in elections if e.leader != supervisor.member_id}
                votes[supervisor.member_id] = now, ReportedState({}, for_others)
        self._votes = votes
        return [
            replace(s, reported=votes[s.member_id][1]) if not s.reported and s.member_id in votes else s
            for s in supervisors
        ]
