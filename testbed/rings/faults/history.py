"""Generate a group, and the faults, operations, and edits that it meets, from a seed."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from random import Random

from testbed.rings.faults.situations import SITUATIONS
from testbed.rings.faults.steps import (
    EDITS,
    FAILURES,
    FOLLOWER,
    GLITCHES,
    KINDS,
    LAST_FOLLOWER,
    LEADER,
    OPERATIONS,
    PARALLEL_DRAINS,
    REJECTIONS,
    STALLS,
    WAYS_OUT,
    Kind,
    Moment,
    Step,
)
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.rings.model.kubelet import OwnState
from testbed.supervisor.running.service import Package

RESTART_DELAY_SECONDS = 10.0

_PACKAGES = {
    "persistent": 45,
    "in memory": 10,
    "standby": 5,
    "stateless": 4,
    "undeclared": 2,
    "suitability": 7,
    "position": 6,
    "synchronous": 7,
    "fencing": 20,
}
"""The kinds of packages, and how often each is drawn."""

_OWN_STATES = {OwnState.NONE: 1, OwnState.INHERITED: 2, OwnState.DISCARDED: 1, OwnState.KEPT: 1}
_FORMER_MEMBERS = (0, 0, 0, 30)

_SELF_FENCING_SHARE = 0.35
_FENCED_AFTER_SECONDS = 12
"""This is the time of Redis."""

_REJECTED_SHARE = 0.25
"""In this share of the histories with failures, a firewall also rejects the controllers."""

_FIRST_COPY_SECONDS = (30.0, 90.0)
_LEADER_ENDS = ("delete_pod", "delete_pod", "kill_container", "kill_container", "kill_process", "reboot", "shut_down")

_SLOW_HANDOVER_SECONDS = (5, 8, 11)
_WITHOUT_SCALING = {name: kind for name, kind in OPERATIONS.items() if name != "scale"}

_NEED_READY_FOLLOWERS = ("roll_out", "drain")
"""Kubernetes never completes these in a group whose standbys are not Ready."""

_BAD_MOMENTS = (Moment.VACANCY, Moment.HELD, Moment.APPOINTMENT, Moment.APPOINTMENT, Moment.COPYING)


@dataclass(frozen=True, slots=True)
class History:
    """The steps begin when the group serves and has data. `seed` decides all delays in the cluster."""

    seed: int
    setup: Setup
    steps: tuple[Step, ...]
    serves: bool | None = None
    """Whether the group must serve, or must wait, just before the last fault ends."""
    is_first_start: bool = False
    """Whether the steps begin as soon as the group has a leader, while the followers take their first copy."""
    hands_over: bool = False
    """Whether each leader whose pod is deleted must step down before it stops."""


def generate(seed: int) -> History:
    """Return an operation, an edit, a failure, or a situation, with faults that are aimed at its transitions."""
    random = Random(f"history {seed}")
    if family := _FAMILIES.get(seed % _FAMILY_SEEDS):
        return family(seed, random)
    situation = None if seed % 3 else SITUATIONS[seed // 3 % len(SITUATIONS)]
    setup = _draw_setup(random, random.choice(situation.packages) if situation else "")
    setup = _with_past(Random(f"past {seed}"), setup)
    [kind] = random.choices(("planned", "edit", "failure"), (15, 0 if setup.has_passive_followers else 12, 73))

    def draw(kinds: Mapping[str, Kind], moment: Moment, longest: float) -> Step:
        return _draw_step(random, setup, kinds, moment, longest)

    def aim(kinds: Mapping[str, Kind]) -> Step:
        return draw(kinds, random.choice(_BAD_MOMENTS), random.choice((0, 1, 3)))

    if situation:
        setup = situation.apply_to(setup)
        steps = [replace(step, wait=round(step.wait * random.uniform(0.8, 1.2), 1)) for step in situation.steps]
        if situation.serves is not None:
            return History(seed, setup, tuple(steps), situation.serves)
        steps += [aim(GLITCHES)] if random.random() < 0.5 else []
    elif kind == "edit":
        steps = [draw(EDITS, Moment.NOW, 5), draw(FAILURES, random.choice((Moment.NOW, Moment.WAITING)), 8)]
        steps.append(draw(WAYS_OUT, Moment.WAITING, 20))
        steps = steps if setup.has_data else steps[:1]  # Such a group needs no way out.
        if setup.has_data and setup.volume is Volume.CLAIM and not setup.package.synchronous and random.random() < 0.4:
            setup = replace(setup, placement=setup.placement[:1], elects_leader=False)
            steps[0] = Step(steps[0].wait, "become_leader_group", "", 3)
    elif kind == "planned":
        steps = [draw(OPERATIONS, Moment.NOW, 5), aim(GLITCHES)]
        steps += [draw(OPERATIONS, Moment.NOW, 8), aim(GLITCHES)] if random.random() < 0.6 else []
    else:
        steps = [draw(OPERATIONS | FAILURES, Moment.NOW, 5), aim(FAILURES)]
        for _ in range(random.choice((0, 1, 1, 2))):
            later = draw(OPERATIONS | GLITCHES | FAILURES, Moment.NOW, random.choice((2, 8, 25)))
            steps.insert(random.randint(1, len(steps)), later if random.random() < 0.6 else aim(GLITCHES | FAILURES))
        if random.random() < _REJECTED_SHARE:
            steps.insert(random.randint(0, len(steps)), draw(REJECTIONS, Moment.NOW, 8))
    for index, step in reversed(list(enumerate(steps))):
        if step.action == "scale" and step.amount == 0 and not situation:
            steps.insert(index + 1, Step(random.choice((2, 10, 10)), "scale", "", random.randint(2, 5)))
    return History(seed, _with_self_fencing(Random(f"fencing {seed}"), setup, steps), tuple(steps))


def _draw_step(random: Random, setup: Setup, kinds: Mapping[str, Kind], moment: Moment, longest: float) -> Step:
    actions = [action for action in kinds if _is_possible(setup, action)]
    [action] = random.choices(actions, [kinds[name].weight for name in actions])
    target, amount = random.choice(kinds[action].targets), random.choice(kinds[action].amounts)
    amount = max(amount, 2) if action == "scale" and amount and setup.package.synchronous else amount
    return Step(round(random.uniform(0, longest), 1), action, target, amount, moment)


def _stall(seed: int, random: Random) -> History:
    """Return a group in which a Supervisor hangs or is slow, and which may meet other steps meanwhile."""
    setup = _with_past(random, _draw_setup(random))
    steps = [_draw_step(random, setup, STALLS, Moment.NOW, 5)]
    for _ in range(random.choice((0, 1, 1, 2))):
        kinds = random.choice((STALLS, _WITHOUT_SCALING, GLITCHES, FAILURES))
        steps.append(_draw_step(random, setup, kinds, Moment.NOW, random.choice((2, 8, 25))))
    return History(seed, _with_self_fencing(random, setup, steps), tuple(steps))


def _maintenance(seed: int, random: Random) -> History:
    """Return a healthy group whose nodes are drained at once, or whose leader is deleted while followers are slow."""
    setup = _with_past(random, _draw_setup(random, random.choice(("persistent", "position", "fencing"))))
    setup = replace(setup, placement=(WORKERS * 2)[: random.choice((2, 2, 3, 3, 3, 5))])
    if random.random() < 0.5:
        steps = [_draw_step(random, setup, PARALLEL_DRAINS, Moment.NOW, 5)]
    else:
        # While its election is held, a leader that is fenced by that refuses its followers, so it cannot hand over.
        setup = replace(setup, package=replace(setup.package, fences=False))
        seconds = random.choice(_SLOW_HANDOVER_SECONDS)
        is_one_down = len(setup.placement) == 3 and random.random() < 0.5
        steps = [Step(1, "kill_container", LAST_FOLLOWER, 60)] if is_one_down else []
        steps += [Step(20, "slow_down", FOLLOWER, seconds), Step(0, "slow_down", LAST_FOLLOWER, seconds)]
        steps.append(Step(0, random.choice(("delete_pod", "drain")), LEADER))
    return History(seed, _with_self_fencing(random, setup, steps), tuple(steps), hands_over=True)


def _first_start(seed: int, random: Random) -> History:
    """Return a group that is known to replicate, and whose leader ends while the followers take a slow first copy."""
    setup = _with_past(random, _draw_setup(random, random.choice(("persistent", "suitability", "position"))))
    package = replace(setup.package, first_copy_seconds=random.choice(_FIRST_COPY_SECONDS))
    setup = replace(setup, package=package, declares_replication=not package.prints_position)
    action = random.choice(_LEADER_ENDS)
    steps = [Step(round(random.uniform(0, 60), 1), action, LEADER, random.choice(KINDS[action].amounts))]
    if random.random() < 0.6:
        [action] = random.choices(list(FAILURES), [kind.weight for kind in FAILURES.values()])
        target, amount = random.choice(FAILURES[action].targets), random.choice(FAILURES[action].amounts)
        if _is_possible(setup, action):
            steps.insert(random.randint(0, 1), Step(round(random.uniform(0, 8), 1), action, target, amount))
    return History(seed, setup, tuple(steps), is_first_start=True)


_FAMILY_SEEDS = 12
_FAMILIES = {5: _stall, 10: _maintenance, 11: _first_start}
"""One in twelve seeds belongs to each of these, by its remainder."""


def _with_self_fencing(random: Random, setup: Setup, steps: Sequence[Step]) -> Setup:
    """Let some asynchronous groups need a follower for their writes, unless they are meant to run without one."""
    is_ever_alone = len(setup.placement) < 2 or any(step.action == "scale" and step.amount == 1 for step in steps)
    if is_ever_alone or not setup.has_data or setup.package.synchronous or random.random() >= _SELF_FENCING_SHARE:
        return setup
    return replace(setup, package=replace(setup.package, fenced_after=_FENCED_AFTER_SECONDS))


def _with_past(random: Random, setup: Setup) -> Setup:
    """Draw what the Supervisors remember: the state of their last container, and former members."""
    [own_state] = random.choices(list(_OWN_STATES), list(_OWN_STATES.values()))
    return replace(setup, own_state=own_state, former_members=random.choice(_FORMER_MEMBERS))


def _is_possible(setup: Setup, action: str) -> bool:
    if action == "lag":  # Only a package that compares its copies can tell that a Ready follower lags.
        return setup.package.is_ranked
    if action == "move_data":
        return setup.volume is Volume.CLAIM
    return not setup.has_passive_followers or action not in _NEED_READY_FOLLOWERS


def _draw_setup(random: Random, kind: str = "") -> Setup:
    """Draw a group that is set up as the manual advises.

    So a group with data has a readiness probe that knows about replication, and a service without persistence has a
    restart delay, and takes a new leader without a restart.
    """
    size = random.choice((1, 2, 2, 3, 3, 3, 3, 3, 3, 4, 5))
    nodes = WORKERS if random.random() < 0.6 else WORKERS[:2]
    keeps_connection = random.random() < 0.5
    stateful_set, volume = random.choice(
        (
            (False, Volume.NONE),
            (False, Volume.EMPTY_DIR),
            (True, Volume.CLAIM),
            (True, Volume.CLAIM),
            (False, Volume.NONE),
        )
    )
    package = Package(
        listens_after=random.choice((0.0, 1.0)),
        copy_seconds=random.choice((0.0, 0.0, 3.0, 3.0, 8.0, 13.0)),
        lag_seconds=0.0 if keeps_connection else random.choice((0.05, 0.3)),
        hooks=frozenset(random.choice(({"reconfigure"}, ()))),
        fences=random.random() < 0.3,
        restart_delay=random.choice((0.0, RESTART_DELAY_SECONDS)),
    )
    kind = kind or random.choices(list(_PACKAGES), list(_PACKAGES.values()))[0]
    if kind in ("position", "synchronous", "fencing"):
        package = replace(package, prints_position=True, hooks=package.hooks | {"health-check"})
    if kind == "suitability":
        package = replace(package, hooks=package.hooks | {"suitability"})
    if kind == "fencing":
        package = replace(package, fenced_by_followers=True, hooks=package.hooks | {"reconfigure"})
    if kind in ("synchronous", "fencing"):
        package = replace(package, synchronous=True, fences=False)
        size, stateful_set, volume = max(size, 2), True, Volume.CLAIM
    if kind == "in memory":
        package = replace(
            package, persists=False, hooks=frozenset({"reconfigure"}), restart_delay=RESTART_DELAY_SECONDS
        )
        volume = Volume.NONE
    if kind == "undeclared":  # It keeps no data, and says nothing about that.
        volume = Volume.NONE
    return Setup(
        placement=tuple(nodes[number % len(nodes)] for number in range(size)),
        controllers=tuple(random.sample((*WORKERS, "n3", "n4"), 2)),
        package=replace(package, replicates=kind not in ("standby", "undeclared")),
        probes_replication=kind != "undeclared",
        stateful_set=stateful_set,
        deletes_unavailable=stateful_set and volume is Volume.CLAIM and random.random() < 0.4,
        volume=volume,
        stateless=kind == "stateless",
        keeps_connection=keeps_connection,
    )
