"""Simulate a controller's connections to pods: those that time out, and the idle ones to members."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from testbed.rings.model.kubelet import Nodes
from testbed.rings.model.tasks import Task
from testbed.supervisor.running.supervisor import Supervisor

CONNECT_SECONDS = 1.0
"""The time that a connection to a silent address takes to fail."""


@dataclass(slots=True)
class Losses:
    """The connections that time out although the network is whole."""

    rate: float = 0.0
    probes: dict[str, int] = field(default_factory=dict)
    """For each of these addresses, one probe is lost after this many have arrived."""
    messages: dict[str, int] = field(default_factory=dict)
    """The same for gossip messages."""
    blocks_messages: bool = False
    """Whether all gossip messages time out."""
    blocked_nodes: set[str] = field(default_factory=set)
    """The nodes whose pods reach each other and the API server, but no controller on another node."""

    def takes_next(self, address: str, *, is_message: bool) -> bool:
        """Count a connection, and return whether it is the one that is lost."""
        if is_message and self.blocks_messages:
            return True
        countdowns = self.messages if is_message else self.probes
        if address not in countdowns:
            return False
        countdowns[address] -= 1
        return countdowns[address] < 0 and bool(countdowns.pop(address))


class Link:
    """The network of one controller process, which manages one ring if it runs on a node.

    Without a `node`, the process is outside the cluster: it reaches everything, and its losses take no time.
    """

    def __init__(self, nodes: Nodes, node: str | None = None, *, loss_rate: float = 0.0) -> None:
        self.nodes, self.node, self.losses = nodes, node, Losses(loss_rate)
        self.is_up = True
        self._task: Task | None = None
        self._timeouts: int | None = None  # This counts while probes run in parallel.

    def reaches_api(self) -> bool:
        return self.is_up and (self.node is None or self.nodes.reaches_api(self.node))

    def reaches(self, address: str) -> bool:
        """Return whether packets arrive at an address. One that no pod has refuses connections."""
        pod = self.nodes.by_address.get(address)
        if self.node is None or not self.is_up:
            return self.is_up
        if pod and pod.stored.node in self.losses.blocked_nodes - {self.node}:
            return False
        return self.nodes.connects(self.node, pod.stored.node) if pod else self.node not in self.nodes.isolated

    def run(self, call: Callable[[], None]) -> None:
        """Make a call that may connect to pods. It needs a task only if a connection can time out."""
        nodes, losses = self.nodes, self.losses
        if self.node is not None and (nodes.off or nodes.isolated or losses != Losses()):
            self._task = Task(nodes.clock, call)
            self._task.resume()
        else:
            call()

    def close(self) -> None:
        """End the call that is waiting for a timeout, if there is one."""
        if self._task is not None:
            self._task.cancel()

    def connect(self, address: str, *, is_message: bool) -> bool:
        """Return whether a connection gets any answer. If not, this blocks until the timeout."""
        losses = self.losses
        is_lost = losses.takes_next(address, is_message=is_message)
        if self.reaches(address) and not is_lost and not (losses.rate and self.nodes.random.random() < losses.rate):
            return True
        if self._timeouts is None:
            self._wait_for_timeout()
        else:
            self._timeouts += 1
        return False

    def in_parallel(self, call: Callable[[Any], Any], items: Iterable[Any]) -> list[Any]:
        """Return the results of calls that run at the same time, so that their timeouts overlap."""
        self._timeouts, longest, results = 0, 0, []
        for item in items:
            results.append(call(item))
            longest, self._timeouts = max(longest, self._timeouts), 0
        self._timeouts = None
        for _ in range(longest):
            self._wait_for_timeout()
        return results

    def _wait_for_timeout(self) -> None:
        if self._task is not None and not self._task.done:
            self._task.sleep(CONNECT_SECONDS)


class IdleConnections:
    """A controller's idle connections to the members of a ring, by pod uid.

    A connection closes at once when its process ends and the news can arrive. Otherwise it closes after `keepalive`
    seconds of silence. `on_closed` is called in both cases.
    """

    def __init__(self, link: Link, keepalive: float, on_closed: Callable[[], None]) -> None:
        self._link, self._keepalive, self._on_closed = link, keepalive, on_closed
        self._open: dict[str, Supervisor] = {}
        self._closed_at: dict[str, float] = {}
        link.nodes.on_network_changed.append(self._start_keepalive)

    def update(self, addresses: Mapping[str, str], unreachable: Collection[str] = ()) -> None:
        """Keep a connection to each of these pods, and close the others unless they are unreachable."""
        self._open = {uid: process for uid, process in self._open.items() if uid in addresses or uid in unreachable}
        for uid, address in addresses.items():
            process = self._link.nodes.supervisor_at(address)
            if uid not in self._open and process is not None and process.listening and self._link.reaches(address):
                self._open[uid] = process
                process.on_ended.append(partial(self._on_ended, uid, process))

    def pop_closed(self) -> dict[str, float]:
        """Return the pods that have lost their connection since the last call, and how long ago."""
        closed_at, self._closed_at = self._closed_at, {}
        return {uid: self._link.nodes.clock.now - moment for uid, moment in closed_at.items()}

    def _on_ended(self, uid: str, process: Supervisor) -> None:
        if self._link.reaches(process.address):
            self._close(uid, process)

    def _start_keepalive(self) -> None:
        for uid, process in self._open.items():
            if self._is_silent(process):
                self._link.nodes.clock.after(
                    self._keepalive + self._link.nodes.random.random(), self._on_keepalive_timeout, uid, process
                )

    def _is_silent(self, process: Supervisor) -> bool:
        return not process.running or not self._link.reaches(process.address)

    def _on_keepalive_timeout(self, uid: str, process: Supervisor) -> None:
        if self._is_silent(process):
            self._close(uid, process)

    def _close(self, uid: str, process: Supervisor) -> None:
        if self._open.get(uid) is process:
            del self._open[uid]
            self._closed_at[uid] = self._link.nodes.clock.now
            self._on_closed()
