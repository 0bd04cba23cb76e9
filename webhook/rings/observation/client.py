"""Declare how the controller talks to Supervisors, and how that can fail."""

from collections.abc import Callable, Collection, Iterable
from enum import StrEnum
from typing import Any, NamedTuple, Protocol

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Focus, Position, ReportedState, SupervisorIdentity
from webhook.rings.gossip.rumors import Rumor

MapPods = Callable[..., Iterable[Any]]
"""A function like the built-in `map`. Pass one that uses threads to probe several pods in parallel."""


class ProbeError(StrEnum):
    """Why a Supervisor cannot be probed or sent a message. The values are metric labels, and are stored on Services."""

    CLOSED = "closed"
    UNREACHABLE = "unreachable"
    SLOW = "slow"
    TOKEN = "token"  # noqa: S105 -- the word, not a token
    INVALID_RESPONSE = "hidden"
    TOO_LARGE = "too-large"
    KEY = "key"


SILENCE = frozenset({ProbeError.UNREACHABLE, ProbeError.SLOW})
"""Only reports tell these apart. The kernel also accepts connections for a Supervisor that hangs."""


class Disconnect(NamedTuple):
    """The end of the controller's idle connection to a Supervisor."""

    seconds_ago: float
    by_peer: bool
    """Whether the pod has closed it in order, as its kernel does when a process exits. A firewall can only reset it."""


class SupervisorClient(Protocol):
    """Talks to Supervisors. Its methods block, and several threads call them."""

    def identify(self, pod: RingPod) -> SupervisorIdentity | ProbeError:
        """Return which Supervisor answers at the pod's address now."""

    def fetch_state(self, pod: RingPod, focus: Focus) -> ReportedState | ProbeError:
        """Return the members, services, and elections that the pod's Supervisor knows."""

    def fetch_census_leader(self, pod: RingPod, group: str) -> str | ProbeError:
        """Return the leader that the pod's service follows, or "" if it has none."""

    def fetch_position(self, pod: RingPod, group: str) -> Position | ProbeError | None:
        """Return the position that the last health check of the pod's service has printed, if any."""

    def refuses_ports(self, pod: RingPod, ports: Collection[int]) -> bool:
        """Return whether the pod refuses connections on all of these ports. Only a TCP reset is a refusal."""

    def ping_redis(self, pod: RingPod, port: int) -> ProbeError | None:
        """Send PING to a service, and return how it is silent. Any response counts, such as one that asks to log in."""

    def key_of(self, pod: RingPod) -> bytes | None:
        """Return the pod's ring key, or None if it has none or the controller does not know it."""

    def can_send(self, pod: RingPod) -> bool:
        """Return whether the pod's ring has no key, or one that the controller knows."""

    def send(self, pod: RingPod, *rumors: Rumor) -> ProbeError | None:
        """Send rumors in this order, and return the error if they were not delivered."""


RingKey = tuple[bool, bytes | None]


def ring_key(client: SupervisorClient, pod: RingPod) -> RingKey:
    """Return whether a pod has a key, and the key if it is known. Rumors pass only between pods with equal results."""
    return pod.key.present, client.key_of(pod)
