"""Respond to each request for a switchover, on the pod that has the request."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from webhook.common.names.keys import SWITCHOVER, SWITCHOVER_REFUSED
from webhook.inject.patch import escape
from webhook.rings.core.pods import LEADER_MANAGER, UNKNOWN, RingPod
from webhook.rings.leaders.effects.labels import set_operations
from webhook.rings.leaders.state import Leadership
from webhook.rings.leaders.switchover import Refusal, forced


@dataclass(frozen=True, slots=True)
class SwitchoverResponse:
    """Remove a request for a switchover from a pod. The refusal is None if the switchover has happened."""

    pod: RingPod
    refusal: Refusal | None

    kind: ClassVar[Literal["switchover"]] = "switchover"
    manager: ClassVar[str] = LEADER_MANAGER

    def operations(self) -> list[dict[str, Any]]:
        """Return a JSON Patch that applies only to the pod with this uid, and only while it has the same request."""
        pod = self.pod
        tests = [{"op": "test", "path": "/metadata/uid", "value": pod.uid}]
        if pod.switchover != UNKNOWN:
            tests.append(
                {"op": "test", "path": f"/metadata/annotations/{escape(SWITCHOVER)}", "value": pod.switchover or ""}
            )
        refused = set_operations("annotations", SWITCHOVER_REFUSED, self.refusal.code if self.refusal else "")
        return [*tests, *set_operations("annotations", SWITCHOVER, ""), *refused]


def switchover_responses(pods: Iterable[RingPod], leadership: Leadership) -> Iterator[SwitchoverResponse]:
    """Yield the responses to refused and completed requests."""
    pods, change = list(pods), leadership.change
    has_leader = any(pod.uid == leadership.leader and pod.leader_label for pod in pods)
    for pod in pods:
        if pod.switchover is None or pod.terminating_or_finished:
            continue
        if refusal := leadership.refusals.get((pod.uid, pod.switchover)):
            yield SwitchoverResponse(pod, refusal)
        elif pod.switchover == forced(pod.name):
            if has_leader and pod.uid == leadership.leader:
                yield SwitchoverResponse(pod, None)
        elif has_leader and pod.uid != leadership.leader:
            is_answered = change is not None and change.request == (pod.uid, pod.switchover)
            yield SwitchoverResponse(pod, None if is_answered else Refusal.NOT_THE_LEADER)
