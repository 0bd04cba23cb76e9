"""Test since when the observer regards a member as unreachable, because a failover waits from that time."""

from unittest.mock import DEFAULT, Mock

import pytest

from testbed.rings.model.client import ScriptedClient, pod, reported
from testbed.rings.model.pods import NOW
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Process, SupervisorIdentity
from webhook.rings.leaders.evidence.votes import VoteCache
from webhook.rings.observation.client import Disconnect, ProbeError
from webhook.rings.observation.container_state import Stall
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.roles import Adoption
from webhook.rings.rounds.observer import SILENCE_SECONDS, Observer
from webhook.rings.rounds.schedule import ProbeSchedule


@pytest.mark.parametrize("probe_fails_first", [False, True])
@pytest.mark.parametrize(("seconds_ago", "counted"), [(0, 0), (1.5, 1.5), (8, 2)])
def test_silence_counts_from_the_closed_connection(probe_fails_first: bool, seconds_ago: float, counted: float) -> None:
    client, pods = ScriptedClient(reported(1, leader=1)), [pod(1, leader_label="true")]
    registry, uid = SupervisorRegistry(client, map), pods[0].uid
    observer = Observer(registry, ContainerHistory(), ProbeSchedule(VoteCache()))
    observer.observe(pods, {}, NOW)
    client.blocked.add(uid)
    if probe_fails_first:
        assert observer.observe(pods, {}, NOW + 10).probes_failed
    observer.observe(pods, {uid: Disconnect(seconds_ago, by_peer=False)}, NOW + 10.5)
    assert registry.last_known(uid).unreachable_since == NOW + 10.5 - counted - SILENCE_SECONDS


@pytest.mark.parametrize("error", [ProbeError.UNREACHABLE, ProbeError.CLOSED])
def test_all_silent_members_are_probed_in_the_round_in_which_one_is_back(error: ProbeError) -> None:
    client, pods = Mock(wraps=ScriptedClient(reported(1, 2))), [pod(1), pod(2)]
    registry = SupervisorRegistry(client, map)
    client.identify.side_effect = lambda _: error
    registry.identify_new(pods[:1], NOW)
    registry.identify_new(pods, NOW + 30)
    client.identify.side_effect = None
    registry.identify_new(pods, NOW + 60)
    assert len(registry.supervisors) == 2


@pytest.mark.parametrize(("started", "returned_at"), [(2, NOW + 30), (19, 0)], ids=["late", "in time"])
def test_container_that_kubernetes_reports_late_is_back_from_a_cut(started: int, returned_at: float) -> None:
    registry, pods = SupervisorRegistry(ScriptedClient(reported(1, 2)), map), [pod(1, running_since=NOW - 900)]
    registry.identify_new(pods, NOW + 20)
    registry.identify_new([*pods, pod(2, running_since=NOW + started)], NOW + 30)
    assert [registry.last_known(pod(n).uid).returned_at for n in (1, 2)] == [0, returned_at]


def test_lost_probe_does_not_bring_back_a_member_that_has_ended() -> None:
    client, target = ScriptedClient(reported(1)), pod(1, service_ports=(6379,))
    registry, client.refusing = SupervisorRegistry(client, map), {target.uid}
    registry.identify_new([target], NOW)
    registry.record_exit(target.uid, NOW + 1)
    registry.mark_unreachable(target.uid, ProbeError.CLOSED, NOW + 1)
    assert registry.find_ended(NOW + 1) == [target]
    registry.mark_unreachable(target.uid, ProbeError.UNREACHABLE, NOW + 2)
    known = registry.last_known(target.uid)
    assert (known.member_id in ("", "id1"), known.unreachable_since) == (False, NOW + 1)


@pytest.mark.parametrize(("lost_at", "since"), [(0, 60), (30, 0)], ids=["in the same cut", "later"])
def test_silence_begins_again_when_a_member_is_back_that_was_lost_in_the_same_cut(lost_at: int, since: int) -> None:
    client, pods = ScriptedClient(reported(1, 2)), [pod(1), pod(2)]
    registry = SupervisorRegistry(client, map)
    registry.identify_new(pods, NOW)
    registry.mark_unreachable(pod(1).uid, ProbeError.UNREACHABLE, NOW)
    registry.mark_unreachable(pod(2).uid, ProbeError.UNREACHABLE, NOW + lost_at)
    client.blocked = {pod(1).uid}
    registry.identify_new(pods, NOW + 60)
    assert registry.last_known(pod(1).uid).unreachable_since == NOW + since


@pytest.mark.parametrize("was_cut_off", [False, True])
@pytest.mark.parametrize("answers_first", [False, True])
def test_role_is_unknown_after_a_restart_that_follows_a_cut(was_cut_off: bool, answers_first: bool) -> None:
    """Behind the cut, the members may have elected a leader that the service still follows."""
    client, pods = Mock(wraps=ScriptedClient(reported(1, 2, leader=2))), [pod(1)]
    registry = SupervisorRegistry(client, map)
    observer = Observer(registry, ContainerHistory(), ProbeSchedule(VoteCache()))
    client.identify.return_value = SupervisorIdentity("id1", hooks=frozenset(), process=Process(30, NOW - 900, False))
    observer.observe(pods, {}, NOW)
    error = ProbeError.UNREACHABLE if was_cut_off else ProbeError.CLOSED
    if not was_cut_off:
        registry.record_exit(pods[0].uid, NOW + 10)
    registry.mark_unreachable(pods[0].uid, error, NOW + 10)
    client.identify.return_value = error
    observer.observe(pods, {}, NOW + 30)
    client.fetch_state.return_value = reported(1, 2, term=2)
    for seconds, since in ((40, -900), (45, 44))[not answers_first :]:
        process = Process(30, NOW + since, False)
        client.identify.return_value = SupervisorIdentity("id1", hooks=frozenset(), process=process)
        observer.observe(pods, {}, NOW + seconds)
        registry.verify(pods, NOW + seconds)
    assert registry.last_known(pods[0].uid).adoption == Adoption(follows="" if was_cut_off else "id2")


def refusing_leader(**fields: object) -> tuple[Observer, list[RingPod]]:
    """Return an observer whose probes of a known leader have been refused since NOW, and the pods."""
    client = Mock(wraps=ScriptedClient(reported(1, leader=1)))
    pods = [pod(1, leader_label="true", service_ports=(6379,), **fields)]
    observer = Observer(SupervisorRegistry(client, map), ContainerHistory(), ProbeSchedule(VoteCache()))
    observer.observe(pods, {}, NOW - 5)
    client.identify.return_value = client.fetch_state.return_value = ProbeError.CLOSED
    client.refuses_ports.return_value = True
    observer.observe(pods, {}, NOW)
    return observer, pods


@pytest.mark.parametrize(
    ("seconds", "by_peer", "has_ended"),
    [(0.1, True, True), (0.1, False, False), (20, True, False)],
    ids=["closed just after the probe", "reset", "closed long after the first refusal"],
)
def test_refusal_ends_a_member_only_with_its_idle_connection(seconds: float, by_peer: bool, has_ended: bool) -> None:
    observer, pods = refusing_leader()
    assert observer.registry.unreachable == {pods[0].uid: ProbeError.UNREACHABLE}
    observer.observe(pods, {pods[0].uid: Disconnect(0, by_peer)}, NOW + seconds)
    assert (observer.registry.last_known(pods[0].uid).unreachable_since is None) is has_ended


@pytest.mark.parametrize("ready", [False, True])
def test_member_that_stays_ready_long_after_its_exit_has_not_ended(ready: bool) -> None:
    observer, pods = refusing_leader(ready=ready, hang_seconds=65)
    observer.observe(pods, {pods[0].uid: Disconnect(0, by_peer=True)}, NOW + 1)
    observer.observe(pods, {}, NOW + 70)
    known = observer.registry.last_known(pods[0].uid)
    assert (known.member_id, known.unreachable_since is not None) == ("id1", ready)


SLOW, UNREACHABLE = ProbeError.SLOW, ProbeError.UNREACHABLE


@pytest.mark.parametrize(
    ("errors", "stall"),
    [
        ([SLOW], Stall.ACCEPTS),
        ([SLOW, SLOW, UNREACHABLE], Stall.HAS_ACCEPTED),
        ([SLOW, UNREACHABLE], None),
        ([UNREACHABLE, UNREACHABLE], None),
        ([SLOW, SLOW, None, UNREACHABLE], None),
    ],
    ids=["hangs", "hangs with a full queue", "a request was under way as its node died", "dead node", "has recovered"],
)
def test_requests_that_are_accepted_and_time_out_show_a_hang(errors, stall) -> None:
    client, pods = Mock(wraps=ScriptedClient(reported(1, leader=1))), [pod(1, leader_label="true")]
    observer = Observer(SupervisorRegistry(client, map), ContainerHistory(), ProbeSchedule(VoteCache()))
    for number, error in enumerate([None, *errors]):
        client.identify.return_value = client.fetch_state.return_value = error or DEFAULT
        observer.observe(pods, {}, NOW + 60 * number)
    assert observer.registry.last_known(pods[0].uid).stall is stall


@pytest.mark.parametrize(
    ("open_for", "ready", "has_ended"),
    [(0.2, True, True), (1, True, False), (1, False, True)],
    ids=["ends with it", "outlives it", "its kubelet agrees"],
)
def test_service_that_has_outlived_its_supervisor_ends_only_if_it_is_not_ready(open_for, ready, has_ended) -> None:
    """A firewall may have begun to reset connections."""
    observer, pods = refusing_leader(ready=ready)
    observer.registry.client.refuses_ports.return_value = False
    observer.observe(pods, {pods[0].uid: Disconnect(0, by_peer=True)}, NOW + open_for)
    observer.registry.client.refuses_ports.return_value = True
    observer.observe(pods, {}, NOW + 2)
    assert (observer.registry.last_known(pods[0].uid).unreachable_since is None) is has_ended


def test_wrong_role_in_the_record_overrules_what_a_standby_has_seen() -> None:
    client, pods = Mock(wraps=ScriptedClient(reported(1, leader=1))), [pod(1)]
    observer = Observer(SupervisorRegistry(client, map), ContainerHistory(), ProbeSchedule(VoteCache()))
    for seconds, process, leader in ((0, Process(30, NOW - 900, False), 1), (40, Process(None, NOW + 39, False), None)):
        client.fetch_state.return_value = reported(1, leader=leader)
        client.identify.return_value = SupervisorIdentity("id1", hooks=frozenset(), process=process)
        observer.observe(pods, {}, NOW + seconds)
        observer.registry.verify(pods, NOW + seconds)
    assert not observer.registry.last_known(pods[0].uid).adoption.misses("id1")
    observer.registry.assume_wrong_role([pods[0].uid], "id1")
    assert observer.registry.last_known(pods[0].uid).adoption.misses("id1")


def test_known_supervisor_that_refuses_connections_may_be_alive() -> None:
    """It would otherwise depart with the container that has ended before it at the same address."""
    registry, target = SupervisorRegistry(ScriptedClient(reported(1)), map), pod(1, has_leader_topology=False)
    registry.identify_new([target], NOW)
    registry.mark_unreachable(target.uid, ProbeError.CLOSED, NOW + 1)
    assert registry.unidentified_addresses(NOW + 1) == {target.address}


@pytest.mark.parametrize(
    ("is_redis", "last_probe", "pings", "is_silent"),
    [
        (True, ProbeError.SLOW, [ProbeError.SLOW] * 2, True),
        (True, ProbeError.UNREACHABLE, [ProbeError.UNREACHABLE] * 2, True),
        (True, ProbeError.SLOW, [ProbeError.UNREACHABLE] * 2, False),
        (True, ProbeError.SLOW, [ProbeError.SLOW, None, ProbeError.SLOW], False),
        (False, ProbeError.SLOW, [ProbeError.SLOW] * 2, False),
    ],
    ids=["frozen node", "dead node", "NetworkPolicy", "slow for a moment", "another service"],
)
def test_service_of_a_hung_redis_leader_is_silent_after_two_lost_pings(is_redis, last_probe, pings, is_silent) -> None:
    leader = pod(1, leader_label="true", reads_replication_field=is_redis, service_ports=(6379,))
    registry = SupervisorRegistry(client := Mock(), map)
    client.identify.side_effect = [ProbeError.SLOW] * 2 + [last_probe] * len(pings)
    client.ping_redis.side_effect = [None, *pings]
    for step in range(2 + len(pings)):
        registry.identify_new([leader], NOW + 100 * step)
    known = registry.last_known(leader.uid)
    assert (known.is_service_silent, known.stalled_since or known.unreachable_since) == (is_silent, NOW)
