"""Describe what one round has observed, decided, and sent."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from webhook.rings.binds.problems import BindProblem
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Age
from webhook.rings.leaders.state import Leadership
from webhook.rings.messages import Message
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.supervisors import LiveSupervisor


@dataclass(frozen=True, slots=True)
class RoundResult:
    supervisors: Sequence[LiveSupervisor] = ()
    sent: Sequence[Message] = ()
    unreachable: Mapping[str, ProbeError] = field(default_factory=dict)
    """The errors by pod uid."""
    leadership: Mapping[str, Leadership] = field(default_factory=dict)
    """What is known about the leader of each service group that elects one."""
    requeue_after: float | None = None
    """The seconds until the next round, or None if the ring is quiet and can wait for the next sweep."""
    watched: Sequence[RingPod] = ()
    """The pods of leader groups whose failure must be noticed at once, the leaders first, and then the pods that
    are `first` in a bind."""
    closed_ports: Mapping[str, bool] = field(default_factory=dict)
    """The uids of the Ready pods that refuse every connection, and whether earlier pods of their workload listened."""
    refused_ports: Mapping[str, Sequence[int]] = field(default_factory=dict)
    """The declared ports that refuse connections, by the uid of one Ready pod of each template."""
    bind_problems: Mapping[str, Sequence[BindProblem]] = field(default_factory=dict)
    """The problems by pod uid."""
    age: Age = field(default_factory=Age)
    applied: Sequence[AppliedSummary] = ()
    without_values: Sequence[RingPod] = ()
    """The pods whose service may run without the applied values of its group."""
