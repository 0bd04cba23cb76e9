"""Warn about a probe of the user's that gives up before a pod with habitat.sh/wait-for-ring does."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.objects.raw import mapping, objects, sequence, string
from webhook.inject import known_scripts
from webhook.inject.annotations.options import Options
from webhook.inject.own_probes import gateway_hosts
from webhook.inject.ring_wait import WAIT_SECONDS

_START_SECONDS = 3
"""After the wait, the Supervisor loads the service, runs its `init` hook, and starts it, in a second each."""

_DEFAULTS = {"initialDelaySeconds": 0, "periodSeconds": 10, "failureThreshold": 3}


def _check_probe(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec, record = reviewed.outcome.spec, reviewed.outcome.record
    if spec is None or record is None or spec.options.wait_for_ring != "true":
        return
    if not known_scripts.of_launch_script(reviewed.injected, record).waits_for_ring:
        return
    name = "startupProbe" if reviewed.injected_container.get("startupProbe") else "livenessProbe"
    probe = mapping(reviewed.injected_container, name)
    if (
        not probe
        or record.has_created(name)
        or _needs_only_supervisor(probe, reviewed.injected_container, spec.options)
    ):
        return
    delay, period, threshold = (_timing(probe, field) for field in _DEFAULTS)
    needed = WAIT_SECONDS + _START_SECONDS
    if delay + period * (threshold - 1) < needed:  # The first attempt can come right after the delay.
        yield {"probe": name, "threshold": threshold + math.ceil(needed / period)}


def _needs_only_supervisor(probe: Mapping[str, Any], container: Mapping[str, Any], options: Options) -> bool:
    """Return whether a probe passes while the service is down."""
    if command := " ".join(map(str, sequence(mapping(probe, "exec"), "command"))):
        asks_supervisor = "hab sup status" in command or bool(gateway_hosts(command, container, options.http_port))
        return asks_supervisor and not any(word in command for word in ("/health", "grep"))
    action = mapping(probe, "httpGet") or mapping(probe, "tcpSocket")
    named = (
        port.get("containerPort") for port in objects(container, "ports") if port.get("name", "") == action.get("port")
    )
    port = next(named, action.get("port"))
    return port in (options.http_port, options.gossip_port) and not string(action, "path").endswith("/health")


def _timing(probe: Mapping[str, Any], field: str) -> int:
    value = probe.get(field)
    return value if isinstance(value, int) and value > 0 else _DEFAULTS[field]


WAIT_CHECKS: Mapping[ApplyWarning, Detector] = {ApplyWarning.PROBE_ENDS_WAIT: _check_probe}
