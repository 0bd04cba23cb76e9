"""Read what the controller has published on a ring's Service, and compare it with the current pods."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from webhook.common.names.rings import Ring
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, short_name
from webhook.rings.leaders import record
from webhook.rings.reporting import service_state, unready
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import from_text

RingService = Mapping[str, Any]


def read_service_state(ring_service: RingService | None) -> service_state.ServiceState:
    """Return what the controller reports about the service groups of a ring."""
    return service_state.from_text(service.annotation(ring_service, service.SERVICE_STATE)) if ring_service else {}


def read_records(ring_service: RingService | None) -> dict[str, record.Record]:
    """Return the controller's records of the leader groups of a ring."""
    return record.from_text(service.annotation(ring_service, service.LEADER_RECORDS)) if ring_service else {}


def read_unready_since(ring_service: RingService | None, now: float) -> dict[str, float]:
    """Return since when the controller has seen no Ready pod in some workloads of a ring."""
    return unready.from_text(service.annotation(ring_service, service.UNREADY_SINCE), now) if ring_service else {}


def read_health(ring_service: RingService | None) -> RingHealth | None:
    """Return what the Supervisors of a ring have reported, or None if there is no report."""
    return from_text(service.ring_state(ring_service)) if ring_service else None


class CurrentPods:
    """Removes pods that were replaced from a report, which names a StatefulSet's successor by the same name."""

    def __init__(self, pods: Iterable[RingPod], ring: Ring) -> None:
        self._created = {short_name(pod, ring.namespace): pod.created for pod in pods}

    def in_health(self, health: RingHealth) -> RingHealth:
        keys = (replace(key, pods=self._names(key.pods)) for key in health.keys)
        return replace(
            health,
            lost=self._names(health.lost),
            never_joined=self._names(health.never_joined),
            unreachable=self._values(health.unreachable),
            stopped=self._names(health.stopped),
            keys=tuple(key for key in keys if key.pods),
            refused_token=self._names(health.refused_token),
            without_values=self._values(health.without_values),
        )

    def in_services(self, state: service_state.ServiceState) -> service_state.ServiceState:
        return {name: self._in_group(group) for name, group in state.items()}

    def _in_group(self, group: service_state.GroupSummary) -> service_state.GroupSummary:
        crashing = group.crashing and replace(group.crashing, pods=self._names(group.crashing.pods))
        return replace(
            group,
            crashing=crashing if crashing and crashing.pods else None,
            closed=self._names(group.closed),
            never_open=self._names(group.never_open),
            refused=self._values(group.refused),
            warning=self._names(group.warning),
            binds=self._values(group.binds),
        )

    def _values[Key](self, samples: Mapping[Key, NameSample]) -> dict[Key, NameSample]:
        return {key: current for key, sample in samples.items() if (current := self._names(sample))}

    def _names(self, sample: NameSample) -> NameSample:
        """If all named pods were replaced, the report proves nothing about the unnamed ones either."""
        kept = tuple(name for name in sample.first if not 0 < sample.created < self._created.get(name, 0))
        if kept == sample.first:
            return sample
        return replace(sample, count=sample.count - len(sample.first) + len(kept) if kept else 0, first=kept)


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
