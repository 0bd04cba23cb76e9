"""Limit the number of connections of a port, so that bursts wait and a flood cannot lock out other addresses.

A connection passes through three states:

1. *Queued*: it is accepted, which costs almost nothing. Once it has sent something, it requests a slot.
2. *New*: it has a slot, but has not sent a complete request. A quarter of the slots are for these, because a TLS
   handshake takes up to 50 KiB.
3. *Established*: it has sent a complete request.

The port never stops accepting, because the kernel's queue is shared: a flood in it would delay every address.
"""

import asyncio
import math
import time
from collections.abc import Callable, Iterable
from typing import Protocol

MAX_QUEUED = 2048
"""The maximum number of connections without a slot. A burst of 1,000 fits beside a flood from another address."""

_NEW_PER_FREE_SLOT = 4
"""An address may have this many new connections for each free slot for them, so some always remain for others."""

_FLOOD_STALL_SECONDS = 0.5
"""How long a client may be silent if its address floods the port, or if another address has no new connection."""


class Client(Protocol):
    """A connection."""

    address: str

    @property
    def idle(self) -> bool:
        """Whether the connection has had a response, and has not begun another request."""

    @property
    def waiting_since(self) -> float:
        """The monotonic time at which the server began to wait for the client, or infinity if it is not waiting."""

    def abort(self) -> None:
        """Close the connection at once."""


class _ConnectionsByAddress:
    """A set of connections, grouped by address and ordered by age."""

    def __init__(self) -> None:
        self.groups: dict[str, dict[Client, None]] = {}
        self.total = 0

    def add(self, client: Client) -> None:
        self.groups.setdefault(client.address, {})[client] = None
        self.total += 1

    def discard(self, client: Client) -> bool:
        """Remove a connection, and return whether it was there."""
        group = self.groups.get(client.address)
        if group is None or client not in group:
            return False
        del group[client]
        self.total -= 1
        if not group:
            del self.groups[client.address]
        return True

    def count(self, address: str) -> int:
        return len(self.groups.get(address, ()))

    def largest_group(self) -> Iterable[Client]:
        """Return the connections of the address that has the most."""
        return max(self.groups.values(), key=len, default=())


class Slots:
    """Decides which connections are served, which wait, and which are closed.

    A client that is silent for `stall_seconds` loses its slot to a waiting one. Its address then counts as flooding,
    until none of its connections has stalled for that long. `on_evicted` is called for each connection that is closed
    to make room.
    """

    def __init__(self, limit: int, stall_seconds: float, on_evicted: Callable[[], None]) -> None:
        self._limit = limit
        self._stall_seconds = stall_seconds
        self._on_evicted = on_evicted
        self._queued = _ConnectionsByAddress()
        self._requesting = _ConnectionsByAddress()  # Queued connections that have sent something.
        self._granted: dict[Client, asyncio.Event] = {}
        self._open = _ConnectionsByAddress()
        self._new = _ConnectionsByAddress()  # Open connections that have not sent a complete request.
        self._flooding_until: dict[str, float] = {}

    def enqueue(self, client: Client) -> None:
        """Add an accepted connection. If the queue is full, evict the oldest of the address that has the most."""
        self._queued.add(client)
        if self._queued.total > MAX_QUEUED:
            self._evict(next(iter(self._queued.largest_group())))

    def request(self, client: Client) -> asyncio.Event:
        """Request a slot for a queued connection. Return an event that is set when the slot is granted."""
        granted = self._granted[client] = asyncio.Event()
        self._requesting.add(client)
        self.grant()
        return granted

    def establish(self, client: Client) -> None:
        """Record that a connection has sent a complete request."""
        if self._new.discard(client):
            self.grant()

    def release(self, client: Client) -> None:
        """Free the slot of a closed connection."""
        if self._remove(client):
            self.grant()

    def sweep(self) -> None:
        """Replace the connections that have stalled, and forget floods that are over. Call this regularly."""
        now = time.monotonic()
        self._flooding_until = {address: until for address, until in self._flooding_until.items() if until > now}
        self.grant()

    def grant(self) -> None:
        """Grant slots to the connections that have requested one.

        The address with the fewest connections is served first, starting with its newest connection, whose client is
        the most likely to be still waiting.
        """
        while self._requesting.total:
            address = min(
                self._requesting.groups, key=lambda candidate: (self._new.count(candidate), self._open.count(candidate))
            )
            if not self._make_room(address):
                return
            client = next(reversed(self._requesting.groups[address]))
            self._queued.discard(client)
            self._requesting.discard(client)
            self._open.add(client)
            self._new.add(client)
            self._granted.pop(client).set()

    def grant_soon(self) -> None:
        """Call `grant` after the current task yields, because its connection has become idle and can be evicted."""
        if self._requesting.total and self._open.total >= self._limit:
            asyncio.get_running_loop().call_soon(self.grant)

    def _make_room(self, address: str) -> bool:
        """Return whether an address can have another slot, if necessary after closing other connections."""
        while self._new.count(address) >= _NEW_PER_FREE_SLOT * (self._limit // 4 - self._new.total):
            if not self._evict_stalled(self._new.largest_group(), urgent=self._new.count(address) == 0):
                return False
        if self._open.total < self._limit:
            return True
        largest_group = self._open.largest_group()
        expendable = (
            client
            for client in largest_group
            if client.idle or (client.address != address and client.waiting_since < math.inf)
        )
        return self._evict_slowest(expendable) or self._evict_stalled(largest_group, urgent=False)

    def _evict_stalled(self, candidates: Iterable[Client], *, urgent: bool) -> bool:
        """Close the connection that has been silent longest, if it has stalled. Return whether one was closed."""
        slowest = min(candidates, key=lambda client: client.waiting_since, default=None)
        if slowest is None:
            return False
        now = time.monotonic()
        flooding = self._flooding_until.get(slowest.address, 0.0) > now
        silent_seconds = now - slowest.waiting_since
        if silent_seconds < (_FLOOD_STALL_SECONDS if flooding or urgent else self._stall_seconds):
            return False
        if flooding or silent_seconds >= self._stall_seconds:
            self._flooding_until[slowest.address] = now + self._stall_seconds
        self._evict(slowest)
        return True

    def free_descriptor(self) -> bool:
        """Close a connection because the process has no file descriptor left. Return whether there was one."""
        group = self._queued if self._queued.total > self._open.total else self._open
        return self._evict_slowest(client for client in group.largest_group() if client.waiting_since < math.inf)

    def _evict_slowest(self, candidates: Iterable[Client]) -> bool:
        """Close the connection that has kept the server waiting longest. Return whether there was one."""
        slowest = min(candidates, key=lambda client: client.waiting_since, default=None)
        if slowest is not None:
            self._evict(slowest)
        return slowest is not None

    def _evict(self, client: Client) -> None:
        self._remove(client)
        self._on_evicted()
        client.abort()

    def _remove(self, client: Client) -> bool:
        """Remove a connection, and return whether it had a slot."""
        self._granted.pop(client, None)
        for group in (self._queued, self._requesting, self._new):
            group.discard(client)
        return self._open.discard(client)
