"""Find the exports of the pods to which a Service sends traffic, and give them the ports of the Service."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

import orjson

from webhook.rings.binds.bound_services import BoundService
from webhook.rings.binds.views import Views
from webhook.rings.core.pods import RingPod
from webhook.rings.observation.supervisors import LiveSupervisor

Exports = Mapping[str, Any]

PORT = "port"


class Exporter(NamedTuple):
    """A pod, and the JSON of what its Supervisor exports."""

    pod: RingPod
    exports: bytes


@dataclass(frozen=True, slots=True)
class Backend:
    """A Service, and the different exports of its pods that a consumer may get, those of the newest pod first."""

    service: BoundService | None
    ready: Sequence[Exports] = ()
    """The exports of the pods that get traffic now."""
    others: Sequence[Exports] = ()
    """The exports of the pods that are not Ready, or do not have the role that the Service selects."""
    is_starting: bool = False
    """Whether it has such pods, but none of them has announced its exports so far."""


def find_backend(
    service: BoundService | None,
    port: str,
    pods: Iterable[RingPod],
    exporters: Iterable[Exporter],
) -> Backend:
    """Return what is behind one port of a Service, or behind all of them if `port` is "".

    A pod counts from its creation to its end, so that neither a Pending provider nor an election looks like a mistake.
    """
    if service is None:
        return Backend(None)
    behind = {
        pod.uid for pod in pods if _may_announce(pod) and service.may_lead_to(pod.namespace, pod.selectable, port)
    }
    ready: dict[bytes, RingPod] = {}
    others: dict[bytes, RingPod] = {}
    for pod, exports in sorted((each for each in exporters if each.pod.uid in behind), key=_start, reverse=True):
        gets_traffic = pod.ready and service.selects(pod.namespace, pod.selectable)
        (ready if gets_traffic else others).setdefault(exports, pod)
    return Backend(
        service,
        [_with_service_ports(exports, service, port, pod) for exports, pod in ready.items()],
        [_with_service_ports(exports, service, port, pod) for exports, pod in others.items()],
        is_starting=bool(behind) and not ready and not others,
    )


def exporters_of(supervisors: Iterable[LiveSupervisor], views: Views) -> list[Exporter]:
    """Return the Supervisors that have announced their service."""
    return [Exporter(s.pod, rumor.exports or b"{}") for s in supervisors if (rumor := views.announcement(s))]


def _start(exporter: Exporter) -> tuple[float, str]:
    return exporter.pod.running_since or 0.0, exporter.pod.uid


def _may_announce(pod: RingPod) -> bool:
    """Return whether a pod has a Supervisor, now or later, whose gateway the controller may read."""
    return pod.injected and not pod.finished and (pod.gateway.managed_token or not pod.gateway.has_token)


def _with_service_ports(exports: bytes, service: BoundService, port: str, pod: RingPod) -> Exports:
    """Replace each exported port by the port of the Service that leads to it. A port in quotes stays a string."""
    numbers = {str(target): number for target, number in service.ports_by_target(pod.selectable).items()}
    result = orjson.loads(exports)
    for name, value in result.items():
        if PORT in name.lower() and type(value) in (int, str):
            bound = service.port_number(port) if name == PORT else None
            result[name] = type(value)(bound or numbers.get(str(value), value))
    return dict(result)
