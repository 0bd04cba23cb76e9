"""Name the steps for the changes that `kubectl apply` cannot make to a live object."""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.commands import command
from webhook.common.objects.raw import mapping
from webhook.packages.generator.fields import CLUSTER_IP, POD, PROBE_HANDLERS, FieldPath, Fields
from webhook.packages.generator.model import WorkloadOptions


def refusal_notes(
    printed: Fields, remaining: Fields, live: Mapping[str, Any], subject: str, workload: WorkloadOptions
) -> Iterator[str]:
    """Yield a note for each conflict. `remaining` has the live fields that kubectl would leave beside the printed."""
    refused = f"kubectl apply refuses this manifest, because {subject} has"
    ports = _port_numbers(printed)
    for (parent, name), number in _port_numbers(remaining).items():
        if wanted := ports.get((parent, name)):
            keys = "port and targetPort" if parent == ("spec",) else "containerPort"
            step = f"first change its {keys} to {wanted} with `kubectl edit`"
            yield f"{refused} the name {name} for the port {number}: {step}"
    for path in remaining:
        if path[-1] in PROBE_HANDLERS and path[-2] == "readinessProbe" and (*path[:-1], "exec") in printed:
            yield f"{refused} a readiness probe with {path[-1]}: remove --ready-command, or first remove that probe"
    if ("spec", "minAvailable") in remaining and ("spec", "maxUnavailable") in printed:
        yield f"{refused} minAvailable: first replace that with maxUnavailable: 1 in `kubectl edit`"
    address = mapping(live, "spec").get("clusterIP")
    if address and (address == "None") != (printed.get(CLUSTER_IP) == "None"):
        yield service_address_note(live["metadata"]["name"], workload, is_headless=address == "None")


def service_address_note(name: str, workload: WorkloadOptions, *, is_headless: bool) -> str:
    """Return the steps for a Service whose clusterIP would have to change, which the API server never allows."""
    problem = (
        f"the Service {name} stays headless, so a bind cannot use it. To give it an address"
        if is_headless
        else f"kubectl apply refuses this manifest, because the Service {name} has an address. To make it headless"
    )
    delete = command("{} delete service {}", workload.kubectl, name)
    return f"{problem}, delete it, and then apply it again. Its name does not resolve in between: {delete}"


def _port_numbers(fields: Fields) -> dict[tuple[FieldPath, str], str]:
    """Return the number of each named port, by the path of its container or Service, and by its name."""
    numbers = {}
    for path, value in fields.items():
        if path[: len(POD)] == POD and path[len(POD) + 2 : -1] == ("ports",) and "name" in value:
            numbers[path[:-2], value["name"]] = path[-1].partition("/")[0]
        elif path[:2] == ("spec", "ports") and path[-1] == "name":
            numbers[path[:1], value] = path[2].partition("/")[0]
    return numbers
