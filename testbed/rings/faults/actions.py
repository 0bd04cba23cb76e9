"""Carry out the steps of a history in a cluster."""

import math
from collections.abc import Callable, Hashable
from functools import partial

from testbed.rings.faults.facts import Fault
from testbed.rings.faults.safety import UNREACHABLE
from testbed.rings.faults.steps import (
    EDITS,
    FOLLOWER,
    LAST_FOLLOWER,
    LEADER,
    NEWEST,
    OPERATIONS,
    PARALLEL_DRAINS,
    WAYS_OUT,
    Step,
)
from testbed.rings.model.cluster import NODE_GRACE_SECONDS, TOLERATION_SECONDS, WORKERS, Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import VolumeFault
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.names.keys import SWITCHOVER
from webhook.common.names.rings import Ring
from webhook.rings.leaders.switchover import forced

LOSS_RATE = 0.3
LAG_SECONDS = 8.0
NEW_NODE, NEW_NODE_SECONDS = "n5", 20.0
GLITCH_SECONDS = 10.0
"""A single loss that has not happened after this time does not happen."""

_ROLES = (LEADER, FOLLOWER, LAST_FOLLOWER, NEWEST)
_ON_NODES = UNREACHABLE | {"hang_kubelet", "stall_node"}
_SECONDS = {"scale": 0, "drain_nodes": 0, "become_leader_group": 0, "lose_probe": GLITCH_SECONDS, "lag": LAG_SECONDS}
"""The duration of the steps whose amount is something else."""


class Actions:
    """Has a method for each kind of step, which takes the target and the amount. Each fault ends by itself."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.clock, self.nodes, self.workload = cluster, cluster.clock, cluster.nodes, cluster.workload
        self.faults: list[Fault] = []
        self.faults_end_at = 0.0
        self.term_raises = 0
        self._panics: dict[Supervisor, float] = {}  # The downtime of those that panic at the next higher term.
        self._ends: dict[Hashable, float] = {}  # The faults that are in effect.

    def take(self, step: Step) -> Fault | None:
        """Carry out a step, and record it. Return None if it is not possible."""
        pod, now = self._pod(step.target), self.clock.now
        needs_api = step.action in OPERATIONS | PARALLEL_DRAINS | EDITS | WAYS_OUT
        if (needs_api and not self.cluster.server.available) or (step.target in _ROLES and pod is None):
            return None
        target = {"node": self._node(pod)} if step.action in _ON_NODES else {"pod": pod.stored.name if pod else ""}
        fault = Fault(step.action, now, now + _SECONDS.get(step.action, step.amount), **target)
        self.faults.append(fault)
        self.faults_end_at = max(self.faults_end_at, now)
        getattr(self, step.action)(pod, step.amount)
        return fault

    def prepare(self, pod: Pod, process: Supervisor) -> None:
        """Apply the faults that are in effect to a container that starts."""
        process.on_term_raised = partial(self._on_term_raised, process)
        process.service.crashes_at_start = ("crash", pod) in self._ends
        if "slow copy" in self._ends:
            process.service.copy_seconds = math.inf

    def _on_term_raised(self, process: Supervisor) -> None:
        self.term_raises += 1
        if process in self._panics:
            self.take(Step(0, "panic", process.hostname, self._panics.pop(process)))

    def _pod(self, role: str) -> Pod | None:
        """Return the pod that has a role, or a name. The leader is the pod that has had the label last."""
        pods, history = self.nodes.pods, self.cluster.server.leader_history
        leader = next((pod for pod in pods if [pod.stored.uid] == history[-1:]), None)
        followers = [pod for pod in self.workload.pods if pod is not leader]
        candidates = {LEADER: [leader], FOLLOWER: followers, LAST_FOLLOWER: followers[::-1], NEWEST: pods[::-1]}
        return next(iter(candidates.get(role, [pod for pod in pods if pod.stored.name == role])), None)

    def _node(self, pod: Pod | None) -> str:
        """Return the node of a pod, or else that of the active controller."""
        if pod is not None:
            return pod.stored.node
        return self.cluster.active.link.node if self.cluster.active else self.cluster.setup.controllers[0]

    def _last(self, fault: Hashable, seconds: float, end: Callable[[], object]) -> None:
        """End a fault after some time. If it is already in effect, it ends at the later of the two times."""
        ends_at = self._ends[fault] = max(self._ends.get(fault, 0.0), self.clock.now + seconds)
        self.faults_end_at = max(self.faults_end_at, ends_at)
        self.clock.at(ends_at, self._end, fault, ends_at, end)

    def _end(self, fault: Hashable, ends_at: float, end: Callable[[], object]) -> None:
        if self._ends.get(fault) == ends_at:
            del self._ends[fault]
            end()

    # -- operations ---------------------------------------------------------------------------------------------------
    def roll_out(self, *_: object) -> None:
        self.workload.edit()

    def drain(self, pod: Pod, _: float) -> None:
        """Drain a node, unless another one is being drained, which might leave no node for the pods."""
        if not self.workload.draining:
            self.workload.draining.add(pod.stored.node)

    def drain_nodes(self, _: None, count: float) -> None:
        """Drain nodes as a node pool does, whose new node takes pods only after a while."""
        self.workload.draining.update(WORKERS[: int(count)])
        self._last("new node", NEW_NODE_SECONDS, partial(setattr, self.workload, "node_names", (*WORKERS, NEW_NODE)))

    def scale(self, _: None, replicas: float) -> None:
        self.workload.replicas = int(replicas)

    def switch_over(self, successor: Pod | None, _: float) -> None:
        if (leader := self.cluster.labeled) is not None:
            request = {SWITCHOVER: successor.stored.name if successor else "any"}
            self.cluster.server.update(leader.stored, annotations=leader.stored.annotations | request)

    def delete_pod(self, pod: Pod, _: float) -> None:
        self.workload.delete(pod)

    def force(self, pod: Pod, _: float) -> None:
        request = {SWITCHOVER: forced(pod.stored.name)}
        self.cluster.server.update(pod.stored, annotations=pod.stored.annotations | request)

    # -- edits --------------------------------------------------------------------------------------------------------
    def change_ring(self, *_: object) -> None:
        self.workload.edit(ring=Ring(self.workload.namespace, "own"))

    def change_group(self, *_: object) -> None:
        self.workload.edit(group="blue")

    def become_leader_group(self, _: None, replicas: float) -> None:
        self.workload.edit(elects_leader=True)
        self.workload.replicas = int(replicas)

    def undo(self, *_: object) -> None:
        """Undo the last edit. Once the standalone pod is gone, that would be an edit which no rule protects."""
        workload = self.workload
        is_too_late = not self.cluster.setup.elects_leader and all(pod.stored.elects_leader for pod in workload.pods)
        if workload.revision > 1 and not is_too_late:
            workload.undo()
        if not workload.template.elects_leader:
            workload.replicas = 1

    def move_data(self, *_: object) -> None:
        for pod in self.workload.pods:
            if pod.template != self.workload.template:
                self.workload.delete(pod)

    # -- nodes --------------------------------------------------------------------------------------------------------
    def power_off(self, pod: Pod | None, seconds: float) -> None:
        node = self._node(pod)
        self.cluster.power_off(node)
        self._last(("off", node), seconds, partial(self.cluster.power_on, node))

    reboot = power_off

    def shut_down(self, pod: Pod, seconds: float) -> None:
        self.cluster.shut_down(pod.node)
        self._last(("off", pod.node), seconds, partial(self.cluster.power_on, pod.node))

    def lose_node(self, pod: Pod, seconds: float) -> None:
        self.power_off(pod, seconds)
        self.clock.after(NODE_GRACE_SECONDS + TOLERATION_SECONDS + 5, self._force_delete, pod.stored.node)

    def _force_delete(self, node: str) -> None:
        for pod in [pod for pod in self.nodes.pods if pod.stored.node == node and pod.stored.terminating]:
            self.nodes.force_delete(pod)

    def cut_off(self, pod: Pod | None, seconds: float) -> None:
        self._mark_node("cut", self.nodes.isolated, self._node(pod), seconds)

    def block_node(self, pod: Pod, seconds: float) -> None:
        self._mark_node("block", self.cluster.losses.blocked_nodes, pod.stored.node, seconds)

    def reject_node(self, pod: Pod, seconds: float) -> None:
        self._mark_node("reject", self.cluster.losses.rejecting_nodes, pod.stored.node, seconds)

    def reset_node(self, pod: Pod, seconds: float) -> None:
        self._mark_node("reset", self.cluster.losses.resetting_nodes, pod.stored.node, seconds)

    def reject_all(self, _: None, seconds: float) -> None:
        for node in WORKERS:
            self.faults.append(Fault("reject_node", self.clock.now, self.clock.now + seconds, node=node))
            self._mark_node("reject", self.cluster.losses.rejecting_nodes, node, seconds)

    def reject_ports(self, _: None, seconds: float) -> None:
        self.cluster.losses.rejects_service_ports = True
        self._last("ports", seconds, partial(setattr, self.cluster.losses, "rejects_service_ports", False))

    def hang_kubelet(self, pod: Pod, seconds: float) -> None:
        self._mark_node("hang", self.nodes.hanging, pod.stored.node, seconds)

    def stall_node(self, pod: Pod, seconds: float) -> None:
        self.nodes.stall(pod.node)
        self._last(("stall", pod.node), seconds, partial(self.nodes.end_stall, pod.node))

    def _mark_node(self, fault: str, marked: set[str], node: str, seconds: float) -> None:
        def end() -> None:
            marked.remove(node)
            self.nodes.resume()

        marked.add(node)
        self.nodes.resume()
        self._last((fault, node), seconds, end)

    # -- containers and services --------------------------------------------------------------------------------------
    def kill_container(self, pod: Pod, downtime: float) -> None:
        self.nodes.restart(pod, clean=False, downtime=downtime)
        self.faults_end_at = max(self.faults_end_at, self.clock.now + downtime)

    def delete_claim(self, pod: Pod, _: float) -> None:
        """Delete a pod and its claim. The next pod of that name gets a new, empty one."""
        if self.cluster.server.available:
            self.workload.delete(pod)
            self.cluster.server.delete_claim(pod.stored.claim)

    def refuse_writes(self, pod: Pod, _: float) -> None:
        if pod.running and pod.volume:
            pod.running.service.fail_volume(VolumeFault.READ_ONLY)

    def freeze_volume(self, pod: Pod, _: float) -> None:
        if pod.running and pod.volume:
            pod.running.service.fail_volume(VolumeFault.FROZEN)

    def panic(self, pod: Pod, downtime: float) -> None:
        if pod.running:
            pod.running.panic(downtime)
            self.faults_end_at = max(self.faults_end_at, self.clock.now + downtime)

    def panic_at_next_term(self, pod: Pod, downtime: float) -> None:
        if process := pod.running:
            self._panics[process] = downtime
            self._last(("panic", process), 2 * GLITCH_SECONDS, partial(self._panics.pop, process, None))

    def kill_supervisor(self, pod: Pod, stop_seconds: float) -> None:
        if pod.running:
            pod.running.kill_alone(stop_seconds)
            self.faults_end_at = max(self.faults_end_at, self.clock.now + stop_seconds)

    def hang(self, pod: Pod, seconds: float) -> None:
        if (process := pod.running) and not process.hangs:
            process.hang()
            self._last(("hang", process), seconds, process.resume)

    def hang_for_good(self, pod: Pod, _: float) -> None:
        if (process := pod.running) and process.listening and not process.hangs:
            fault = self.faults[-1]
            process.hang()
            fault.end = math.inf
            process.on_ended.append(lambda: setattr(fault, "end", self.clock.now))

    def slow_down(self, pod: Pod, seconds: float) -> None:
        if process := pod.running:
            process.is_slow = True
            self._last(("slow", process), seconds, partial(setattr, process, "is_slow", False))

    def lag(self, pod: Pod, seconds: float) -> None:
        if process := pod.running:
            service, process.service.lag_seconds = process.service, seconds
            self._last(("lag", pod), LAG_SECONDS, partial(setattr, service, "lag_seconds", service.package.lag_seconds))

    def kill_process(self, pod: Pod, _: float) -> None:
        if pod.running:
            pod.running.service.kill()

    def crash_loop(self, pod: Pod, seconds: float) -> None:
        self._last(("crash", pod), seconds, partial(self._update_service, pod))
        self._update_service(pod)
        self.kill_process(pod, 0)

    def slow_copy(self, _: None, seconds: float) -> None:
        self._last("slow copy", seconds, self._update_services)
        self._update_services()

    def _update_services(self) -> None:
        for pod in self.nodes.pods:
            self._update_service(pod)

    def _update_service(self, pod: Pod) -> None:
        if process := pod.running:
            process.service.copy_seconds = process.service.package.copy_seconds
            self.prepare(pod, process)

    def lag_census(self, pod: Pod, _: float) -> None:
        if pod.running:
            pod.running.misses_next_result = True

    # -- controllers and the API server -------------------------------------------------------------------------------
    def lose_probe(self, pod: Pod, after: float) -> None:
        self._lose_one(self.cluster.losses.probes, pod.address, int(after))

    def fail_send(self, pod: Pod, after: float) -> None:
        self._lose_one(self.cluster.losses.messages, pod.address, int(after))

    def _lose_one(self, countdowns: dict[str, int], address: str, after: int) -> None:
        countdowns[address] = after
        self.clock.after(GLITCH_SECONDS, countdowns.pop, address, None)

    def lose_packets(self, _: None, seconds: float) -> None:
        self.cluster.losses.rate = LOSS_RATE
        self._last("losses", seconds, partial(setattr, self.cluster.losses, "rate", 0.0))

    def block_messages(self, _: None, seconds: float) -> None:
        """Close the gossip port for the controllers, as a NetworkPolicy may that admits only their probes."""
        self.cluster.losses.blocks_messages = True
        self._last("block", seconds, partial(setattr, self.cluster.losses, "blocks_messages", False))
        if self.cluster.server.available:
            self.switch_over(None, 0)

    def stop_api(self, _: None, seconds: float) -> None:
        def end() -> None:
            self.cluster.server.available = True
            self.nodes.resume()

        self.cluster.server.available = False
        self._last("api", seconds, end)

    def slow_api(self, _: None, seconds: float) -> None:
        self.cluster.losses.max_write_seconds = 1.0
        self._last("slow api", seconds, partial(setattr, self.cluster.losses, "max_write_seconds", 0.0))

    def kill_controller(self, _: None, seconds: float) -> None:
        self._kill_controller_on(self._node(None), seconds)

    def hang_watch(self, _: None, seconds: float) -> None:
        if controller := self.cluster.active:
            controller.watch_hangs = True
            self._last(("watch", controller), seconds, partial(setattr, controller, "watch_hangs", False))

    def list_stale_pods(self, _: None, seconds: float) -> None:
        """Move the Lease to a controller that lists the pods from a replica of the API server that lags behind."""
        for controller in self.cluster.controllers.values():
            controller.lists_behind = seconds
        self.kill_controller(None, 20)

    def kill_standby(self, _: None, seconds: float) -> None:
        self._kill_controller_on(next(n for n in self.cluster.setup.controllers if n != self._node(None)), seconds)

    def _kill_controller_on(self, node: str, seconds: float) -> None:
        self.cluster.kill_controller(node, seconds)
        self.faults_end_at = max(self.faults_end_at, self.clock.now + seconds)
