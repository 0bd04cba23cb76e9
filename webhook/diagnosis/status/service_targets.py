"""Check what the clients of a Service get: a port that listens, and one set of data."""

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names
from webhook.diagnosis.status.client_services import ClientService
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.service_state import ServiceState

_CORRECT_TARGET = (
    "Correct the Service's targetPort. If the service does listen there, declare the port in its container."
)


def port_findings(
    pods: Sequence[RingPod],
    services_of: Mapping[str, Sequence[ClientService]],
    safeguards: Mapping[str, Safeguards],
    state: ServiceState,
    name: Callable[[RingPod], str],
) -> Iterator[Finding]:
    """Yield a note for the Ready pods to whose port a Service leads in vain. The mappings are keyed by uid."""
    affected: dict[tuple[str, str], list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.ready and (services := services_of.get(pod.uid)):
            refused = state[pod.service_group].refused if pod.service_group in state else {}
            closed = {port for port, names in refused.items() if name(pod) in names.first}
            problem = _refused_target(pod, services, closed)
            if problem := problem or _undeclared_target(pod, safeguards[pod.uid], services):
                affected[problem].append(pod)
    for (message, advice), found in affected.items():
        names = join_names(list(map(name, found)))
        yield Finding(RingCode.PORTS_NOT_OPENED, f"{names}: {message}", tuple(map(full_name, found)), advice=advice)


def _number(pod: RingPod, target: int | str) -> int | None:
    return target if isinstance(target, int) else pod.selectable.port(target)


def _refused_target(pod: RingPod, services: Iterable[ClientService], closed: Collection[int]) -> tuple[str, str] | None:
    for service in services if closed else ():
        if ports := [str(port) for target in service.targets if (port := _number(pod, target)) in closed]:
            return f"Ready, but refuses connections on port {join_names(ports)}, to which {service} leads", ""
    return None


def _undeclared_target(pod: RingPod, guards: Safeguards, services: Sequence[ClientService]) -> tuple[str, str] | None:
    """Find a pod whose Services lead to none of its declared ports, which are all that the controller checks."""
    targets = [(service, target) for service in services for target in service.targets]
    if not (targets and pod.declared_ports):
        return None
    if any(target in guards.ports or pod.selectable.port(str(target)) for _, target in targets):
        return None
    service, target = targets[0]
    declared = join_names(list(map(str, pod.declared_ports)))
    return f"{service} leads to port {target}, but the container declares only {declared}", _CORRECT_TARGET


def split_data_findings(
    services: Iterable[ClientService], safeguards: Mapping[str, Safeguards]
) -> Iterator[tuple[RingPod, Finding]]:
    """Yield a finding for each Service in front of workloads with separate data, with the first of their pods."""
    reported: set[frozenset[Workload]] = set()
    # The clients of a headless Service choose their pod.
    for service in sorted(services, key=lambda service: service.is_headless):
        by_package: dict[str, list[RingPod]] = defaultdict(list)
        for pod in service.pods:
            if pod.ready and pod.owner.kind not in ("Pod", "Job") and not safeguards[pod.uid].protection.stateless:
                by_package[pod.service_group.partition(".")[0]].append(pod)
        for pods in by_package.values():
            workloads = frozenset(pod.workload for pod in pods)
            if len(workloads) < 2 or workloads in reported or not _have_separate_data(pods, safeguards):
                continue
            # `new --storage` leaves two workloads of one name. Others may replicate in a way that we cannot see.
            kinds, names = {workload.kind for workload in workloads}, {workload.name for workload in workloads}
            is_certain = kinds == {"Deployment", "StatefulSet"} and len(names) == 1
            if is_certain or not service.is_headless:
                reported.add(workloads)
                code = RingCode.SERVICE_SPLITS_DATA if is_certain else RingCode.SERVICE_MAY_SPLIT_DATA
                message = f"{service} sends its clients to {join_names(sorted(map(str, workloads)))}"
                message += ", which have separate data" if is_certain else ", whose data may differ"
                yield pods[0], Finding(code, message, tuple(map(full_name, pods)))


def _have_separate_data(pods: Sequence[RingPod], safeguards: Mapping[str, Safeguards]) -> bool:
    """Ignore a volume that ends with its pod, because a canary may keep a cache there."""
    data = [safeguards[pod.uid].protection.data for pod in pods]
    has_data = any(each.is_persistent or each.is_usual or each.declaration.has_data for each in data)
    return has_data and len({_data_owner(pod, safeguards[pod.uid]) for pod in pods}) > 1


def _data_owner(pod: RingPod, guards: Safeguards) -> Hashable:
    """Return a value that is equal for pods that may share their data."""
    if pod.has_leader_topology:
        return pod.ring, pod.service_group
    if guards.clustering.members_service:
        return guards.clustering.members_service
    has_own_claim = pod.data_volume is not None and pod.data_volume.claim.endswith(f"-{pod.name}")
    if guards.protection.data.is_persistent and not has_own_claim:
        return pod.data_volume  # Workloads can mount the same claim, or the same NFS export.
    return pod.workload
