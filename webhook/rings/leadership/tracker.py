"""Run the state machine of each leader group of a ring, and keep its state from one round to the next."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.gossip.message import Health
from webhook.rings.leadership import record as records
from webhook.rings.leadership.group import Group, Member
from webhook.rings.leadership.machine import decide
from webhook.rings.leadership.messages import hold_unled_members
from webhook.rings.leadership.record import NO_RECORD, Followers, Phase, Record
from webhook.rings.leadership.state import Decision, GroupState, Leadership
from webhook.rings.leadership.terms import Term
from webhook.rings.leadership.votes import VoteCache, count_votes
from webhook.rings.observation.registry import SupervisorRegistry, still_runs
from webhook.rings.observation.supervisors import LiveSupervisor, Observation, by_group
from webhook.rings.pods import RingPod, leader_groups
from webhook.rings.repairs import Repair

_MAX_DOUBT_SECONDS = 12.0
"""A leader that is cut off has lost its quorum this long after its followers began to suspect it."""

_CLAIM_CACHE_SECONDS = 5.0
_MAX_CLAIMS_PER_ROUND = 32


def _no_log(*_: object, **__: object) -> None:
    """Discard a line of the log."""


@dataclass(frozen=True, slots=True)
class Cluster:
    """What the state machine needs from the controller, apart from the pods."""

    is_current: Callable[[Sequence[RingPod]], bool] = lambda _: True
    """This confirms that the API server has the pods of a group as they are given. A watch can be stale."""
    claim_created: Callable[[str, str], float | None] = lambda _namespace, _name: 0.0
    """This returns when a PersistentVolumeClaim was created, None if there is none, or 0 if that is unknown."""
    log: Callable[..., None] = _no_log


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
    _claims: dict[tuple[str, str], tuple[float, float | None]] = field(default_factory=dict)
    _stored: tuple[str, Mapping[str, Record]] = ("", {})

    def decide(self, observed: Observation, stored: str, now: float) -> dict[str, Leadership]:
        """Return what each group needs. `stored` is the annotation with the records, for groups without a state."""
        pods = leader_groups(observed.pods)
        self._states = {name: self._states.get(name) or self._stored_state(stored, name) for name in pods}
        self._claims = {key: entry for key, entry in self._claims.items() if now - entry[0] < _CLAIM_CACHE_SECONDS}
        decided = {group.name: self._decide(group) for group in self._groups(observed, pods, now)}
        self._reasons = {name: self._reasons[name] for name in pods}
        self._answering_leaders = {name: m for name, m in self._answering_leaders.items() if name in pods}
        return decided

    def stand_by(self, observed: Observation, stored: str, now: float) -> dict[str, Leadership]:
        """Return only the holds that each group needs. A controller without the Lease decides nothing."""
        pods = leader_groups(observed.pods)
        self._states = {name: self._stored_state(stored, name) for name in pods}
        result = {}
        for group in self._groups(observed, pods, now):
            record = self._states[group.name].record
            is_managed = record is not NO_RECORD and not group.members_elect
            holds = list(hold_unled_members(group, record)) if is_managed else []
            leader = group.running(record.leader)
            is_led = leader is not None and leader.claims_to_lead and leader.has_quorum
            # A member that has just started would elect with the other new ones.
            is_starting = any(m.may_run and not m.supervisor and m.is_starting(now) for m in group.members)
            is_held = not group.is_partly_probed and all(e.held for m in group.members if (e := m.election))
            is_safe = not is_managed or (not is_starting and (is_held or (is_led and not holds)))
            result[group.name] = Leadership(messages=holds, settled=is_safe)
        self.forget()
        return result

    def forget(self) -> None:
        """Start again from the stored records, because another controller may have changed them."""
        self._states, self._reasons, self._answering_leaders = {}, {}, {}

    def record_sent(self, sent: Iterable[Repair], now: float) -> None:
        for repair in sent:
            if state := self._states.get(name := repair.recipient.pod.service_group):
                self._states[name] = state.after_sending(repair, now)

    def _stored_state(self, text: str, name: str) -> GroupState:
        if self._stored[0] != text:
            self._stored = text, records.from_text(text)
        record = self._stored[1].get(name, NO_RECORD)
        return GroupState(record=record, term=Term.of(record))

    def _decide(self, group: Group) -> Leadership:
        """Run the state machine. If it wants another leader, confirm the pods, or else run it again without that."""
        before = self._states[group.name]
        group.claims_created = self._read_claims(group, before.record)
        decision = decide(group, before, self.handover_delay)
        if _changes_leader(before, decision.state) and not self._confirm(group):
            group = replace(group, pods_confirmed=False)
            decision = decide(group, before, self.handover_delay)
        state = self._states[group.name] = decision.state
        if (leader := group.running(state.record.leader)) and leader.supervisor:
            self._answering_leaders[group.name] = leader
        elif group.pods_confirmed:
            self._answering_leaders.pop(group.name, None)
        if self._reasons.get(group.name) != (state.record.phase, decision.reason):
            self._reasons[group.name] = state.record.phase, decision.reason
            phase = state.record.phase
            self.cluster.log("info", "leadership decided", group=group.name, phase=str(phase), reason=decision.reason)
        return _leadership(group, decision)

    def _confirm(self, group: Group) -> bool:
        """Return whether the pods are current, and a leader whose container Kubernetes reports as ended has ended."""
        last = self._answering_leaders.get(group.name)
        current = group.by_uid.get(last.pod.uid) if last else None
        seems_ended = last and (current is None or current.pod.running_since is None)
        if last and seems_ended and still_runs(last.member_id, last.pod, self.registry.client.identify(last.pod)):
            return False
        return self.cluster.is_current([member.pod for member in group.members])

    def _read_claims(self, group: Group, record: Record) -> dict[tuple[str, str], float | None]:
        """Return when the claims were created on which a decision may depend. A quiet group needs none."""
        if not record.has_claims:
            return {}
        namespaces = {
            member.pod.namespace for member in group.members
        }  # Anyone who may change Services writes records.
        copies = [copy for copy in (*record.in_sync, *record.behind) if copy.claim and copy.namespace in namespaces]
        leader = group.running(record.leader)
        if record.phase is Phase.LEADING and leader and leader.supervisor and not group.forced:
            has_unready = record.followers is Followers.UNKNOWN and not all(m.pod.ready for m in group.members)
            # A new pod may have a new claim of the same name, and must not take over as if it were in sync.
            replaced = [copy for copy in copies if copy in record.in_sync and copy.uid not in group.by_uid]
            copies = replaced + [copy for copy in copies if has_unready and copy.uid == leader.pod.uid]
        else:
            copies = [copy for copy in copies if copy.uid not in group.by_uid]
        keys = [(copy.namespace, copy.claim) for copy in copies][:_MAX_CLAIMS_PER_ROUND]
        for key in keys:
            if key not in self._claims:
                self._claims[key] = group.now, self.cluster.claim_created(*key)
        return {key: self._claims[key][1] for key in keys}

    def _groups(self, observed: Observation, pods: Mapping[str, Sequence[RingPod]], now: float) -> Iterable[Group]:
        answering = {s.pod.uid: s for s in (*observed.voters, *observed.terminating)}
        voters = by_group(self.votes.with_cached_votes(observed.voters, now)) if pods else {}
        ring_size = sum(pod.running_since is not None for pod in observed.pods)
        for name, group_pods in sorted(pods.items()):
            reports = [s for pod in group_pods if (s := answering.get(pod.uid)) and s.reported]
            ids_by_address = _ids_by_address(reports) if any(pod.uid not in answering for pod in group_pods) else {}
            members = [self._member(pod, answering.get(pod.uid), ids_by_address) for pod in group_pods]
            ended = [member.pod.uid for member in members if not member.may_run]
            yield Group(
                name=name,
                members=members,
                now=now,
                votes=count_votes(voters.get(name, ()), group_pods, now, ended),
                ended=observed.ended,
                ring_size=ring_size,
                has_key=all(map(self.registry.client.can_send, group_pods)),
            )

    def _member(self, pod: RingPod, supervisor: LiveSupervisor | None, ids_by_address: Mapping[str, str]) -> Member:
        known = self.registry.last_known(pod.uid)
        member_id = known.member_id
        if not member_id and known.unreachable_since is not None:  # It has never answered this controller.
            record = self._states[pod.service_group].record
            copies = (record.leader, *record.in_sync)
            same = (c.member_id for c in copies if c and (c.uid, c.started_at) == (pod.uid, pod.running_since))
            member_id = next(same, "") or ids_by_address.get(pod.address, "")
        return Member(pod, supervisor, member_id, known.unreachable_since, known.crashed_at)


def _ids_by_address(supervisors: Sequence[LiveSupervisor]) -> dict[str, str]:
    """Return the member that is most alive at each address, according to the first of these reports."""
    entries = supervisors[0].reported.members.items() if supervisors and supervisors[0].reported else ()
    return {entry.address: member_id for member_id, entry in sorted(entries, key=lambda item: -item[1].health)}


def _changes_leader(before: GroupState, after: GroupState) -> bool:
    """Return whether a decision begins a change of the leader, or gives up data. A handover is confirmed only once."""
    if before.handover:
        return False
    gives_up_data = before.record.data_lost_at != after.record.data_lost_at
    is_new = after.change is not None and (before.change is None or before.change.decided_at != after.change.decided_at)
    return bool(after.handover or is_new or gives_up_data)


def _leadership(group: Group, decision: Decision) -> Leadership:
    """Return a decision in the form that the labels and the Events need."""
    state, leader = decision.state, decision.state.record.leader
    is_doubted = state.doubted_since is not None and group.now - state.doubted_since < _MAX_DOUBT_SECONDS
    witnesses = [m for m in group.reporting if m.pod.uid == decision.leader] or group.reporting

    def is_dead(member: Member) -> bool:
        # A suspicion is enough if the controller does not reach the member either.
        limit = Health.CONFIRMED if member.supervisor else Health.SUSPECT
        healths = (witness.health_of(member) for witness in witnesses if witness is not member)
        return 2 * sum(health is not None and health >= limit for health in healths) > len(witnesses)

    return Leadership(
        leader=decision.leader,
        not_leading=frozenset(group.by_uid) - {decision.leader or decision.may_keep_label},
        dead=frozenset(m.pod.uid for m in group.members if (m.pod.ready or m.pod.follower_label) and is_dead(m)),
        settled=decision.settled,
        recheck_after=decision.recheck_after,
        failover_is_near=decision.failover_is_near,
        messages=decision.messages,
        followed=frozenset() if group.members_elect else group.followed,
        doubted=leader.member_id if leader and is_doubted else "",
        record=None if state.record is NO_RECORD else state.record,
        change=state.change,
        notices=decision.notices,
        refusals={(uid, group.by_uid[uid].pod.switchover): refusal for uid, refusal in decision.refusals.items()},
    )
