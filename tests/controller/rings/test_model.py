"""Test that rings form and stay whole under any disruption, in a model of Supervisors, kubelets, and controllers.

The simulated Supervisors of testbed/supervisor are tested against observations of real ones. The controllers run the
real code. One in ten probes and messages is lost.

The model makes only these assumptions:

(a) In a ring without a key, an address goes to another ring only when no file and no Supervisor of the first ring still
    has it. A real Supervisor that stops contacts even members that are long dead, and so gives its member list to the
    next owner of such an address. With keys, an address may be reused at once.
(b) No pod restarts with an address that is in its own peers file.

Where the controller cannot reach a ring, peer lists alone must keep it together. They need one more assumption:

(c) A container restarts only after the containers of its ring that restarted earlier have rejoined, although all pods
    of a node may restart at once. Otherwise, all members that know a pod could forget it at the same moment.
"""

import math
from collections.abc import Iterator, Sequence
from functools import partial
from operator import methodcaller
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from testbed.rings.model.connections import STALL_SECONDS
from tests.controller.rings.disruptions import DisruptedCluster
from tests.support.searches import tries
from webhook.common.names.keys import SWITCHOVER
from webhook.controller.leaders import labels
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.leaders.effects.labels import LabelChange

WRITES_PER_CHANGE = 9
"""Each of the first nine pods of a ring is in all of its peer lists, so the ninth pod causes nine writes."""

SEEDS = range(tries(quick=1, ci=1, thorough=100))

NODES = 3

Step = methodcaller
"""A call of a method of `DisruptedCluster`, which Hypothesis can generate and shrink."""

Wait = partial(Step, "run")
AddPods = partial(Step, "add_pods")
Delete = partial(Step, "delete")
RollOut = partial(Step, "roll_out")
Move = partial(Step, "move")
Restart = partial(Step, "restart")
RestartNode = partial(Step, "restart_node")
CutOff = partial(Step, "cut_off")
StopController = partial(Step, "stop_controller")
HandOver = partial(Step, "hand_over")
Relist = partial(Step, "relist")

POD = st.integers(0, 11)
NODE = st.integers(0, NODES - 1)
WAIT = st.integers(0, 40) | st.integers(0, 200)
DELAYS = st.just(0) | st.integers(0, 90)
STEPS = st.one_of(
    st.builds(AddPods, st.integers(0, 1), st.integers(1, 4), NODE, DELAYS, DELAYS),
    st.builds(Wait, WAIT),
    st.builds(Delete, POD, st.booleans()),
    st.builds(Restart, POD, st.booleans(), st.integers(0, 5)),
    st.builds(RestartNode, NODE, st.integers(0, 30)),
    st.builds(StopController, st.integers(1, 150)),
    st.builds(HandOver, st.integers(0, 20)),
    st.builds(Relist, st.integers(0, 20)),
)

ROLL_OUTS = st.builds(RollOut, st.integers(0, 1), st.integers(1, 30))
MOVES = st.builds(Move, st.integers(0, 1), st.integers(0, 1), st.integers(1, 30), st.integers(1, 4))
ALL_STEPS = STEPS | st.builds(CutOff, NODE, st.integers(1, 150)) | st.just(Relist(math.inf)) | ROLL_OUTS | MOVES
"""These include the steps after which only gossip can heal a ring."""

SEED = st.integers(0, 2**16)


def play(steps: Sequence[Step], seed: int, **options: Any) -> DisruptedCluster:
    cluster = DisruptedCluster(seed, **options)
    for step in steps:
        step(cluster)
    return cluster


@given(st.lists(ALL_STEPS, min_size=1, max_size=14), SEED, st.booleans())
def test_every_ring_is_whole_and_has_one_leader_once_changes_stop(steps: list[Step], seed: int, keyed: bool) -> None:
    assert play(steps, seed, keyed=keyed).settle() == []


@given(st.lists(STEPS, min_size=1, max_size=14), SEED, st.booleans())
def test_peer_lists_alone_form_a_ring(steps: list[Step], seed: int, keyed: bool) -> None:
    cluster = play(steps, seed, keyed=keyed, elects_leader=False, gossip=False, staggered_restarts=True)
    assert cluster.settle() == []
    assert cluster.server.peers_writes <= WRITES_PER_CHANGE * cluster.churn


# -- leaders ---------------------------------------------------------------------------------------------------------


def test_rollout_that_changes_the_ring_moves_the_label_to_the_new_ring_once() -> None:
    for seed in SEEDS:
        cluster = play([AddPods(ring=1, count=3), Wait(60), Move(1, ring=0)], seed)
        assert cluster.settle() == []
        old = [pod in {"u001", "u002", "u003"} for pod in cluster.server.leader_history]
        assert old == sorted(old, reverse=True)
        assert not old[-1]


def without_claims(pod: RingPod, number: str, groups: object, electing_separately: object) -> Iterator[LabelChange]:
    """Label the leader's pod without claiming leadership on the Service first."""
    yield LabelChange(pod.namespace, pod.name, pod.uid, LEADS)


@pytest.mark.parametrize("with_claims", [True, False])
def test_late_write_of_the_label_causes_two_labels_only_without_claims(
    monkeypatch: pytest.MonkeyPatch, with_claims: bool
) -> None:
    """The first label stalls on its way, while another controller takes over, and the leader changes."""
    cluster, change_label, stalled = play([AddPods(ring=1, count=3)], 0), labels._change_label, []
    cluster.losses.stall_rate = cluster.losses.rate = 0

    def stall_once(context, ring: object, change: LabelChange) -> bool:
        if change.value == LEADS and not stalled:
            stalled.append(cluster.server.pods[f"{change.namespace}/{change.name}"])
            cluster.losses.stall_rate = 1
            cluster.clock.after(0, setattr, cluster.losses, "stall_rate", 0)
        return change_label(context, ring, change)

    monkeypatch.setattr(labels, "_change_label", stall_once)
    if not with_claims:
        monkeypatch.setattr(labels, "label_steps", without_claims)
    assert cluster.wait(lambda: stalled)
    cluster.hand_over(0)
    assert cluster.wait(lambda: stalled[0].is_labeled)
    cluster.run(10)
    cluster.server.update(stalled[0], annotations=stalled[0].annotations | {SWITCHOVER: "any"})
    cluster.run(STALL_SECONDS)
    assert bool(cluster.settle()) is bool(cluster.server.duplicate_leaders) is not with_claims


# -- failures that no peer lists can repair ------------------------------------------------------------------------

SIX_ON_TWO_NODES = [*(AddPods(ring=1, node=n % 2) for n in range(6)), Wait(60)]
RE_ELECTED = [AddPods(ring=1, count=3), Wait(60), Delete(0), Delete(0), AddPods(ring=1, count=2), Wait(60)]
TWO_RINGS = [AddPods(ring=0, count=3, max_file_delay=20), AddPods(ring=1, count=3, max_file_delay=20), Wait(60)]
TWELVE = [AddPods(ring=1, count=12), Wait(60)]

BEYOND_LISTS = {
    "a node that is cut off for a minute": ([*SIX_ON_TWO_NODES, CutOff(0, 60), Wait(60)], "does not see"),
    "a group that grows after a re-election": ([*RE_ELECTED, AddPods(ring=1, count=3)], "waits for an election"),
    "a reboot that shuffles addresses": ([*TWO_RINGS, RestartNode(0)], "has met"),
    "all that know a pod restart at once": ([*TWELVE, *(Restart(pod) for pod in range(11))], "does not see"),
    "a group of one": ([AddPods(ring=1)], "waits for an election"),
}


@pytest.mark.parametrize("name", BEYOND_LISTS)
def test_gossip_and_keys_repair_what_lists_alone_do_not(name: str) -> None:
    steps, expected = BEYOND_LISTS[name]
    by_lists = (play(steps, seed, keyed=False, gossip=False, reuse_after=0) for seed in range(60))
    assert any(expected in problem for cluster in by_lists for problem in cluster.settle())
    assert not any(play(steps, seed, reuse_after=0).settle() for seed in SEEDS)


# -- failures that other rules for peer lists would cause ------------------------------------------------------------

DEATHS = [AddPods(0, count=5), AddPods(1, count=3), Wait(100), *[Delete(0, graceful=False)] * 2, Wait(150)]
RESTARTS = [AddPods(1, count=3), Wait(60), *[step for pod in range(3) for step in (Restart(pod), Wait(40))]]


@pytest.mark.parametrize(
    ("steps", "reuse_after"),
    [
        ([*DEATHS, *RESTARTS], 120),  # if dead addresses stay listed, a restarted pod calls another ring
        (
            [AddPods(1, count=20, max_file_delay=90), Wait(200)],
            None,
        ),  # a pod that is contacted first never reads its file
    ],
)
def test_lists_survive_reused_addresses_and_late_files(steps: list[Step], reuse_after: float | None) -> None:
    assert not any(
        play(steps, seed, elects_leader=False, gossip=False, staggered_restarts=True, reuse_after=reuse_after).settle()
        for seed in SEEDS
    )
