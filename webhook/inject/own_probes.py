"""Warn about probes of a container that would not work as the user expects."""

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.objects.raw import mapping, objects, sequence, string
from webhook.common.text import quote_value
from webhook.inject.annotations.context import POD
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.earlier import EarlierChoices
from webhook.inject.gateway_requests import gateway_scheme, health_path

Fields = Mapping[str, Any]

LOOPBACK = r"localhost|127(?:\.\d{1,3}){3}|0\.0\.0\.0|\[::1?\]"

_VARIABLE, _HOSTNAME = r"\$[({]?(\w++)[)}]?", r"(?:\$\(|`)hostname[ \w-]{0,9}[)`]"
_OWN_HOST = re.compile(rf"""(?<![\w.-])({LOOPBACK}|{_HOSTNAME}|{_VARIABLE})["']?:(\d++)""")
"""Matches a loopback address, a variable, or the command `hostname`, and the port after it."""

_OWN_ADDRESS_FIELDS = ("status.podIP", "metadata.name")


def warn_if_gateway_is_unusable(spec: SupervisorSpec, collector: ProblemCollector) -> bool:
    """Return whether a flag of the container keeps the requested probes from querying the gateway."""
    for flag, effect in UNPROBED_FLAGS.items():
        if spec.options.probes and flag in spec.command.flags:
            collector.warn(PodWarning.NO_PROBES, flag=flag, effect=effect)
            return True
    return False


def warn_about_conflicts(
    container: Fields, spec: SupervisorSpec, earlier: EarlierChoices, collector: ProblemCollector
) -> None:
    """Warn about a `ready-port` that no probe of ours would check, and about the user's probes that would fail."""
    requested = spec.options.probes
    names_port = spec.sources.get("ready_port") == POD and spec.options.ready_port not in ("auto", "none")
    has_own_startup = container.get("startupProbe") is not None and "startupProbe" not in earlier.probes
    if names_port and ("startup" not in requested or has_own_startup):
        collector.warn(PodWarning.READY_PORT_IGNORED)
    for name in requested:
        if name != "startup":
            _warn_if_failing(name, container, spec, collector)
    if "startup" in requested:  # The warnings have the order in which `probes.py` plans.
        _warn_if_failing("startup", container, spec, collector)


def _warn_if_failing(name: str, container: Fields, spec: SupervisorSpec, collector: ProblemCollector) -> None:
    field = f"{name}Probe"
    if (probe := container.get(field)) is None:
        return
    if failure := _describe_failure(probe, container, spec):
        collector.warn(PodWarning.OWN_PROBE_FAILS, probe=field, failure=failure)
    elif name != "readiness" and _may_wait_for_peers(spec) and _http_path(probe) == health_path(spec):
        failure = "kills a pod that waits for a leader or for binds: use the path /"
        collector.warn(PodWarning.OWN_PROBE_FAILS, probe=field, failure=failure)


def warn_about_early_liveness(probe: Fields, collector: ProblemCollector) -> None:
    """Warn about the result of `early_liveness_probe`, in a pod whose startup probe does not delay it."""
    if probe and "exec" not in probe:
        collector.advise(PodWarning.EARLY_LIVENESS_PROBE)


def early_liveness_probe(container: Fields, spec: SupervisorSpec) -> Fields:
    """Return the container's liveness probe if it can fail while the service waits for other pods, or else {}."""
    probe = mapping(container, "livenessProbe")
    if not probe or not _may_wait_for_peers(spec):
        return {}
    checks_supervisor = uses_gateway_port(mapping(probe, "httpGet"), container, spec)
    return {} if checks_supervisor and _http_path(probe) != health_path(spec) else probe


def _may_wait_for_peers(spec: SupervisorSpec) -> bool:
    """Return whether the service may wait for other pods before it starts. Its health is 500 until then."""
    options = spec.options
    waits_for_binds = bool(options.bind) and options.binding_mode != "relaxed"
    return options.topology == "leader" or waits_for_binds or spec.waits_for_ring


def _http_path(probe: Any) -> Any:
    return mapping(probe, "httpGet").get("path") if isinstance(probe, dict) else None


def uses_gateway_port(request: Fields, container: Fields, spec: SupervisorSpec) -> bool:
    """Return whether an httpGet of a container names the port of its own pod's gateway."""
    port, host = request.get("port"), request.get("host")
    if host and not re.fullmatch(LOOPBACK, str(host)):
        return False
    numbers = (
        declared.get("containerPort")
        for declared in sequence(container, "ports")
        if port and declared.get("name") == port
    )
    return port == "hab-http" or next(numbers, port) == spec.options.http_port


def gateway_hosts(command: str, container: Fields, port: int) -> list[str]:
    """Return the names by which a command visibly reaches the gateway's port on its own pod, and not on another."""
    if f":{port}" not in command:
        return []
    names = {"POD_IP", "POD_NAME", "HOSTNAME"}
    for variable in objects(container, "env"):
        if mapping(mapping(variable, "valueFrom"), "fieldRef").get("fieldPath") in _OWN_ADDRESS_FIELDS:
            names.add(string(variable, "name"))
    return [match[1] for match in _OWN_HOST.finditer(command) if match[3] == str(port) and match[2] in (None, *names)]


def _describe_failure(probe: Any, container: Fields, spec: SupervisorSpec) -> str:
    """Return why the user's own probe fails on the gateway, or "" if it works or does not use the gateway."""
    http = mapping(probe, "httpGet") if isinstance(probe, dict) else {}
    port, path = http.get("port"), str(http.get("path") or "")
    checks_health = path.startswith(f"/services/{spec.service}/") and path.endswith("/health")
    if not uses_gateway_port(http, container, spec):
        return (
            f"uses port {quote_value(port)}, but the gateway listens on {spec.options.http_port}"
            if checks_health and not http.get("host")
            else ""
        )
    scheme, expected = http.get("scheme") or "HTTP", gateway_scheme(spec).upper()
    if scheme != expected:
        return f"uses {quote_value(scheme)}, but the gateway uses {expected}"
    if spec.gateway.has_token and "authorization" not in {
        str(header.get("name")).lower() for header in sequence(http, "httpHeaders")
    }:
        return "does not send the gateway's token, so it gets 401"
    if checks_health and path != health_path(spec):
        return f"checks another service group; this pod's is at {quote_value(health_path(spec))}"
    return ""
