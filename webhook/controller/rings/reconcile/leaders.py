"""Keep the label habitat.sh/leader on the pod that leads its group, and report changes."""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from uuid import uuid4

from webhook.annotations.rings import Ring
from webhook.controller.rings import leaders, service
from webhook.controller.rings.gossip.leadership import Leadership
from webhook.controller.rings.leaders import LEADS, Claim, Mark, Read, Step, Write, labels_to_remove, unlabelled
from webhook.controller.rings.metrics import Result
from webhook.controller.rings.pods import LEADER_MANAGER, Member, groups, member, short_name
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.services import Services
from webhook.controller.rings.reconcile.steps import Steps
from webhook.kube.errors import ApiError

FRESH_SECONDS = 3.0
"""How long an answer about the leader of a group is valid."""

_AGAIN_SECONDS = 0.2
_NO_SERVICE_SECONDS = 10.0
_UNKNOWN = Leadership()


@dataclass(frozen=True, slots=True)
class _Vacancy:
    """A group without a leader. since: monotonic. former: the pod that lost the label. ended: its Supervisor had."""

    since: float
    former: Member | None = None
    ended: bool = False


class Leaders:
    """probe: has the Supervisors of a ring probed soon. With --gossip=none, no pod has the label."""

    def __init__(self, context: RingContext, services: Services, probe: Callable[[Ring], None]) -> None:
        self.context, self.index, self.services, self.probe = context, context.index, services, probe
        self.clear()
        context.metrics.leaderless.set_function(lambda: sum(map(len, list(self._vacant.values()))))

    def clear(self) -> None:
        self._reported: dict[Ring, tuple[float, Mapping[str, Leadership]]] = {}
        self._vacant: dict[Ring, dict[str, _Vacancy]] = {}

    def observed(self, ring: Ring, leadership: Mapping[str, Leadership], members: Sequence[Member]) -> bool:
        """Store what the Supervisors of a ring report. Return whether a label has to change."""
        if leadership:
            self._reported[ring] = time.monotonic(), leadership
        else:
            self._reported.pop(ring, None)
        found = groups(members)
        return any(
            labels_to_remove(found[g], s) or unlabelled(found[g], s) for g, s in leadership.items() if g in found
        )

    def reconcile(self, ring: Ring, members: Sequence[Member], steps: Steps) -> None:
        """Set and remove the label, in one step for each group: in a shared ring, they belong to different tenants.

        members: including terminating ones.
        """
        found = groups(members)
        vacant = self._vacant.setdefault(ring, {})
        for group in vacant.keys() - found.keys():
            del vacant[group]
        if not found:
            self._reported.pop(ring, None)
            self._vacant.pop(ring, None)
        for group in found:
            steps.run(f"leader of {group}", partial(self._reconcile, ring, group, found, vacant))

    def _reconcile(
        self, ring: Ring, group: str, found: Mapping[str, Sequence[Member]], vacant: dict[str, _Vacancy]
    ) -> float | None:
        """Return the seconds until the next attempt, None if none is needed. found: the pods of all groups."""
        at, leadership = self._reported.get(ring, (0.0, {}))
        pods, known = found[group], leadership.get(group, _UNKNOWN)
        labelled = self._withdraw(pods, known, vacant)
        leader = unlabelled(pods, known)
        apart = self.index.apart_from(leader) if leader else []
        if labelled or (leader and leaders.waits(leader, pods, apart)):
            vacant.pop(group, None)
        elif leader is None:
            if known is not _UNKNOWN:
                vacant.setdefault(group, _Vacancy(time.monotonic()))
        elif self.services.of(ring) is None:
            return _NO_SERVICE_SECONDS
        elif time.monotonic() - at > FRESH_SECONDS:
            self.probe(ring)
        elif self._carry_out(ring, leaders.label(self._latest(leader), uuid4().hex, found, apart)):
            self._elected(ring, leader, known, vacant.pop(group, None))
        else:
            return _AGAIN_SECONDS
        return None

    def _withdraw(self, pods: Sequence[Member], known: Leadership, vacant: dict[str, _Vacancy]) -> list[Member]:
        """Remove the label from all pods that may not have it, and return those that keep it."""
        if self.context.settings.gossip != "managed":
            known = Leadership(refuted=frozenset(pod.uid for pod in pods))
        labelled = {pod.uid: pod for pod in pods if pod.mark == LEADS}
        for mark in labels_to_remove(pods, known):
            self._mark(mark)
            if pod := labelled.pop(mark.uid, None):
                ended = pod.running_since is None or pod.uid in known.ended
                vacant.setdefault(pod.service, _Vacancy(time.monotonic(), pod, ended))
                for other in {one.ring for one in self.index.apart_from(pod) if one.ring}:
                    self.probe(other)  # its leader has waited for the label
        return list(labelled.values())

    def _elected(self, ring: Ring, leader: Member, known: Leadership, vacancy: _Vacancy | None) -> None:
        name = short_name(leader, ring.namespace)
        if vacancy is None or vacancy.former is None:
            self.services.event(ring, [leader], "Normal", "LeaderElected", f"{name} leads {leader.service}.")
            return
        seconds = time.monotonic() - vacancy.since
        self.context.metrics.leaderless_seconds.observe(seconds)
        # After a quick restart, a pod can lose the label before its crash is known.
        ended = vacancy.ended or vacancy.former.uid in known.ended
        former = short_name(vacancy.former, ring.namespace) + _why(vacancy.former, ended=ended)
        note = f"{name} leads {leader.service} after {former}. The group had no leader for {seconds:.1f} seconds."
        self.services.event(ring, [leader], "Normal", "LeaderElected" if ended else "LeaderHandedOver", note)

    def _latest(self, pod: Member) -> Member:
        """Return the pod with its current version. The one of the watch is old after updates that rings ignore."""
        path = f"/api/v1/namespaces/{pod.namespace}/pods"
        pages = self.context.client.list(path, fields=f"metadata.name={pod.name}", metadata_only=True)
        versions = (int(raw["metadata"]["resourceVersion"]) for page, _ in pages for raw in page)
        return replace(pod, version=next(versions, pod.version))

    # -- writes -------------------------------------------------------------------------------------------------------
    def _carry_out(self, ring: Ring, steps: Generator[Step, Any, bool]) -> bool:
        """Return what the steps return. Raises ApiError, NotLeadingError."""
        found: dict[str, Any] = {}
        claims: dict[str, Claim] = {}
        answer: Any = None
        while True:
            try:
                step = steps.send(answer)
            except StopIteration as end:
                return bool(end.value)
            if isinstance(step, Read):
                found = self.services.read(ring) or {}
                ours = bool(found) and service.is_ours(found)
                said = leaders.read_claims(service.annotation(found, service.LEADER_CLAIMS)) if ours else {}
                # Anyone who may change the Service could name a pod of another namespace.
                claims = {group: claim for group, claim in said.items() if self.index.admits(ring, claim.namespace)}
                answer = claims if ours else None
            elif isinstance(step, Write):
                kept = {group: claim for group, claim in claims.items() if group not in step.ended}
                text = leaders.claims_text(kept | {step.group: step.claim})
                answer = self.services.replace(ring, service.annotated(found, service.LEADER_CLAIMS, text))
            else:
                answer = self._mark(step)

    def _mark(self, mark: Mark) -> bool:
        """Change a pod's label. Return False for a pod that has changed, or no longer exists."""
        path = f"/api/v1/namespaces/{mark.namespace}/pods/{mark.name}"
        patch = partial(self.context.client.patch, path, mark.operations(), manager=LEADER_MANAGER)
        try:
            self.index.answered(member(self.context.write("leader", patch, _result)))
        except ApiError as error:
            if _result(error) == "error":
                raise
            return False
        return True


def _result(error: ApiError) -> Result:
    return "gone" if error.status == 404 else "conflict" if error.status == 422 else "error"


def _why(pod: Member, *, ended: bool) -> str:
    """Return why a pod leads no more, as far as that is known."""
    if pod.gone:
        return ", whose pod is being deleted"
    if ended:
        return ", whose container has ended"
    return "" if pod.ready else ", which was not Ready"
