"""Find the container that runs the Supervisor (docs/what-is-injected.md)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from webhook.annotations.keys import PREFIX
from webhook.annotations.problems import Problem
from webhook.annotations.variables import MAX_STRING_BYTES
from webhook.annotations.wrapper import ENTRYPOINT
from webhook.objects.raw import sequence
from webhook.text import list_names, quote_value

DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"

SIDECARS = frozenset(
    {
        "aws-xray-daemon",
        "cilium-proxy",
        "cloud-sql-proxy",
        "cloudsql-proxy",
        "config-reloader",
        "consul-dataplane",
        "daprd",
        "datadog-agent",
        "envoy",
        "envoy-sidecar",
        "filebeat",
        "fluent-bit",
        "fluentd",
        "istio-proxy",
        "jaeger-agent",
        "kube-rbac-proxy",
        "kuma-sidecar",
        "linkerd-proxy",
        "oauth2-proxy",
        "opentelemetry-auto-instrumentation",
        "otc-container",
        "otel-agent",
        "otel-collector",
        "promtail",
        "queue-proxy",
        "vault-agent",
        "vector",
    }
)
"""Names that well-known injectors and charts give to their containers."""


class Target(NamedTuple):
    """The container that runs the Supervisor."""

    path: str
    """The container's JSON Pointer, such as "/spec/containers/0"."""

    name: str
    field: str
    """The container's path in messages, such as "spec.containers[redis]"."""

    container: Mapping[str, Any]
    native_sidecar: bool = False


def _build_target(index: int, container: Mapping[str, Any], *, native_sidecar: bool = False) -> Target:
    kind = "initContainers" if native_sidecar else "containers"
    name = str(container.get("name", ""))
    return Target(f"/spec/{kind}/{index}", name, f"spec.{kind}[{name}]", container, native_sidecar)


def find_target(
    spec: Mapping[str, Any], requested: Any, annotations: Mapping[str, Any], earlier: str, sidecars: frozenset[str]
) -> Target | Problem:
    """Return the target container, or a problem if it is ambiguous.

    The first of these that exists is used: the container `requested` by the option `container`, the target of an
    `earlier` injection, kubectl's default container, and the only container that is not a known sidecar. The earlier
    target comes second, so that containers added by other webhooks do not change the result.
    """
    containers = [container if isinstance(container, dict) else {} for container in sequence(spec, "containers")]
    names = [str(container.get("name", "")) for container in containers]
    for name in (earlier, annotations.get(DEFAULT_CONTAINER)) if requested is None else (requested,):
        if name in names:
            return _build_target(names.index(name), containers[names.index(name)])
    if requested is None:
        candidates = [
            index for index, name in enumerate(names) if len(names) == 1 or not (name in SIDECARS or name in sidecars)
        ]
        if len(candidates) == 1:
            return _build_target(candidates[0], containers[candidates[0]])
        if not containers:
            return Problem("spec.containers", "the pod has no container", "add at least one")
        what = f"the pod has {len(names)} containers, and it is not clear which one runs the Supervisor"
    else:
        what = f"there is no container {quote_value(requested)}"
        for index, container in enumerate(sequence(spec, "initContainers")):
            if isinstance(container, dict) and container.get("name") == requested:
                if container.get("restartPolicy") == "Always":
                    return _build_target(index, container, native_sidecar=True)
                what = f"{quote_value(requested)} is an init container, which must end before the pod starts"
    return Problem(PREFIX + "container", what, f"set it to one of: {list_names(names)}")


_STARTS_SUPERVISOR = re.compile(r"(?<![\w.-])(?:hab-launch|hab-sup|hab\s++(?:sup|run|start))(?![\w./-])")


def runs_supervisor(container: Mapping[str, Any]) -> bool:
    """Return whether the container's own command or args start a Supervisor, such as `hab sup run` or `hab-launch`."""
    words = (*sequence(container, "command"), *sequence(container, "args"))
    return _STARTS_SUPERVISOR.search(" ".join(map(str, words)), 0, MAX_STRING_BYTES) is not None


def keeps_entrypoint(container: Mapping[str, Any]) -> bool:
    """Return whether the container uses the image's entrypoint (testbed/supervisor.md#images)."""
    command = sequence(container, "command")
    return not command or command == [ENTRYPOINT]
