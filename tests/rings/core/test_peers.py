"""Test each rule of `plan_peers`. tests/controller/rings/test_model.py tests their effect on whole rings."""

from collections import Counter
from dataclasses import replace

from hypothesis import given
from hypothesis import strategies as st

from testbed.rings.model.pods import NOW, numbered_pod
from webhook.rings.core.peers import (
    MAX_PEERS,
    PEERS_PER_POD,
    RUNNING_SECONDS,
    SETTLED_SECONDS,
    has_live_peer,
    is_settled,
    plan_peers,
)
from webhook.rings.core.pods import UNKNOWN, RingPod

OLD = NOW - 10 * SETTLED_SECONDS


def applied(pods: list[RingPod], lists: dict[str, tuple[str, ...]], *, now: float = NOW) -> list[RingPod]:
    """Return the pods after these peer lists have been written to them."""
    return [replace(pod, peers=lists[pod.uid], peers_written_at=now) if pod.uid in lists else pod for pod in pods]


def converged(pods: list[RingPod], *, now: float = NOW) -> list[RingPod]:
    """Apply one plan, assert that no further one is needed, and return the pods."""
    after = applied(pods, plan_peers(pods, now), now=now)
    assert plan_peers(after, now) == {}
    return after


def ring(size: int, *, peers_written_at: float = 0.0) -> list[RingPod]:
    """Return the pods of a ring whose peer lists have converged."""
    return converged([numbered_pod(n) for n in range(size)], now=peers_written_at or NOW)


def test_list_that_the_controller_has_not_written_is_replaced() -> None:
    assert plan_peers([numbered_pod(1, peers=(UNKNOWN,))], NOW) == {"u00001": ()}
    assert plan_peers([numbered_pod(1, peers=(UNKNOWN,)), numbered_pod(2, peers=("10.0.0.1",))], NOW) == {
        "u00001": ("10.0.0.2",)
    }


def test_lists_of_a_small_ring_name_all_others() -> None:
    pods = ring(MAX_PEERS + 1)
    for pod in pods:
        assert set(pod.peers or ()) == {other.address for other in pods} - {pod.address}


def test_lists_of_a_larger_young_ring_name_the_same_seeds() -> None:
    pods = ring(60)
    lists = Counter(pod.peers for pod in pods)
    (seeds, common), *_ = lists.most_common()
    assert len(seeds or ()) == PEERS_PER_POD
    assert common == 60 - PEERS_PER_POD
    for pod in pods:
        if pod.address in (seeds or ()):
            assert {*(pod.peers or ()), pod.address} >= set(seeds or ())


def test_pod_that_has_just_restarted_is_not_settled() -> None:
    pod = numbered_pod(1, peers=("10.0.0.9",), peers_written_at=OLD, running_since=NOW - RUNNING_SECONDS)
    assert is_settled(pod, NOW)
    assert not is_settled(replace(pod, running_since=NOW - RUNNING_SECONDS + 1), NOW)
    assert not is_settled(replace(pod, running_since=None), NOW)
    assert not is_settled(replace(pod, peers_written_at=NOW - SETTLED_SECONDS + 1), NOW)
    assert not is_settled(replace(pod, peers_written_at=0.0), NOW)
    assert not is_settled(replace(pod, peers=()), NOW)


def test_arrivals_spread_over_the_settled_pods() -> None:
    pods = ring(20, peers_written_at=OLD)
    for number in range(100, 160):
        pods = converged([*pods, numbered_pod(number, running_since=None)])
    named = Counter(a for pod in pods[20:] for a in pod.peers or ())
    assert max(named.values()) <= 60 * PEERS_PER_POD / 20 + PEERS_PER_POD


def test_list_keeps_live_peers_and_drops_dead_ones_at_once() -> None:
    pods = [
        *ring(30, peers_written_at=OLD),
        numbered_pod(50, peers=("10.0.0.1", "10.9.9.9", "10.0.0.2"), peers_written_at=OLD),
    ]
    peers = plan_peers(pods, NOW)[pods[-1].uid]
    assert peers[:2] == ("10.0.0.1", "10.0.0.2")
    assert len(peers) == PEERS_PER_POD


def test_live_peer_must_be_another_pod() -> None:
    pod = numbered_pod(1, peers=("10.0.0.2",))
    assert has_live_peer(pod, {"10.0.0.2"})
    assert not has_live_peer(pod, {"10.0.0.3"})
    assert not has_live_peer(replace(pod, peers=(pod.address,)), {pod.address})
    assert not has_live_peer(replace(pod, peers=None), {"10.0.0.2"})


@st.composite
def arbitrary_rings(draw: st.DrawFn) -> list[RingPod]:
    """Draw a ring in any state: pods without an address, terminating pods, and lists with live and dead peers."""
    size = draw(st.integers(1, 24))
    addresses = [f"10.0.0.{n}" for n in range(size + 3)]
    lists = st.none() | st.lists(st.sampled_from(addresses), max_size=9).map(tuple)
    times = st.sampled_from((0.0, NOW - 5, NOW - 60, NOW - 500))
    pods = []
    for number in range(size):
        fields = {
            "address": draw(st.sampled_from(("", f"10.0.0.{number}", f"10.0.0.{number}", f"10.0.0.{number}"))),
            "terminating_or_finished": draw(st.sampled_from((False, False, False, True))),
            "peers": draw(lists),
            "peers_written_at": draw(times),
            "running_since": draw(st.none() | st.sampled_from((NOW - 1, NOW - 300))),
            "ready": draw(st.booleans()),
        }
        pods.append(numbered_pod(number, **fields))
    return pods


@given(arbitrary_rings(), st.integers(0, 400))
def test_plan_gives_every_pod_a_few_live_others_and_leaves_nothing_to_do(pods: list[RingPod], later: int) -> None:
    lists, live = plan_peers(pods, NOW), {pod.uid: pod for pod in pods if pod.live}
    addresses = {pod.address for pod in live.values()}
    for uid, peers in lists.items():
        assert set(peers) <= addresses - {live[uid].address}
        assert len(peers) == len(set(peers))
        assert len(set(peers) - set(live[uid].peers or ())) <= MAX_PEERS
    after = applied(pods, lists)
    assert len(addresses) < 2 or all(has_live_peer(pod, addresses) for pod in after if pod.live)
    assert plan_peers(after, NOW + later) == {}
