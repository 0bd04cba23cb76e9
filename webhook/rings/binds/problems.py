"""Describe why the controller cannot make a bind work."""

from dataclasses import dataclass
from enum import StrEnum


class BindCause(StrEnum):
    """The cause of a problem. The values are stored on the ring's Service."""

    SERVICE_MISSING = "missing"
    SERVICE_HEADLESS = "headless"
    PORT_MISSING = "port"
    PORT_UNCLEAR = "ports"
    EXPORT_MISSING = "exports"
    FIRST_DEAD = "first"
    GROUP_WITHOUT_PEERS = "withoutPeers"


@dataclass(frozen=True, slots=True, order=True)
class BindProblem:
    """A problem with one bind of a pod."""

    bind: str
    cause: BindCause
    target: str
    """The name of the Service or of the service group."""
    exports: tuple[str, ...] = ()
    """The names of the exports or of the port that are missing, or of the ports among which the bind must choose."""
