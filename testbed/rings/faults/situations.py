"""List the situations that random draws would seldom produce, because several steps need each other.

Add one when a mutation survives. The usual rules apply; `serves` adds what the manual promises during the fault.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from testbed.rings.faults.steps import FOLLOWER, LAST_FOLLOWER, LEADER, NEWEST, Moment, Step
from testbed.rings.model.apiserver import Volume
from testbed.rings.model.cluster import WORKERS, Setup


@dataclass(frozen=True, slots=True)
class Situation:
    """Steps for one of these kinds of packages. Each wait varies by a fifth, and the rest of the setup is random."""

    packages: tuple[str, ...]
    placement: str
    """The number of the node of each pod."""
    steps: tuple[Step, ...]
    setup: Mapping[str, Any] = field(default_factory=dict)
    package: Mapping[str, Any] = field(default_factory=dict)
    serves: bool | None = None

    def apply_to(self, setup: Setup) -> Setup:
        placement = tuple(WORKERS[int(number)] for number in self.placement)
        return replace(setup, placement=placement, package=replace(setup.package, **self.package), **self.setup)


_DATA = ("persistent",)
_CLAIMS = {"stateful_set": True, "volume": Volume.CLAIM, "deletes_unavailable": False}
_NO_VOLUME = {"stateful_set": False, "volume": Volume.NONE}
_OWN_NODES = {"controllers": ("n3", "n4")}
_QUICK = {"copy_seconds": 0.0, "listens_after": 0.0, "hooks": frozenset({"reconfigure"})}
_CUT, _KILL = Step(2, "cut_off", LEADER, 40), Step(4.5, "kill_container", LEADER, 10)
_DEATH = Step(2, "power_off", LEADER, 100)
_FENCES = {"fences": True}
_TWO_DEATHS = Step(2, "lag", LAST_FOLLOWER, 4), replace(_DEATH, wait=3), Step(0, "power_off", FOLLOWER, 12)
_EDIT = Step(2, "change_group")

SITUATIONS = (
    # A leader is alone behind a cut.
    Situation(_DATA, "012", (_CUT,), package=_FENCES),
    # A group continues without its leader's node, and after a handover that fails.
    Situation((*_DATA, "fencing", "synchronous", "standby"), "012", (_DEATH,), serves=True),
    Situation(_DATA, "01", (_DEATH,), serves=True),
    Situation(_DATA, "012", (Step(2, "block_messages", "", 60),), serves=True),
    # A leader is cut off with a follower that confirms its commits.
    Situation(("fencing",), "00112", (_CUT,)),
    # Only one follower has the last commits. It fails with the leader, returns, and may fail again at once.
    Situation(("fencing",), "012", _TWO_DEATHS, _OWN_NODES, serves=True),
    Situation(
        ("fencing",),
        "012",
        (*_TWO_DEATHS, Step(0.3, "power_off", FOLLOWER, 40, Moment.APPOINTMENT)),
        _OWN_NODES,
    ),
    # A leader keeps its quorum behind a cut, while new pods outnumber it.
    Situation(("persistent", "stateless"), "001", (_CUT, Step(3, "scale", "", 5)), package=_FENCES),
    Situation(("stateless", "standby"), "0", (_CUT, Step(3, "scale", "", 4)), package=_FENCES),
    # Half of the members may run elsewhere.
    Situation(_DATA, "0101", (Step(2, "power_off", LEADER, 40),), serves=False),
    Situation(
        _DATA,
        "001",
        (Step(2, "switch_over", "web-2"), Step(20, "power_off", "web-0", 40)),
        _CLAIMS,
        _FENCES,
        serves=False,
    ),
    Situation(
        _DATA,
        "0112",
        (Step(2, "switch_over", "web-0"), Step(8, "cut_off", "web-1", 25), replace(_KILL, wait=2)),
        _CLAIMS | _OWN_NODES,
        _QUICK | _FENCES,
        serves=False,
    ),
    # Most members return when the leader, which has continued alone, has failed.
    Situation(
        ("stateless",),
        "001",
        (Step(2, "switch_over", "web-2"), Step(8, "cut_off", "web-0", 25), Step(20, "power_off", "web-2", 65)),
        _CLAIMS | _OWN_NODES,
        serves=True,
    ),
    # Two followers restart behind a cut, and elect a leader of their own.
    Situation(
        _DATA,
        "00112",
        (
            Step(2, "switch_over", "web-4"),
            Step(8, "cut_off", "web-0", 15),
            Step(0, "kill_container", "web-0", 1),
            Step(0, "kill_container", "web-1", 1),
        ),
        _CLAIMS | _OWN_NODES,
    ),
    # The next controller gets a list of pods from before the leader's container started.
    Situation(
        _DATA,
        "012",
        (
            Step(8, "kill_container", FOLLOWER, 1),
            Step(14, "switch_over", FOLLOWER),
            Step(12, "list_stale_pods", "", 43),
        ),
        _NO_VOLUME | _OWN_NODES,
        _QUICK,
    ),
    # A follower lacks writes, and is Ready nevertheless.
    Situation(("position",), "012", (Step(2, "lag", FOLLOWER, 4), replace(_KILL, wait=5.5))),
    Situation(("suitability", "synchronous", "fencing"), "012", (Step(2, "lag", FOLLOWER, 4), _KILL)),
    # A follower misses one leader, and is back for the failure of the next.
    Situation(
        _DATA,
        "012",
        (
            Step(2, "switch_over", "web-2"),
            Step(0.8, "cut_off", "web-0", 14, Moment.VACANCY),
            Step(2, "block_node", "web-2", 8, Moment.APPOINTMENT),
            Step(6, "kill_container", "web-2", 30),
        ),
        _CLAIMS | _OWN_NODES,
        _QUICK,
    ),
    # A follower is Ready behind a cut, and still when it has returned.
    Situation(
        _DATA,
        "01",
        (
            Step(2, "slow_copy", "", 50),
            Step(0, "cut_off", FOLLOWER, 30),
            Step(24, "hang_kubelet", FOLLOWER, 25),
            replace(_KILL, wait=11),
        ),
        _OWN_NODES,
    ),
    # The service outlives its Supervisor for longer than a leader needs to step down.
    Situation(_DATA, "012", (Step(2, "kill_supervisor", LEADER, 20),)),
    # A leader without persistence is back before its followers, or its kubelet, have noticed.
    Situation(("in memory",), "012", (Step(2, "stop_api", "", 8), Step(0.5, "kill_process", LEADER))),
    Situation(("in memory",), "012", (Step(2, "hang_kubelet", LEADER, 20), Step(2, "kill_process", LEADER))),
    # The only copy ends with its process.
    Situation(("in memory",), "0", (Step(12, "kill_process", LEADER),)),
    # The first copy takes long.
    Situation(_DATA, "0", (Step(15, "slow_copy", "", 30), Step(0, "scale", "", 3), replace(_KILL, wait=28))),
    Situation(_DATA, "0", (Step(15, "slow_copy", "", 470), Step(0, "scale", "", 2), replace(_KILL, wait=385))),
    # Standbys on claims replace their leader.
    Situation(("standby",), "012", (replace(_KILL, amount=60),), _CLAIMS, serves=True),
    # The follower that has caught up last falls behind first, and then the only current copy ends.
    Situation(
        _DATA,
        "012",
        (
            Step(2, "switch_over", "web-2"),
            Step(8, "kill_container", "web-0", 1),
            Step(15, "slow_copy", "", 60),
            Step(0, "cut_off", "web-0", 3),
            Step(15, "cut_off", "web-1", 3),
            Step(25, "delete_claim", "web-2"),
        ),
        _CLAIMS | _OWN_NODES,
        _QUICK,
    ),
    # An edit follows another one, or one that was forced and then undone.
    Situation(
        _DATA,
        "012",
        (_EDIT, Step(3, "change_ring", moment=Moment.WAITING), Step(20, "undo"), Step(0, "undo")),
        _NO_VOLUME,
    ),
    Situation(
        _DATA,
        "012",
        (_EDIT, Step(7, "force", NEWEST, moment=Moment.WAITING), Step(4, "undo"), replace(_EDIT, wait=25)),
        _NO_VOLUME,
    ),
    # A moved pod is forced to lead with a claim that has fallen behind unnoticed.
    Situation(
        _DATA,
        "012",
        (Step(2, "switch_over", "web-0"), Step(8, "block_node", "web-0", 40), _EDIT, Step(28, "force", NEWEST)),
        _CLAIMS | _OWN_NODES,
    ),
    # The old pods are gone, and no new one has the claim with the data.
    Situation(
        _DATA,
        "012",
        (
            Step(2, "switch_over", "web-2"),
            Step(8, "slow_copy", "", 30),
            Step(0, "kill_container", "web-0", 1),
            Step(0, "kill_container", "web-1", 1),
            Step(10, "scale", "", 0),
            _EDIT,
            Step(8, "scale", "", 2),
        ),
        _CLAIMS,
    ),
    # An edit moves a workload with or without data.
    Situation(("undeclared", "persistent"), "012", (_EDIT,)),
)
