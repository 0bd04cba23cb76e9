"""Find the users' Services that select the leader among pods of which none can get the leader label."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.objects.raw import mapping
from webhook.diagnosis.status.reported import RingService
from webhook.diagnosis.status.services import Evidence
from webhook.inject.membership import LEADER_LABEL
from webhook.rings.core import service
from webhook.rings.core.pods import LEADS, RingPod, full_name

MAX_SERVICES = 200
"""This many Services of each namespace are compared with its pods."""

_REPORT_SECONDS = 60.0
"""The controller has reported on a ring when one of its Supervisors has run this long."""


def projection(raw: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the fields to keep of a ring's Service or of one that selects a leader, and None for any other."""
    if service.ring_of(raw) or not _selects_leader(raw):
        return service.projection(raw)
    metadata = {name: raw["metadata"][name] for name in ("namespace", "name")}
    return {"metadata": metadata, "spec": {"selector": raw["spec"]["selector"]}}


def _selects_leader(raw: Mapping[str, Any]) -> bool:
    return mapping(mapping(raw, "spec"), "selector").get(LEADER_LABEL) == LEADS


def leaderless_services(
    services: Iterable[Mapping[str, Any]],
    pods: Iterable[RingPod],
    ring_services: Mapping[Ring, RingService],
    evidence: Evidence,
) -> Iterator[tuple[RingPod, Finding]]:
    """Yield a finding for each such Service, with the first of its pods."""
    selectors: dict[str, dict[str, set[tuple[str, str]]]] = defaultdict(dict)
    for raw in filter(_selects_leader, services):
        labels = raw["spec"]["selector"].items() - {(LEADER_LABEL, LEADS)}
        selectors[raw["metadata"]["namespace"]][raw["metadata"]["name"]] = labels
    selected: dict[tuple[str, str], list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.uid in evidence.safeguards and not pod.terminating_or_finished:
            for name, labels in islice(selectors[pod.namespace].items(), MAX_SERVICES):
                if evidence.safeguards[pod.uid].labels.items() >= labels:
                    selected[pod.namespace, name].append(pod)
    for (namespace, name), members in sorted(selected.items()):
        obstacles = [_obstacle(pod, ring_services, evidence.now) for pod in members]
        if obstacles[0] and all(obstacles):
            reason, advice = obstacles[0]
            message = f"the Service {namespace}/{name} selects a leader, but its pods {reason}"
            affected = tuple(map(full_name, members))
            yield members[0], Finding(RingCode.SERVICE_WITHOUT_LEADER, message, affected, advice=advice)


def _obstacle(pod: RingPod, ring_services: Mapping[Ring, RingService], now: float) -> tuple[str, str] | None:
    """Return why a pod cannot get the label and what to do, or None if it can."""
    if pod.leader_label:
        return None
    if not pod.has_leader_topology:
        return "elect none", f"Set habitat.sh/topology: leader, or remove {LEADER_LABEL} from the selector."
    if pod.ring is None:
        return "are in no ring of the controller", "Set habitat.sh/discovery: managed, and remove habitat.sh/peer."
    if pod.gateway.has_token and not pod.gateway.managed_token:
        return "have a gateway token that the controller lacks", "Replace it with habitat.sh/gateway-auth: managed."
    is_unreported = pod.ring in ring_services and not service.ring_state(ring_services[pod.ring])
    if is_unreported and now - (pod.running_since or now) > _REPORT_SECONDS:
        return "are not queried by the controller", "Check that it runs, with the Helm value rings.gossip: managed."
    return None
