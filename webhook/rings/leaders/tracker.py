"""Drive the state machine of each leader group of a ring, from one round to the next."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders import record as records
from webhook.rings.leaders import standby
from webhook.rings.leaders.changes import failover
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.leaders.data import restores
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.dead import dead_members
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.evidence.readiness import Readiness
from webhook.rings.leaders.evidence.votes import VoteCache
from webhook.rings.leaders.group_builder import GroupBuilder
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.pace import pace_after
from webhook.rings.leaders.record import NO_RECORD, Phase, Record
from webhook.rings.leaders.state import Decision, GroupState, Leadership, Prerequisite
from webhook.rings.leaders.terms import Term
from webhook.rings.messages import Message
from webhook.rings.observation.registry import SupervisorRegistry, still_runs
from webhook.rings.observation.supervisors import Observation


@dataclass(eq=False)
class LeaderTracker:
    """Tracks the leader groups of one ring. Dictionaries have service groups as keys."""

    registry: SupervisorRegistry
    cluster: Cluster
    handover_delay: float
    votes: VoteCache = field(default_factory=VoteCache)
    _states: dict[str, GroupState] = field(default_factory=dict)
    _reasons: dict[str, tuple[Phase, str]] = field(default_factory=dict)
    _answering_leaders: dict[str, Member] = field(default_factory=dict)
    _stored: tuple[str, Mapping[str, Record]] = ("", {})

    def __post_init__(self) -> None:
        self._builder = GroupBuilder(self.registry, self.cluster, self.votes)

    def decide(self, observed: Observation, stored: str, now: float) -> dict[str, Leadership]:
        """Return what each group needs. `stored` is the annotation with the records, for groups without a state."""
        pods = leader_groups(observed.pods)
        self._states = {name: self._state(name, stored) or self._take_over(stored, pods[name], now) for name in pods}
        self._builder.expire_claims(now)
        decided = {group.name: self._decide(group) for group in self._groups(observed, stored, now)}
        self._reasons = {name: self._reasons[name] for name in pods}
        self._answering_leaders = {name: m for name, m in self._answering_leaders.items() if name in pods}
        return decided

    def stand_by(self, observed: Observation, stored: str, now: float) -> dict[str, Leadership]:
        """Return only the holds that each group needs. A controller without the Lease decides nothing."""
        pods = leader_groups(observed.pods)
        self._states = {name: GroupState(record=self._stored_record(stored, name)) for name in pods}
        for name, state in self._states.items():
            has_leader = any(pod.leader_label and pod.switchover is None for pod in pods[name])
            if state.record.may_change_roles or not has_leader:
                self.registry.record_gap_in_roles((pod.uid for pod in pods[name]), now)
        groups = self._groups(observed, stored, now)
        result = {group.name: standby.stand_by(group, self._states[group.name].record) for group in groups}
        self.forget()
        return result

    def forget(self) -> None:
        """Start again from the stored records, because another controller may have changed them."""
        self._states, self._reasons, self._answering_leaders = {}, {}, {}

    def record_sent(self, sent: Iterable[Message], now: float) -> None:
        for message in sent:
            if state := self._states.get(name := message.recipient.pod.service_group):
                self._states[name] = state.after_sending(message, now)

    def _groups(self, observed: Observation, stored: str, now: float) -> Iterable[Group]:
        current = {name: state.record for name, state in self._states.items()}
        return self._builder.groups(observed, current, partial(self._stored_record, stored), now)

    def _stored_record(self, text: str, name: str) -> Record:
        if self._stored[0] != text:
            self._stored = text, records.from_text(text)
        return self._stored[1].get(name, NO_RECORD)

    def _state(self, name: str, text: str) -> GroupState | None:
        """Return the state of a group, unless it has no history and a restore has brought its record meanwhile."""
        state = self._states.get(name)
        is_blank = state is not None and (state.record is NO_RECORD or state.record.awaits_backup)
        return None if is_blank and self._stored_record(text, name).leader else state

    def _take_over(self, text: str, pods: Sequence[RingPod], now: float) -> GroupState:
        """Return the first state of a group, from its stored record."""
        record = self._stored_record(text, pods[0].service_group)
        if not (pods[0].ring and self.cluster.is_shared(pods[0].ring)):
            record = restores.in_namespace(record, pods[0].namespace, now, self.cluster.read_claim)
        self.registry.record_gap_in_roles((pod.uid for pod in pods), now)
        if record.leader:
            self.registry.assume_wrong_role(record.wrong_roles, record.leader.member_id)
        readiness = Readiness(apart_at={copy.uid: now for copy in record.behind})
        return GroupState(record=record, term=Term.of(record), readiness=readiness)

    def _decide(self, group: Group) -> Leadership:
        """Run the state machine, and run it again whenever a prerequisite of its decision has been met."""
        before, pods = self._states[group.name], [member.pod for member in group.members]
        self._builder.add_claims(group, group.predecessor.record if group.predecessor else before.record)
        decision = decide(group, before, self.handover_delay)
        if decision.prerequisite is Prerequisite.CONFIRM_PODS:
            group.ended_leader_answers = self._ended_leader_answers(group)
            group.pods_confirmed = self.cluster.is_current(pods)
            decision = decide(group, before, self.handover_delay)
        if decision.prerequisite is Prerequisite.STORE_RECORD and pods[0].ring:
            group.record_stored = self.cluster.store_record(pods[0].ring, group.name, decision.proposal)
            decision = decide(group, before, self.handover_delay)
        self._remember(group, decision)
        return _leadership(group, decision)

    def _remember(self, group: Group, decision: Decision) -> None:
        record = decision.state.record
        self._states[group.name] = decision.state
        if (leader := group.running(record.leader)) and leader.supervisor:
            self._answering_leaders[group.name] = leader
        elif decision.prerequisite is None:
            self._answering_leaders.pop(group.name, None)
        if self._reasons.get(group.name) != (record.phase, decision.reason):
            self._reasons[group.name] = record.phase, decision.reason
            fields = {"group": group.name, "phase": str(record.phase), "reason": decision.reason}
            self.cluster.log("info", "leadership decided", **fields)

    def _ended_leader_answers(self, group: Group) -> bool:
        """Probe a leader whose container has ended according to Kubernetes, and return whether it answers."""
        last = self._answering_leaders.get(group.name)
        current = group.by_uid.get(last.pod.uid) if last else None
        if last is None or (current and status.is_running(current.pod)):
            return False
        if last.member_id in group.by_id:  # A stale list has shown the next pod of the same name as the last one.
            return False
        reports = (member.supervisor.reported for member in group.reporting if member.supervisor)
        return still_runs(last.member_id, last.pod, self.registry.client.identify(last.pod), reports)


def _leadership(group: Group, decision: Decision) -> Leadership:
    """Return a decision in the form that the labels and the Events need."""
    state, pace = decision.state, pace_after(group, decision)
    voters = (member.voters for member in group.reporting if decision.delays_departures)
    return Leadership(
        leader=decision.leader,
        not_leading=frozenset(group.by_uid) - {decision.leader or decision.may_keep_label},
        dead=dead_members(group, decision.leader),
        settled=pace.settled,
        recheck_after=pace.recheck_after,
        is_changing=pace.is_changing,
        messages=decision.messages,
        not_departing=frozenset() if group.members_elect else group.followed.union(*voters),
        separated=failover.separated_members(group, state),
        record=None if state.record is NO_RECORD else state.record,
        change=state.change,
        notices=decision.notices,
        refusals={(uid, group.by_uid[uid].pod.switchover): refusal for uid, refusal in decision.refusals.items()},
    )
