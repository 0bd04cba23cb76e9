"""Simulate a controller's connections to pods: those that time out or are rejected, and the idle ones to members."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from testbed.rings.model.kubelet import Nodes
from testbed.rings.model.tasks import Task, sleep
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.names.rings import Ring
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.client import Disconnect

CONNECT_SECONDS = 1.0
"""The time that a connection to a silent address takes to fail."""
STALL_SECONDS = 30.0
"""The time that a write takes to arrive when a process or the network stalls."""


@dataclass(slots=True)
class Losses:
    """The connections that time out although the network is whole, and the writes that are slow."""

    rate: float = 0.0
    probes: dict[str, int] = field(default_factory=dict)
    """For each of these addresses, one probe is lost after this many have arrived."""
    messages: dict[str, int] = field(default_factory=dict)
    """The same for gossip messages."""
    blocks_messages: bool = False
    """Whether all gossip messages time out."""
    blocked_nodes: set[str] = field(default_factory=set)
    """The nodes whose pods reach each other and the API server, but no controller on another node."""
    rejecting_nodes: set[str] = field(default_factory=set)
    """The nodes whose firewall answers the controllers' new connections with a TCP reset. Open ones stay."""
    resetting_nodes: set[str] = field(default_factory=set)
    """The same for a firewall that resets the open connections, too."""
    rejects_service_ports: bool = False
    """Whether the controllers get a TCP reset from all ports except those of the Supervisors."""
    max_write_seconds: float = 0.0
    """A controller's write takes up to this long to reach the API server. It arrives even after a crash."""
    stall_rate: float = 0.0
    """The fraction of those writes that take STALL_SECONDS instead."""

    def takes_next(self, address: str, *, is_message: bool) -> bool:
        """Count a connection, and return whether it is the one that is lost."""
        if is_message and self.blocks_messages:
            return True
        countdowns = self.messages if is_message else self.probes
        if address not in countdowns:
            return False
        countdowns[address] -= 1
        return countdowns[address] < 0 and bool(countdowns.pop(address))


_NO_LOSSES = Losses()


class Link:
    """The network of one controller process on a node."""

    def __init__(self, nodes: Nodes, node: str, losses: Losses) -> None:
        self.nodes, self.node, self.losses = nodes, node, losses
        self.is_up = True
        self._tasks: list[Task] = []
        self._waited: float | None = None  # This adds up while probes run in parallel.

    def reaches_api(self) -> bool:
        return self.is_up and self.nodes.reaches_api(self.node)

    def reaches(self, address: str) -> bool:
        """Return whether packets arrive at an address. One that no pod has refuses connections, if its node can."""
        listed = (pod for pod in self.nodes.pods if pod.stored.address == address)
        pod = self.nodes.by_address.get(address) or next(listed, None)
        if not self.is_up or (pod and pod.stored.node in self.losses.blocked_nodes and pod.stored.node != self.node):
            return False
        return self.nodes.connects(self.node, pod.stored.node) if pod else self.node not in self.nodes.isolated

    def is_rejected(self, address: str, *, is_open: bool = False) -> bool:
        """Return whether a firewall resets a new connection to an address, or one that `is_open`."""
        pod, losses = self.nodes.by_address.get(address), self.losses
        node = pod.node if pod else ""
        return node in losses.resetting_nodes or (node in losses.rejecting_nodes and not is_open)

    def run(self, call: Callable[[], None], *, connects: bool = True) -> None:
        """Make a call that writes, and possibly `connects` to pods. It gets a task only if it may have to wait."""
        nodes, losses = self.nodes, self.losses
        has_stalled = any(pod.process and pod.process.is_stalled for pod in nodes.pods)
        may_time_out = nodes.off or nodes.isolated or losses != _NO_LOSSES or has_stalled
        if losses.max_write_seconds or (connects and may_time_out):
            self._tasks = [*(task for task in self._tasks if not task.dead), Task(nodes.clock, call)]
            self._tasks[-1].resume()
        else:
            call()

    def close(self) -> None:
        """End the calls that are waiting."""
        for task in self._tasks:
            task.cancel()

    def wait_for_write(self) -> None:
        """Block until a write has reached the API server."""
        losses, random = self.losses, self.nodes.random
        if losses.max_write_seconds:
            sleep(STALL_SECONDS if random.random() < losses.stall_rate else random.uniform(0, losses.max_write_seconds))

    def connect(self, address: str, *, is_message: bool) -> bool:
        """Return whether a connection gets any answer. If not, this blocks until the timeout."""
        losses = self.losses
        is_lost = losses.takes_next(address, is_message=is_message)
        if self.reaches(address) and not is_lost and not (losses.rate and self.nodes.random.random() < losses.rate):
            return True
        self.time_out(CONNECT_SECONDS)
        return False

    def time_out(self, seconds: float) -> None:
        """Block for the time of a request that gets no answer."""
        if self._waited is None:
            sleep(seconds)
        else:
            self._waited += seconds

    def in_parallel(self, call: Callable[[Any], Any], items: Iterable[Any]) -> list[Any]:
        """Return the results of calls that run at the same time, so that their timeouts overlap."""
        self._waited, longest, results = 0.0, 0.0, []
        for item in items:
            results.append(call(item))
            longest, self._waited = max(longest, self._waited), 0.0
        self._waited = None
        if longest:
            sleep(longest)
        return results


class IdleConnections:
    """A controller's idle connections to the members of its rings.

    A connection closes at once when its process ends and the news can arrive. Otherwise it closes after `keepalive`
    seconds of silence. `on_closed` is called with the ring in both cases.
    """

    def __init__(self, link: Link, keepalive: float, on_closed: Callable[[Ring], None]) -> None:
        self._link, self._keepalive, self._on_closed = link, keepalive, on_closed
        self._open: dict[tuple[Ring, str], Supervisor] = {}
        self._closed: dict[Ring, dict[str, tuple[float, bool]]] = {}
        link.nodes.on_network_changed.append(self._start_keepalive)

    def update(self, ring: Ring, pods: Collection[RingPod], unreachable: Collection[str] = ()) -> None:
        """Keep a connection to each of these pods of a ring, and close the others unless they are unreachable."""
        kept = {pod.uid for pod in pods}.union(unreachable)
        self._open = {key: process for key, process in self._open.items() if key[1] in kept or key[0] != ring}
        for pod in pods:
            key, process = (ring, pod.uid), self._link.nodes.supervisor_at(pod.address)
            if key in self._open or process is None or not process.listening:
                continue
            if self._link.reaches(pod.address) and not self._link.is_rejected(pod.address):
                self._open[key] = process
                process.on_ended.append(partial(self._on_ended, key, process))

    def pop_closed(self, ring: Ring) -> dict[str, Disconnect]:
        """Return the connections of a ring that have ended since the last call, by pod uid."""
        now, closed = self._link.nodes.clock.now, self._closed.pop(ring, {})
        return {uid: Disconnect(now - moment, by_peer) for uid, (moment, by_peer) in closed.items()}

    def _on_ended(self, key: tuple[Ring, str], process: Supervisor) -> None:
        if self._link.reaches(process.address):
            self._close(key, process, by_peer=True)

    def _start_keepalive(self) -> None:
        nodes = self._link.nodes
        for key, process in self._open.items():
            if self._is_silent(process):
                nodes.clock.after(self._keepalive + nodes.random.random(), self._on_keepalive_timeout, key, process)
            elif self._link.is_rejected(process.address, is_open=True):
                nodes.clock.after(nodes.random.random(), self._close, key, process)

    def _is_silent(self, process: Supervisor) -> bool:
        return not process.running or not self._link.reaches(process.address)

    def _on_keepalive_timeout(self, key: tuple[Ring, str], process: Supervisor) -> None:
        if self._is_silent(process):
            self._close(key, process)

    def _close(self, key: tuple[Ring, str], process: Supervisor, *, by_peer: bool = False) -> None:
        if self._open.get(key) is process:
            ring, uid = key
            del self._open[key]
            self._closed.setdefault(ring, {})[uid] = self._link.nodes.clock.now, by_peer
            self._on_closed(ring)
