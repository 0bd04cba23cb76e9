"""Notice at once when a member of a leader group ends, or its node falls silent.

Kubernetes reports the end of a container one or two seconds late, and a lost node after 50 seconds. But when a process
ends, its kernel closes all its connections, and TCP keepalive finds a silent peer without any work for the controller.
So the controller keeps an idle connection to the gossip port of each member, and heals the ring when that is closed.
Where it cannot have one, it relies on Kubernetes and on its sweep.
"""

import resource
import selectors
import socket
import threading
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from webhook.common.names.rings import Ring
from webhook.controller.rounds.zmtp import connect
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.rumors import endpoint
from webhook.rings.observation.client import Disconnect
from webhook.rings.rounds.observer import SILENCE_SECONDS

_CONNECT_SECONDS = 1.0
_RECONNECT_SECONDS = 10.0
"""The same container gets a new connection only after this time, because it may close every connection."""

_STOP_SECONDS = 0.5
"""`stop` takes at most this long."""

_MAX_CONNECTIONS = 4096
"""The limit is lower if this is more than half of the files that the process may open."""

_FOLLOWER_SHARE = 0.75
"""Followers get a connection only while less than this part of the limit is in use, so that leaders come first."""

_KEEPALIVE = {"TCP_KEEPIDLE": 1, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": SILENCE_SECONDS}
"""The kernel sends a probe each second, and closes the connection when this many in a row are lost (tcp(7))."""


@dataclass(frozen=True, slots=True)
class _Member:
    ring: Ring
    uid: str
    running_since: float | None


class IdleConnections:
    """The connections to the members of all leader groups. `on_closed` is called with the ring when one is closed."""

    def __init__(self, on_closed: Callable[[Ring], None]) -> None:
        self._on_closed = on_closed
        self._limit = min(_MAX_CONNECTIONS, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2)
        self._selector = selectors.DefaultSelector()
        self._lock = threading.Lock()
        self._open: dict[Ring, dict[_Member, socket.socket]] = {}
        self._attempted_at: dict[Ring, dict[_Member, float]] = {}
        self._closed: dict[Ring, dict[str, tuple[float, bool]]] = {}
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="idle-connections", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Stop, and close all connections. Call this only once."""
        self._stopping.set()
        self._thread.join(5.0)
        with self._lock:
            for member in [member for members in self._open.values() for member in members]:
                self._drop(member)
        self._selector.close()

    def update(self, ring: Ring, pods: Iterable[RingPod], unreachable: Collection[str] = ()) -> None:
        """Keep a connection to each of these pods of a ring, and close the others. This may block for a second.

        The kernel closes those to the `unreachable` uids. Its timeout tells since when these pods are silent.
        """
        members = {_Member(ring, pod.uid, pod.running_since): pod for pod in pods}
        now = time.monotonic()
        with self._lock:
            connected = set(self._open.get(ring, ()))
            for member in connected - members.keys():
                if member.uid not in unreachable:
                    self._drop(member)
            attempts = self._attempted_at.pop(ring, {}).items()
            recent = {key: when for key, when in attempts if key in members and now - when < _RECONNECT_SECONDS}
            new: list[_Member] = []
            for key, pod in members.items():
                limit = self._limit * (1 if pod.leader_label else _FOLLOWER_SHARE)
                if key not in connected and key not in recent and len(self._selector.get_map()) + len(new) < limit:
                    new.append(key)
        for member in new:
            recent[member] = now
            try:
                connection = connect(endpoint(members[member].address), timeout=_CONNECT_SECONDS)
            except OSError:
                break  # The others follow after the next round, so that this one is delayed only once.
            connection.settimeout(0)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name in _KEEPALIVE.keys() & vars(socket).keys():  # macOS lacks one of them.
                connection.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), _KEEPALIVE[name])
            with self._lock:
                self._open.setdefault(ring, {})[member] = connection
                self._selector.register(connection, selectors.EVENT_READ, member)
        if recent:
            with self._lock:
                self._attempted_at[ring] = recent

    def pop_closed(self, ring: Ring) -> dict[str, Disconnect]:
        """Return the connections of a ring that have ended since the last call, by pod uid."""
        with self._lock:
            closed = self._closed.pop(ring, {})
        return {uid: Disconnect(time.monotonic() - closed_at, by_peer) for uid, (closed_at, by_peer) in closed.items()}

    def _watch(self) -> None:
        while not self._stopping.is_set():
            for key, _ in self._selector.select(_STOP_SECONDS):
                # A Supervisor sends nothing, so a readable socket means the end.
                with self._lock:
                    if key.data not in self._open.get(key.data.ring, ()):  # It was dropped meanwhile.
                        continue
                    by_peer = _is_closed_by_peer(self._open[key.data.ring][key.data])
                    self._drop(key.data)
                    self._closed.setdefault(key.data.ring, {})[key.data.uid] = time.monotonic(), by_peer
                self._on_closed(key.data.ring)

    def _drop(self, member: _Member) -> None:
        connection = self._open[member.ring].pop(member)
        if not self._open[member.ring]:
            del self._open[member.ring]
        self._selector.unregister(connection)
        connection.close()


def _is_closed_by_peer(connection: socket.socket) -> bool:
    try:
        return not connection.recv(1)
    except OSError:  # It was reset, or has timed out.
        return False
