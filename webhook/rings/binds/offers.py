"""Decide what a new consumer gets for a bind to a Service, and what a running one keeps.

Problems are those of a new consumer. A running one keeps what it needs, and would hide them until its pod is replaced.
"""

from collections.abc import Sequence

import orjson

from webhook.common.objects.raw import mapping
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.binds.backends import PORT, Backend, Exports
from webhook.rings.binds.bound_services import BoundService
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.gossip.rumors import SysInfo


def find_fault(service: BoundService | None, target: ServiceBind) -> BindProblem | None:
    """Return the problem of a bind whose Service cannot serve it, whatever its pods export."""
    if service is None:
        return BindProblem(target.name, BindCause.SERVICE_MISSING, target.service)
    if not service.address:
        return BindProblem(target.name, BindCause.SERVICE_HEADLESS, target.service)
    if target.port and service.port_number(target.port) is None:
        return BindProblem(target.name, BindCause.PORT_MISSING, target.service, (target.port,))
    return None


class Offer:
    """The address and the exports for one bind of a pod. `supplied` is the JSON of `LoadedService.supplied`."""

    def __init__(self, pod: RingPod, target: ServiceBind, bind: Bind, supplied: bytes, backend: Backend) -> None:
        self._target, self._required, self.is_starting = target, bind.required, backend.is_starting
        self._supplied = mapping(orjson.loads(supplied), bind.name)
        # A tenant learns nothing about another namespace from the controller, not even whether the Service exists.
        is_local = target.namespace == pod.namespace
        service = backend.service if is_local else None
        self._ports = service.ports if service else ()
        self.fault = find_fault(service, target) if is_local else None
        name = f"{target.service}.{target.namespace}.svc.{pod.cluster_domain}"
        self.system = SysInfo(service.address, service.external_name or name) if service else SysInfo(name, name)
        port = service.port_number(target.port) if service else target.port_number
        self._of_service = {PORT: port} if port else {}
        self._ready = [self._merge(exports) for exports in backend.ready]
        self.exports = self._best([*self._ready, *map(self._merge, backend.others)] or [self._merge({})])
        """The exports that a new pod gets. It cannot start if a required one is missing."""

    @property
    def problems(self) -> list[BindProblem]:
        """What keeps a new pod from using the bind. The exports of a provider that starts are unknown, not missing."""
        if self.fault:
            return [self.fault]
        if self.is_starting:
            return []
        problems, lacking, target = [], self._lacking(self.exports), self._target
        if PORT in lacking and self._ports:
            lacking.remove(PORT)
            names = tuple(port.name for port in self._ports)
            problems.append(BindProblem(target.name, BindCause.PORT_UNCLEAR, target.service, names))
        if lacking:
            problems.append(BindProblem(target.name, BindCause.EXPORT_MISSING, target.service, tuple(lacking)))
        return problems

    def update(self, before: Exports) -> Exports:
        """Return the exports for a running consumer. It keeps those that it has until no Ready pod has them."""
        if before in self._ready:
            return before
        if self._ready:
            best = self._best(self._ready)
            return {**best, **{name: before[name] for name in self._lacking(best) if name in before}}
        # No pod is Ready for a moment, as in a switchover, or the Service selects none with exports.
        has_same_port = str(self._of_service.get(PORT)) == str(before.get(PORT))
        return {**before, **({} if has_same_port else self._of_service), **self._supplied}

    def _merge(self, of_provider: Exports) -> Exports:
        return {**self._of_service, **of_provider, **self._supplied}

    def _best(self, choices: Sequence[Exports]) -> Exports:
        """Return the first of the choices that lack the least, because a Service may select other packages, too."""
        return min(choices, key=lambda exports: len(self._lacking(exports)))

    def _lacking(self, exports: Exports) -> list[str]:
        """Return the required exports that are missing. A `port` to which the Service does not lead counts as such."""
        ports = {str(port.number) for port in self._ports}
        has_wrong_port = ports and PORT not in self._merge({}) and str(exports.get(PORT)) not in ports
        return [name for name in self._required if name not in exports or (name == PORT and has_wrong_port)]
