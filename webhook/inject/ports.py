"""Add the Supervisor's ports to the container: gossip over UDP and TCP, and the HTTP gateway."""

from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import sequence
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec, listen_port
from webhook.inject.patch import Patch
from webhook.inject.target import Target


def explicit_ports(spec: SupervisorSpec) -> dict[str, int]:
    """Return the ports that were set explicitly or are not the default, by the field of their option.

    The record has them for the controller, which does not resolve flags and variables.
    """
    ports = {"gossip_port": listen_port(spec.options), "http_port": spec.options.http_port}
    return {field: port for field, port in ports.items() if field in spec.sources or port != getattr(Options, field)}


def _exposed_ports(spec: SupervisorSpec) -> list[tuple[str, int, str, str]]:
    """Return the name, number, protocol and option of each port that other pods can reach."""
    options, ports = spec.options, []
    if options.discovery != "none":
        ports.append(("hab-gossip-udp", listen_port(options), "UDP", "gossip-port"))
        ports.append(("hab-gossip-tcp", listen_port(options), "TCP", "gossip-port"))
    if "--http-disable" not in spec.command.flags:
        ports.append(("hab-http", options.http_port, "TCP", "http-port"))
    return ports


def write(patch: Patch, target: Target, spec: SupervisorSpec, collector: ProblemCollector) -> None:
    """Add missing ports. Report a problem if one of their names is used for another port."""
    declared, names = set(), set()
    for port in target.container.get("ports") or ():
        if isinstance(port, dict):
            declared.add((port.get("containerPort"), port.get("protocol") or "TCP"))
            names.add(port.get("name"))
    if spec.options.discovery == "services":
        _check_listen_port(target, spec, collector)
    missing = []
    for name, number, protocol, _ in _exposed_ports(spec):
        if (number, protocol) in declared:
            continue
        if name in names:
            what = f"the port named {name} is not {number}/{protocol}"
            collector.add_problem(
                f"{target.field}.ports", what, "rename it: names that begin with hab- are reserved for the webhook"
            )
        else:
            missing.append({"name": name, "containerPort": number, "protocol": protocol})
    patch.append(target.container, target.path, "ports", missing)


def _check_listen_port(target: Target, spec: SupervisorSpec, collector: ProblemCollector) -> None:
    """Report a problem if the service has the port to which discovery services moves the Supervisor."""
    number = listen_port(spec.options)
    ports = (port for port in sequence(target.container, "ports") if isinstance(port, dict))
    if any(port.get("containerPort") == number and not str(port.get("name")).startswith("hab-") for port in ports):
        what = f"services uses the port after gossip-port, and the container declares {number}"
        collector.add_problem(PREFIX + "discovery", what, "choose other ports, or set discovery managed")


def check_neighbors(neighbors: Iterable[Mapping[str, Any]], spec: SupervisorSpec, collector: ProblemCollector) -> None:
    """Warn if another container declares a port of the Supervisor. All containers of a pod share one network."""
    supervisor_ports = {(number, protocol): option for _, number, protocol, option in _exposed_ports(spec)}
    supervisor_ports[spec.options.ctl_port, "TCP"] = "ctl-port"
    for neighbor in neighbors:
        for port in sequence(neighbor, "ports"):
            number, protocol = port.get("containerPort"), port.get("protocol") or "TCP"
            if option := supervisor_ports.get((number, protocol)):
                collector.warn(
                    PodWarning.PORT_CONFLICT,
                    container=neighbor.get("name"),
                    port=f"{number}/{protocol}",
                    key=PREFIX + option,
                )
