"""Generate a group, and the faults, operations, and edits that it meets, from a seed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from random import Random

from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.supervisor.running.service import Package

RESTART_DELAY_SECONDS = 10.0

LEADER, FOLLOWER, LAST_FOLLOWER, NEWEST = "the leader", "the first follower", "the last follower", "the newest pod"
CONTROLLER = "the active controller"

_PODS = (LEADER, LEADER, LEADER, FOLLOWER, FOLLOWER, LAST_FOLLOWER, NEWEST)
_FOLLOWERS = (FOLLOWER, LAST_FOLLOWER)
_NODES = (*_PODS, CONTROLLER)
_NO_TARGET = ("",)
_NODE_SECONDS = (8, 15, 15, 25, 25, 25, 40, 40, 65, 65)
_UNTIL_EVICTION_SECONDS = 370


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of step: how often it is drawn, the targets and amounts to draw from, and its sentence in a story."""

    weight: float
    targets: tuple[str, ...]
    amounts: tuple[float, ...]
    text: str


OPERATIONS = {
    "roll_out": Kind(3, _NO_TARGET, (0,), "A rollout starts"),
    "drain": Kind(2, _PODS, (0,), "The node of {target} is drained"),
    "scale": Kind(5, _NO_TARGET, (0, 0, 1, 2, 3, 3, 4, 5), "The workload is scaled to {amount:g}"),
    "switch_over": Kind(3, ("any pod", "any pod", FOLLOWER, NEWEST), (0,), "A switchover to {target} is requested"),
    "delete_pod": Kind(2, _PODS, (0,), "A person deletes {target}"),
}
GLITCHES = {
    "lose_probe": Kind(
        4, (LEADER, LEADER, *_PODS), (0, 0, 0, 1, 2, 4), "A probe of {target} will time out, after {amount:g} others"
    ),
    "fail_send": Kind(2, _PODS, (0, 0, 1), "A message to {target} will time out, after {amount:g} others"),
    "slow_copy": Kind(1, _NO_TARGET, (15, 30), "No follower completes a copy for {amount:g} s"),
    "lag_census": Kind(2, _PODS, (0,), "The census of {target} will miss the result of the next election"),
}
"""These faults must not cost a planned operation any write."""
FAILURES = {
    "power_off": Kind(5, _NODES, _NODE_SECONDS, "The node of {target} is off for {amount:g} s"),
    "reboot": Kind(1, _NODES, (3, 5), "The node of {target} reboots in {amount:g} s"),
    "lose_node": Kind(
        0.1, _PODS, (_UNTIL_EVICTION_SECONDS,), "The node of {target} is off until its pods are deleted by force"
    ),
    "cut_off": Kind(3, _NODES, _NODE_SECONDS, "The node of {target} is cut off for {amount:g} s"),
    "block_node": Kind(2, _PODS, (8, 25, 40, 65), "The controllers do not reach the node of {target} for {amount:g} s"),
    "hang_kubelet": Kind(1, _PODS, (20, 65), "The kubelet of {target} hangs for {amount:g} s"),
    "kill_container": Kind(4, _PODS, (1, 1, 10), "The container of {target} is killed, and down for {amount:g} s"),
    "shut_down": Kind(
        1.5, _PODS, (20, 40), "The node of {target} is shut down gracefully, and back after {amount:g} s"
    ),
    "panic": Kind(4, _PODS, (1, 1, 2, 5), "The Supervisor of {target} panics, and is back after {amount:g} s"),
    "panic_at_next_term": Kind(2, _PODS, (1, 2), "The next higher term makes the Supervisor of {target} panic"),
    "kill_supervisor": Kind(
        1.5, _PODS, (0.5, 3, 20), "The Supervisor of {target} is killed, and its service stops after {amount:g} s"
    ),
    "lag": Kind(1, _FOLLOWERS, (4,), "The copy in {target} lags by {amount:g} s for a while"),
    "force": Kind(0.5, _FOLLOWERS, (0,), "A person forces {target} to lead"),
    "kill_process": Kind(2, _PODS, (0,), "The service of {target} is killed"),
    "crash_loop": Kind(1, _PODS, (15, 40), "The service of {target} keeps crashing for {amount:g} s"),
    "lose_packets": Kind(0.5, _NO_TARGET, (5, 15), "Many probes and messages time out for {amount:g} s"),
    "block_messages": Kind(
        0.7, _NO_TARGET, (40,), "A switchover is requested, and no message arrives for {amount:g} s"
    ),
    "delete_claim": Kind(1, _PODS, (0,), "A person deletes {target} and its claim, if it has one"),
    "stop_api": Kind(1.5, _NO_TARGET, (3, 8, 20), "The API server is down for {amount:g} s"),
    "slow_api": Kind(2, _NO_TARGET, (15, 30), "Each write to the API server takes up to a second, for {amount:g} s"),
    "kill_controller": Kind(1.5, _NO_TARGET, (3, 20), "The active controller is killed, and down for {amount:g} s"),
    "hang_watch": Kind(1, _NO_TARGET, (10, 30), "The watches of the active controller are stale for {amount:g} s"),
    "kill_standby": Kind(0.5, _NO_TARGET, (20,), "The standby controller is killed, and down for {amount:g} s"),
}
EDITS = {
    "change_ring": Kind(1, _NO_TARGET, (0,), "An edit moves the workload to another ring"),
    "change_group": Kind(1, _NO_TARGET, (0,), "An edit moves the workload to another group"),
    "become_leader_group": Kind(0, _NO_TARGET, (3,), "An edit makes the workload a leader group of {amount:g}"),
}
WAYS_OUT = {
    "undo": Kind(2, _NO_TARGET, (0,), "The edit is undone"),
    "move_data": Kind(3, _NO_TARGET, (0,), "The old pods are deleted"),
    "force": replace(FAILURES["force"], weight=1, targets=(NEWEST,)),
}
KINDS = OPERATIONS | GLITCHES | FAILURES | EDITS | WAYS_OUT

_PACKAGES = {
    "persistent": 55,
    "in memory": 10,
    "standby": 5,
    "stateless": 5,
    "suitability": 7,
    "position": 6,
    "synchronous": 12,
}
"""The kinds of packages, and how often each is drawn."""

_NEED_READY_FOLLOWERS = ("roll_out", "drain")
"""Kubernetes never completes these in a group whose standbys are not Ready."""


class Moment(StrEnum):
    """What a step waits for. If that does not happen, the step is taken when the group is at rest."""

    NOW = "after the last step"
    VACANCY = "after the label is removed"
    HELD = "after the election is held"
    WAITING = "after the group has begun to wait"
    APPOINTMENT = "after a member is appointed"
    COPYING = "after a follower has begun to copy"


_BAD_MOMENTS = (Moment.VACANCY, Moment.HELD, Moment.APPOINTMENT, Moment.APPOINTMENT, Moment.COPYING)


@dataclass(frozen=True, slots=True)
class Step:
    """An action, `wait` seconds after a moment. `target` names a role, so that steps can be removed."""

    wait: float
    action: str
    target: str = ""
    amount: float = 0
    moment: Moment = Moment.NOW

    def __str__(self) -> str:
        return KINDS[self.action].text.format(target=self.target, amount=self.amount) + "."


@dataclass(frozen=True, slots=True)
class History:
    """The steps begin when the group serves and has data. `seed` decides all delays in the cluster."""

    seed: int
    setup: Setup
    steps: tuple[Step, ...]


@dataclass(frozen=True, slots=True)
class Situation:
    """Steps that need each other, so that single draws would seldom combine them. Each wait varies by a fifth."""

    packages: tuple[str, ...]
    placement: str
    """The number of the node of each pod."""
    steps: tuple[Step, ...]


_CUT, _KILL = Step(2, "cut_off", LEADER, 40), Step(4.5, "kill_container", LEADER, 10)
_SITUATIONS = (
    # A leader is alone behind a cut.
    Situation(("persistent",), "012", (_CUT,)),
    # A leader keeps its quorum behind a cut, while new pods outnumber it.
    Situation(("persistent", "stateless"), "001", (_CUT, Step(3, "scale", "", 5))),
    Situation(("stateless", "standby"), "0", (_CUT, Step(3, "scale", "", 4))),
    # Half of the members may run elsewhere.
    Situation(("persistent",), "0101", (Step(2, "power_off", LEADER, 40),)),
    Situation(("persistent",), "001", (Step(2, "power_off", FOLLOWER, 40),)),
    # A follower lacks writes, and is Ready nevertheless.
    Situation(("position",), "012", (Step(2, "lag", FOLLOWER, 4), replace(_KILL, wait=5.5))),
    Situation(("suitability", "synchronous"), "012", (Step(2, "lag", FOLLOWER, 4), _KILL)),
    # A follower misses one leader, and is back for the failure of the next.
    Situation(
        ("persistent",),
        "01212",
        (Step(2, "cut_off", FOLLOWER, 6), replace(_KILL, wait=0.2), replace(_KILL, wait=5, moment=Moment.APPOINTMENT)),
    ),
    # A follower is Ready behind a cut, and returns.
    Situation(("persistent",), "012", (Step(2, "cut_off", FOLLOWER, 25), replace(_KILL, wait=24))),
    # The service outlives its Supervisor for longer than a leader needs to step down.
    Situation(("persistent",), "012", (Step(2, "kill_supervisor", LEADER, 20),)),
    # A leader without persistence is back before its followers have noticed.
    Situation(("in memory",), "012", (Step(2, "stop_api", "", 8), Step(0.5, "kill_process", LEADER))),
    # The first copy takes long.
    Situation(("persistent",), "0", (Step(15, "slow_copy", "", 30), Step(0, "scale", "", 3), replace(_KILL, wait=28))),
)


def generate(seed: int) -> History:
    """Return an operation, an edit, a failure, or a situation, with faults that are aimed at its transitions."""
    random = Random(f"history {seed}")
    situation = None if seed % 4 else _SITUATIONS[seed // 4 % len(_SITUATIONS)]
    setup = _draw_setup(random, random.choice(situation.packages) if situation else "")
    [kind] = random.choices(("planned", "edit", "failure"), (15, 12 if setup.has_data else 0, 73))

    def draw(kinds: Mapping[str, Kind], moment: Moment, longest: float) -> Step:
        actions = [action for action in kinds if _is_possible(setup, action)]
        [action] = random.choices(actions, [kinds[name].weight for name in actions])
        target, amount = random.choice(kinds[action].targets), random.choice(kinds[action].amounts)
        amount = max(amount, 2) if action == "scale" and amount and setup.package.synchronous else amount
        return Step(round(random.uniform(0, longest), 1), action, target, amount, moment)

    def aim(kinds: Mapping[str, Kind]) -> Step:
        return draw(kinds, random.choice(_BAD_MOMENTS), random.choice((0, 1, 3)))

    if situation:
        setup = replace(setup, placement=tuple(WORKERS[int(number)] for number in situation.placement))
        steps = [replace(step, wait=round(step.wait * random.uniform(0.8, 1.2), 1)) for step in situation.steps]
        steps += [aim(GLITCHES)] if random.random() < 0.5 else []
    elif kind == "edit":
        steps = [draw(EDITS, Moment.NOW, 5), draw(FAILURES, random.choice((Moment.NOW, Moment.WAITING)), 8)]
        steps.append(draw(WAYS_OUT, Moment.WAITING, 20))
        if setup.volume is Volume.CLAIM and not setup.package.synchronous and random.random() < 0.4:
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
    for index, step in reversed(list(enumerate(steps))):
        if step.action == "scale" and step.amount == 0:
            steps.insert(index + 1, Step(random.choice((2, 10, 10)), "scale", "", random.randint(2, 5)))
    return History(seed, setup, tuple(steps))


def _is_possible(setup: Setup, action: str) -> bool:
    if action == "lag":  # Only a package that compares its copies can tell that a Ready follower lags.
        return setup.package.is_ranked
    if action == "move_data":
        return setup.volume is Volume.CLAIM
    return setup.package.replicates or action not in _NEED_READY_FOLLOWERS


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
    if kind in ("position", "synchronous"):
        package = replace(package, prints_position=True, hooks=package.hooks | {"health-check"})
    if kind == "suitability":
        package = replace(package, hooks=package.hooks | {"suitability"})
    if kind == "synchronous":
        package = replace(package, synchronous=True, fences=False)
        size, stateful_set, volume = max(size, 2), True, Volume.CLAIM
    if kind == "in memory":
        package = replace(
            package, persists=False, hooks=frozenset({"reconfigure"}), restart_delay=RESTART_DELAY_SECONDS
        )
        volume = Volume.NONE
    return Setup(
        placement=tuple(nodes[number % len(nodes)] for number in range(size)),
        controllers=tuple(random.sample((*WORKERS, "n3", "n4"), 2)),
        package=replace(package, replicates=kind != "standby"),
        stateful_set=stateful_set,
        deletes_unavailable=stateful_set and volume is Volume.CLAIM and random.random() < 0.4,
        volume=volume,
        stateless=kind == "stateless",
        keeps_connection=keeps_connection,
    )
