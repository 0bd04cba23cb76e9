"""Close the Supervisor's HTTP gateway with the token that the controller creates (`habitat.sh/gateway-auth: managed`).

Every conflict is a problem of that annotation, so a default that would break a pod is ignored with the same reason.
See testbed/supervisor.md#gateway.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import containers_of, mapping, sequence
from webhook.inject import probes
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.variables import escape_references, is_unresolved
from webhook.inject.env import Variable, from_secret
from webhook.inject.mesh import ISTIO_PROBES
from webhook.inject.probes import GATEWAY_TOKEN_VARIABLE
from webhook.inject.shell import Evidence, Shell
from webhook.inject.signs import keeps_entrypoint
from webhook.inject.target import Target
from webhook.inject.uninject import PROBES

GATEWAY_AUTH = PREFIX + "gateway-auth"
TOKEN_ENTRY = "token"  # noqa: S105 -- the key in a Secret

GUARD_VARIABLE = "HAB_SUP_HTTP_THREADS"
_GUARD = {"name": GUARD_VARIABLE, "value": f"$({GATEWAY_TOKEN_VARIABLE})+0"}
"""The variable that stops a Supervisor whose token is empty.

An empty token leaves the gateway open, and the kubelet only checks that it exists. This value is a number only if the
token is empty. The Supervisor ignores any other text, and a gateway with zero threads fails before it opens its port.
"""

_LOG_MODULES = ("habitat_core::env", "habitat_core", "")
"""The module that logs the token as a warning, followed by those from which it inherits its level."""
_HIDE_TOKEN = f"{_LOG_MODULES[0]}=off"
_QUIET_LEVELS = ("off", "error")
_LEVELS = (*_QUIET_LEVELS, "warn", "info", "debug", "trace")


def desired_variables(secret: str) -> list[Variable]:
    """Return the variable with the token, followed by its guard."""
    return [from_secret(GATEWAY_TOKEN_VARIABLE, TOKEN_ENTRY, secret), dict(_GUARD)]


def check(
    pod: Mapping[str, Any], spec: SupervisorSpec, container: ContainerSettings, secret: str, collector: ProblemCollector
) -> None:
    """Report the settings with which the managed token cannot work."""
    if not spec.in_ring:
        what = f"discovery {spec.options.discovery} has no managed token"
        collector.add_problem(GATEWAY_AUTH, what, f"set {PREFIX}gateway-auth-secret instead")
    if spec.options.gateway_auth_secret:
        collector.add_problem(GATEWAY_AUTH, "gateway-auth-secret is also set", "set only one")
    for variable in desired_variables(secret):
        if any(entry["name"] == variable["name"] and entry != variable for entry in container.env_entries):
            collector.add_problem(GATEWAY_AUTH, f"env sets {variable['name']}", "remove the variable")
    for handler in _handlers_without_token(pod, spec):
        allowed = f'remove it, or run a command that sends "Authorization: Bearer ${GATEWAY_TOKEN_VARIABLE}"'
        collector.add_problem(GATEWAY_AUTH, f"{handler} would get 401 from the gateway", allowed)


def check_default(target: Target, spec: SupervisorSpec, shell: Shell, collector: ProblemCollector) -> None:
    """Report a pod in which the probes that send the token may fail. Only its author can know, not a default."""
    added = {name for name in spec.options.probes if target.container.get(f"{name}Probe") is None}
    if spec.options.ready_port not in ("auto", "none"):
        added.discard("startup")  # It checks that port instead of the gateway.
    if not added or not spec.command.flags.keys().isdisjoint(probes.UNPROBED_FLAGS):
        return
    allowed = "if wget in the container can query the gateway, set the annotation on the pod"
    # Other evidence of a shell does not suggest the `wget` of an exported image.
    if (
        not (keeps_entrypoint(target.container) or shell.evidence is Evidence.COMMAND)
        or spec.options.ready_port == "none"
    ):
        collector.add_problem(GATEWAY_AUTH, "the image may have no shell for the probes", allowed)
    elif "--certs" in spec.command.flags:
        collector.add_problem(GATEWAY_AUTH, "the image's wget may not support TLS", allowed)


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


def _handlers_without_token(pod: Mapping[str, Any], spec: SupervisorSpec) -> Iterator[str]:
    """Yield the probes and lifecycle hooks of all containers that visibly query the gateway without its token."""
    address = re.compile(rf":{spec.options.http_port}\b")
    moved_request = re.compile(rf'(?<!"tcpSocket":{{)"port":{spec.options.http_port}\b')
    for container in containers_of(pod):
        for variable in sequence(container, "env"):
            if variable.get("name") == ISTIO_PROBES and moved_request.search(variable.get("value") or ""):
                yield "a probe that Istio has rewritten"
        handlers = {name: mapping(container, name) for name in PROBES}
        handlers |= {name: mapping(mapping(container, "lifecycle"), name) for name in ("postStart", "preStop")}
        for name, handler in handlers.items():
            request = mapping(handler, "httpGet")
            command = " ".join(map(str, sequence(mapping(handler, "exec"), "command")))
            if probes.uses_gateway_port(request, container, spec) or (
                address.search(command) and "Bearer" not in command
            ):
                yield f"{name} of {container.get('name')}"
