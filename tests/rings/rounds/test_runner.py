"""Test the runner with simulated Supervisors: what it probes, and what it refrains from sending."""

from dataclasses import replace
from typing import Any
from unittest.mock import DEFAULT, Mock

import pytest

from testbed.rings.model.client import GROUP, ModelClient, ScriptedClient, pod, reported
from testbed.rings.model.pods import NOW
from testbed.samples.ring_pods import with_fields
from testbed.supervisor.lab import STEP, A, B, C, D, Lab, elected, leader
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import ReportedState, SupervisorIdentity
from webhook.rings.gossip.rumors import ElectionRumor, Health
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.leaders.evidence.votes import MAX_VOTERS_PROBED
from webhook.rings.leaders.record import to_text
from webhook.rings.leaders.state import ChangeReason
from webhook.rings.leaders.timings import HANDOVER_DELAY
from webhook.rings.messages import Message, MessageKind
from webhook.rings.observation.client import Disconnect, ProbeError
from webhook.rings.observation.registry import MAX_ENTRIES_PER_ROUND
from webhook.rings.rounds.result import RoundResult
from webhook.rings.rounds.runner import RoundRunner


class Ring:
    """Three settled Supervisors, and a runner that has found nothing to repair. The leader's pod has its label."""

    def __init__(self) -> None:
        self.lab = Lab(1)
        self.lab.ring(A, B, C)
        self.processes = self.lab.listening
        self.real = ModelClient(self.processes.get)
        self.client = Mock(wraps=self.real)
        self.runner = RoundRunner(self.client)
        self.pods = {address: pod(n, address=address, service_ports=(6379,)) for n, address in enumerate((A, B, C), 1)}
        while self.round().requeue_after is not None:
            pass
        self.lab.wait(10)
        self.client.reset_mock()

    def leader_address(self) -> str:
        return next(address for address, process in self.processes.items() if process.identity == leader(process))

    def change(self, address: str, **fields: Any) -> None:
        self.pods[address] = with_fields(self.pods[address], **fields)

    def heal(self, **connections: dict[str, Disconnect]) -> RoundResult:
        return self.runner.run(self.pods.values(), NOW + self.lab.clock.now, **connections)

    def decisions(self) -> list[Message]:
        """Run one round, and return what it has sent, except to the hook of a deleted leader."""
        return [message for message in self.heal().sent if message.kind is not MessageKind.KEEP_RUNNING]

    def heal_after_exit(self, address: str) -> RoundResult:
        """Run the round that follows when a pod closes the controller's idle connection."""
        return self.heal(disconnected={self.pods[address].uid: Disconnect(0, by_peer=True)})

    def round(self) -> RoundResult:
        """Run one round, wait for its messages to take effect, and move the leader label as the controller would."""
        result = self.heal()
        self.lab.wait(2)
        for leadership in result.leadership.values():
            for address, target in self.pods.items():
                if leadership.leader or target.uid in leadership.not_leading:
                    self.change(address, leader_label="true" if target.uid == leadership.leader else "")
        return result

    def sent(self, rounds: int, kind: MessageKind | None = None) -> list[Message]:
        """Run some rounds, and return the repairs that were sent, optionally only those of one kind."""
        return [repair for _ in range(rounds) for repair in self.round().sent if kind in (None, repair.kind)]


@pytest.fixture
def ring() -> Ring:
    return Ring()


def test_round_probes_only_the_leader_and_one_other_member_while_nothing_is_wrong(ring: Ring) -> None:
    assert all(not result.sent and result.requeue_after is None for result in (ring.round() for _ in range(6)))
    assert ring.client.identify.call_count <= 6, "the routine checks for crashes"
    assert 6 <= ring.client.fetch_state.call_count <= 12


def test_single_pod_that_elects_no_leader_is_not_probed_in_each_round(ring: Ring) -> None:
    runner = RoundRunner(ring.client)
    for _ in range(5):
        runner.run([pod(1, address=A, has_leader_topology=False)], NOW)
    assert [call[0] for call in ring.client.mock_calls] == ["identify", "fetch_state"]


def test_leader_of_a_very_large_group_is_certain_after_a_few_rounds() -> None:
    runner, pods = RoundRunner(ScriptedClient(reported(1, 2, 3, leader=1))), [pod(n) for n in range(1, 301)]
    results = [runner.run(pods, NOW + n).leadership[GROUP].leader for n in range(6)]
    assert results[0] == ""
    assert results[-1] == pod(1).uid


def test_members_that_hundreds_of_pods_invent_are_not_kept() -> None:
    """A tenant can label all of its pods as leaders. Without a limit, one round with 300 pods takes 550 MB."""
    probed: list[str] = []

    class InventingClient(ScriptedClient):
        def fetch_state(self, target: RingPod, focus=None) -> ReportedState | ProbeError:
            probed.append(target.uid)
            state = reported(1, 2, 3, leader=1)
            names = (f"{target.uid}-{n}" for n in range(0 if target.uid.endswith("1") else 5000))
            return replace(state, members=state.members | dict.fromkeys(names, state.members["id1"]))

    pods = [pod(n, leader_label="true") for n in range(1, 101)]
    result = RoundRunner(InventingClient(reported())).run(pods, NOW)
    kept = {s.pod.uid: len(s.reported.members) for s in result.supervisors if s.reported}
    assert len(probed) <= 2 * MAX_VOTERS_PROBED
    assert 0 < sum(kept.values()) <= MAX_ENTRIES_PER_ROUND
    assert {uid for uid in probed if uid.endswith("1")} <= kept.keys()
    assert result.leadership[GROUP].leader == pod(1).uid, "their votes still count"


def test_no_probe_that_times_out_delays_the_replacement_of_a_silent_leader() -> None:
    scripted, pods = ScriptedClient(reported(1, 2, 3, leader=1)), [pod(1, leader_label="true"), pod(2), pod(3)]
    client = Mock(wraps=scripted)
    runner = RoundRunner(client)
    runner.run(pods, NOW)
    scripted.blocked.add(pods[0].uid)
    scripted.reports = reported(2, 3, dead={1: Health.SUSPECT}, leader=1)

    def seconds_in_timeouts() -> int:
        probes = (*client.identify.call_args_list, *client.fetch_state.call_args_list)
        client.reset_mock()
        return sum(probe.args[0] == pods[0] for probe in probes)

    client.reset_mock()
    now = failed_at = NOW + 1
    while not (result := runner.run(pods, now)).leadership[GROUP].change:
        seconds = seconds_in_timeouts() + result.requeue_after
        assert seconds > 0, "a probe that is left out must not make the rounds spin"
        now += seconds
    assert now + seconds_in_timeouts() - failed_at == pytest.approx(13.4)


def test_leader_that_refuses_connections_is_replaced_before_kubernetes_reports_its_end(ring: Ring) -> None:
    address = ring.leader_address()
    ring.processes[address].kill()
    result = ring.heal_after_exit(address)
    assert [message.kind for message in result.sent][:2] == [MessageKind.FAILOVER, MessageKind.FAILOVER]
    (leadership,) = result.leadership.values()
    assert ring.pods[address].uid in leadership.not_leading


@pytest.mark.parametrize("since", ["refuses connections", "has another id", "is reported as restarted"])
def test_round_still_reports_the_crash_of_a_leader_when_the_next_one_is_certain(ring: Ring, since: str) -> None:
    """A busy controller never sees the pod without a running container."""
    address = ring.leader_address()
    ring.processes[address].kill()
    if since == "refuses connections":
        ring.heal_after_exit(address)
    else:
        ring.lab.start(address, leads=True)
        ring.lab.wait(2)
    if since == "is reported as restarted":
        ring.change(address, running_since=NOW + ring.lab.clock.now)
    reports = (ring.round().leadership[GROUP] for _ in range(20))
    crashed = ring.pods[address].uid
    assert (
        next(report for report in reports if report.leader not in ("", crashed)).change.reason
        is ChangeReason.CONTAINER_ENDED
    )


def leader_after_rounds(ring: Ring, *unhealthy: str) -> str:
    """Run some rounds in which the pods at these addresses have long been unready, and return the leader's address."""
    for address, target in ring.pods.items():
        now, ready = NOW + ring.lab.clock.now, address not in unhealthy
        times = {"ready_since": now} if ready else {"unready_since": now}
        ring.pods[address] = replace(target, ready=ready, unhealthy_after=60, **times)
    ring.lab.run(60)
    assert {repair.kind for repair in ring.sent(7)} <= {MessageKind.REPLACE_UNHEALTHY}
    assert leader(*ring.processes.values())
    return ring.leader_address()


def test_leader_that_stays_unhealthy_is_replaced_once_an_hour(ring: Ring) -> None:
    first = leader_after_rounds(ring)
    second = leader_after_rounds(ring, first)
    third = leader_after_rounds(ring, second)
    assert {first, second, third} == {A, B, C}
    assert leader_after_rounds(ring, third) == third, "all members became unhealthy while they led"
    ring.lab.run(3600)
    assert leader_after_rounds(ring, third) != third


def test_deleted_leader_leaves_its_service_and_is_then_replaced_without_an_election(ring: Ring) -> None:
    address = ring.leader_address()
    ring.change(address, terminating_or_finished=True)
    assert [message.kind for message in ring.sent(1)] == [MessageKind.KEEP_RUNNING], "it still has the label"
    assert not ring.decisions(), "it has only just lost the label"
    ring.lab.run(HANDOVER_DELAY + STEP)
    assert [message.recipient.pod.address for message in ring.decisions()] == [address]
    ring.lab.run(3)
    former = ring.processes[address]
    assert leader(former) != former.identity == leader(*(p for p in ring.processes.values() if p is not former))
    assert [message.kind for message in ring.decisions()] == [MessageKind.FAILOVER, MessageKind.FAILOVER]
    terminating = ring.processes.pop(address)
    ring.lab.clock.after(1.0, terminating.terminate)
    for _ in range(200):
        ring.lab.run(STEP)
        assert all(process.elections[process.group].finished for process in ring.processes.values())
    assert leader(*ring.processes.values()) not in (None, terminating.identity)


@pytest.mark.parametrize("status", ["missing", "ended"])
def test_leader_that_still_responds_remains_leader_although_its_pod_seems_gone(ring: Ring, status: str) -> None:
    """The controller's cache is stale, for example because the API server has just restarted."""
    address = ring.leader_address()
    stale = ring.pods.pop(address)
    if status == "ended":
        ring.pods[address] = replace(stale, running_since=None)
    assert not ring.sent(4)


def test_leader_behind_a_closed_gateway_at_a_lost_address_is_replaced_only_when_it_is_dead(ring: Ring) -> None:
    """The address gets no token, so the former pod and a closed pod of another ring respond alike."""
    address = ring.leader_address()
    former = ring.processes[address]
    ring.change(address, gateway_managed_token=True)
    ring.round()
    del ring.pods[address]
    ring.client.identify.side_effect = lambda target: ProbeError.TOKEN if target.address == address else DEFAULT
    assert not ring.sent(4)
    former.kill()
    assert former.identity in {repair.rumor.member for repair in ring.sent(30, MessageKind.DEPARTURE)}
    assert any(target.leader_label for target in ring.pods.values())


@pytest.mark.parametrize("hostname", ["another-pod", ""], ids=["another host", "no host in its first second"])
def test_address_that_has_moved_to_another_ring_is_not_joined(ring: Ring, hostname: str) -> None:
    """The controller does not know yet that pod 4 has a new address, and that a pod of another ring has its old one."""
    ring.lab.start(D)
    ring.lab.wait(2)
    ring.processes[D].hostname = hostname
    ring.pods[D] = pod(4, address=D, gateway_hostname="web-4")
    assert not ring.sent(5)


@pytest.mark.parametrize("response", [*ProbeError, "another id", "the same id"])
def test_repair_does_not_reveal_the_new_owner_of_an_address(ring: Ring, response: ProbeError | str) -> None:
    """A pod can invent members at this address, and wait for the message that they have departed."""
    gone = ring.processes[C]
    ring.change(C, gateway_hostname="web-3")
    ring.round()
    gone.kill()
    del ring.pods[C]
    other = SupervisorIdentity(gone.identity if response == "the same id" else "another", "payments-0")
    identity = response if isinstance(response, ProbeError) else other
    ring.client.identify.side_effect = lambda target: identity if target.address == C else DEFAULT
    assert gone.identity in {repair.rumor.member for repair in ring.sent(3, MessageKind.DEPARTURE)}


def test_pod_that_has_another_address_after_a_reboot_joins_while_its_former_member_departs(ring: Ring) -> None:
    follower = next(address for address in ring.pods if address != ring.leader_address())
    former = ring.processes[follower]
    former.kill()
    ring.lab.start(D)
    ring.lab.wait(2)
    ring.pods[follower] = with_fields(ring.pods[follower], address=D, running_since=NOW + ring.lab.clock.now)
    result = ring.round()
    sent = {(repair.kind, repair.rumor.member) for repair in result.sent if not isinstance(repair.rumor, ElectionRumor)}
    assert {(MessageKind.JOIN, ring.processes[D].identity), (MessageKind.DEPARTURE, former.identity)} <= sent
    assert not result.unreachable


@pytest.mark.parametrize("is_stored", [False, True])
def test_follower_departs_only_when_the_stored_record_no_longer_counts_it(ring: Ring, is_stored: bool) -> None:
    ring.runner = RoundRunner(ring.client, cluster=Cluster(store_record=lambda *_: is_stored))
    ring.sent(3)
    stored = to_text({GROUP: ring.heal().leadership[GROUP].record})
    follower = next(address for address in ring.pods if address != ring.leader_address())
    ring.processes[follower].kill()
    ring.change(follower, running_since=None)
    assert any(repair.kind is MessageKind.DEPARTURE for repair in ring.heal(records=stored).sent) is is_stored


def test_stale_repair_is_not_sent(ring: Ring) -> None:
    """The new Supervisor restarts between the probe that identifies it and the message about it."""
    ring.lab.start(D)
    ring.lab.wait(2)
    ring.pods[D] = pod(4, address=D)
    ring.client.fetch_state.side_effect = lambda *_: setattr(ring.processes[D], "identity", "another") or DEFAULT
    assert not ring.sent(1)
    assert "another" in [repair.rumor.member for repair in ring.sent(1, MessageKind.JOIN)]


def test_groups_that_a_pod_invents_are_not_remembered() -> None:
    state = reported(1, 2, leader=1)
    runner = RoundRunner(
        ScriptedClient(replace(state, elections=state.elections | {"invented.default": state.elections[GROUP]}))
    )
    runner.run([pod(1), pod(2)], NOW)
    assert runner._schedule._reported_leaders.keys() == {GROUP}


def test_dead_member_that_another_one_knows_at_an_unknown_address_is_reported(ring: Ring) -> None:
    """Address translation causes such reports, and any program in a pod can forge them."""
    identity = ring.processes[C].identity

    def translated(target: RingPod, _focus) -> ReportedState | ProbeError:
        state = ring.real.fetch_state(target)
        if target.address == A:
            state.members[identity] = replace(state.members[identity], address="node")
        return state

    ring.client.fetch_state.side_effect = translated
    ring.processes[C].kill()
    ring.change(C, running_since=None)
    assert {repair.recipient.pod.address for repair in ring.sent(3, MessageKind.DEPARTURE)} == {B}


def test_restarted_leader_that_a_round_cannot_reach_is_replaced_but_does_not_depart() -> None:
    client = ScriptedClient(reported(1, 2, 3, leader=3))
    runner = RoundRunner(client)
    runner.run([pod(1), pod(2), pod(3)], NOW)
    client.blocked, client.sent = {pod(3).uid}, []
    for seconds in range(1, 30):
        runner.run([pod(1), pod(2), pod(3, running_since=NOW)], NOW + seconds)
    assert {type(rumor) for rumor in client.sent} == {ElectionRumor}


def test_round_finds_a_whole_ring_blocked_within_two_rounds() -> None:
    client, pods = ScriptedClient(reported(*range(6))), [pod(n, has_leader_topology=False) for n in range(6)]
    runner = RoundRunner(client)
    for seconds in range(3):
        runner.run(pods, NOW + seconds)
    client.blocked = {target.uid for target in pods}
    first, second = runner.run(pods, NOW + 15), runner.run(pods, NOW + 17)
    assert (len(first.unreachable), len(second.unreachable)) == (1, 6)
    assert first.requeue_after is not None


def test_departures_wait_while_a_new_leader_is_not_confirmed() -> None:
    """Confirming that a pod has ended can take a second, during which clients would wait for the label."""
    client = ScriptedClient(reported(1, 2, 3, 4, 5, leader=5))
    runner, departed = RoundRunner(client), []
    for seconds, running in ((0, 5), (1, 4), (1.1, 3), (16.1, 3), (16.2, 3)):
        client.blocked = {pod(n).uid for n in range(running + 1, 6)}
        sent = runner.run([pod(n) for n in range(1, running + 1)], NOW + seconds).sent
        departed.append(any(repair.topic[1:] == (MessageKind.DEPARTURE, "id4") for repair in sent))
    assert departed == [False, False, False, True, False]


def test_leader_that_keeps_its_label_does_not_hand_over(ring: Ring) -> None:
    """This happens when a cluster policy denies the patch."""
    ring.change(ring.leader_address(), switchover="any")
    for _ in range(10):
        assert MessageKind.HANDOVER not in {message.kind for message in ring.heal().sent}
        ring.lab.wait(2)


def test_deleted_leader_that_stops_at_once_is_replaced_without_the_delay(ring: Ring) -> None:
    """Pods of earlier versions have no preStop hook."""
    address = ring.leader_address()
    ring.change(address, terminating_or_finished=True)
    ring.processes[address].terminate()
    ring.lab.run(1.1)
    assert MessageKind.FAILOVER in {message.kind for message in ring.heal_after_exit(address).sent}


def test_group_that_has_no_leader_for_a_month_is_still_healed() -> None:
    client = ScriptedClient(reported(1, dead=dict.fromkeys((2, 3), Health.CONFIRMED)))
    runner, pods, now, rounds = RoundRunner(client), [pod(1), pod(2), pod(3)], NOW, 0
    client.blocked = {pod(2).uid, pod(3).uid}
    while now < NOW + 31 * 86400:
        delay = runner.run(pods, now).requeue_after
        assert 0 < delay <= 5
        rounds += 1
        now += delay if rounds < 3500 else 6 * 3600  # A naive exponential backoff overflows in round 3,189.
    client.blocked, client.reports = set(), reported(1, 2, 3)
    assert any(runner.run(pods, now + seconds).sent for seconds in range(5))


@pytest.mark.parametrize("cause", [{"terminating_or_finished": True}, {"switchover": "any"}], ids=str)
def test_handover_is_not_undone_by_a_late_rumor_about_the_former_leader(ring: Ring, cause: dict[str, Any]) -> None:
    """A pod that joins during a handover, such as the replacement of a deleted leader, spreads the old result."""
    address = ring.leader_address()
    former = ring.processes[address]
    others = [process for process in ring.processes.values() if process is not former]
    old_result = elected(former.identity, former)
    ring.change(address, **cause)
    ring.round()  # The leader loses its label.
    while len(sent := ring.decisions()) < len(others):
        ring.lab.run(STEP)
    for process in others:
        ring.lab.tell(process, old_result)
    assert {process.elections[process.group].leader for process in others} == {sent[0].subject.member_id}


def test_failover_is_not_undone_by_a_late_rumor_about_the_former_leader(ring: Ring) -> None:
    """The result of a recent handover is still spreading when the new leader crashes."""
    address = ring.leader_address()
    former = ring.processes[address]
    others = [process for process in ring.processes.values() if process is not former]
    old_result = elected(former.identity, former)
    former.kill()
    sent = ring.heal_after_exit(address).sent
    for process in others:
        ring.lab.tell(process, old_result)
    assert {process.elections[process.group].leader for process in others} == {sent[0].subject.member_id}


def test_member_that_has_lost_the_rumor_about_its_leaders_service_gets_it_again(ring: Ring) -> None:
    """That happens when the launcher restarts a Supervisor, which keeps its id."""
    leading = ring.processes[ring.leader_address()]
    restarted = next(process for process in ring.processes.values() if process is not leading)
    ring.lab.wait(30)
    del restarted.rumors[leading.identity]
    restarted.start_election(restarted.group, term=0)
    ring.sent(10)
    assert (leading.identity in restarted.rumors, leader(*ring.processes.values())) == (True, leading.identity)


def test_no_probe_that_times_out_delays_the_hold_of_a_restarted_member(ring: Ring) -> None:
    """It can win with its own vote within seconds, and the followers of the former leader still have its address."""

    def identify(target: RingPod):
        return {A: ProbeError.CLOSED, B: ProbeError.UNREACHABLE}.get(target.address) or ring.real.identify(target)

    def probes_the_frozen_member() -> bool:
        ring.client.reset_mock()
        ring.round()
        return any(call.args[0].address == B for call in ring.client.identify.call_args_list)

    ring.client.identify.side_effect = identify
    ring.runner = RoundRunner(ring.client)
    assert probes_the_frozen_member()
    ring.change(A, running_since=NOW + ring.lab.clock.now, ready=False)
    assert [probes_the_frozen_member() for _ in range(4)] == [False] * 4
    ring.lab.wait(60)
    assert probes_the_frozen_member()
