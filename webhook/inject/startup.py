"""Build the startup probe that keeps a pod from becoming Ready before its service accepts requests.

The Supervisor's own health is not enough. Without a `health-check` hook it only says that a process was started, even
one that exits at once or does not listen yet (testbed/supervisor.md#services).

The check is a startup probe, so it costs nothing once it has passed. It never restarts the container, because a service
may wait for a bind or an election for any length of time.

It runs in the image's shell, because a `tcpSocket` probe cannot give up on an optional port, and a readiness gate would
make Ready depend on the controller.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import mapping, running_containers, sequence
from webhook.common.text import list_names, quote_value
from webhook.inject.annotations.context import POD
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec, listen_port
from webhook.inject.earlier import EarlierChoices
from webhook.inject.mesh import PROXY_PORTS, has_proxy
from webhook.inject.script_facts import NO_SCRIPT, ScriptFacts
from webhook.inject.scripts import Script
from webhook.inject.shell import Shell
from webhook.inject.target import SIDECARS, Target
from webhook.inject.uninject import split_probe

PROBE_TIMEOUT_SECONDS = 5
"""The timeout of every probe that is injected, or that `new` prints."""

TIMING = {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 2**31 - 1}
"""The threshold is the largest that Kubernetes accepts, which is 68 years at this period."""

_ACTION_DEFAULTS = {"httpGet": {"path": "/", "scheme": "HTTP"}, "grpc": {"service": ""}}
"""The fields that the API server would add to a probe of a template, after which it would look edited."""

MIN_UPTIME_SECONDS = 1
"""A process that exits sooner has not started successfully, whether or not it has opened its ports."""

OPTIONAL_PORT_SECONDS = 30
"""A process that has run for this long passes without its declared ports, because one may be optional."""

_TICKS_PER_SECOND = 100
"""The unit of a process's start time in /proc/PID/stat (USER_HZ; see proc_pid_stat(5), field 22)."""

_CHECK_PROCESS = Script("startup.sh")
_FIND_LISTENERS = Script("startup-listeners.sh")
_CHECK_ANY_PORT = Script("startup-any-port.sh")
_GIVE_UP = Script("startup-give-up.sh")
_CHECK_PORTS = Script("startup-ports.sh")


class Check(NamedTuple):
    """The action of a startup probe, and what its script does."""

    action: dict[str, Any]
    facts: ScriptFacts = NO_SCRIPT


def plan(
    pod: Mapping[str, Any],
    target: Target,
    spec: SupervisorSpec,
    shell: Shell,
    collector: ProblemCollector,
    earlier: EarlierChoices,
) -> Check | None:
    """Return the check that waits for the service, or None if the service is not checked."""
    ready_port, container = spec.options.ready_port, target.container
    if ready_port == "none":
        return None
    if ready_port != "auto":
        port = _named_port(target, spec, collector)
        return _port_check(pod, shell, spec.service, port, collector) if port else None
    has_own_readiness = container.get("readinessProbe") is not None and not _had_script(earlier)
    if has_own_readiness or "readiness" not in spec.options.probes:
        return None  # the user decides what Ready means
    if target.native_sidecar:
        return None  # its startup probe holds back the other containers, which the service may need
    ports = service_ports(container, spec)
    if not shell.path:
        if ports:
            collector.warn(PodWarning.PORT_NOT_AWAITED)
        return None
    any_port = _any_port_step(pod, target, spec, ports) if ports and spec.options.topology != "leader" else ""
    text = script(spec.service, ports, any_port=any_port)
    return Check({"exec": {"command": [shell.path, "-c", text]}}, ScriptFacts(checks_process=True, ports=tuple(ports)))


def _any_port_step(pod: Mapping[str, Any], target: Target, spec: SupervisorSpec, declared: Sequence[int]) -> str:
    """Return the commands that require a port which other pods can reach. An unknown container may be a tunnel."""
    neighbors = (other.get("name") for other in running_containers(mapping(pod, "spec")))
    return _CHECK_ANY_PORT.render(
        supervisor=_pattern(_supervisor_ports(spec)),
        proxy=_pattern(port for port in PROXY_PORTS if port not in declared),
        declared=_pattern(declared),
        forwarded="1" if any(name != target.name and name not in SIDECARS for name in neighbors) else "",
    )


def _pattern(ports: Iterable[int]) -> str:
    """Return a pattern for the sockets with these ports in /proc/net. Without any port, it matches none."""
    return "|".join(f"*:{port:04X}" for port in dict.fromkeys(ports)) or "none"


def from_liveness_probe(probe: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the action and the timing of a startup probe that waits until the user's liveness probe can pass.

    The script would need a shell, which a pod with its own probes may lack. This action passes in every pod that works.
    """
    action, timing = split_probe(probe)
    for kind, defaults in _ACTION_DEFAULTS.items():
        if kind in action:
            action[kind] = {**defaults, **action[kind]}
    return action, TIMING | {"timeoutSeconds": max(timing.get("timeoutSeconds") or 0, PROBE_TIMEOUT_SECONDS)}


def _had_script(earlier: EarlierChoices) -> bool:
    """Return whether an earlier injection found no readiness probe of the user's, and so added the script.

    The script stays even if a mesh has since rewritten the injected readiness probe, which then looks like the user's.
    """
    facts = earlier.startup_script
    return "readinessProbe" in earlier.probes or (facts.checks_process and not facts.requires_ports)


def _port_check(pod: Mapping[str, Any], shell: Shell, service: str, port: int, collector: ProblemCollector) -> Check:
    """Return a check that requires a port.

    The proxy of a mesh accepts every connection, so the script replaces `tcpSocket` there.
    """
    if has_proxy(pod):
        if shell.path:
            action = {"exec": {"command": [shell.path, "-c", script(service, [port], required=True)]}}
            return Check(action, ScriptFacts(checks_process=True, ports=(port,), requires_ports=True))
        collector.advise(ApplyWarning.READY_PORT_BEHIND_PROXY)
    return Check({"tcpSocket": {"port": port}})


def script(service: str, ports: Sequence[int], *, required: bool = False, any_port: str = "") -> str:
    """Return a shell script that succeeds once the service's process has started and listens on all of these ports.

    Unless the ports are `required`, it also succeeds after OPTIONAL_PORT_SECONDS, if `any_port` has passed.
    """
    text = _CHECK_PROCESS.render(service=service, min_ticks=MIN_UPTIME_SECONDS * _TICKS_PER_SECOND)
    if not ports:
        return text
    text += _FIND_LISTENERS.render() + any_port
    if not required:
        text += _GIVE_UP.render(max_ticks=OPTIONAL_PORT_SECONDS * _TICKS_PER_SECOND)
    return text + _CHECK_PORTS.render(ports=" ".join(map(str, ports)))


def required_port(probe: Mapping[str, Any], facts: ScriptFacts) -> int | None:
    """Return the port without which an injected startup probe never passes, or None if there is no such port."""
    port = mapping(probe, "tcpSocket").get("port")
    if isinstance(port, int):
        return port
    return facts.ports[0] if facts.requires_ports and facts.ports else None


def service_ports(container: Mapping[str, Any], spec: SupervisorSpec) -> list[int]:
    """Return the TCP ports that the container declares, except for those of the Supervisor."""
    supervisor_ports = _supervisor_ports(spec)
    numbers: dict[int, None] = {}
    for port in _tcp_ports(container):
        number = port.get("containerPort")
        if type(number) is int and number not in supervisor_ports:
            numbers[number] = None
    return list(numbers)


def _supervisor_ports(spec: SupervisorSpec) -> tuple[int, ...]:
    options = spec.options
    return listen_port(options), options.gossip_port, options.http_port, options.ctl_port


def _tcp_ports(container: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return [port for port in sequence(container, "ports") if (port.get("protocol") or "TCP") == "TCP"]


def _named_port(target: Target, spec: SupervisorSpec, collector: ProblemCollector) -> int | None:
    """Return the number of the port that the option names. Report a problem if the container has no such port.

    Only the pod's own annotation may name a port that is not declared. A default for a whole namespace would otherwise
    keep the pods of other services from ever becoming Ready.
    """
    ready_port, declared = spec.options.ready_port, _tcp_ports(target.container)
    for port in declared:
        if ready_port in (port.get("name"), str(port["containerPort"])):
            return int(port["containerPort"])
    if ready_port.isdigit() and spec.sources["ready_port"] == POD:
        return int(ready_port)
    names = [str(port.get("name") or port["containerPort"]) for port in declared]
    allowed = (
        f"declare it, or set auto, none or one of: {list_names(names)}" if names else "declare it, or set auto or none"
    )
    collector.add_problem(PREFIX + "ready-port", f"the container has no TCP port {quote_value(ready_port)}", allowed)
    return None
