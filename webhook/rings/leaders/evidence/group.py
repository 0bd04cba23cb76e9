"""Describe one leader group as a round has observed it, and find the members that have the copies of a record."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.rumors import Health
from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.evidence.votes import MAX_VOTERS_PROBED, Votes
from webhook.rings.leaders.record import Copy, Record
from webhook.rings.leaders.switchover import forced
from webhook.rings.observation.supervisors import LiveSupervisor


@dataclass(frozen=True, slots=True)
class Predecessor:
    """The group in which a workload had its data before an edit."""

    record: Record
    pods: Sequence[RingPod]
    """Its pods that may still run."""


@dataclass(eq=False, kw_only=True)
class Group:
    """The pods of one service group that elects a leader, including terminating ones.

    The tracker adds the last six fields when a decision needs them. Do not change the others.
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
    ring: Mapping[str, LiveSupervisor] = field(default_factory=dict)
    """The Supervisors of all groups in the ring that answer, by pod uid."""
    ring_pods: Sequence[RingPod] = ()
    stored_voters: int = 0
    """The field `voters` of the record that the API server has."""
    predecessor: Predecessor | None = None
    claims_created: Mapping[tuple[str, str], float | None] = field(default_factory=dict)
    """When each claim was created, by namespace and name. The value is None if it was deleted."""
    restored_claims: frozenset[tuple[str, str]] = frozenset()
    """Those of them that were restored from a backup."""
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

    @property
    def staying(self) -> Sequence[Member]:
        """The members whose pod is not terminating."""
        return [member for member in self.members if not member.pod.terminating_or_finished]

    @property
    def silent(self) -> Sequence[Member]:
        """The members that have stopped answering."""
        return [member for member in self.members if member.is_silent]

    @property
    def ready(self) -> Sequence[Member]:
        """The members that are Ready, answer, and stay, whether or not this round has their report."""
        return [member for member in self.members if member.is_ready and member.pod.live and member.supervisor]

    @property
    def size(self) -> int:
        """The number of members that may run."""
        return sum(member.may_run for member in self.members)

    @property
    def old_pods(self) -> Sequence[RingPod]:
        """The pods from before an edit that may still run, and have the workload's data."""
        return self.predecessor.pods if self.predecessor else ()

    @cached_property
    def is_partly_probed(self) -> bool:
        """Whether a thorough round would have the reports of more members."""
        answering = sum(member.supervisor is not None for member in self.members)
        return sum(bool(m.supervisor and m.supervisor.reported) for m in self.members) < answering <= MAX_VOTERS_PROBED

    @property
    def has_majority_of_followers(self) -> bool:
        """Whether the members that have reported are a majority even without a leader that is one of them."""
        return 2 * (len(self.reporting) - 1) > self.size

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
        silent = sum(not member.is_down and not member.is_lost(self.now) for member in self.silent)
        return timings.step_down_seconds(self.size, self.ring_size, max(0, silent - 1))

    @cached_property
    def followed(self) -> frozenset[str]:
        """The ids of the leaders that members follow."""
        return frozenset(member.leader_id for member in self.reporting) - {""}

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
        return 2 * sum(self.is_outsider(member.leader_id, member) for member in self.reporting) > len(self.reporting)

    @cached_property
    def unreachable_nodes(self) -> frozenset[str]:
        """The nodes on which a member has stopped answering."""
        return frozenset(member.pod.node for member in self.silent)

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
        return not self.has_key or not all(member.pod.controller_picks_leader for member in self.staying)

    @cached_property
    def stateless(self) -> bool:
        """Whether all pods that stay declare that the group keeps no data."""
        return all(member.pod.stateless for member in self.staying)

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

    def holder(self, copy: Copy | None) -> Member | None:
        """Return the member that has a copy: in the same container, in the same pod's volume, or on the same claim."""
        if copy is None:
            return None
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

    def data_created(self, member: Member) -> float:
        """Return the earliest time at which a member can have had data, or 0 if that is unknown."""
        if member.claim:
            return self.claims_created.get((member.pod.namespace, member.claim)) or 0.0
        return member.pod.created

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
        for member in self.staying:
            users.setdefault((member.pod.namespace, member.claim), []).append(member)
        return users

    def is_isolated(self, member: Member) -> bool:
        """Return whether gossip fails between a member and most others that have reported. Either side may notice."""
        others = [other for other in self.reporting if other is not member]
        return 2 * sum(not other.reaches(member) or member.suspects(other) for other in others) > len(others)

    def is_confirmed_dead(self, member: Member) -> bool:
        """Return whether a majority of the group has suspected a member, and has waited in vain for a refutation."""
        return 2 * sum(other.health_of(member) is Health.CONFIRMED for other in self.reporting) > self.size
