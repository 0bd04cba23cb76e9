"""Track the state of each ring, store it on the ring's Service, and write Events about problems for users."""

import time
from collections.abc import Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import WHOLE_SECONDS, RingCode
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.own_keys import OwnKeys
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.links import BrokenLinks
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import MemberAddress, NameSample, RingHealth, assess_health, unknown_keys
from webhook.rings.reporting.health_findings import health_findings
from webhook.rings.reporting.health_json import from_text, to_text
from webhook.rings.reporting.health_nodes import NodeHealth, assess_nodes
from webhook.rings.reporting.node_findings import describe_node
from webhook.rings.reporting.service_findings import bind_findings, closed_ports, crash_loops
from webhook.rings.rounds.result import RoundResult

DEBOUNCE_SECONDS = 5.0
"""A state is stored only if it has differed for this long, because rollouts and elections cause many changes."""

_WITHOUT_EVENT = {RingCode.SPLIT, RingCode.NOT_JOINED, RingCode.ELECTION_OPEN, RingCode.NO_ANSWER}
"""These cause no Event, because the controller repairs them, or soon knows more."""

_NOTICE_SECONDS = 14.0
"""A split is found about this long after the network has failed, when a member first considers another one dead."""


@dataclass(frozen=True, slots=True)
class _Split:
    """A split of a ring, from the time when it was found."""

    since: float
    lost: NameSample
    """The largest set of pods that were lost at one time."""
    whole_since: float | None = None


@dataclass(frozen=True, slots=True)
class _Summary:
    """The result of the last round of one ring."""

    health: RingHealth
    text: str
    """The JSON of `health`."""
    split: _Split | None
    nodes: NodeHealth
    keyless: frozenset[MemberAddress]
    """The Supervisors without a key, which other rings can merge with."""
    services: str
    """The JSON of the ring's `ServiceState`."""
    crash_looping: Sequence[RingPod]
    not_listening: Sequence[RingPod]


class StateReconciler:
    """Publishes what the rounds report."""

    def __init__(
        self,
        services: ServiceReconciler,
        keys: OwnKeys,
        metrics: ControllerMetrics,
        request_round: Callable[[Ring], None],
    ) -> None:
        self.services, self.keys, self.metrics, self.request_round = services, keys, metrics, request_round
        self.clear()
        self.metrics.split.set_function(lambda: sum(bool(health.lost) for health in self._all_health()))
        self.metrics.merged.set_function(lambda: sum(bool(health.merged) for health in self._all_health()))
        self.metrics.former_members.set_function(
            lambda: max((health.former_members for health in self._all_health()), default=0)
        )
        self.metrics.crash_looping.set_function(lambda: len(self.crash_looping()))
        self.metrics.token_refused.set_function(
            lambda: sum(health.refused_token.count for health in self._all_health())
        )
        for error, gauge in self.metrics.silent.items():
            gauge.set_function(
                partial(lambda error: sum(error in health.unreachable for health in self._all_health()), error)
            )

    def clear(self) -> None:
        self._summaries: dict[Ring, _Summary] = {}
        self._stale_since: dict[Ring, float] = {}  # These times are monotonic.

    def forget(self, ring: Ring) -> None:
        self._stale_since.pop(ring, None)

    def _all_health(self) -> list[RingHealth]:
        return [summary.health for summary in list(self._summaries.values())]

    def crash_looping(self) -> list[RingPod]:
        """Return the pods of all rings whose service keeps restarting. Call it from any thread."""
        return [pod for summary in list(self._summaries.values()) for pod in summary.crash_looping]

    def not_listening(self) -> list[RingPod]:
        """Return the Ready pods that refuse connections, unlike earlier pods of their workload. Any thread may call."""
        return [pod for summary in list(self._summaries.values()) for pod in summary.not_listening]

    def health(self, ring: Ring) -> RingHealth:
        """Return the result of the ring's last round, even if an earlier controller has run that."""
        summary = self._summaries.get(ring)
        return summary.health if summary else _stored_health(self.services.cached(ring))

    def state(self, ring: Ring) -> str | None:
        """Return the JSON of the ring's health, or None while it is unknown."""
        summary = self._summaries.get(ring)
        return summary.text if summary and summary.health != RingHealth() else None

    def on_round(self, ring: Ring, result: RoundResult) -> bool:
        """Keep the result of a round, and return whether the state has changed. Only one thread has a ring."""
        pods = self.services.context.index.pods(ring)
        if not pods:
            self._summaries.pop(ring, None)
            return False
        now = time.time()
        key_unknown = {
            s.pod.uid: ProbeError.KEY
            for s in result.supervisors
            if s.pod.key.present and self.keys.material(s.pod) is None
        }
        unreachable = key_unknown | dict(result.unreachable)
        before = self._summaries.get(ring)
        split = before.split if before else None
        in_other_rings, lost_before = partial(self._in_other_rings, ring), split.lost.first if split else ()
        was_blocked = (
            before is None and ProbeError.UNREACHABLE in _stored_health(self.services.cached(ring)).unreachable
        )
        nodes = assess_nodes(pods, result, before.nodes if before else NodeHealth(), now, was_blocked=was_blocked)
        result = replace(result, unreachable=unreachable)
        health = assess_health(ring, pods, result, in_other_rings, now, nodes, lost_before)
        split = self._track_split(ring, pods, split, health, now, disturbed=bool(BrokenLinks(result.supervisors)))
        if split:
            health = replace(health, lost=split.lost)
        if ProbeError.KEY in health.unreachable:
            problems = {pod: problem for pod in pods if pod.uid in key_unknown and (problem := self.keys.problem(pod))}
            health = replace(health, keys=unknown_keys(ring, problems, self.keys.user))
        keyless = frozenset((s.member_id, s.pod.address) for s in result.supervisors if not s.pod.key.present)
        services = service_state.to_text(service_state.summarize_services(ring, result))
        crash_looping = [s.pod for s in result.supervisors if s.crash_loop]
        not_listening = [pod for pod in pods if result.closed_ports.get(pod.uid)]
        summary = self._summaries[ring] = _Summary(
            health, to_text(health), split, nodes, keyless, services, crash_looping, not_listening
        )
        return before is None or (before.text, before.services, before.split) != (summary.text, summary.services, split)

    def _in_other_rings(self, ring: Ring, unknown: AbstractSet[MemberAddress]) -> set[MemberAddress]:
        """Return which of these are Supervisors of other rings, as those have identified themselves."""
        summaries = list(self._summaries.items()) if unknown else ()  # Other threads add summaries.
        return {member for other, summary in summaries if other != ring for member in summary.keyless & unknown}

    def _track_split(
        self, ring: Ring, pods: list[RingPod], split: _Split | None, health: RingHealth, now: float, *, disturbed: bool
    ) -> _Split | None:
        """Return the current split of the ring, and write an Event when one is over.

        `disturbed` says that a member suspects another, as it soon does after an introduction across a broken network.
        """
        if health.lost:
            if split is None:
                self.metrics.splits.inc()
                return _Split(now, health.lost)
            return _Split(split.since, max(split.lost, health.lost, key=lambda names: names.count))
        if split is None or not health.members:  # Without members, no Supervisor has answered.
            return split
        if disturbed:
            return replace(split, whole_since=None)
        whole_since = split.whole_since or now
        if now - whole_since < WHOLE_SECONDS:
            return replace(split, whole_since=whole_since)
        seconds = whole_since - split.since
        self.metrics.heal_seconds.observe(seconds)
        note = f"The ring {ring} is whole again. It was split for about {seconds + _NOTICE_SECONDS:.0f} seconds."
        self.services.event(ring, pods, EventReason.RING_HEALED, note)
        return None

    def reconcile(self, run: Reconciliation) -> None:
        if not run.active:
            self.forget(run.ring)
        elif not run.awaits_service:
            run.attempt("state", lambda: self._publish(run.ring, run.active))

    def _publish(self, ring: Ring, pods: Sequence[RingPod]) -> float | None:
        """Write the state if it has changed. Return the seconds until that is due, or until a split may be over."""
        delays = self._write(ring, pods), self._confirm_whole(ring)
        return min((delay for delay in delays if delay is not None), default=None)

    def _confirm_whole(self, ring: Ring) -> float | None:
        """Request the round that ends a split, because the next sweep can be late. Return the seconds until then."""
        summary = self._summaries.get(ring)
        if summary is None or summary.split is None or summary.split.whole_since is None:
            return None
        remaining = summary.split.whole_since + WHOLE_SECONDS - time.time()
        if remaining > 0:
            return remaining
        self.request_round(ring)
        return None

    def _write(self, ring: Ring, pods: Sequence[RingPod]) -> float | None:
        ring_service, desired = self.services.cached(ring), self._annotations(ring)
        if ring_service is None or service.has_annotations(ring_service, desired):
            self.forget(ring)
            return None
        remaining = self._stale_since.setdefault(ring, time.monotonic()) + DEBOUNCE_SECONDS - time.monotonic()
        if remaining > 0 and not _is_urgent(ring_service, desired):
            return remaining
        self.forget(ring)
        if versions := self.services.annotate(ring, desired):
            ring_service, changed = versions
            before, after = _stored_health(ring_service), _stored_health(changed)
            self._report_nodes(ring, pods, before, after)
            self._report(ring, pods, before, after)
            self._report_crash_loops(ring, _new_crash_loops(ring_service, desired))
            self._report_closed_ports(ring, ring_service, changed)
            self._report_binds(ring, pods, ring_service, changed)
        return None

    def _annotations(self, ring: Ring) -> dict[str, str]:
        """Return the annotations that the ring's Service should have. There are none while its state is unknown."""
        state, summary = self.state(ring), self._summaries.get(ring)
        if state is None:
            return {}
        return {service.RING_STATE: state, service.SERVICE_STATE: summary.services if summary else ""}

    def _report(self, ring: Ring, pods: Sequence[RingPod], before: RingHealth, after: RingHealth) -> None:
        reported = {finding.kind for finding in health_findings(ring, before)} | _WITHOUT_EVENT
        for finding in health_findings(ring, after, pods):
            if finding.kind not in reported:
                self._event(ring, pods, finding)

    def _report_nodes(self, ring: Ring, pods: Sequence[RingPod], before: RingHealth, after: RingHealth) -> None:
        for reported, current in (before.lost_nodes, after.lost_nodes), (before.hanging_nodes, after.hanging_nodes):
            for node in current.first:
                if node not in reported.first and (affected := [pod for pod in pods if pod.node == node]):
                    self._event(ring, affected, describe_node(node, pods, ring.namespace, after.lost_nodes.first))

    def _report_crash_loops(self, ring: Ring, groups: service_state.ServiceState) -> None:
        summary = self._summaries.get(ring)
        for name, group in groups.items():
            pods = [pod for pod in summary.crash_looping if pod.service_group == name] if summary else []
            for finding in crash_loops(ring, {name: group}):
                self._event(ring, pods, finding)

    def _report_closed_ports(self, ring: Ring, *versions: Mapping[str, Any]) -> None:
        before, after = (service_state.from_text(service.annotation(v, service.SERVICE_STATE)) for v in versions)
        summary = self._summaries.get(ring)
        for name, group in after.items():
            if summary and not (name in before and before[name].closed):
                for finding in closed_ports(ring, {name: service_state.GroupSummary(closed=group.closed)}):
                    self._event(ring, [pod for pod in summary.not_listening if pod.service_group == name], finding)

    def _report_binds(self, ring: Ring, pods: Sequence[RingPod], *versions: Mapping[str, Any]) -> None:
        before, after = (service_state.from_text(service.annotation(v, service.SERVICE_STATE)) for v in versions)
        for name, group in after.items():
            known = before[name].binds if name in before else {}
            new = {problem: names for problem, names in group.binds.items() if problem not in known}
            for finding in bind_findings(ring, {name: service_state.GroupSummary(binds=new)}):
                self._event(ring, [pod for pod in pods if full_name(pod) in finding.pods], finding)

    def _event(self, ring: Ring, pods: Sequence[RingPod], finding: Finding) -> None:
        note = f"Ring {ring}: {finding.message}. {finding.kind.meaning} {finding.advice}"
        self.services.event(ring, pods, finding.kind, note)


def _stored_health(ring_service: Mapping[str, Any] | None) -> RingHealth:
    return (from_text(service.ring_state(ring_service)) if ring_service else None) or RingHealth()


def _is_urgent(ring_service: Mapping[str, Any], desired: Mapping[str, str]) -> bool:
    """Return whether a failure has begun or ended that no planned operation causes, so that it needs no debouncing."""
    before, after = _stored_health(ring_service), from_text(desired[service.RING_STATE]) or RingHealth()
    nodes_changed = (before.lost_nodes, before.hanging_nodes) != (after.lost_nodes, after.hanging_nodes)
    return nodes_changed or bool(before.lost) != bool(after.lost) or bool(_new_crash_loops(ring_service, desired))


def _new_crash_loops(ring_service: Mapping[str, Any], desired: Mapping[str, str]) -> service_state.ServiceState:
    """Return the groups with a crash loop that the Service does not show yet."""
    before = service_state.from_text(service.annotation(ring_service, service.SERVICE_STATE))
    after = service_state.from_text(desired.get(service.SERVICE_STATE, ""))
    known = {name for name, group in before.items() if group.crashing}
    return {name: group for name, group in after.items() if group.crashing and name not in known}
