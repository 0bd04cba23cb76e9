"""Decide which Supervisors each round probes, and when the next round runs.

A quiet ring costs little: each round probes its leaders and one other member, in turn. After something was wrong, the
schedule *verifies* the ring. It probes the same members until they are right, and then all others once. While a group
has no certain leader, rounds follow each other quickly and probe that group, or a majority of a large one. Supervisors
without peers take turns of their own, so that their number does not delay the probes of the members.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import itemgetter

from webhook.common.runtime.backoff import backoff
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.evidence.votes import MAX_VOTERS_PROBED, VoteCache, electorate
from webhook.rings.leaders.state import Leadership
from webhook.rings.messages import SETTLE_SECONDS, Message
from webhook.rings.observation.links import BrokenLinks
from webhook.rings.observation.supervisors import LiveSupervisor, Observation, by_group, members_of

_MAX_PROBES_PER_ROUND = 8
"""A thorough round probes this many Supervisors. The others follow in later rounds."""

_MAX_LISTED_MEMBERS = 2000
"""This limits the entries in all member lists of one round, so that fewer members of a large ring are probed."""

_MAX_MEMBERS_TO_VERIFY = 64

_ELECTION_POLL_SECONDS = 0.25
_ROUNDS_BEFORE_BACKOFF = 8

_MAX_INTERVAL_SECONDS = 5.0
"""A ring that stays split is probed at least this often, because the network may recover at any time."""


class ProbeSchedule:
    """The schedule of one ring."""

    def __init__(self, votes: VoteCache) -> None:
        self._votes = votes
        self.is_hurried = False  # This is True while the leader of a group is changing.
        self._recheck_after: float | None = None
        self._next_in_turn = 0
        self._turns_taken = 0  # The number of members from that one on that the last round has probed.
        self._next_without_peers = 0
        self._members_to_verify = 0
        self._rounds_with_problems = 0
        self._rounds_without_leader = 0
        self._unsettled_groups: list[str] = []  # The group that is probed next comes first.
        self._reported_leaders: dict[str, str | None] = {}

    @property
    def is_verifying(self) -> bool:
        """Whether something was wrong, and not all members have been found right since."""
        return self._members_to_verify > 0

    def request_thorough_round(self) -> None:
        self._members_to_verify = max(1, self._members_to_verify)

    def select_targets(
        self, supervisors: Sequence[LiveSupervisor], disconnected: Collection[str], now: float, *, thorough: bool
    ) -> list[RingPod]:
        """Return the pods to probe in this round."""
        members = self._select_members(members_of(supervisors), disconnected, now, thorough=thorough)
        return members + self._select_without_peers(
            [s.pod for s in supervisors if not s.pod.gossips], thorough=thorough
        )

    def _select_without_peers(self, pods: Sequence[RingPod], *, thorough: bool) -> list[RingPod]:
        """Return the next pods in turn, and one on each node that Kubernetes has marked, which no member can judge."""
        marked = list({pod.node: pod for pod in pods if pod.node_lost}.values())[:_MAX_PROBES_PER_ROUND]
        count = 0 if self.is_hurried else min(len(pods), _MAX_PROBES_PER_ROUND if thorough else 1)
        in_turn = [pods[(self._next_without_peers + turn) % len(pods)] for turn in range(count)]
        self._next_without_peers += count
        return list(dict.fromkeys(marked + in_turn))

    def _select_members(
        self, supervisors: Sequence[LiveSupervisor], disconnected: Collection[str], now: float, *, thorough: bool
    ) -> list[RingPod]:
        """Return the members to probe: the leaders, the next in turn, and one that may be stuck in an election.

        Leaders are always probed, because one that has lost its quorum steps down seconds before the others notice.
        """
        if len(supervisors) < 2 and not by_group(supervisors):
            return []  # A single Supervisor that elects no leader has nothing to report.
        start = self._next_in_turn % len(supervisors)
        in_turn = [*supervisors[start:], *supervisors[:start]]
        leaders = [s for s in in_turn if s.pod.uid in disconnected] + [s for s in in_turn if s.pod.leader_label]
        unready = [s for s in supervisors if s.pod.has_leader_topology and not s.pod.ready]
        if thorough:
            count = max(2, min(_MAX_PROBES_PER_ROUND, _MAX_LISTED_MEMBERS // len(supervisors)))
            sample = _unique([supervisors[0], *unready, *in_turn])[:count]
        else:
            sample = _unique([*unready[:1], *in_turn])[: 2 if unready else 1]
        # The leaders are limited, because anyone who may change pods can label all of them.
        targets = _unique([*leaders[:MAX_VOTERS_PROBED], *sample, *self._select_voters(supervisors, now)])
        probed = {supervisor.pod.uid for supervisor in targets}
        self._turns_taken = next((n for n, s in enumerate(in_turn) if s.pod.uid not in probed), len(in_turn))
        return [supervisor.pod for supervisor in targets]

    def _select_voters(self, supervisors: Sequence[LiveSupervisor], now: float) -> list[LiveSupervisor]:
        """Return the members of each group that is not settled, starting with those that may lead it."""
        voters: list[LiveSupervisor] = []
        groups = by_group(supervisors)
        for group in self._unsettled_groups:
            members = groups.get(group, [])
            electors = electorate((member.pod for member in members), now)
            leader_id = self._reported_leaders.get(group)
            likely_leaders = {m.member_id for m in members if m.pod.leader_label or m.member_id == leader_id}
            ranks = [
                (m.member_id not in likely_leaders, m.pod.uid not in electors, self._votes.has_vote(m)) for m in members
            ]
            ranked = [member for _, member in sorted(zip(ranks, members, strict=True), key=itemgetter(0))]
            voters += ranked[:MAX_VOTERS_PROBED]
            if len(voters) >= MAX_VOTERS_PROBED:
                break
        return voters

    def update(
        self,
        observed: Observation,
        planned: Sequence[Message],
        sent: Sequence[Message],
        leadership: Mapping[str, Leadership],
    ) -> None:
        """Adjust the schedule to the outcome of a round."""
        leader_changed = self._record_reported_leaders(observed.voters)
        if leader_changed or planned or observed.probes_failed or BrokenLinks(observed.voters):
            self._rounds_with_problems += 1
            self._members_to_verify = min(len(observed.voters), _MAX_MEMBERS_TO_VERIFY)
        else:
            self._rounds_with_problems = 0
            self._members_to_verify = max(0, self._members_to_verify - observed.probe_count)
            self._next_in_turn += self._turns_taken

        delays = (state.recheck_after for state in leadership.values() if state.recheck_after is not None)
        self.is_hurried = any(state.is_changing for state in leadership.values())
        self._recheck_after = min(delays, default=None)
        unsettled = [group for group, state in leadership.items() if not state.settled]
        waiting = [group for group in self._unsettled_groups if group in unsettled]
        # The first group has had its turn, so it goes to the end.
        self._unsettled_groups = waiting[1:] + [group for group in unsettled if group not in waiting] + waiting[:1]
        stalled = unsettled and not sent and not observed.membership_changed
        self._rounds_without_leader = self._rounds_without_leader + 1 if stalled else 0

    def _record_reported_leaders(self, supervisors: Sequence[LiveSupervisor]) -> bool:
        """Return whether this round's members report another leader than those of the last round.

        A quiet round may probe only one member of a group, so a disagreement shows only between rounds.
        """
        groups = by_group(supervisors)
        reports = [supervisor.reported.elections for supervisor in supervisors if supervisor.reported]
        leaders = {group: elections[group].leader for elections in reports for group in groups if group in elections}
        previous, self._reported_leaders = self._reported_leaders, leaders
        return any(previous.get(group, leader) != leader for group, leader in leaders.items())

    def next_due(self) -> float | None:
        """Return the seconds until the next round, or None if the ring is quiet."""
        delays = [] if self._recheck_after is None else [self._recheck_after]
        if self.is_verifying:
            # The interval starts at half of the time that a message needs, and grows slowly while problems remain.
            delays.append(min(_MAX_INTERVAL_SECONDS, SETTLE_SECONDS * (0.5 + self._rounds_with_problems / 32)))
        if self._unsettled_groups:
            slow_rounds = max(0, self._rounds_without_leader - _ROUNDS_BEFORE_BACKOFF)
            delays.append(backoff(slow_rounds, _ELECTION_POLL_SECONDS, _MAX_INTERVAL_SECONDS, factor=1.25, jitter=0))
        return min(delays, default=None)


def _unique(supervisors: Iterable[LiveSupervisor]) -> list[LiveSupervisor]:
    return list({supervisor.pod.uid: supervisor for supervisor in supervisors}.values())
