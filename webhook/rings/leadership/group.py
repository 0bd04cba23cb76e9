"""Describe one leader group as a round has observed it: each pod, and what its Supervisor reports."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from webhook.rings.gossip.message import Health
from webhook.rings.gossip.reported import Election, Position, ReportedState
from webhook.rings.leadership import timings
from webhook.rings.leadership.record import Copy, Record
from webhook.rings.leadership.switchover import forced
from webhook.rings.leadership.votes import MAX_VOTERS_PROBED, Votes
from webhook.rings.observation.census import Census
from webhook.rings.observation.roles import Adoption
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.pods import RingPod


@dataclass(eq=False)
class Member:
    """One pod of a group. Do not change it."""

    pod: RingPod
    supervisor: LiveSupervisor | None = None
    """This is None unless its Supervisor answers the controller."""
    member_id: str = ""
    """The id with which it answers, or answered last."""
    unreachable_since: float | None = None
    """This is set while its container may still run, but does not answer."""
    crashed_at: float = 0.0
    """The last known crash of its service, by the node's clock."""
    is_down: bool = False
    """Whether its Supervisor refuses connections, while its service may still run."""
    adoption: Adoption | None = None
    """This is set if its Supervisor has restarted, and has run no hook for the service since."""
    returned_at: float = 0.0
    """When its pod first answered again after a long silence."""

    @cached_property
    def report(self) -> ReportedState | None:
        """What it knows of its ring, or None if this round has not probed it."""
        report = self.supervisor.reported if self.supervisor else None
        return None if report and report.truncated and not report.groups else report

    @cached_property
    def election(self) -> Election | None:
        return self.supervisor.election if self.supervisor and self.report else None

    @property
    def may_run(self) -> bool:
        """Whether its Supervisor answers, or may run without answering."""
        return self.supervisor is not None or self.unreachable_since is not None

    @property
    def claims_to_lead(self) -> bool:
        return self.follows(self)

    @property
    def follows_another(self) -> bool:
        return self.election is not None and self.election.finished and not self.claims_to_lead

    @property
    def crash_looping(self) -> bool:
        return self.supervisor is not None and self.supervisor.crash_loop is not None

    @property
    def census(self) -> Census:
        return self.supervisor.census if self.supervisor else Census.UNKNOWN

    @property
    def position(self) -> Position | None:
        return self.supervisor.position if self.supervisor else None

    @property
    def has_suitability_hook(self) -> bool:
        return self.supervisor is not None and self.supervisor.has_suitability_hook

    @property
    def has_wrong_role(self) -> bool:
        """Whether its service has missed the result of an election."""
        return self.adoption is not None and bool(self.adoption.skipped)

    def misses(self, leader: Member) -> bool:
        """Return whether its service would not follow a leader, even if its Supervisor did."""
        return self.adoption is not None and self.adoption.misses(leader.member_id)

    def follows(self, leader: Member) -> bool:
        """Return whether it reports a finished election that this member has won."""
        return self.election is not None and self.election.leader == leader.member_id

    def health_of(self, other: Member) -> Health | None:
        """Return how it regards another member, or None if it does not know that one."""
        entry = self.report.members.get(other.member_id) if self.report else None
        return entry.health if entry else None

    def reaches(self, other: Member) -> bool:
        """Return whether it regards another member as alive, and does not even suspect it."""
        return other is self or self.health_of(other) is Health.ALIVE

    def suspects(self, other: Member) -> bool:
        """Return whether it suspects another member, or has confirmed it as dead."""
        return self.health_of(other) in (Health.SUSPECT, Health.CONFIRMED)

    def sees(self, other: Member) -> bool:
        """Return whether it reaches another member and knows its service. Only then can it follow that member."""
        return other is self or self.voters.get(other.member_id) is Health.ALIVE

    @cached_property
    def voters(self) -> Mapping[str, Health]:
        """The members that count for its quorum, by id. They run its service, and have not departed."""
        return self.report.voters(self.pod.service_group) if self.report else {}

    @cached_property
    def has_quorum(self) -> bool:
        """Whether it can lead. A Supervisor without a quorum reopens an election that it has won."""
        return 2 * sum(health is Health.ALIVE for health in self.voters.values()) > len(self.voters)

    def runs_container_of(self, copy: Copy) -> bool:
        """Return whether it still has the container in which a copy was recorded."""
        same_supervisor = not copy.member_id or self.member_id in ("", copy.member_id)
        return (self.pod.uid, self.pod.running_since) == (copy.uid, copy.started_at) and same_supervisor

    def has_crashed_since(self, copy: Copy) -> bool:
        return self.runs_container_of(copy) and self.crashed_at not in (0, copy.crashed_at)

    def is_lost(self, now: float) -> bool:
        """Return whether it is unreachable, and Kubernetes has given its node up."""
        since = self.unreachable_since
        return since is not None and (self.pod.node_lost or now - since >= timings.NODE_LOST)

    def is_abandoned(self, now: float) -> bool:
        """Return whether it was deleted on a lost node. Its kubelet stops it as soon as the node is back."""
        return self.pod.terminating_or_finished and self.is_lost(now)

    def is_back_from_cut(self, now: float) -> bool:
        """Return whether it has only just answered again, so that it may not have met the other members yet."""
        return now - self.returned_at < timings.ISOLATION

    def is_starting(self, now: float) -> bool:
        """Return whether its pod or its container is so new that it will probably join in a moment."""
        pod = self.pod
        changed_at = max(pod.created, pod.running_since or pod.unready_since or 0.0)
        return not pod.terminating_or_finished and not pod.node_lost and now - changed_at < timings.POD_START

    def copy(self, now: float, epoch: int = 0) -> Copy:
        """Return the copy of the data that it has now."""
        return Copy.of(self.pod, self.member_id, self.crashed_at, now, epoch)


@dataclass(frozen=True, slots=True)
class Predecessor:
    """The group in which a workload had its data before an edit."""

    record: Record
    pods: Sequence[RingPod]
    """Its pods that may still run."""


@dataclass(eq=False, kw_only=True)
class Group:
    """The pods of one service group that elects a leader, including terminating ones.

    The tracker adds the last five fields when a decision needs them. Do not change the others.
    """

    name: str
    members: Sequence[Member]
    now: float
    votes: Votes = field(default_factory=Votes)
    """The result of counting whom the members follow."""
    ended: Collection[str] = ()
    """The ids of the ring's members whose container has ended."""
    ring_size: int = 0
    """The number of running pods in the ring, of all groups."""
    has_key: bool = True
    """Whether the controller can send messages, because the ring has no key or the controller knows it."""
    standalone: Sequence[LiveSupervisor] = ()
    """The Supervisors that run this service group without the leader topology."""
    stored_voters: int = 0
    """The field `voters` of the record that the API server has."""
    predecessor: Predecessor | None = None
    claims_created: Mapping[tuple[str, str], float | None] = field(default_factory=dict)
    """When each claim was created, by namespace and name. The value is None if it was deleted."""
    pods_confirmed: bool = False
    """Whether the API server has confirmed that the list of pods is current."""
    ended_leader_answers: bool = False
    """Whether the last leader answers, although Kubernetes reports that its container has ended."""
    record_stored: bool = False
    """Whether the API server has stored the record that the state machine has proposed."""

    @cached_property
    def reporting(self) -> Sequence[Member]:
        """The members that have reported their election in this round."""
        return [member for member in self.members if member.election]

    @cached_property
    def candidates(self) -> Sequence[Member]:
        """The members that could be appointed."""
        return [member for member in self.reporting if not member.pod.terminating_or_finished]

    @cached_property
    def is_partly_probed(self) -> bool:
        """Whether a thorough round would have the reports of more members."""
        answering = sum(member.supervisor is not None for member in self.members)
        return sum(bool(m.supervisor and m.supervisor.reported) for m in self.members) < answering <= MAX_VOTERS_PROBED

    @property
    def has_majority_of_followers(self) -> bool:
        """Whether the members that have reported are a majority even without a leader that is one of them."""
        return 2 * (len(self.reporting) - 1) > sum(member.may_run for member in self.members)

    @cached_property
    def asks_to_lead(self) -> Member | None:
        """The member that a person wants to lead, whatever data it has."""
        return next((m for m in self.members if m.pod.live and m.pod.switchover == forced(m.pod.name)), None)

    @property
    def forced(self) -> Member | None:
        """That member, if it answers. It leads in spite of rules 1 and 6, and of a majority that may run elsewhere."""
        return member if (member := self.asks_to_lead) and member.supervisor else None

    @cached_property
    def step_down_seconds(self) -> float:
        """The time that an unreachable leader needs to step down. All other silent members may be on its side."""
        unreachable = (m for m in self.members if m.member_id and m.unreachable_since is not None)
        silent = sum(not member.is_down and not member.is_lost(self.now) for member in unreachable)
        return timings.step_down_seconds(sum(m.may_run for m in self.members), self.ring_size, max(0, silent - 1))

    @cached_property
    def followed(self) -> frozenset[str]:
        """The ids of the leaders that members follow."""
        return frozenset(leader for m in self.reporting if m.election and (leader := m.election.leader))

    def is_outsider(self, member_id: str, witness: Member) -> bool:
        """Return whether an id is that of a live member outside the cluster, such as one on a virtual machine."""
        if witness.report is None or witness.voters.get(member_id) is not Health.ALIVE or member_id in self.ended:
            return False
        address = witness.report.members[member_id].address  # A container may have restarted without a report.
        return not any(member.member_id == member_id or member.pod.address == address for member in self.members)

    def follows_outsider(self, last_leader: Copy | None) -> bool:
        """Return whether most members follow a live leader that is not one of the pods, and none the last one."""
        if last_leader and last_leader.member_id in self.followed:
            return False
        following = (
            m.election and m.election.leader and self.is_outsider(m.election.leader, m) for m in self.reporting
        )
        return 2 * sum(map(bool, following)) > len(self.reporting)

    @cached_property
    def unreachable_nodes(self) -> frozenset[str]:
        """The nodes on which a member has stopped answering."""
        return frozenset(m.pod.node for m in self.members if m.member_id and m.unreachable_since is not None)

    @cached_property
    def by_uid(self) -> Mapping[str, Member]:
        return {member.pod.uid: member for member in self.members}

    @cached_property
    def by_id(self) -> Mapping[str, Member]:
        """The members whose Supervisor may still run, by member id."""
        return {member.member_id: member for member in self.members if member.member_id and member.may_run}

    @cached_property
    def members_elect(self) -> bool:
        """Whether the controller cannot or may not appoint its leader."""
        staying = (member.pod for member in self.members if not member.pod.terminating_or_finished)
        return not self.has_key or not all(pod.controller_picks_leader for pod in staying)

    @cached_property
    def stateless(self) -> bool:
        """Whether all pods that stay declare that the group keeps no data."""
        return all(member.pod.stateless for member in self.members if not member.pod.terminating_or_finished)

    def running(self, copy: Copy | None) -> Member | None:
        """Return the member that may still run the container in which a copy was recorded."""
        member = self.by_uid.get(copy.uid) if copy else None
        return member if copy and member and member.may_run and member.runs_container_of(copy) else None

    def count_voters(self, leader: Member) -> int:
        """Count the running members that a leader counts for its quorum. Those that have ended are about to depart."""
        return len(self.by_id.keys() & {leader.member_id, *leader.voters})

    def running_leader(self, record: Record) -> Member:
        """Return the recorded leader of a group in which it has not failed."""
        leader = self.running(record.leader)
        assert leader is not None  # noqa: S101 -- only a group with a running leader gets here
        return leader

    def holder(self, copy: Copy) -> Member | None:
        """Return the member that has a copy: in the same container, in the same pod's volume, or on the same claim."""
        member = self.by_uid.get(copy.uid)
        if member and not member.pod.finished and not (copy.claim and member.is_abandoned(self.now)):
            return member if copy.on_volume or member.runs_container_of(copy) else None
        users = self._claim_users.get((copy.namespace, copy.claim), ()) if self.claim_exists(copy) else ()
        # A claim that several pods share cannot be the place of one member's data.
        return users[0] if len(users) == 1 else None

    def claim_exists(self, copy: Copy) -> bool:
        """Return whether the claim of a copy still exists. A later claim of the same name is another volume."""
        created = self.claims_created.get((copy.namespace, copy.claim), 0.0)
        return bool(copy.claim) and created is not None and created <= copy.since

    def may_return(self, copy: Copy) -> bool:
        """Return whether a member that has this copy runs, or can run again.

        A deleted claim stays Terminating while its pod exists, but the person who deleted it has given the copy up.
        """
        holder = self.holder(copy)
        if holder and copy.claim and not holder.supervisor and not self.claim_exists(copy):
            return False
        if holder and not holder.pod.terminating_or_finished:
            return True
        return self.claim_exists(copy) and len(self._claim_users.get((copy.namespace, copy.claim), ())) < 2

    @cached_property
    def _claim_users(self) -> Mapping[tuple[str, str], Sequence[Member]]:
        users: dict[tuple[str, str], list[Member]] = {}
        for member in self.members:
            pod = member.pod
            if pod.data_volume and pod.data_volume.claim and not pod.terminating_or_finished:
                users.setdefault((pod.namespace, pod.data_volume.claim), []).append(member)
        return users

    def is_isolated(self, member: Member) -> bool:
        """Return whether gossip fails between a member and most others that have reported. Either side may notice."""
        others = [other for other in self.reporting if other is not member]
        return 2 * sum(not other.reaches(member) or member.suspects(other) for other in others) > len(others)
