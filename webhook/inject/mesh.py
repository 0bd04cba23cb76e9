"""Recognize pods whose incoming connections pass through the proxy of a service mesh."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from webhook.common.objects.raw import annotations_of, containers_of, mapping, objects, string
from webhook.inject.annotations.context import InjectionContext

_PROXIES = frozenset({"consul-dataplane", "envoy", "envoy-sidecar", "istio-proxy", "kuma-sidecar", "linkerd-proxy"})
_REQUESTS = (
    "consul.hashicorp.com/connect-inject",
    "kuma.io/sidecar-injection",
    "linkerd.io/inject",
    "sidecar.istio.io/inject",
)
"""The labels and annotations that request a proxy. A pod template has only these, because the proxy is added later."""

PROXY_PORTS = (4140, 4143, 4190, 4191, 15000, 15001, 15004, 15006, 15008, 15020, 15021, 15053, 15090)
"""The proxies of Linkerd (`proxy.ports` in its chart) and of Istio ("Ports used by Istio") listen on these."""

ISTIO_PROBES = "ISTIO_KUBE_APP_PROBERS"
"""Istio moves probes into this variable of its proxy, as compact JSON (pkg/kube/inject/app_probe.go)."""

_PORT_RANGE = re.compile(r"([0-9]{1,5})(?:-([0-9]{1,5}))?")
_MAX_VALUE_LENGTH = 1024
"""The rest of a setting is ignored, because the webhook keeps those of all namespaces in memory."""


class _Mesh(NamedTuple):
    request: str
    """The label or annotation that requests a proxy."""
    bypass: str
    """The annotation that lists the inbound ports which bypass the proxy."""


_LINKERD = _Mesh("linkerd.io/inject", "config.linkerd.io/skip-inbound-ports")
_ISTIO = _Mesh("sidecar.istio.io/inject", "traffic.sidecar.istio.io/excludeInboundPorts")
_ISTIO_REVISION = "istio.io/rev"
_ENABLED = ("true", "enabled")


class Bypass(NamedTuple):
    """The annotation with which inbound ports bypass a pod's proxy, and its value."""

    annotation: str
    value: str

    def includes(self, port: int) -> bool:
        ranges = (_PORT_RANGE.fullmatch(part.strip()) for part in self.value.split(","))
        return any(int(match[1]) <= port <= int(match[2] or match[1]) for match in ranges if match)


def has_proxy(pod: Mapping[str, Any]) -> bool:
    """Return whether the pod has a proxy, or requests one."""
    metadata = mapping(pod, "metadata")
    values = (mapping(metadata, kind).get(key) for kind in ("labels", "annotations") for key in _REQUESTS)
    return any(value in _ENABLED for value in values) or any(
        container.get("name") in _PROXIES for container in containers_of(pod)
    )


def original_probe(pod: Mapping[str, Any], probe: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the action that Istio's agent performs for a rewritten probe. Return any other probe as it is."""
    path = string(mapping(probe, "httpGet"), "path")
    if path.startswith("/app-health/"):
        variables = (variable for container in containers_of(pod) for variable in objects(container, "env"))
        text = next((string(variable, "value") for variable in variables if variable.get("name") == ISTIO_PROBES), "")
        with suppress(ValueError, RecursionError):
            if isinstance(moved := json.loads(text), dict):
                return mapping(moved, path) or probe
    return probe


def inherited_settings(namespace: Mapping[str, Any]) -> dict[str, str]:
    """Return the annotations that Linkerd copies from a Namespace to pods that lack them (pkg/inject/inject.go)."""
    annotations = annotations_of(namespace)
    return {key: str(annotations[key])[:_MAX_VALUE_LENGTH] for key in _LINKERD if key in annotations}


def _istio_default(metadata: Mapping[str, Any], namespace_labels: Mapping[str, str]) -> str | None:
    """Return whether Istio injects a pod that does not ask. `istio-injection` outranks the label of a revision.

    See "Controlling the injection policy" in Istio's manual.
    """
    has_revision = _ISTIO_REVISION in namespace_labels or _ISTIO_REVISION in mapping(metadata, "labels")
    return namespace_labels.get("istio-injection", "enabled" if has_revision else None)


def find_bypass(template: Mapping[str, Any], context: InjectionContext) -> Bypass | None:
    """Return which ports bypass the proxy of Linkerd or Istio, or None if the pods of a template get neither."""
    metadata = mapping(template, "metadata")
    inherited = {_ISTIO.request: _istio_default(metadata, context.namespace_labels or {}), **context.mesh_settings}
    settings = {**inherited, **mapping(metadata, "annotations"), **mapping(metadata, "labels")}
    for mesh in (_LINKERD, _ISTIO):
        if settings.get(mesh.request) in _ENABLED and not mapping(template, "spec").get("hostNetwork"):
            return Bypass(mesh.bypass, str(settings.get(mesh.bypass, ""))[:_MAX_VALUE_LENGTH])
    return None
