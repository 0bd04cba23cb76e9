"""Give the pods of a StatefulSet their names in DNS, if its package declares no port for an ordinary Service.

`serviceName` cannot change, so it is the workload's name whether or not the cluster can be read. If the package has a
port, that is the Service for clients, below which CoreDNS resolves the pods, too (coredns/coredns,
plugin/kubernetes/kubernetes.go, `findServices`). Otherwise, the user may have added a Service of that name.
"""

from collections.abc import Iterator

from webhook.common.commands import command
from webhook.common.objects.raw import annotations_of, mapping, sequence
from webhook.packages.generator.comparison import service_address_note
from webhook.packages.generator.existing import Existing, StoredObject
from webhook.packages.generator.fields import CLUSTER_IP
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.description import Description

GENERATED = "new.habitat.sh/generated"
"""The annotation by which the next run tells this Service from one of the user."""
_AWAIT_PORT = """To keep them from a pod that does not listen yet, add --ready-command 'netstat -ltn | grep ":PORT "'"""


def needs_headless_service(description: Description, workload: WorkloadOptions) -> bool:
    return workload.may_have_claims and not (workload.cluster or description.ports)


def prints_headless_service(description: Description, flags: WorkloadOptions, existing: Existing) -> bool:
    if not (flags.storage and needs_headless_service(description, flags)):
        return False
    if (service := existing.service) is None:
        return flags.is_recommended
    if not service:
        return not flags.declines_recommended
    return GENERATED in annotations_of(service) and not sequence(mapping(service, "spec"), "ports")


def missing_port_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if description.ports:
        return
    name, cause = workload.name, f"{description.package} declares no port"
    create = command("{} create service clusterip {}", workload.kubectl, name)
    if workload.has_headless_service:
        note = (
            f"{cause}, so its Service is headless: clients connect to {name}.{workload.namespace or 'NAMESPACE'}:PORT"
        )
        # In a leader group, any command counts as a check of replication, and ends the warnings about the data.
        yield note if workload.ready_command or workload.has_own_probe or workload.leader else f"{note}. {_AWAIT_PORT}"
        if not existing.service:
            yield f"if you apply your own Service {name} after this one, it stays headless: add --no-recommended"
    elif existing.service and workload.storage:
        yield f"{cause}, so the manifest has no Service: keep your Service {name}, which gives the pods their DNS names"
        if _is_headless_by_mistake(StoredObject(existing.service)):
            yield service_address_note(name, workload, is_headless=True)
    elif workload.storage and needs_headless_service(description, workload):
        flag = "remove --no-recommended" if workload.declines_recommended else "add --recommended"
        yield (
            f"{cause}, so the manifest has no Service, and the names of its pods do not resolve. Unless you have your "
            f"own Service {name}, {flag}, or run: {create} --clusterip=None"
        )
    else:
        yield f"{cause}, so the manifest has no Service for clients. If it has clients, run: {create} --tcp=PORT"


def _is_headless_by_mistake(service: StoredObject) -> bool:
    """Return whether the user has applied an ordinary Service over a headless one."""
    has_manifest = bool(service.last_applied) or service.is_applied_on_server(("spec",))
    return service.fields.get(CLUSTER_IP) == "None" and has_manifest and not service.is_applied(CLUSTER_IP)
