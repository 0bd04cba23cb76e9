"""What happens to a cluster, as a list of steps that Hypothesis can make and shrink."""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import partial
from operator import methodcaller

from hypothesis import strategies as st

from tests.controller.rings.model.world import World

NODES = 3

Step = methodcaller
"""A call of a method of `World`."""

Wait = partial(Step, "run")
Arrive = partial(Step, "arrive")
Delete = partial(Step, "delete")
RollOut = partial(Step, "roll_out")
Move = partial(Step, "move")
Restart = partial(Step, "restart")
RestartNode = partial(Step, "restart_node")
CutOff = partial(Step, "cut_off")
Down = partial(Step, "controller_goes_down")
HandOver = partial(Step, "hand_over")
Relist = partial(Step, "relist")

POD = st.integers(0, 11)
NODE = st.integers(0, NODES - 1)
WAIT = st.integers(0, 40) | st.integers(0, 200)
DELAYS = st.just(0) | st.integers(0, 90)
STEPS = st.one_of(
    st.builds(Arrive, st.integers(0, 1), st.integers(1, 4), NODE, DELAYS, DELAYS),
    st.builds(Wait, WAIT),
    st.builds(Delete, POD, st.booleans()),
    st.builds(Restart, POD, st.booleans(), st.integers(0, 5)),
    st.builds(RestartNode, NODE, st.integers(0, 30)),
    st.builds(Down, st.integers(1, 150)),
    st.builds(HandOver, st.integers(0, 20)),
    st.builds(Relist, st.integers(0, 20)),
)

ROLL_OUTS = st.builds(RollOut, st.integers(0, 1), st.integers(1, 30))
MOVES = st.builds(Move, st.integers(0, 1), st.integers(0, 1), st.integers(1, 30), st.integers(1, 4))
ALL_STEPS = STEPS | st.builds(CutOff, NODE, st.integers(1, 150)) | st.just(Relist(math.inf)) | ROLL_OUTS | MOVES
"""With those after which a ring heals only by gossip."""


def play(world: World, steps: Sequence[Step]) -> World:
    for step in steps:
        step(world)
    return world
