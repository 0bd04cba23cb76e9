"""Rings come together and stay whole, in a model of Supervisors, kubelets and controllers, whatever happens.

The model's Supervisors are held to observations in tests/supervisor. What the controllers do is the product's own
code: the lists come from `membership.plan`, the messages from `gossip`. One question or message in ten is
lost. What is assumed of the world, and nothing else:

(a) In a ring without a key an address goes to another ring only when neither a file nor a Supervisor of the first still
    has it: one that stops says goodbye even to members long dead, and tells the next owner of such an address who
    lives (seen on real ones). With keys it may go there at once.
(b) No pod restarts under an address that its own file has.

Lists alone carry a ring where the controller cannot reach it. They need one assumption more:

(c) Containers of a ring restart by themselves only when those that restarted before have joined again; all pods of a
    node may restart at once. Otherwise all that know a pod could forget it in the same moment.
"""

from __future__ import annotations

import os
import random
from collections.abc import Iterable, Iterator, Mapping, Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.controller.rings.model import labels
from tests.controller.rings.model.schedule import (
    ALL_STEPS,
    STEPS,
    Arrive,
    CutOff,
    Delete,
    HandOver,
    Move,
    Restart,
    RestartNode,
    RollOut,
    Step,
    Wait,
    play,
)
from tests.controller.rings.model.world import Design, World
from webhook.controller.rings.leaders import LEADS, Mark
from webhook.controller.rings.pods import Member

QUIET_SECONDS = 400
WRITES_PER_CHANGE = 9
"""The first nine pods of a ring are in all lists of it: the ninth arrival writes nine."""

SEEDS = range(3 if os.environ.get("HYPOTHESIS_PROFILE", "quick") == "quick" else 20)
"""As many fewer as `quick` tries of everything else (tests/conftest.py)."""

LISTS_ALONE = Design(gossip=False)
Lists = dict[str, tuple[str, ...]]


def histories(steps: st.SearchStrategy[Step]) -> st.SearchStrategy[list[Step]]:
    return st.lists(steps, min_size=1, max_size=14)


def outcome(steps: Sequence[Step], seed: int, *, keyed: bool = False, design: Design | None = None) -> list[str]:
    """What is wrong once nothing has happened for a while."""
    return play(World(seed, keyed=keyed, design=design), steps).settle(QUIET_SECONDS)


@given(steps=histories(ALL_STEPS), seed=st.integers(0, 2**16), keyed=st.booleans())
def test_once_changes_stop_every_ring_is_one_and_has_one_leader(steps: list[Step], seed: int, keyed: bool) -> None:
    world = play(World(seed, keyed=keyed, leads=True, careful=False), steps)
    assert world.settle(QUIET_SECONDS) == []


@given(steps=histories(STEPS), seed=st.integers(0, 2**16), keyed=st.booleans())
def test_where_nobody_can_be_told_lists_alone_bring_a_ring_together(steps: list[Step], seed: int, keyed: bool) -> None:
    world = play(World(seed, keyed=keyed, design=LISTS_ALONE), steps)
    assert world.settle(QUIET_SECONDS) == []
    assert world.writes <= WRITES_PER_CHANGE * world.churn


# -- leaders ---------------------------------------------------------------------------------------------------------


def test_rollout_costs_one_hand_over() -> None:
    for seed in SEEDS:
        world = play(World(seed, leads=True, keyed=True), [Arrive(ring=1, count=4), Wait(60), RollOut(ring=1)])
        assert world.settle(QUIET_SECONDS) == []
        first, *later = dict.fromkeys(world.server.led)
        assert later == ["u005"], f"{first} should hand over to the first pod of the new template"


def test_rollout_that_changes_the_ring_moves_the_label_to_the_new_ring_once() -> None:
    for seed in SEEDS:
        world = play(World(seed, leads=True, keyed=True), [Arrive(ring=1, count=3), Wait(60), Move(1, ring=0)])
        assert world.settle(QUIET_SECONDS) == []
        old = [pod in {"u001", "u002", "u003"} for pod in world.server.led]
        assert old == sorted(old, reverse=True)
        assert not old[-1]


# Searches for a failure begin at the first seed that shows it. Another one does when the model changes.


def without_claims(pod: Member, number: str, groups: object, apart: object) -> Iterator[Mark]:
    """Label the pod that leads, once the label has been taken from the others."""
    yield Mark(pod.namespace, pod.name, pod.uid, LEADS)


def test_model_sees_two_labels_where_no_claims_keep_late_writes_away(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(labels, "label", without_claims)
    monkeypatch.setattr(labels, "SUSPENDED", 0.3)
    steps = [
        Arrive(ring=1, count=3),
        *[step for _ in range(6) for step in (Wait(30), HandOver(0), Delete(0), Arrive(1))],
    ]
    worlds = (play(World(seed, leads=True, keyed=True, careful=False), steps) for seed in range(48, 148))
    assert any(world.server.doubles for world in worlds)


# -- what lists cannot do, however good they are -------------------------------------------------------------------

SIX_ON_TWO_NODES = [*(Arrive(ring=1, node=n % 2) for n in range(6)), Wait(60)]
RE_ELECTED = [Arrive(ring=1, count=3), Wait(60), Delete(0), Delete(0), Arrive(ring=1, count=2), Wait(60)]
TWO_RINGS = [Arrive(ring=0, count=3, late=20), Arrive(ring=1, count=3, late=20), Wait(60)]
TWELVE = [Arrive(ring=1, count=12), Wait(60)]

BEYOND_LISTS = {
    "a node that is cut off for a minute": ([*SIX_ON_TWO_NODES, CutOff(0, 60), Wait(60)], "does not see"),
    "a group that grows after a re-election": ([*RE_ELECTED, Arrive(ring=1, count=3)], "waits for an election"),
    "a reboot that shuffles addresses": ([*TWO_RINGS, RestartNode(0)], "has met"),
    "all that know a pod restart at once": ([*TWELVE, *(Restart(pod) for pod in range(11))], "does not see"),
    "a group of one": ([Arrive(ring=1)], "waits for an election"),
}


@pytest.mark.parametrize("name", BEYOND_LISTS)
def test_lists_alone_do_not_mend(name: str) -> None:
    steps, expected = BEYOND_LISTS[name]
    design = Design(reused_after=0, gossip=False)
    worlds = (World(seed, leads=True, careful=False, design=design) for seed in range(60))
    assert any(expected in problem for world in worlds for problem in play(world, steps).settle(QUIET_SECONDS))


@pytest.mark.parametrize("name", BEYOND_LISTS)
def test_gossip_and_keys_mend(name: str) -> None:
    steps, _ = BEYOND_LISTS[name]
    for seed in SEEDS:
        world = World(seed, leads=True, keyed=True, careful=False, design=Design(reused_after=0))
        assert play(world, steps).settle(QUIET_SECONDS) == []


# -- designs that are known to fail --------------------------------------------------------------------------------


def live(members: Iterable[Member]) -> list[Member]:
    return sorted((m for m in members if m.live), key=lambda m: (m.created, m.uid))


def changed(members: Sequence[Member], lists: Mapping[str, Sequence[str]]) -> Lists:
    return {m.uid: tuple(lists[m.uid]) for m in members if tuple(lists[m.uid]) != (m.peers or ())}


def dead_ones_stay(members: Iterable[Member], now: float) -> Lists:
    """Older pods, and what has been listed once stays listed."""
    ours = live(members)
    lists = {}
    for number, m in enumerate(ours):
        others = ours[:number] or ours[1:]
        more = [o.address for o in others if o.address not in (m.peers or ())]
        lists[m.uid] = (*(m.peers or ()), *more)[: max(3, len(m.peers or ()))]
    return changed(ours, lists)


def older_by_hash(members: Iterable[Member], now: float) -> Lists:
    """The first design: three pods created before, by rendezvous hash; entries that live are kept."""
    ours = live(members)
    addresses = {m.address for m in ours}
    lists = {}
    for number, m in enumerate(ours):
        others = ours[:number] or ours[1:]
        kept = [a for a in m.peers or () if a in addresses and a != m.address]
        ranked = sorted(others, key=lambda o: random.Random(f"{m.uid} {o.uid}").random())
        lists[m.uid] = (*kept, *(o.address for o in ranked if o.address not in kept))[: max(3, len(kept))]
    return changed(ours, lists)


REUSED = 120.0
"""Seconds after which an address goes to the next pod: time enough to withdraw it."""
CHURN = [
    *(Arrive(ring=0, count=5), Arrive(ring=1, count=3), Wait(100)),
    *(Delete(0, graceful=False), Delete(0, graceful=False), Wait(150)),
    *(Arrive(ring=1, count=3), Wait(60)),
    *[step for pod in range(3) for step in (Restart(pod), Wait(40))],
]
LATE_BIRTH = [Arrive(ring=1, count=20, late=90), Wait(200)]

BAD = {
    # A pod of the other ring gets the address, and a restarted one calls it.
    "dead addresses stay": (Design(dead_ones_stay, gossip=False, reused_after=REUSED), CHURN, "has met"),
    # A pod that is contacted before its file arrives never reads it; those that contact it may list nobody else.
    "older pods by hash": (Design(older_by_hash, gossip=False), LATE_BIRTH, "does not see"),
}


@pytest.mark.parametrize("name", BAD)
def test_model_fails_what_is_known_to_fail(name: str) -> None:
    design, steps, expected = BAD[name]
    wrong = (outcome(steps, seed, design=design) for seed in range(15, 215))
    assert any(expected in problem for problems in wrong for problem in problems)


@pytest.mark.parametrize("name", BAD)
def test_shipped_policy_passes_the_same_schedules(name: str) -> None:
    """Every ring has a key, unless the user says otherwise."""
    design, steps, _ = BAD[name]
    shipped = Design(gossip=False, reused_after=design.reused_after)
    assert [outcome(steps, seed, keyed=True, design=shipped) for seed in SEEDS] == [[]] * len(SEEDS)
