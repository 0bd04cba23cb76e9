"""Declare the rows and the columns of the table: what fails, and in which group."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from testbed.rings.faults.history import RESTART_DELAY_SECONDS
from testbed.rings.faults.steps import LEADER, Step
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup
from testbed.rings.model.kubelet import OwnState
from testbed.supervisor.running.fencing import FENCED_BY_FOLLOWERS
from testbed.supervisor.running.service import Package
from webhook.common.plans.self_fencing import DEFAULT_SECONDS

LIMIT_SECONDS = 600
"""An outage of this length counts as one that never ends. No timer of a failover or of Kubernetes is longer."""
NO_CONTROLLER_SECONDS = 120
"""Both controllers are killed just before the failure, and are down for this long."""

NEIGHBOR = "the follower on the leader's node, if there is one"

_FOR_GOOD = 10 * LIMIT_SECONDS


@dataclass(frozen=True, slots=True)
class Failure:
    """What happens to the first leader. Each `wait` counts from the first step.

    A trial watches for `seconds` after the last one, and then until the group serves.
    """

    steps: tuple[Step, ...]
    seconds: float = 90


def _once(action: str, amount: float = _FOR_GOOD, **fields: float) -> Failure:
    return Failure((Step(0, action, LEADER, amount),), **fields)


def _before_death(action: str, seconds: float) -> Failure:
    return Failure((Step(0, action, LEADER, _FOR_GOOD), Step(seconds, "power_off", LEADER, _FOR_GOOD)))


DEAD_NODE = "node dies"

FAILURES = {
    "service crashes": _once("kill_process"),
    "service keeps crashing": _once("crash_loop"),
    "container is killed": _once("kill_container", 1),
    "pod is deleted": _once("delete_pod"),
    "Supervisor panics": _once("panic", 2),
    "Supervisor is killed": _once("kill_supervisor", 3),
    "Supervisor hangs": _once("hang_for_good", seconds=400),
    "Supervisors of the node hang for 120 s": Failure(
        (Step(0, "hang", LEADER, 120), Step(0, "hang", NEIGHBOR, 120)), seconds=180
    ),
    "Supervisor is slow for 60 s": _once("slow_down", 60),
    "Supervisor hangs, and its node dies after 200 s": _before_death("hang_for_good", 200),
    "volume refuses writes": _once("refuse_writes"),
    "volume freezes": _once("freeze_volume"),
    DEAD_NODE: _once("power_off"),
    "node reboots in 30 s": _once("reboot", 30),
    "node shuts down": _once("shut_down"),
    "node is cut off for 100 s": _once("cut_off", 100, seconds=150),
    "kubelet hangs": _once("hang_kubelet"),
    "node stalls, and dies after 15 s": _before_death("stall_node", 15),
    "node stalls for 100 s": _once("stall_node", 100, seconds=150),
    "node stays frozen": _once("stall_node"),
}

_WITH_VOLUMES = Setup(stateful_set=True, volume=Volume.CLAIM, own_state=OwnState.INHERITED)
_OWN_PACKAGE = Package(hooks=frozenset({"reconfigure", "health-check"}), checks_replication=True, fences=True)
"""It follows docs/leader-packages.md: its hook checks replication, and it refuses writes during an election."""

_KINDS = {
    "Redis": replace(
        _WITH_VOLUMES,
        package=Package(hooks=frozenset(), fenced_after=DEFAULT_SECONDS, restart_delay=RESTART_DELAY_SECONDS),
    ),
    "PostgreSQL": replace(_WITH_VOLUMES, package=FENCED_BY_FOLLOWERS),
    "own package": replace(
        _WITH_VOLUMES,
        package=replace(_OWN_PACKAGE, restart_delay=RESTART_DELAY_SECONDS),
        probes_replication=False,
        declares_replication=True,
    ),
    "stateless": Setup(package=Package(fences=True), stateless=True),
}

GROUPS = {
    f"{kind}, {size} pods": replace(setup, placement=(WORKERS * 2)[:size])
    for kind, setup in _KINDS.items()
    for size in (3, 5)
}
"""In a group of five, a trial first moves the leader to a node that also has a follower."""


class Case(NamedTuple):
    """One cell of the table, by the names of its failure and of its group."""

    failure: str
    has_controller: bool
    group: str

    @property
    def row(self) -> str:
        return self.failure if self.has_controller else f"{self.failure}, without a controller"

    @property
    def is_in_sample(self) -> bool:
        """Whether CI plays this case for each commit. The sample has each failure of each kind of service."""
        return self.has_controller and len(GROUPS[self.group].placement) == len(WORKERS)

    def __str__(self) -> str:
        return f"{self.row}: {self.group}"


def cases() -> Iterator[Case]:
    for has_controller in (True, False):
        yield from (Case(failure, has_controller, group) for failure in FAILURES for group in GROUPS)
