"""Generate a group, and the faults and operations that it meets, from a seed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random

from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.supervisor.running.service import Package

RESTART_DELAY_SECONDS = 10.0

LEADER, FOLLOWER, LAST_FOLLOWER, NEWEST = "the leader", "the first follower", "the last follower", "the newest pod"
CONTROLLER = "the active controller"

_PODS = (LEADER, LEADER, LEADER, FOLLOWER, FOLLOWER, LAST_FOLLOWER, NEWEST)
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
    "kill_process": Kind(2, _PODS, (0,), "The service of {target} is killed"),
    "crash_loop": Kind(1, _PODS, (15, 40), "The service of {target} keeps crashing for {amount:g} s"),
    "lose_packets": Kind(0.5, _NO_TARGET, (5, 15), "Many probes and messages time out for {amount:g} s"),
    "block_messages": Kind(
        0.7, _NO_TARGET, (40,), "A switchover is requested, and no message arrives for {amount:g} s"
    ),
    "delete_claim": Kind(1, _PODS, (0,), "A person deletes {target} and its claim, if it has one"),
    "stop_api": Kind(1.5, _NO_TARGET, (3, 8, 20), "The API server is down for {amount:g} s"),
    "kill_controller": Kind(1.5, _NO_TARGET, (3, 20), "The active controller is killed, and down for {amount:g} s"),
    "kill_standby": Kind(0.5, _NO_TARGET, (20,), "The standby controller is killed, and down for {amount:g} s"),
    "lag_census": Kind(1, _PODS, (0,), "The census of {target} will miss the result of the next election"),
}
KINDS = OPERATIONS | GLITCHES | FAILURES

_PLANNED_FRACTION = 0.2
_NEED_READY_FOLLOWERS = ("roll_out", "drain")
"""Kubernetes never completes these in a group whose standbys are not Ready."""


@dataclass(frozen=True, slots=True)
class Step:
    """An action, `wait` seconds after the previous one. `target` names a role, so that steps can be removed."""

    wait: float
    action: str
    target: str = ""
    amount: float = 0
    awaits_vacancy: bool = False
    """Whether `wait` begins only when no pod has the leader label, so that the step hits a change of the leader."""

    def __str__(self) -> str:
        return KINDS[self.action].text.format(target=self.target, amount=self.amount) + "."


@dataclass(frozen=True, slots=True)
class History:
    """The steps begin when the group serves and has data. `seed` decides all delays in the cluster."""

    seed: int
    setup: Setup
    steps: tuple[Step, ...]

    @property
    def is_planned(self) -> bool:
        return all(step.action not in FAILURES for step in self.steps)


def generate(seed: int) -> History:
    random = Random(f"history {seed}")
    setup = _draw_setup(random)
    is_planned = random.random() < _PLANNED_FRACTION
    steps: list[Step] = []
    for _ in range(random.choice((1, 2, 2, 3, 3, 4))):
        steps.append(_draw_step(random, setup, OPERATIONS if is_planned else KINDS, is_first=not steps))
        if steps[-1].action == "scale" and steps[-1].amount == 0:
            steps.append(Step(random.choice((2, 10, 10)), "scale", "", random.randint(1, 5)))
        if is_planned and random.random() < 0.6:
            steps.append(_draw_step(random, setup, GLITCHES, is_first=False))
    return History(seed, setup, tuple(steps))


def _draw_step(random: Random, setup: Setup, kinds: Mapping[str, Kind], *, is_first: bool) -> Step:
    actions = [action for action in kinds if setup.package.replicates or action not in _NEED_READY_FOLLOWERS]
    [action] = random.choices(actions, [kinds[name].weight for name in actions])
    awaits_vacancy = not is_first and random.random() < (0.7 if action in GLITCHES else 0.25)
    longest = 5 if is_first else random.choice((0, 1, 3) if awaits_vacancy else (0.3, 2, 8, 8, 25))
    target, amount = random.choice(kinds[action].targets), random.choice(kinds[action].amounts)
    return Step(round(random.uniform(0, longest), 1), action, target, amount, awaits_vacancy)


def _draw_setup(random: Random) -> Setup:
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
        copy_seconds=random.choice((0.0, 3.0, 8.0)),
        lag_seconds=0.0 if keeps_connection else random.choice((0.05, 0.3)),
        hooks=frozenset(random.choice(({"reconfigure"}, ()))),
        fences=random.random() < 0.3,
        restart_delay=random.choice((0.0, RESTART_DELAY_SECONDS)),
    )
    [kind] = random.choices(("persistent", "in memory", "standby", "stateless"), (76, 12, 6, 6))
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
