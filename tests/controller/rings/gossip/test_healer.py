"""The healer among the model's Supervisors: what it asks, and what it leaves unsaid."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace

import pytest

from tests.controller.rings.gossip.supervisors import GROUP, Scripted, pod, reported
from tests.controller.rings.members import NOW
from tests.supervisor.lab import STEP, A, B, C, D, Lab, leader
from tests.supervisor.running.supervisor import Supervisor
from webhook.controller.rings.gossip.answers import MOST_LINES
from webhook.controller.rings.gossip.healer import Healer, HealResult
from webhook.controller.rings.gossip.message import Rumor, frame
from webhook.controller.rings.gossip.repairs import Kind
from webhook.controller.rings.gossip.reported import Election, ReportedState, Speaker, reported_state, speaker
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.standing import MOST_ASKED
from webhook.controller.rings.pods import Member


@dataclass
class Line:
    """Every Supervisor of a lab can be reached. asked: how often of what."""

    lab: Lab
    asked: Counter[str] = field(default_factory=Counter)

    def identify(self, there: Member) -> Speaker | ProbeError:
        self.asked["speaker"] += 1
        found = self._at(there)
        return (speaker(found.services()) or ProbeError.INVALID_RESPONSE) if found else ProbeError.CLOSED

    def fetch_state(self, there: Member) -> ReportedState | ProbeError:
        self.asked["reported_state"] += 1
        found = self._at(there)
        return reported_state(found.butterfly()) if found else ProbeError.CLOSED

    def send(self, there: Member, rumor: Rumor) -> ProbeError | None:
        found = self._at(there)
        if found is not None:
            found.receive(frame(rumor))
        return None if found else ProbeError.UNREACHABLE

    def _at(self, there: Member) -> Supervisor | None:
        found = self.lab.listening.get(there.address)
        return found if found is not None and found.running else None


@dataclass(slots=True)
class Ring:
    """Three settled Supervisors, and a healer that has seen that all is well. The leader's pod has its label."""

    lab: Lab
    line: Line
    healer: Healer
    pods: dict[str, Member]

    def leader_at(self) -> str:
        return next(at for at, process in self.lab.listening.items() if process.identity == leader(process))

    def look(self) -> HealResult:
        look = self.healer.heal(self.pods.values(), NOW + self.lab.clock.now)
        self.lab.wait(2)
        if leaders := {standing.leader for standing in look.standings.values()} - {""}:
            marks = {at: "true" if there.uid in leaders else "" for at, there in self.pods.items()}
            self.pods = {at: replace(there, mark=marks[at]) for at, there in self.pods.items()}
        return look


@pytest.fixture
def ring() -> Ring:
    lab = Lab(1)
    lab.ring(A, B, C)
    line = Line(lab)
    pods = {at: pod(n, address=at, hostname="") for n, at in enumerate((A, B, C), 1)}
    made = Ring(lab, line, Healer(line), pods)
    while made.look().again is not None:
        pass
    line.asked.clear()
    return made


def test_calm_look_asks_the_leader_and_one_in_turn(ring: Ring) -> None:
    looks = [ring.look() for _ in range(6)]
    assert all(not look.told and look.again is None for look in looks)
    assert ring.line.asked.keys() == {"reported_state"}
    assert 6 <= ring.line.asked["reported_state"] <= 12


def test_pod_without_a_ring_costs_no_question(ring: Ring) -> None:
    alone = Healer(ring.line)
    only = pod(1, address=A, hostname="", leader=False)
    for _ in range(5):
        alone.heal([only], NOW)
    assert ring.line.asked == {"speaker": 1}


def test_leader_of_a_very_large_group_is_certain_after_a_few_looks() -> None:
    healer, pods = Healer(Scripted(reported(1, 2, 3, leader=1))), [pod(n, hostname="") for n in range(1, 301)]
    looks = [healer.heal(pods, NOW + n).standings[GROUP].leader for n in range(6)]
    assert looks[0] == ""
    assert looks[-1] == pod(1).uid


def test_members_that_hundreds_of_pods_invent_are_not_kept() -> None:
    """A tenant can label all of its pods as leaders. The controller took 550 MB for a look at 300."""
    asked: list[str] = []

    class Inventive(Scripted):
        def fetch_state(self, there: Member) -> ReportedState | ProbeError:
            asked.append(there.uid)
            says = reported(1, 2, 3, leader=1)
            names = (f"{there.uid}-{n}" for n in range(0 if there.uid.endswith("1") else 5000))
            return replace(says, members=says.members | dict.fromkeys(names, says.members["id1"]))  # type: ignore[operator]

    pods = [pod(n, hostname="", mark="true") for n in range(1, 101)]
    look = Healer(Inventive(reported())).heal(pods, NOW)
    kept = {s.pod.uid: len(s.reported.members) for s in look.supervisors if s.reported}
    assert len(asked) <= 2 * MOST_ASKED
    assert 0 < sum(kept.values()) <= MOST_LINES
    assert {uid for uid in asked if uid.endswith("1")} <= kept.keys()
    assert look.standings[GROUP].leader == pod(1).uid, "whom they follow counts all the same"


def test_killed_container_is_reported_and_replaced_as_leader(ring: Ring) -> None:
    at = ring.leader_at()
    ring.lab.listening[at].kill()
    ring.pods[at] = replace(ring.pods[at], running_since=None)
    kinds = [message.kind for _ in range(3) for message in ring.look().told]
    assert kinds == [Kind.FAILOVER, Kind.FAILOVER, Kind.DEPARTURE, Kind.DEPARTURE]


def test_leader_that_refuses_connections_is_replaced_before_kubernetes_reports_its_end(ring: Ring) -> None:
    at = ring.leader_at()
    ring.lab.listening[at].kill()
    look = ring.healer.heal(ring.pods.values(), NOW + ring.lab.clock.now, cut_off={ring.pods[at].uid})
    assert [message.kind for message in look.told][:2] == [Kind.FAILOVER, Kind.FAILOVER]
    (standing,) = look.standings.values()
    assert standing.ended == {ring.pods[at].uid} <= standing.refuted


@pytest.mark.parametrize("since", ["refuses connections", "has another id", "is reported as restarted"])
def test_healer_still_reports_the_crash_of_a_leader_when_the_next_one_is_certain(ring: Ring, since: str) -> None:
    """A busy controller never sees the pod without a running container."""
    at = ring.leader_at()
    ring.lab.listening[at].kill()
    if since != "refuses connections":
        ring.lab.start(at, leads=True)
        ring.lab.wait(2)
    if since == "is reported as restarted":
        ring.pods[at] = replace(ring.pods[at], running_since=NOW + ring.lab.clock.now)
    standings = (ring.look().standings[GROUP] for _ in range(20))
    crashed = ring.pods[at].uid
    assert next(one for one in standings if one.leader not in ("", crashed)).ended == {crashed}


def leads_after_a_while(ring: Ring, *sick: str) -> str:
    """Return the address of the leader. sick: the pods that have not been Ready for long."""
    for at, there in ring.pods.items():
        since = NOW - 100 if at in sick else None
        ring.pods[at] = replace(there, ready=at not in sick, unready_since=since, unhealthy_after=60)
    looks = [ring.look() for _ in range(5)]
    assert {message.kind for look in looks for message in look.told} <= {Kind.REPLACE_UNHEALTHY}
    assert not any(look.standings[GROUP].ended for look in looks)
    found = leader(*ring.lab.listening.values())
    return next(at for at, process in ring.lab.listening.items() if process.identity == found)


def test_leader_that_stays_unhealthy_is_replaced_once_an_hour(ring: Ring) -> None:
    first = leads_after_a_while(ring)
    assert leads_after_a_while(ring, A, B, C) == first, "no other would be better"
    second = leads_after_a_while(ring, first)
    third = leads_after_a_while(ring, second)
    assert {first, second, third} == {A, B, C}
    assert leads_after_a_while(ring, third) == third, "leading makes them ill"
    ring.lab.clock.run_until(ring.lab.clock.now + 3600)
    assert leads_after_a_while(ring, third) != third


def test_leader_whose_pod_is_deleted_leads_until_it_has_noticed(ring: Ring) -> None:
    at = ring.leader_at()
    going = ring.pods[at] = replace(ring.pods[at], gone=True)
    ring.healer.heal(ring.pods.values(), NOW + ring.lab.clock.now)
    for _ in range(40):
        ring.lab.clock.run_until(ring.lab.clock.now + STEP)
        look = ring.healer.heal(ring.pods.values(), NOW + ring.lab.clock.now, connected={going.uid})
        (standing,) = look.standings.values()
        _, shown = ring.lab.listening[at].shown
        if standing.leader:
            break
        assert not look.told
    assert standing.leader
    assert shown[ring.lab.listening[at].group].leader != ring.lab.listening[at].identity


def test_group_is_never_without_a_leader_when_the_pod_of_one_is_deleted(ring: Ring) -> None:
    at = ring.leader_at()
    ring.pods[at] = replace(ring.pods[at], gone=True)
    look = ring.healer.heal(ring.pods.values(), NOW + ring.lab.clock.now)
    assert [message.kind for message in look.told] == [Kind.FAILOVER, Kind.FAILOVER]
    going = ring.lab.listening.pop(at)
    ring.lab.clock.after(1.0, going.terminate)
    for _ in range(200):
        ring.lab.clock.run_until(ring.lab.clock.now + STEP)
        assert all(process.elections[process.group].finished for process in ring.lab.listening.values())
    assert leader(*ring.lab.listening.values()) not in (None, going.identity)


def test_controller_that_is_shown_no_pods_says_nothing(ring: Ring) -> None:
    """Its view comes from a stale cache, or a bug: the containers run."""
    shown, ring.pods = ring.pods, {}
    assert not any(ring.look().told for _ in range(5))
    ring.pods = {A: shown[A]}
    assert not any(ring.look().told for _ in range(5))


@pytest.mark.parametrize("status", ["missing", "ended"])
def test_leader_that_still_answers_goes_on_to_lead_though_its_pod_seems_gone(ring: Ring, status: str) -> None:
    """The controller's view is old: that of an API server which has just restarted, say."""
    at = ring.leader_at()
    seems = ring.pods.pop(at)
    if status == "ended":
        ring.pods[at] = replace(seems, running_since=None)
    assert not any(ring.look().told for _ in range(4))


@pytest.mark.parametrize("hostname", ["another-pod", ""], ids=["another host", "no host in its first second"])
def test_address_that_has_gone_to_another_ring_is_not_introduced(ring: Ring, hostname: str) -> None:
    """The controller has not heard yet that pod 4 has another address, and a pod of another ring has this one."""
    ring.lab.start(D)
    ring.lab.wait(2)
    ring.lab.listening[D].hostname = hostname
    ring.pods[D] = pod(4, address=D, hostname="web-4")
    assert not any(ring.look().told for _ in range(5))


@pytest.mark.parametrize("answer", [*ProbeError, "another id", "the same id"])
def test_repair_does_not_reveal_the_new_owner_of_an_address(ring: Ring, answer: ProbeError | str) -> None:
    """A pod can invent members at this address, and wait for the message that they have departed."""
    gone = ring.lab.listening[C]
    ring.pods[C] = replace(ring.pods[C], hostname="web-3")
    ring.look()
    gone.kill()
    del ring.pods[C]
    other = Speaker(gone.identity if answer == "the same id" else "another", "payments-0")
    says, ask = answer if isinstance(answer, ProbeError) else other, ring.line.identify
    ring.line.identify = lambda there: says if there.address == C else ask(there)  # type: ignore[method-assign]
    told = [message.rumor for _ in range(3) for message in ring.look().told if message.kind is Kind.DEPARTURE]
    assert gone.identity in {rumor.member for rumor in told}  # type: ignore[union-attr]


def test_stale_repair_is_not_sent(ring: Ring) -> None:
    """The new Supervisor restarts between the question who it is and the message about it."""
    ring.lab.start(D)
    ring.lab.wait(2)
    ring.pods[D] = pod(4, address=D, hostname="")
    ask = ring.line.fetch_state

    def restarts(there: Member) -> ReportedState | ProbeError:
        ring.lab.listening[D].identity = "another"
        return ask(there)

    ring.line.fetch_state = restarts  # type: ignore[method-assign]
    assert not ring.look().told
    assert "another" in [m.rumor.member for m in ring.look().told if m.kind is Kind.JOIN]  # type: ignore[union-attr]


def test_groups_that_a_pod_invents_are_not_remembered(ring: Ring) -> None:
    class Inventive(Line):
        def fetch_state(self, there: Member) -> ReportedState | ProbeError:
            found = super().fetch_state(there)
            assert isinstance(found, ReportedState)
            invented = {f"g{n}.default": Election(f"g{n}.default", 0, "id1", finished=True) for n in range(1000)}
            return replace(found, elections=invented | dict(found.elections))

    healer = Healer(Inventive(ring.lab))
    healer.heal(ring.pods.values(), NOW + ring.lab.clock.now)
    assert healer._leaders.keys() == {GROUP}


def test_dead_member_that_another_one_knows_at_an_unknown_address_is_reported(ring: Ring) -> None:
    """Address translation does that, and so can any program in a pod. It ended the look at the whole ring."""
    identity = ring.lab.listening[C].identity

    class Translated(Line):
        def fetch_state(self, there: Member) -> ReportedState | ProbeError:
            found = super().fetch_state(there)
            if there.address != A or not isinstance(found, ReportedState):
                return found
            return replace(found, members={**found.members, identity: replace(found.members[identity], address="node")})

    ring.healer = Healer(Translated(ring.lab))
    ring.look()
    ring.lab.listening[C].kill()
    ring.pods[C] = replace(ring.pods[C], running_since=None)
    told = [message for _ in range(3) for message in ring.look().told]
    assert {m.to.pod.address for m in told if m.kind is Kind.DEPARTURE} == {B}


def test_healer_neither_reports_nor_replaces_a_restarted_leader_that_it_cannot_reach() -> None:
    line = Scripted(reported(1, 2, 3, leader=3))
    healer = Healer(line)
    healer.heal([pod(1), pod(2), pod(3)], NOW)
    line.blocked = {pod(3).uid}
    for seconds in range(1, 30):
        healer.heal([pod(1), pod(2), pod(3, running_since=NOW)], NOW + seconds)
    assert line.sent == []


def test_healer_finds_a_whole_ring_blocked_within_two_rounds() -> None:
    line, pods = Scripted(reported(*range(6))), [pod(n, leader=False) for n in range(6)]
    healer = Healer(line)
    for seconds in range(3):
        healer.heal(pods, NOW + seconds)
    line.blocked = {one.uid for one in pods}
    first, second = healer.heal(pods, NOW + 15), healer.heal(pods, NOW + 17)
    assert (len(first.silent), len(second.silent)) == (1, 6)
    assert first.again is not None
