"""Declare the steps of which histories consist. `actions` carries them out."""

from dataclasses import dataclass, replace
from enum import StrEnum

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
    "list_stale_pods": Kind(
        0.3, _NO_TARGET, (10, 30), "The Lease moves to a controller whose list is {amount:g} s old"
    ),
    "kill_standby": Kind(0.5, _NO_TARGET, (20,), "The standby controller is killed, and down for {amount:g} s"),
}
REJECTIONS = {
    "reject_node": Kind(
        2, _PODS, _NODE_SECONDS, "The node of {target} rejects the controllers' new connections for {amount:g} s"
    ),
    "reset_node": Kind(
        2, _PODS, _NODE_SECONDS, "The node of {target} resets all connections of the controllers for {amount:g} s"
    ),
    "reject_all": Kind(3, _NO_TARGET, _NODE_SECONDS, "All nodes reject the controllers for {amount:g} s"),
    "reject_ports": Kind(1, _NO_TARGET, (65,), "The ports of the service reject the controllers for {amount:g} s"),
}
"""These firewalls send a TCP reset. A rejection by ICMP has the same result for the controller as `block_node`."""
STALLS = {
    "hang": Kind(3, _PODS, (8, 25, 65, 120), "The Supervisor of {target} hangs for {amount:g} s"),
    "hang_for_good": Kind(1, _PODS, (0,), "The Supervisor of {target} hangs until its container ends"),
    "slow_down": Kind(2, _PODS, (5, 13, 40, 120), "The gateway of {target} responds too late for {amount:g} s"),
}
"""The service keeps running, and the kernel keeps accepting connections for its Supervisor."""
LASTING = {
    "stall_node": Kind(0, _PODS, (), "All programs on the node of {target} stall for {amount:g} s"),
    "refuse_writes": Kind(0, _PODS, (), "The volume of {target} becomes read-only"),
    "freeze_volume": Kind(0, _PODS, (), "The volume of {target} freezes"),
}
"""These are never drawn. The table of single failures has them (`testbed.rings.failures`)."""
PARALLEL_DRAINS = {"drain_nodes": Kind(1, _NO_TARGET, (2, 3, 3), "{amount:g} nodes are drained at once")}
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
KINDS = OPERATIONS | GLITCHES | FAILURES | REJECTIONS | STALLS | LASTING | PARALLEL_DRAINS | EDITS | WAYS_OUT


class Moment(StrEnum):
    """What a step waits for. If that does not happen, the step is taken when the group is at rest."""

    NOW = "after the last step"
    VACANCY = "after the label is removed"
    HELD = "after the election is held"
    WAITING = "after the group has begun to wait"
    APPOINTMENT = "after a member is appointed"
    COPYING = "after a follower has begun to copy"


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
