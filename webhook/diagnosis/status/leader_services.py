"""Find the Services that select a leader, although none of their pods can get that label."""

from collections.abc import Iterable, Iterator, Mapping

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.diagnosis.status.client_services import ClientService
from webhook.diagnosis.status.reported import RingService
from webhook.inject.membership import LEADER_LABEL
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name

_REPORT_SECONDS = 60.0
"""The controller has reported on a ring when one of its Supervisors has run this long."""


def leaderless_services(
    services: Iterable[ClientService], ring_services: Mapping[Ring, RingService], now: float
) -> Iterator[tuple[RingPod, Finding]]:
    """Yield a finding for each such Service, with the first of its pods."""
    for selecting in (each for each in services if each.selects_leader):
        members = selecting.candidates
        obstacles = [_obstacle(pod, ring_services, now) for pod in members]
        if obstacles[0] and all(obstacles):
            reason, advice = obstacles[0]
            message, affected = f"{selecting} selects a leader, but its pods {reason}", tuple(map(full_name, members))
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
        return "have a gateway token that the controller lacks", "Remove it, so that they get the managed token."
    is_unreported = pod.ring in ring_services and not service.ring_state(ring_services[pod.ring])
    if is_unreported and now - (pod.running_since or now) > _REPORT_SECONDS:
        return "are not queried by the controller", "Check that it runs, with the Helm value rings.gossip: managed."
    return None
