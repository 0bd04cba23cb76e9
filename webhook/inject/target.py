"""Find the container that runs the Supervisor (docs/what-is-injected.md)."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import sequence, string
from webhook.common.text import list_names, quote_value
from webhook.inject.annotations.problems import Problem, ProblemCollector
from webhook.inject.signs import Container, has_supervisor_args, image_of, shows_supervisor

DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"
_ISTIO_STATUS = "sidecar.istio.io/status"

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

_SIDECAR_PUBLISHERS = frozenset(
    {"beats", "bitnami", "elastic", "envoyproxy", "fluent", "grafana", "hashicorp", "oauth2-proxy", "otel", "timberio"}
)
"""Folders in the names of the usual images of those sidecars that may also be run as Habitat packages."""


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
    `earlier` injection, kubectl's default container, and the container that the pod itself points to. The earlier
    target comes second, so that containers added by other webhooks do not change the result.
    """
    containers: list[Container] = [c if isinstance(c, dict) else {} for c in sequence(spec, "containers")]
    names = [str(container.get("name", "")) for container in containers]
    for name in (earlier, _default_container(containers, annotations, sidecars)) if requested is None else (requested,):
        if name in names:
            return _build_target(names.index(name), containers[names.index(name)])
    if requested is None:
        if (chosen := _choose_unnamed(containers, annotations, sidecars)) is not None:
            return _build_target(containers.index(chosen), chosen)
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


def _default_container(
    containers: list[Container], annotations: Mapping[str, Any], sidecars: frozenset[str]
) -> str | None:
    """Return kubectl's default container, unless it is a sidecar that only Istio seems to have named.

    Istio's injector names the first container (istio/istio, istio-discovery/files/injection-template.yaml).
    """
    default, service = string(annotations, DEFAULT_CONTAINER), _service_name(annotations)
    if _ISTIO_STATUS in annotations and default in SIDECARS and containers and containers[0].get("name") == default:
        first, other = containers[0], _choose_unnamed(containers, annotations, sidecars)
        has_wrapper = annotations.get(PREFIX + "entrypoint") == "custom" and first.get("command")
        may_work = has_wrapper or _image_name(first) == service or shows_supervisor(first) or has_supervisor_args(first)
        if other is not None and _image_name(other) == service and not may_work:
            return None
    return default or None


def _choose_unnamed(
    containers: list[Container], annotations: Mapping[str, Any], sidecars: frozenset[str]
) -> Container | None:
    """Return the container that the service's name and the known sidecars point to, or None if that is not clear."""
    if len(containers) == 1:
        return containers[0]
    service = _service_name(annotations)
    allowed = [container for container in containers if container.get("name") not in sidecars]
    candidates = [container for container in allowed if container.get("name") not in SIDECARS]
    named = next((c for c in allowed if c.get("name") == service and not _is_real_sidecar(c)), None)
    by_image = [container for container in candidates if _image_name(container) == service]
    if len(candidates) == 1:
        # Earlier releases always chose this container, so it stays the target if anything suggests that it works.
        [only] = candidates
        has_wrapper = annotations.get(PREFIX + "entrypoint") == "custom" and only.get("command")
        may_work = named is None or by_image or has_wrapper or has_supervisor_args(only) or shows_supervisor(only)
        return only if may_work else named
    if named is None:
        return by_image[0] if len(by_image) == 1 else None
    return named if not by_image or _image_name(named) == service else None


def _service_name(annotations: Mapping[str, Any]) -> str | None:
    """Return the service that the pod itself names, spelled as the name of a container."""
    package = string(annotations, PREFIX + "package").split("/", 2)
    service = string(annotations, PREFIX + "service") or "".join(package[1:2])
    return service.lower().replace("_", "-") or None


def _image_name(container: Container) -> str:
    return image_of(container).name.rpartition("/")[2].replace("_", "-")


def _is_real_sidecar(container: Container) -> bool:
    """Return whether a container with the name of a known sidecar runs that program without a Supervisor."""
    if container.get("name") not in SIDECARS or shows_supervisor(container):
        return False
    has_other_words = container.get("command") or (container.get("args") and not has_supervisor_args(container))
    return bool(has_other_words) or not _SIDECAR_PUBLISHERS.isdisjoint(image_of(container).path.split("/")[:-1])


def check_other_supervisors(neighbors: Iterable[Container], collector: ProblemCollector) -> None:
    """Warn about another container that starts a Supervisor. It gets no license, key or peers."""
    for container in neighbors:
        if shows_supervisor(container):
            collector.advise(PodWarning.SECOND_SUPERVISOR, container=container.get("name"))
