"""Reduce a Service to what a bind to it needs.

The controller keeps all Services of the cluster, and tenants can write a megabyte into each. So the fields are limited.
"""

import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping, sequence
from webhook.inject.membership import ROLE_LABELS
from webhook.rings.core.selectable import MAX_PORTS, Selectable, as_lines
from webhook.rings.core.service import HEADLESS

_MAX_SELECTOR_TERMS = 16
_ROLE_TERMS = tuple(f"\n{label}=" for label in ROLE_LABELS)


class ServicePort(NamedTuple):
    """A port of a Service. Its `target` is the number or the name of a pod's port."""

    name: str
    number: int
    target: int | str

    def on(self, pod: Selectable) -> int | None:
        """Return the port of a pod that gets the traffic. There is none if the pod lacks the named port."""
        return pod.port(self.target) if isinstance(self.target, str) else self.target


@dataclass(frozen=True, slots=True)
class BoundService:
    """A Service that pods can bind to."""

    namespace: str
    name: str
    cluster_ip: str = ""
    external_name: str = ""
    selector: tuple[str, ...] = ()
    """Each term has the form of a line in `Selectable.labels`."""
    ports: tuple[ServicePort, ...] = ()

    @property
    def address(self) -> str:
        """The address for clients, or "" if the Service is headless."""
        return self.cluster_ip or self.external_name

    def port_number(self, wanted: str) -> int | None:
        """Return the port that a bind names, or the only one if `wanted` is "". An external name has every number."""
        if self.external_name and wanted.isdigit():
            return int(wanted)
        numbers = {port.number for port in self._find_ports(wanted)}
        return numbers.pop() if len(numbers) == 1 else None

    def _find_ports(self, wanted: str) -> list[ServicePort]:
        return [port for port in self.ports if wanted in ("", port.name, str(port.number))]

    def selects(self, namespace: str, pod: Selectable) -> bool:
        return namespace == self.namespace and bool(self.selector) and all(term in pod.labels for term in self.selector)

    def may_lead_to(self, namespace: str, pod: Selectable, port: str = "") -> bool:
        """Return whether a pod gets traffic from one port, or from any, once it is Ready and has the selected role."""
        has_labels = all(term in pod.labels or term.startswith(_ROLE_TERMS) for term in self.selector)
        is_selected = namespace == self.namespace and bool(self.selector) and has_labels
        return is_selected and any(found.on(pod) for found in self._find_ports(port))

    def ports_by_target(self, pod: Selectable) -> dict[int, int]:
        """Return the first port of the Service that leads to each port of a pod."""
        return {target: port.number for port in reversed(self.ports) if (target := port.on(pod))}


FindService = Callable[[str, str], BoundService | None]
"""A function that takes a namespace and a name, and returns the Service if it exists."""


def bound_service(raw: Mapping[str, Any]) -> BoundService:
    """Return the fields to keep of a Service that the API server has sent."""
    metadata, spec = raw["metadata"], mapping(raw, "spec")
    addresses = [ip for ip in sequence(spec, "clusterIPs") or [spec.get("clusterIP")] if ip not in (None, "", HEADLESS)]
    is_external = spec.get("type") == "ExternalName"  # Kubernetes ignores the selector of such a Service.
    selector = {} if is_external else mapping(spec, "selector")
    terms = (sys.intern(as_lines([term])) for term in selector.items())
    return BoundService(
        sys.intern(metadata["namespace"]),
        metadata["name"],
        # Supervisors have IPv4 addresses, so templates put no brackets around one.
        cluster_ip=min(addresses, key=lambda ip: ":" in ip, default=""),
        external_name=spec.get("externalName") or "" if is_external else "",
        selector=tuple(terms) if len(selector) <= _MAX_SELECTOR_TERMS else (),
        ports=tuple(
            ServicePort(sys.intern(p.get("name") or ""), p["port"], p.get("targetPort") or p["port"])
            for p in sequence(spec, "ports")[:MAX_PORTS]
        ),
    )
