"""Describe one member of a leader group as a round has observed it: its pod, and what its Supervisor reports."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Election, Position, ReportedState
from webhook.rings.gossip.rumors import Health
from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.record import Copy
from webhook.rings.observation.census import Census
from webhook.rings.observation.supervisors import LastKnown, LiveSupervisor


@dataclass(eq=False)
class Member(LastKnown):
    """One pod of a group. Do not change it."""

    pod: RingPod
    supervisor: LiveSupervisor | None = None
    """This is None unless its Supervisor answers the controller."""

    # -- What its Supervisor reports ----------------------------------------------------------------------------------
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
    def is_silent(self) -> bool:
        """Whether its Supervisor is known to have run, and has stopped answering."""
        return self.unreachable_since is not None and bool(self.member_id)

    @property
    def is_unsupervised(self) -> bool:
        """Whether its service may run without a working Supervisor, and then keeps its role whatever the ring does."""
        return self.stall is not None or (self.is_down and not self.is_node_lost)

    @property
    def leader_id(self) -> str:
        """The id of the member that it follows, or "" if it reports no finished election."""
        return self.election.candidate if self.election and self.election.finished else ""

    @property
    def claims_to_lead(self) -> bool:
        return self.follows(self)

    @property
    def follows_another(self) -> bool:
        return self.leader_id not in ("", self.member_id)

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
    def has_reconfigure_hook(self) -> bool:
        """Whether its service changes its role without a restart."""
        return bool(self.supervisor and self.supervisor.service and self.supervisor.service.has_reconfigure_hook)

    @property
    def has_wrong_role(self) -> bool:
        """Whether its service has missed the result of an election."""
        return self.adoption is not None and bool(self.adoption.skipped)

    def misses(self, leader: Member) -> bool:
        """Return whether its service would not follow a leader, even if its Supervisor did."""
        return self.adoption is not None and self.adoption.misses(leader.member_id)

    @property
    def would_miss_promotion(self) -> bool:
        """Whether its service would not act as the leader, because its restarted Supervisor skips the hook for that."""
        return self.adoption is not None and self.adoption.misses(self.member_id)

    def follows(self, leader: Member) -> bool:
        """Return whether it reports a finished election that this member has won."""
        return self.election is not None and self.election.leader == leader.member_id

    def replicates(self, leader: Member) -> bool:
        """Return whether both its Supervisor and its service follow a leader that it sees."""
        return self.follows(leader) and self.sees(leader) and not self.misses(leader)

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

    # -- What Kubernetes reports --------------------------------------------------------------------------------------
    @property
    def is_ready(self) -> bool:
        """Whether its pod is Ready. `Readiness` says whether that is evidence of its data."""
        return self.pod.ready

    @property
    def has_been_ready(self) -> bool:
        return self.pod.has_been_ready

    @property
    def serves(self) -> bool:
        """Whether clients can write to it."""
        return status.serves_writes(self.pod)

    @property
    def is_node_lost(self) -> bool:
        """Whether its kubelet no longer reports. It may still run, and answer."""
        return self.pod.node_lost

    @property
    def started_at(self) -> float:
        """When its container started, or 0 if none runs."""
        return self.pod.running_since or 0.0

    @property
    def ready_since(self) -> float:
        """When it became Ready, or 0 if it is not."""
        return self.pod.ready_since or 0.0

    @property
    def ready_until(self) -> float:
        """When its container stopped being Ready, or 0 if it still is, or never was."""
        return (self.pod.unready_since or 0.0) if self.has_been_ready else 0.0

    @property
    def claim(self) -> str:
        return status.claim_of(self.pod)

    def is_unhealthy(self, led_since: float, now: float) -> bool:
        """Return whether it has led without being Ready for the time in habitat.sh/leader-unhealthy-after."""
        pod = self.pod
        if pod.ready or pod.unhealthy_after is None or pod.unready_since is None:
            return False
        return now - max(pod.unready_since, led_since) >= pod.unhealthy_after

    # -- What follows from both ---------------------------------------------------------------------------------------
    def runs_container_of(self, copy: Copy) -> bool:
        """Return whether it still has the container in which a copy was recorded."""
        same_supervisor = not copy.member_id or self.member_id in ("", copy.member_id)
        return status.shows_container_of(self.pod, copy) and same_supervisor

    def has_crashed_since(self, copy: Copy | None) -> bool:
        """Return whether its service has crashed in the container of a copy, after that was recorded."""
        return copy is not None and self.crashed_at not in (0, copy.crashed_at) and self.runs_container_of(copy)

    def has_just_crashed(self, copy: Copy | None, now: float) -> bool:
        """Return whether its service has crashed since, and followers may not have copied it afterwards."""
        return self.has_crashed_since(copy) and (not self.is_ready or now - self.crashed_at < timings.RECENT_CRASH)

    def has_restarted_since(self, copy: Copy) -> bool:
        """Return whether its service has only what it had saved of a copy."""
        return not self.runs_container_of(copy) or self.has_crashed_since(copy)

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
        changed_at = max(pod.created, status.container_changed_at(pod))
        return not pod.terminating_or_finished and not pod.node_lost and now - changed_at < timings.POD_START

    def copy(self, now: float, epoch: int = 0) -> Copy:
        """Return the copy of the data that it has now, with the promise of its package."""
        fencing = self.position is not None and self.position.fencing
        return replace(Copy.of(self.pod, self.member_id, self.crashed_at, now, epoch), fencing=fencing)
