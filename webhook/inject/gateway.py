"""Close the Supervisor's HTTP gateway, which shows the configuration to any pod (testbed/supervisor.md#gateway).

A pod in a managed ring gets the token that the controller creates. The gateway of any other pod listens on loopback.
A pod for which that may not work is refused, until it closes its gateway by itself, or says `gateway-auth: none`.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import containers_of, mapping, sequence
from webhook.inject import own_probes
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.options import LISTEN_OPTIONS
from webhook.inject.annotations.problems import Problem, ProblemCollector
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE, Gateway, SupervisorSpec
from webhook.inject.annotations.variables import escape_references, is_unresolved, possibly_unset_variables
from webhook.inject.env import Variable, from_secret
from webhook.inject.mesh import ISTIO_PROBES
from webhook.inject.probes import Probe
from webhook.inject.shell import Shell
from webhook.inject.uninject import PROBES

GATEWAY_AUTH = PREFIX + "gateway-auth"
TOKEN_ENTRY = "token"  # noqa: S105 -- the key in a Secret

GUARD_VARIABLE = "HAB_SUP_HTTP_THREADS"
_GUARD = {"name": GUARD_VARIABLE, "value": f"$({GATEWAY_TOKEN_VARIABLE})+0"}
"""The variable that stops a Supervisor whose token is empty.

An empty token leaves the gateway open, and the kubelet only checks that it exists. This value is a number only if the
token is empty. The Supervisor ignores any other text, and a gateway with zero threads fails before it opens its port.
"""

_LISTEN = next(listen for option, listen in LISTEN_OPTIONS if option.name == "http-port")
_OR_OPEN = f"or set {GATEWAY_AUTH}: none to let any pod read the configuration"

_LOG_MODULES = ("habitat_core::env", "habitat_core", "")
"""The module that logs the token as a warning, followed by those from which it inherits its level."""
_HIDE_TOKEN = f"{_LOG_MODULES[0]}=off"
_QUIET_LEVELS = ("off", "error")
_LEVELS = (*_QUIET_LEVELS, "warn", "info", "debug", "trace")


def desired_variables(spec: SupervisorSpec, container: ContainerSettings, secret: str) -> list[Variable]:
    """Return the variable with the managed token, and the guard of any token, unless the container has that name."""
    token = [from_secret(GATEWAY_TOKEN_VARIABLE, TOKEN_ENTRY, secret)] if spec.has_managed_token else []
    may_be_open = spec.options.gateway_auth == "none" and not spec.options.gateway_auth_secret
    is_guarded = spec.gateway.has_token and not may_be_open and GUARD_VARIABLE not in container.env
    return [*token, dict(_GUARD)] if is_guarded else token


def cannot_close(problems: Sequence[Problem]) -> bool:
    """Return whether a pod is refused only because its gateway cannot be closed."""
    return bool(problems) and all(problem.where == GATEWAY_AUTH and not problem.rule for problem in problems)


def check(
    pod: Mapping[str, Any],
    spec: SupervisorSpec,
    container: ContainerSettings,
    secret: str,
    context: InjectionContext,
    collector: ProblemCollector,
) -> None:
    """Report the settings with which the gateway would stay open, or its closing would break the pod."""
    for what, cure in _conflicts(spec, container, secret):
        collector.add_problem(GATEWAY_AUTH, what, cure)
    if spec.gateway.is_closed_by_webhook:
        need = f'sends "Authorization: Bearer ${GATEWAY_TOKEN_VARIABLE}"' if spec.has_managed_token else "uses loopback"
        for handler in _locked_out_handlers(pod, spec, context):
            cure = f"remove it, run a command that {need}, {_OR_OPEN}"
            collector.add_problem(GATEWAY_AUTH, f"{handler} cannot query a closed gateway", cure)


def _conflicts(spec: SupervisorSpec, container: ContainerSettings, secret: str) -> Iterator[tuple[str, str]]:
    own_token = [entry for entry in container.env_entries if entry["name"] == GATEWAY_TOKEN_VARIABLE]
    if spec.has_managed_token:
        if spec.options.gateway_auth_secret:
            yield "gateway-auth-secret is also set", "set only one"
        if any(entry != from_secret(GATEWAY_TOKEN_VARIABLE, TOKEN_ENTRY, secret) for entry in own_token):
            yield f"env sets {GATEWAY_TOKEN_VARIABLE}", "remove the variable"
    elif own_token and spec.options.gateway_auth == "managed":
        if GATEWAY_TOKEN_VARIABLE in possibly_unset_variables(container.env_entries):
            yield f"env {GATEWAY_TOKEN_VARIABLE} may be empty, which opens the gateway", f"require it, {_OR_OPEN}"
    elif spec.gateway is Gateway.LOOPBACK and (_LISTEN.flag in spec.command.flags or _LISTEN.variable in container.env):
        what = f"the container's own {_LISTEN.flag} or {_LISTEN.variable} opens the gateway to other pods"
        yield what, f"remove that, set {PREFIX}gateway-auth-secret, {_OR_OPEN}"


def check_probes(spec: SupervisorSpec, shell: Shell, added: Mapping[str, Probe], collector: ProblemCollector) -> None:
    """Report a pod whose image may be unable to run the probes of a closed gateway. Only its author can know."""
    if not spec.gateway.is_closed_by_webhook or spec.states("gateway_auth"):
        return
    if not any("exec" in probe.action and not probe.facts.checks_process for probe in added.values()):
        return
    if not shell.path:
        what, cure = "the image may have no shell", "it has /bin/sh"
    elif "--certs" in spec.command.flags:
        what, cure = "the image's wget may not support TLS", "it does"
    else:
        return
    allowed = f"set {GATEWAY_AUTH}: managed if {cure}, {_OR_OPEN}"
    collector.add_problem(GATEWAY_AUTH, f"{what}, which the probes of a closed gateway need", allowed)


def log_overrides(container: ContainerSettings) -> list[Variable]:
    """Return a second RUST_LOG that keeps the token out of the log, if the container's own may not.

    The kubelet uses the last entry of a name. The user's entry stays as it is, so that the injection can be removed.
    """
    value = container.env.get("RUST_LOG", "")
    directives, slash, pattern = (value or "").partition("/")
    if is_unresolved(value):
        # The unknown text may end with a /pattern, after which the Supervisor reads no directive.
        is_needed, override = _HIDE_TOKEN not in directives.split(","), f"{_HIDE_TOKEN},$(RUST_LOG)"
    else:
        is_needed, override = _logs_token(directives), escape_references(f"{directives},{_HIDE_TOKEN}{slash}{pattern}")
    return [{"name": "RUST_LOG", "value": override}] if is_needed else []


def _logs_token(directives: str) -> bool:
    """Read RUST_LOG as the Supervisor does (components/sup/src/logger/env_logger_compatibility.rs)."""
    levels = {"": "error"}
    for directive in filter(None, directives.split(",")):
        module, _, level = ("", "", directive) if directive.lower() in _LEVELS else directive.partition("=")
        if (level := level.strip().lower() or "trace") in _LEVELS:
            levels[module] = level
    return next(levels[module] for module in _LOG_MODULES if module in levels) not in _QUIET_LEVELS


def _locked_out_handlers(pod: Mapping[str, Any], spec: SupervisorSpec, context: InjectionContext) -> Iterator[str]:
    """Yield the probes and lifecycle hooks of all containers that visibly query the gateway, and would fail."""
    # In a running pod, Istio has also rewritten the probes of an earlier injection, which the next pod does not get.
    checks_istio = not context.pod_exists
    moved_request = re.compile(rf'(?<!"tcpSocket":{{)"port":{spec.options.http_port}\b')
    for container in containers_of(pod):
        values = (each.get("value") or "" for each in sequence(container, "env") if each.get("name") == ISTIO_PROBES)
        if checks_istio and any(map(moved_request.search, values)):
            yield "a probe that Istio has rewritten"
        owners = dict.fromkeys(PROBES, container) | dict.fromkeys(
            ("postStart", "preStop"), mapping(container, "lifecycle")
        )
        for name, handler in ((name, mapping(owner, name)) for name, owner in owners.items() if name in owner):
            request = mapping(handler, "httpGet")
            command = " ".join(map(str, sequence(mapping(handler, "exec"), "command")))
            hosts = own_probes.gateway_hosts(command, container, spec.options.http_port)
            if spec.has_managed_token:
                hosts = [] if "Bearer" in command else hosts
            else:  # The kubelet connects to the pod's address.
                hosts = [host for host in hosts if not re.fullmatch(own_probes.LOOPBACK, host)]
                request = request or mapping(handler, "tcpSocket")
            if hosts or own_probes.uses_gateway_port(request, container, spec):
                yield f"{name} of {container.get('name')}"
