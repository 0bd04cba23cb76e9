"""Read what the controller has published on a ring's Service, and compare it with the current pods."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from webhook.common.names.rings import Ring
from webhook.diagnosis.status.report import Scope
from webhook.rings.core import service
from webhook.rings.core.pods import LEADS, RingPod, short_name
from webhook.rings.leaders import record
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import RingHealth, from_text

RingService = Mapping[str, Any]


def read_service_state(ring_service: RingService | None) -> service_state.ServiceState:
    """Return what the controller reports about the service groups of a ring."""
    return service_state.from_text(service.annotation(ring_service, service.SERVICE_STATE)) if ring_service else {}


def read_records(ring_service: RingService | None) -> dict[str, record.Record]:
    """Return the controller's records of the leader groups of a ring."""
    return record.from_text(service.annotation(ring_service, service.LEADER_RECORDS)) if ring_service else {}


def read_health(ring_service: RingService | None) -> RingHealth | None:
    """Return what the Supervisors of a ring have reported, or None if there is no report."""
    return from_text(service.ring_state(ring_service)) if ring_service else None


def current_health(ring: Ring, health: RingHealth, active_pods: Sequence[RingPod], scope: Scope) -> RingHealth:
    """Return what the Supervisors have reported, with its leaders corrected by the current pods.

    The report is a few seconds old, and is not updated while the controller is down. So the leader label takes
    precedence, and leaders that are not among the `active_pods` are dropped.
    """
    names = {short_name(pod, ring.namespace) for pod in active_pods}
    groups = {pod.service_group for pod in active_pods}
    labeled = {pod.service_group: short_name(pod, ring.namespace) for pod in active_pods if pod.leader_label == LEADS}
    leaders: dict[str, str] = {}
    for group, leader in health.leaders.items():
        if not leader:  # an election is in progress
            if group in groups or scope.is_partial(ring):
                leaders[group] = leader
        elif group in labeled:
            leaders[group] = labeled[group]
        elif leader in names or not scope.includes(leader.rpartition("/")[0] or ring.namespace):
            leaders[group] = leader
    return replace(_with_refused_token(ring, health, active_pods), leaders=leaders)


def _with_refused_token(ring: Ring, health: RingHealth, pods: Iterable[RingPod]) -> RingHealth:
    """Correct the report of an earlier controller, which takes a managed token for one of the user's."""
    unreachable = dict(health.unreachable)
    guarded = unreachable.pop(ProbeError.TOKEN, None)
    managed = {short_name(pod, ring.namespace) for pod in pods if pod.gateway.managed_token}
    if guarded and guarded.first and managed.issuperset(guarded.first):
        return replace(health, unreachable=unreachable, refused_token=guarded)
    return health


@dataclass(frozen=True, slots=True)
class FlaggedPods:
    """The uids of the pods whose logs can add to the controller's report, even while they are Ready."""

    crashing: set[str] = field(default_factory=set)
    warning: set[str] = field(default_factory=set)
    """The pods whose health check warns."""
    unmonitored: set[str] = field(default_factory=set)
    """The pods whose crash loops the controller would not notice."""


def flagged_pods(pods: Iterable[RingPod], services: Iterable[RingService]) -> FlaggedPods:
    """Return the pods that the controller's report names, or does not cover."""
    reports = {
        service.ring_of(raw): (read_service_state(raw), read_health(raw) or RingHealth())
        for raw in services
        if service.ring_of(raw)
    }
    flagged = FlaggedPods()
    for pod in pods:
        state, health = reports.get(pod.ring) or ({}, RingHealth())
        group = state.get(pod.service_group)
        if group is None or health.unreachable or health.refused_token:  # the report names only a few of these pods
            flagged.unmonitored.add(pod.uid)
        if group and pod.ring:
            name = short_name(pod, pod.ring.namespace)
            if group.crashing and name in group.crashing.pods.first:
                flagged.crashing.add(pod.uid)
            if name in group.warning.first:
                flagged.warning.add(pod.uid)
    return flagged
