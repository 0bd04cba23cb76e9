"""Add probes that use the Supervisor's HTTP gateway (testbed/supervisor.md#gateway).

The readiness probe checks the health of the service. The liveness probe only checks that the Supervisor responds: while
a service waits for a quorum or for binds, its health is 500, and a liveness probe would kill the pod. The startup probe
waits for the service (`startup.py`). Where that check is off, it only waits for the Supervisor, or for a liveness probe
of the user's that would kill a waiting pod.

`host` is never set, because the Pod Security Standard `baseline` forbids it since Kubernetes 1.34.
"""

import re
from collections.abc import Mapping
from ipaddress import ip_address
from typing import Any, NamedTuple

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.objects.raw import mapping, sequence
from webhook.common.text import quote_value
from webhook.inject import startup
from webhook.inject.annotations.context import POD
from webhook.inject.annotations.flags import UNPROBED_FLAGS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE, Gateway, SupervisorSpec
from webhook.inject.earlier import EarlierChoices
from webhook.inject.patch import Patch, covers
from webhook.inject.pod_data import may_have_data
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.scripts import Script
from webhook.inject.shell import FOR_PROBE, Shell
from webhook.inject.startup import PROBE_TIMEOUT_SECONDS
from webhook.inject.target import Target

Fields = Mapping[str, Any]


_VARIABLE = re.compile(r"\$\(([A-Za-z_]\w*)\)", re.ASCII)
_HOST = re.compile(rf"(?:[\w.:\[\]-]|{_VARIABLE.pattern})+", re.ASCII)
"""An address, possibly with variables. Kubernetes allows names that a shell does not, such as `my.ip`."""

_TIMING: Mapping[str, dict[str, Any]] = {
    # A new pod becomes Ready within a second of its service. A restarting service reports 500 for two seconds, which
    # must make the pod unready. A busy Supervisor that does not respond keeps its traffic for ten seconds.
    "readiness": {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 2},
    # Five minutes: a version that is not in the image is downloaded before the gateway listens.
    "startup": {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 300},
    "liveness": {"periodSeconds": 10, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 3},
}


DATA_LIVENESS_SECONDS = 300
"""The liveness probe of a pod with data fails only after this time. A pod without CPU time looks like one that hangs,
and a restart loses what was only in memory. A failover may wait for it (`rings/core/liveness.py`)."""


WATCH_SECONDS = 30
"""How long one run of the readiness probe watches a healthy service."""

_WATCH_TIMEOUT_SECONDS = WATCH_SECONDS + 10
"""The kubelet's limit for that run. It matters only if the script itself is frozen."""

REQUEST_SECONDS = 4.5
"""The limit for one request. It ends with the fifth pause, just before an HTTP probe would time out."""

_SETUP = Script("gateway.sh").render()
_ONCE = Script("gateway-once.sh")
_WATCH = Script("gateway-watch.sh")
_REQUEST = re.compile(r"^ *(wget .*) &$", re.MULTILINE)


class Probe(NamedTuple):
    """A probe to inject."""

    action: dict[str, Any]
    timing: dict[str, Any]
    facts: ScriptFacts = NO_SCRIPT


def write(patch: Patch, target: Target, probes: Mapping[str, Probe]) -> None:
    """Add the probes that `plan` has returned."""
    for field, (action, timing, facts) in probes.items():
        patch.set_field(target.container, target.path, field, {**action, **timing})
        patch.parts[field] = [action, timing]
        if facts.checks_process:
            patch.declare(action["exec"]["command"][-1], facts)


def plan(
    target: Target,
    spec: SupervisorSpec,
    collector: ProblemCollector,
    *,
    pod: Fields,
    shell: Shell,
    earlier: EarlierChoices,
) -> tuple[dict[str, Probe], Shell]:
    """Return the requested probes that the container lacks, by the name of their field, and the shell given these."""
    names, container = spec.options.probes, target.container
    for flag, effect in UNPROBED_FLAGS.items():
        if names and flag in spec.command.flags:
            collector.warn(PodWarning.NO_PROBES, flag=flag, effect=effect)
            return {}, shell
    names_port = spec.sources.get("ready_port") == POD and spec.options.ready_port not in ("auto", "none")
    has_own_startup = container.get("startupProbe") is not None and "startupProbe" not in earlier.probes
    if names_port and ("startup" not in names or has_own_startup):
        collector.warn(PodWarning.READY_PORT_IGNORED)
    liveness, is_protected = _early_liveness_probe(container, spec, earlier), container.get("startupProbe") is not None
    planned = {}
    for name in sorted(names, key="startup".__eq__):  # It depends on whether the others need a shell.
        field = f"{name}Probe"
        present = container.get(field)
        if present is None:
            facts = NO_SCRIPT
            if name == "startup" and (check := startup.plan(pod, target, spec, shell, collector, earlier)):
                (action, facts), timing, is_protected = check, startup.TIMING, True
            elif name == "startup" and liveness and spec.options.ready_port == "auto" and not target.native_sidecar:
                (action, timing), is_protected = startup.from_liveness_probe(liveness), True
            else:
                shell = shell if shell.path or not needs_command(spec) else FOR_PROBE
                action, timing = _gateway_probe(name, shell, spec, earlier)
            if name == "liveness" and may_have_data(pod, container, spec):
                timing = _for_data(timing)
            planned[field] = Probe(action, timing, facts)
        elif failure := _describe_failure(present, container, spec):
            collector.warn(PodWarning.OWN_PROBE_FAILS, probe=field, failure=failure)
        elif name != "readiness" and _may_wait_for_peers(spec) and _http_path(present) == _health_path(spec):
            what = "kills a pod that waits for a leader or for binds: use the path /"
            collector.warn(PodWarning.OWN_PROBE_FAILS, probe=field, failure=what)
    if liveness and not is_protected and "exec" not in liveness:
        collector.advise(PodWarning.EARLY_LIVENESS_PROBE)
    return {field: planned[field] for name in names if (field := f"{name}Probe") in planned}, shell


def _for_data(liveness_timing: Fields) -> dict[str, Any]:
    return {**liveness_timing, "failureThreshold": DATA_LIVENESS_SECONDS // liveness_timing["periodSeconds"]}


def _early_liveness_probe(container: Fields, spec: SupervisorSpec, earlier: EarlierChoices) -> Fields:
    """Return the user's own liveness probe if it can fail while the service waits for other pods, or else {}."""
    probe = mapping(container, "livenessProbe")
    if not probe or not _may_wait_for_peers(spec) or _was_injected(probe, earlier):
        return {}
    checks_supervisor = uses_gateway_port(mapping(probe, "httpGet"), container, spec)
    return {} if checks_supervisor and _http_path(probe) != _health_path(spec) else probe


def _was_injected(liveness_probe: Fields, earlier: EarlierChoices) -> bool:
    """Return whether a liveness probe is an injected one that a mesh has rewritten.

    The record lists it only until the next injection. After that, its timing and that of the startup probe show it.
    """
    has_timing = any(covers(liveness_probe, each) for each in (_TIMING["liveness"], _for_data(_TIMING["liveness"])))
    return (has_timing and covers(earlier.startup_probe, _TIMING["startup"])) or "livenessProbe" in earlier.probes


def _may_wait_for_peers(spec: SupervisorSpec) -> bool:
    """Return whether the service may wait for other pods before it starts. Its health is 500 until then."""
    options = spec.options
    waits_for_binds = bool(options.bind) and options.binding_mode != "relaxed"
    return options.topology == "leader" or waits_for_binds or spec.waits_for_ring


def _http_path(probe: Any) -> Any:
    return mapping(probe, "httpGet").get("path") if isinstance(probe, dict) else None


def uses_gateway_port(request: Fields, container: Fields, spec: SupervisorSpec) -> bool:
    """Return whether an httpGet of a container names the port of the gateway."""
    port = request.get("port")
    numbers = (
        declared.get("containerPort")
        for declared in sequence(container, "ports")
        if port and declared.get("name") == port
    )
    return port == "hab-http" or next(numbers, port) == spec.options.http_port


def _describe_failure(probe: Any, container: Fields, spec: SupervisorSpec) -> str:
    """Return why the user's own probe fails on the gateway, or "" if it works or does not use the gateway."""
    http = mapping(probe, "httpGet") if isinstance(probe, dict) else {}
    port, path = http.get("port"), str(http.get("path") or "")
    checks_health = path.startswith(f"/services/{spec.service}/") and path.endswith("/health")
    if not uses_gateway_port(http, container, spec):
        return (
            f"uses port {quote_value(port)}, but the gateway listens on {spec.options.http_port}"
            if checks_health
            else ""
        )
    scheme, expected = http.get("scheme") or "HTTP", _scheme(spec).upper()
    if scheme != expected:
        return f"uses {quote_value(scheme)}, but the gateway uses {expected}"
    if spec.gateway.has_token and "authorization" not in {
        str(header.get("name")).lower() for header in sequence(http, "httpHeaders")
    }:
        return "does not send the gateway's token, so it gets 401"
    if checks_health and path != _health_path(spec):
        return f"checks another service group; this pod's is at {quote_value(_health_path(spec))}"
    return ""


def _health_path(spec: SupervisorSpec) -> str:
    return f"/services/{spec.group_path}/health"


def needs_command(spec: SupervisorSpec) -> bool:
    """Return whether the kubelet cannot reach the gateway, or would have to know its token."""
    return spec.gateway.has_token or _gateway_address(spec)[1]


def _gateway_probe(
    name: str, shell: Shell, spec: SupervisorSpec, earlier: EarlierChoices
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the action and the timing of a probe that queries the gateway."""
    route, timing = _health_path(spec) if name == "readiness" else "/", _TIMING[name]
    if not needs_command(spec):
        return {"httpGet": {"path": route, "port": spec.options.http_port, "scheme": _scheme(spec).upper()}}, timing
    if name == "readiness":
        timing = timing | {"timeoutSeconds": _WATCH_TIMEOUT_SECONDS}
    timeout = earlier.edited_timeouts.get(f"{name}Probe", timing["timeoutSeconds"])
    wget = wget_command(spec, route, has_token=spec.gateway.has_token)
    watches = name == "readiness" and timeout >= _WATCH_TIMEOUT_SECONDS
    script = watch(wget) if watches else query_once(wget, timeout)
    return {"exec": {"command": [shell.path, "-c", script]}}, timing


def wget_command(spec: SupervisorSpec, route: str, *, has_token: bool, output: str = "/dev/null") -> str:
    """Return the shell command that queries the gateway from inside the container."""
    scheme, (host, _) = _scheme(spec), _gateway_address(spec)
    header = f'--header "Authorization: Bearer ${GATEWAY_TOKEN_VARIABLE}" ' if has_token else ""
    insecure = "--no-check-certificate " if scheme == "https" else ""
    return f'wget -q -O {output} {insecure}{header}"{scheme}://{host}:{spec.options.http_port}{route}"'


def _scheme(spec: SupervisorSpec) -> str:
    return "https" if "--certs" in spec.command.flags else "http"


def _gateway_address(spec: SupervisorSpec) -> tuple[str, bool]:
    """Return the address at which the container itself reaches the gateway, and whether only the container can."""
    listen_host = spec.http_host
    if not listen_host:
        return "127.0.0.1", spec.gateway is Gateway.LOOPBACK
    if "$(" in listen_host:
        # In a shell, $(NAME) would run a command, and the kubelet does not replace it in probes.
        host = (
            listen_host
            if _HOST.fullmatch(listen_host)
            else "[$(POD_IP)]"
            if listen_host.startswith("[")
            else "$(POD_IP)"
        )
        return _VARIABLE.sub(r"${\1}", host), False
    address = ip_address(listen_host.strip("[]"))
    unreachable = address.is_loopback or (spec.ipv6 and address.version == 4)
    return "127.0.0.1" if address.is_unspecified else listen_host, unreachable


def query_once(request: str, seconds: int) -> str:
    """Return a script that runs a `wget` command once, and fails if that takes longer than `seconds`."""
    return _SETUP + _ONCE.render(request=request, seconds=seconds)


def watch(request: str) -> str:
    """Return a script that repeats a `wget` command about once a second, and fails as soon as that does."""
    return _SETUP + _WATCH.render(request=request, limit=round(REQUEST_SECONDS * 100), watch=WATCH_SECONDS * 100)


def request_in(script: str) -> str | None:
    """Return the command that was passed to `query_once` or `watch`, or None for another script."""
    match = _REQUEST.search(script)
    return match and match[1]
