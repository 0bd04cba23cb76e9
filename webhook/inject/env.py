"""Add environment variables to the container, except for those that the user has set.

See testbed/supervisor.md#environment.
"""

from collections.abc import Collection, Mapping, Sequence
from ipaddress import ip_address
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.inject import launch_script
from webhook.inject.annotations.binds import BINDS_VARIABLE, UID_VARIABLE
from webhook.inject.annotations.declaration import option_text
from webhook.inject.annotations.options import ENV_OPTIONS, LISTEN_OPTIONS, SECRET_OPTIONS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import Gateway, SupervisorSpec, listen_port
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.annotations.variables import escape_references
from webhook.inject.patch import Patch, covers
from webhook.inject.target import Target

_POD_IP = ("POD_IP", "status.podIP")
RING_KEY = ("HAB_RING_KEY", "ring-key")
RING_SERVICE_VARIABLE = "HABITAT_RING_SERVICE"
_START_TIMEOUT = ("HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS", "60")
"""The launcher exits if the Supervisor does not start in time. Its default of 5 seconds is too short on a busy node."""

Variable = dict[str, Any]


def desired_variables(
    spec: SupervisorSpec,
    ring_service: str,
    key_secret: str,
    home: str | None,
    token: Sequence[Variable],
    *,
    has_launch_script: bool,
) -> list[Variable]:
    """Return the variables that configure the Supervisor.

    `ring_service` is the DNS name of the ring's headless Service, and `key_secret` is the Secret with the ring's
    managed key. HOME is left unchanged if `home` is None. `token` has the variables of `gateway.py`.
    """
    options, flags = spec.options, spec.command.flags
    desired = [_from_field(*_POD_IP), _from_field("POD_NAME", "metadata.name")]
    desired += _listen_variables(spec)
    desired.append(_literal(*_START_TIMEOUT))
    if spec.in_ring:
        desired += [_literal("HABITAT_RING", options.ring), _literal(RING_SERVICE_VARIABLE, ring_service)]
    if binds := spec.service_binds:
        desired += [_from_field(UID_VARIABLE, "metadata.uid"), _literal(BINDS_VARIABLE, ",".join(map(str, binds)))]
    for option, plain in ENV_OPTIONS:
        if (value := getattr(options, option.field)) != option.default:
            desired.append(_literal(plain.name, escape_references(option_text(value))))
    if has_launch_script:
        desired += [_literal(*variable) for variable in launch_script.desired_variables(spec).items()]
    if options.config and not options.config_from_env:
        desired.append(_literal(config_variable(spec.service), escape_references(options.config)))
    if options.ring_key != "none" and "--ring-key" not in flags:
        secret = key_secret if options.ring_key == "managed" else options.ring_key
        desired.append(from_secret(*RING_KEY, secret))
    for option, env in SECRET_OPTIONS:
        secret = getattr(options, option.field)
        if secret:
            desired.append(from_secret(env.name, env.key, secret))
    desired += token
    if home:
        desired.append(_literal("HOME", home))
    # No value means empty, which overrides envFrom. It must never override an injected variable.
    return desired + [{"name": name} for name in spec.masked_variables if all(name != v["name"] for v in desired)]


def _listen_variables(spec: SupervisorSpec) -> list[Variable]:
    options = spec.options
    # [::] also accepts IPv4, but fails where the kernel has no IPv6 (testbed/supervisor.md#gateway).
    http_host = "127.0.0.1" if spec.gateway is Gateway.LOOPBACK else "[::]" if spec.ipv6 else "0.0.0.0"  # noqa: S104
    addresses = {
        # --local-gossip-mode cannot be used together with a listen address, even from the environment
        # (testbed/supervisor.md#command-line).
        "gossip-port": "" if options.discovery == "none" else f"0.0.0.0:{listen_port(options)}",
        "http-port": f"{http_host}:{options.http_port}",
        "ctl-port": f"127.0.0.1:{options.ctl_port}",
    }
    return [
        _literal(listen.variable, address)
        for option, listen in LISTEN_OPTIONS
        if (address := addresses[option.name]) and listen.flag not in spec.command.flags
    ]


def has_pod_ip(container: Mapping[str, Any], collector: ProblemCollector) -> bool:
    """Return whether POD_IP will be the pod's address.

    A user may have set POD_IP to something else. `--sys-ip-address` only accepts an IP address
    (testbed/supervisor.md#command-line), so it is omitted then.
    """
    for variable in container.get("env") or ():
        if variable.get("name") != "POD_IP" or covers(variable, _from_field(*_POD_IP)):
            continue
        try:
            ip_address(variable.get("value") or "")
        except ValueError:
            collector.warn(PodWarning.OTHER_POD_ADDRESS)
            return False
    return True


def write(
    patch: Patch,
    target: Target,
    own_names: Collection[str],
    desired: list[Variable],
    collector: ProblemCollector,
    *,
    overrides: list[Variable],
) -> None:
    """Append the desired variables that are not among the container's `own_names`, and all `overrides`."""
    missing = [variable for variable in desired if variable["name"] not in own_names]
    if len(missing) < len(desired):
        _warn_about_differences(target.container, desired, collector)
    patch.append(target.container, target.path, "env", missing + overrides)


def _warn_about_differences(container: Mapping[str, Any], desired: list[Variable], collector: ProblemCollector) -> None:
    present = {variable["name"]: variable for variable in container["env"]}
    for variable in desired:
        name = variable["name"]
        if name in present and not covers(present[name], variable):
            source = "" if present[name].get("valueFrom") is None else ", from valueFrom,"
            collector.warn(PodWarning.VARIABLE_KEPT, name=name, source=source)


def _literal(name: str, value: str) -> Variable:
    return {"name": name, "value": value}


def _from_field(name: str, path: str) -> Variable:
    return {"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}}


def from_secret(name: str, key: str, secret: str) -> Variable:
    """Return a variable without whose Secret the container does not start."""
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}
