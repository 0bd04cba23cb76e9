"""Derive from a pod for how long its service can outlast a Supervisor that hangs."""

import math
from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import mapping, sequence
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS
from webhook.inject.mesh import original_probe


def hang_seconds(pod: Mapping[str, Any], container: Mapping[str, Any], gateway_port: int) -> float:
    """Return the time in which the kubelet ends such a container, or infinity if no liveness probe would notice.

    The defaults are those of `SetDefaults_Probe` in kubernetes/kubernetes, pkg/apis/core/v1/defaults.go.
    """
    probe = mapping(container, "livenessProbe")
    if not _asks_gateway(original_probe(pod, probe), container, gateway_port):
        return math.inf
    period, timeout = _number(probe, "periodSeconds", 10), _number(probe, "timeoutSeconds", 1)
    of_pod = _number(mapping(pod, "spec"), "terminationGracePeriodSeconds", DEFAULT_GRACE_SECONDS)
    grace = _number(probe, "terminationGracePeriodSeconds", of_pod)
    return _number(probe, "failureThreshold", 3) * max(period, timeout) + timeout + grace


def _asks_gateway(probe: Mapping[str, Any], container: Mapping[str, Any], gateway_port: int) -> bool:
    """Return whether a probe needs a response of the gateway. Its kernel alone would pass a `tcpSocket` probe."""
    if port := mapping(probe, "httpGet").get("port"):
        named = (entry.get("containerPort") for entry in sequence(container, "ports") if entry.get("name") == port)
        return bool(next(named, port) == gateway_port)
    return any(f":{gateway_port}/" in str(word) for word in sequence(mapping(probe, "exec"), "command"))


def _number(fields: Mapping[str, Any], name: str, default: int) -> int:
    value = fields.get(name)
    return value if isinstance(value, int) else default
