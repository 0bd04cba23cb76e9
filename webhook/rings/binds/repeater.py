"""Give restarted consumers their binds to Services while no controller seems active, as without an API server.

Kubernetes reports no restart then, so the consumers are polled. This controller may be the only one that is cut off,
and its cache may be stale. So it decides nothing:

- It never changes a rumor that a consumer has.
- Its own rumors have the incarnation 0. A Supervisor prefers any rumor of an active controller, in whichever order they
  arrive (`merge` in components/butterfly/src/rumor/service.rs).
- It waits a moment for an active controller, and prefers what the pod's last container had to its cache.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.binds.deliverer import Deliverer
from webhook.rings.gossip.reported import Process
from webhook.rings.gossip.rumors import ElectionRumor, ServiceRumor
from webhook.rings.messages import SETTLE_SECONDS, Message, MessageKind
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation

POLL_SECONDS = 2.0
"""Rounds poll a consumer at most this often."""

REPORT_SECONDS = 30.0
"""The report of a running consumer is read again after this time, in case another controller has changed a bind."""

_MAX_POLLS_PER_ROUND = 32
_NO_PROCESS = Process(None, 0.0, has_ended_before=False)


@dataclass(slots=True)
class _Consumer:
    """What is known about one pod, across the restarts of its container."""

    polled_at: float = -math.inf
    process: Process = _NO_PROCESS
    rumors: dict[str, ServiceRumor] = field(default_factory=dict)
    """The last rumor that it had for each bind, by service group."""


class BindRepeater:
    """Reduces the plan of a `Deliverer` to what a controller without the Lease may send."""

    def __init__(self, registry: SupervisorRegistry, deliverer: Deliverer) -> None:
        self._registry, self._deliverer = registry, deliverer
        self._consumers: dict[str, _Consumer] = {}
        self._has_planned = False

    def forget(self) -> None:
        """Forget what the pods had, because an active controller may change it."""
        if self._has_planned:
            self._consumers, self._has_planned = {}, False
            self._deliverer.forget()

    def plan(self, observed: Observation, now: float) -> list[Message]:
        """Return the messages for the consumers that wait for a bind."""
        self._consumers = {p.uid: self._consumers.get(p.uid, _Consumer()) for p in observed.pods if p.service_binds}
        consumers = [supervisor for supervisor in observed.supervisors if supervisor.pod.service_binds]
        self._poll(consumers, now)
        self._has_planned = True
        planned = self._deliverer.plan(observed, now, hurried=False)
        for consumer in consumers:
            self._consumers[consumer.pod.uid].rumors |= self._rumors_of(consumer)
        return list(self._repeat(repair for repair in planned if repair.kind is MessageKind.SERVICE_BIND))

    def _poll(self, consumers: Sequence[LiveSupervisor], now: float) -> None:
        """Find the consumers whose report must be read again. The next container may have the same member id."""
        in_turn = sorted(consumers, key=lambda s: self._consumers[s.pod.uid].polled_at)[:_MAX_POLLS_PER_ROUND]
        due = {s.pod: s for s in in_turn if now - self._consumers[s.pod.uid].polled_at >= POLL_SECONDS}
        for pod, response in self._registry.verify(due, now).items():
            if isinstance(response, ProbeError):
                self._registry.mark_unreachable(pod.uid, response, now)
                continue
            known = self._consumers[pod.uid]
            known.polled_at, known.process = now, response.process or _NO_PROCESS
            self._deliverer.poller.views.expire(due[pod], now - REPORT_SECONDS if known.process.pid else now)

    def _rumors_of(self, consumer: LiveSupervisor) -> dict[str, ServiceRumor]:
        view, pod = self._deliverer.poller.views.of(consumer), consumer.pod
        groups = (bind.group(pod.uid) for bind in pod.service_binds)
        return {group: own for group in groups if view and (own := view.group(group).own)}

    def _repeat(self, planned: Iterable[Message]) -> Iterator[Message]:
        for repair in planned:
            consumer, offered = repair.recipient, repair.rumor
            assert isinstance(offered, ServiceRumor)  # noqa: S101 -- the kind says so
            known, preceded_by = self._consumers[consumer.pod.uid], repair.preceded_by
            if offered.group not in self._rumors_of(consumer):
                # The term must outrank that of the last container, and be the same for all controllers.
                preceded_by = tuple(
                    replace(r, term=max(r.term, int(known.process.since))) if isinstance(r, ElectionRumor) else r
                    for r in preceded_by
                )
            elif not preceded_by:
                continue  # It has a working bind, which only the active controller may change.
            last = known.rumors.get(offered.group, offered)
            rumor = replace(offered, incarnation=0, sys=last.sys, exports=last.exports or offered.exports)
            grace_period = max(repair.grace_period, SETTLE_SECONDS)
            yield replace(repair, rumor=rumor, preceded_by=preceded_by, grace_period=grace_period)
