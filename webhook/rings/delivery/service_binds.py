"""Describe a Kubernetes Service to a Supervisor, as a service group whose only member has the Service's address.

That member never changes, so a rollout of the provider renders no file again. A rumor cannot be withdrawn, and is
replaced only by a complete one. So nothing that happens to the Service or to its pods stops a running consumer.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import orjson

from webhook.annotations.binds import ServiceBind
from webhook.objects.raw import mapping
from webhook.rings.bound_services import BoundService
from webhook.rings.delivery.problems import BindCause, BindProblem
from webhook.rings.delivery.views import View, Views
from webhook.rings.gossip.message import ElectionRumor, Health, MemberRumor, Rumor, ServiceRumor, SysInfo
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.observation.supervisors import LiveSupervisor, oldest_first
from webhook.rings.pods import RingPod
from webhook.rings.repairs import Repair, RepairKind

Exports = Mapping[str, Any]

PACKAGE = "kubernetes/service/1/19700101000000"
"""Templates read this as the member's package. The provider's own would change with each release."""

_PORT = "port"


@dataclass(frozen=True, slots=True)
class Backend:
    """A Service, and what its pods in the consumer's ring export. The exports have the Service's ports."""

    service: BoundService | None
    ready: Sequence[Exports] = ()
    """The different exports of the Ready pods, those of the newest pod first."""
    loaded: Exports | None = None
    """The exports of the newest pod, Ready or not."""
    is_starting: bool = False
    """Whether it selects pods of the ring whose exports will be known soon."""


def find_backend(
    service: BoundService | None, pods: Iterable[RingPod], supervisors: Iterable[LiveSupervisor], views: Views
) -> Backend:
    """Return the exports of the Supervisors that a Service selects."""
    selected = {pod.uid: pod for pod in pods if service and service.selects(pod.namespace, pod.selectable)}
    if service is None or not selected:
        return Backend(service)
    answering = sorted((s for s in supervisors if s.pod.uid in selected), key=oldest_first, reverse=True)
    rumors = [(s.pod, rumor.exports) for s in answering if (rumor := views.own_rumor(s))]
    ready = {exports: pod for pod, exports in rumors if pod.ready}
    is_unread = any(views.of(supervisor) is None for supervisor in answering)
    return Backend(
        service,
        ready=[_with_service_ports(exports, service, pod) for exports, pod in ready.items()],
        loaded=_with_service_ports(rumors[0][1], service, rumors[0][0]) if rumors else None,
        is_starting=is_unread or not any(pod.ready for pod in selected.values()),
    )


def _with_service_ports(exports: bytes, service: BoundService, pod: RingPod) -> Exports:
    """Replace each exported port by the port of the Service that leads to it. A port in quotes stays a string."""
    ports = {str(target): port for target, port in service.ports_by_target(pod.selectable).items() if target}
    result = orjson.loads(exports)
    for name, value in result.items():
        if _PORT in name.lower() and type(value) in (int, str):
            fallback = service.only_port if name == _PORT else None
            result[name] = type(value)(ports.get(str(value)) or fallback or value)
    return dict(result)


def plan_service_bind(
    consumer: LiveSupervisor, view: View, target: ServiceBind, bind: Bind, backend: Backend
) -> tuple[Repair | None, BindProblem | None]:
    """Return the message that a consumer needs for one bind, and what is wrong with the bind."""
    pod, service, current = consumer.pod, backend.service, view.group(bind.group).own
    name = f"{target.service}.{target.namespace}.svc.{pod.cluster_domain}"
    if target.namespace != pod.namespace:
        # A tenant learns nothing about another namespace from the controller, not even whether the Service exists.
        system, own_exports = SysInfo(name, name), {}
    elif service is None or not service.address:
        cause = BindCause.SERVICE_HEADLESS if service else BindCause.SERVICE_MISSING
        return None, BindProblem(bind.name, cause, target.service)
    else:
        system = SysInfo(service.address, service.external_name or name)
        own_exports = {_PORT: service.only_port} if service.only_port else {}
    if current is None and backend.loaded is None and backend.is_starting:
        return None, None

    before = orjson.loads(current.exports) if current and current.exports else {}
    supplied = mapping(orjson.loads(consumer.service.supplied), bind.name) if consumer.service else {}
    exports = _choose_exports(backend, before, own_exports, supplied)
    missing = tuple(export for export in bind.required if export not in exports)
    problem = BindProblem(bind.name, BindCause.EXPORT_MISSING, target.service, missing) if missing else None
    exports = {**{export: before[export] for export in missing if export in before}, **exports}
    election = view.elections.get(bind.group)
    is_leader = election is not None and election.candidate == consumer.member_id
    is_current = current is not None and is_leader and (current.sys, before) == (system, exports)
    if is_current or not exports.keys() >= set(bind.required):
        return None, problem
    incarnation = current.incarnation + 1 if current else 1
    rumor = ServiceRumor(consumer.member_id, bind.group, incarnation, PACKAGE, system, orjson.dumps(exports))
    election_rumors = () if is_leader else _make_leader(consumer, view, bind.group)
    return Repair(RepairKind.SERVICE_BIND, consumer, rumor, preceded_by=election_rumors), problem


def _choose_exports(backend: Backend, before: Exports, of_service: Exports, supplied: Exports) -> Exports:
    """Return the exports for a consumer. It keeps those that it has until no Ready pod has them any more."""
    offered = [{**of_service, **exports, **supplied} for exports in backend.ready]
    if offered:
        return before if before in offered else offered[0]
    if not before:
        return {**of_service, **(backend.loaded or {}), **supplied}
    # No pod is Ready for a moment, as in a switchover, or the Service selects none of the ring.
    changed = {} if str(of_service.get(_PORT)) == str(before.get(_PORT)) else of_service
    return {**before, **changed, **supplied}


def _make_leader(consumer: LiveSupervisor, view: View, group: str) -> tuple[Rumor, ...]:
    """Return the rumors that make a consumer the leader of its own group, if they precede the Service rumor.

    It needs itself in its member list for a quorum. The term outranks that of an earlier container in the same pod, but
    a Supervisor that is a member of the group already accepts no other term than its own.
    """
    election, term = view.elections.get(group), int(consumer.pod.running_since or 0)
    if election:
        term = election.term if view.group(group).own else max(term, election.term + 1)
    alive = MemberRumor(consumer.member_id, consumer.pod.address, 0, Health.ALIVE)
    return alive, ElectionRumor(consumer.member_id, group, term)
