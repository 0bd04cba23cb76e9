"""Keep the label habitat.sh/follower on the Ready members of a group that do not lead."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from webhook.inject.membership import FOLLOWER_LABEL
from webhook.rings.core.pods import LEADER_MANAGER, RingPod
from webhook.rings.leaders.effects.labels import set_operations
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.state import Leadership

FOLLOWS = "true"


@dataclass(frozen=True, slots=True)
class FollowerChange:
    """Set or remove the label habitat.sh/follower of a pod."""

    pod: RingPod
    follows: bool

    kind: ClassVar[Literal["follower"]] = "follower"
    manager: ClassVar[str] = LEADER_MANAGER

    def operations(self) -> list[dict[str, Any]]:
        """Return a JSON Patch that applies only to the pod with this uid."""
        same_pod = {"op": "test", "path": "/metadata/uid", "value": self.pod.uid}
        return [same_pod, *set_operations("labels", FOLLOWER_LABEL, FOLLOWS if self.follows else "")]


def follower_changes(pods: Iterable[RingPod], leadership: Leadership) -> Iterator[FollowerChange]:
    """Yield the changes that leave the label on the Ready members of a group that do not lead.

    While the leader is not certain, no pod gains the label, and Ready pods keep it: reads continue during a failover.
    """
    for pod in pods:
        may_follow = status.can_serve_reads(pod) and pod.uid not in leadership.dead and pod.uid != leadership.leader
        if pod.follower_label and not may_follow:
            yield FollowerChange(pod, follows=False)
        elif may_follow and leadership.leader and pod.follower_label != FOLLOWS:
            yield FollowerChange(pod, follows=True)
