"""Hypothesis strategies for whole pods.

A real API server would accept `valid_pods`. They are either templates, or pods as a webhook gets them, with defaults
and the service account's volume. `wild_pods` are arbitrary JSON objects. `cases` are valid pods with matching
annotations.
"""

import copy
from dataclasses import dataclass
from functools import cache
from typing import Any

from hypothesis import strategies as st

from testbed.supervisor.startup import Image
from tests.support.annotation_sets import annotations_for
from tests.support.pod_parts import (
    DNS_LABEL,
    INVENTED,
    JSON,
    TAME,
    Shape,
    container_contexts,
    copied,
    envs,
    mounts,
    pod_contexts,
    ports,
    probes,
    volumes,
)
from tests.support.supervisor_args import SERVICES, plain_args, supervisor_args

Pod = dict[str, Any]
# These are tuples, because Hypothesis caches a strategy only if its arguments are hashable.
_TARGETS = ("app", "web", "server")
_SIDECARS = ("istio-proxy", "linkerd-proxy", "vault-agent", "logger", "metrics")
_INIT_CONTAINERS = ("setup", "migrate", "proxy-init", "agent")
_IMAGES = ("example/app:1", "registry.example/x@sha256:" + "0" * 64)
_LABELS = st.sampled_from([{"app": "web"}, {"app": "web", "example.com/tier": "1"}, {}, "absent", None])
_EMPTY, _EMPTY_OR_NULL = st.sampled_from([[]]), st.sampled_from([[], None])


@cache
@st.composite
def containers(
    draw: st.DrawFn, shape: Shape, name: str, volume_names: tuple[str, ...], ident: str = ""
) -> dict[str, Any]:
    """Draw one container. With `ident`, it has an exported Habitat image and args for the Supervisor."""
    result: dict[str, Any] = {
        "name": name,
        "image": draw(st.sampled_from(_IMAGES)),
    }
    lists = {
        "args": supervisor_args(ident) if ident else plain_args(),
        "env": envs(shape),
        "ports": ports(shape),
        "volumeMounts": mounts(shape, volume_names),
    }
    for key, strategy in lists.items():
        value: Any = draw(strategy)
        # An empty list is written, or left out, or null: a client may send any of the three.
        if value or (shape.nulls and draw(st.integers(0, 2)) == 0):
            result[key] = value or draw(_EMPTY_OR_NULL if shape.nulls else _EMPTY)
    if not ident and draw(st.integers(0, 2)) == 0:
        result["command"] = ["/bin/serve", "$(PORT)"]
    numbers = tuple(port["containerPort"] for port in result.get("ports") or [])
    for kind in ("readinessProbe", "livenessProbe", "startupProbe"):
        if draw(st.integers(0, 3)) == 0:
            result[kind] = draw(probes(numbers))
    if draw(st.integers(0, 3)) == 0:
        hook = {"exec": {"command": ["/bin/true"]}}
        result["lifecycle"] = draw(st.sampled_from([None, {}, {"postStart": hook}, {"preStop": hook}]))
    if draw(st.booleans()):
        result["securityContext"] = draw(container_contexts())
    if draw(st.booleans()):
        result["resources"] = {"limits": {"memory": "128Mi"}, "requests": {"cpu": "100m"}}
    return result | draw(INVENTED)


@cache
@st.composite
def init_containers(draw: st.DrawFn, shape: Shape, volume_names: tuple[str, ...]) -> list[dict[str, Any]]:
    """Draw init containers and native sidecars. Only the latter may have probes."""
    result = []
    for name in draw(st.lists(st.sampled_from(_INIT_CONTAINERS), max_size=2, unique=True)):
        container = draw(containers(shape, name, volume_names))
        if draw(st.booleans()):
            container["restartPolicy"] = "Always"
        else:
            for kind in ("readinessProbe", "livenessProbe", "startupProbe", "lifecycle"):
                container.pop(kind, None)
        result.append(container)
    return result


@cache
@st.composite
def metadata(draw: st.DrawFn, shape: Shape) -> dict[str, Any]:
    """Draw metadata as a controller or a user writes it. Labels may be absent, empty or null."""
    result: dict[str, Any] = {"generateName": "web-7d4b-"} if draw(st.booleans()) else {"name": "web-0"}
    if draw(st.booleans()):
        result["namespace"] = draw(st.sampled_from(("default", "shop")))
    labels = draw(_LABELS)
    if isinstance(labels, dict) or (labels is None and shape.nulls):
        result["labels"] = copy.copy(labels)
    if draw(st.integers(0, 3)) == 0:
        result["ownerReferences"] = [
            {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-7d4b", "uid": "u", "controller": True}
        ]
    return result


@cache
@st.composite
def valid_pods(draw: st.DrawFn, shape: Shape | None = None, ident: str = "core/web") -> Pod:
    """Draw a pod without habitat.sh/ annotations. Its one container that is not a sidecar has an exported image."""
    shape = shape or Shape()
    listed = draw(volumes())
    names = tuple(volume["name"] for volume in listed)
    target = draw(st.sampled_from(_TARGETS))
    others = draw(st.lists(st.sampled_from(_SIDECARS), max_size=3, unique=True))
    result = [draw(containers(shape, name, names)) for name in others]
    result.insert(draw(st.integers(0, len(result))), draw(containers(shape, target, names, ident)))
    spec: dict[str, Any] = {"containers": result}
    inits = draw(init_containers(shape, names))
    for key, items in (("volumes", listed), ("initContainers", inits)):
        if items or (shape.nulls and draw(st.integers(0, 2)) == 0):
            spec[key] = items or draw(_EMPTY_OR_NULL)
    context = draw(st.none() | pod_contexts())
    if context is not None:
        spec["securityContext"] = context
    spec |= draw(_spec_extras(shape))
    pod: Pod = {"apiVersion": "v1", "kind": "Pod", "metadata": draw(metadata(shape)), "spec": spec}
    return as_a_webhook_sees_it(pod) if draw(st.booleans()) else pod


@cache
@st.composite
def _spec_extras(draw: st.DrawFn, shape: Shape) -> dict[str, Any]:
    extras: dict[str, Any] = draw(INVENTED)
    if draw(st.integers(0, 3)) == 0:
        extras["restartPolicy"] = draw(st.sampled_from(("Always", "OnFailure", "Never")))
    if shape.habitat and draw(st.integers(0, 7)) == 0:
        extras["hostNetwork"] = True
    if draw(st.integers(0, 3)) == 0:
        extras["nodeSelector"] = {"kubernetes.io/os": "linux"}
    return extras


def as_a_webhook_sees_it(pod: Pod) -> Pod:
    """Return the pod after the API server's defaulting and the ServiceAccount plugin, which precede all webhooks."""
    pod = copied(pod)
    spec = pod["spec"]
    for key, value in {
        "restartPolicy": "Always",
        "terminationGracePeriodSeconds": 30,
        "dnsPolicy": "ClusterFirst",
        "serviceAccountName": "default",
        "serviceAccount": "default",
        "securityContext": {},
        "schedulerName": "default-scheduler",
        "enableServiceLinks": True,
        "preemptionPolicy": "PreemptLowerPriority",
    }.items():
        spec.setdefault(key, value)
    token = {"name": "kube-api-access-x7k2p", "projected": {"defaultMode": 420, "sources": []}}
    spec["volumes"] = [*(spec.get("volumes") or []), token]
    for container in [*spec["containers"], *(spec.get("initContainers") or [])]:
        container.setdefault("terminationMessagePath", "/dev/termination-log")
        container.setdefault("terminationMessagePolicy", "File")
        container.setdefault("imagePullPolicy", "IfNotPresent")
        container.setdefault("resources", {})
        mount = {"name": token["name"], "readOnly": True, "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount"}
        container["volumeMounts"] = [*(container.get("volumeMounts") or []), mount]
        for port in container.get("ports") or []:
            port.setdefault("protocol", "TCP")
    fill_in_defaults(pod)
    return pod


_PROBE_DEFAULTS = {"timeoutSeconds": 1, "periodSeconds": 10, "successThreshold": 1, "failureThreshold": 3}
_HTTP_DEFAULTS = {"path": "/", "scheme": "HTTP", "protocol": "HTTP1"}


def fill_in_defaults(pod: Pod) -> None:
    """Add the API server's defaults to the parts that may be injected, as it does between two webhooks."""
    spec = pod["spec"]
    for container in [*spec["containers"], *(spec.get("initContainers") or [])]:
        for kind in ("readinessProbe", "livenessProbe", "startupProbe"):
            probe = container.get(kind)
            if probe:
                container[kind] = _PROBE_DEFAULTS | probe
                if "httpGet" in probe:
                    container[kind]["httpGet"] = _HTTP_DEFAULTS | probe["httpGet"]
        for entry in container.get("env") or []:
            if reference := (entry.get("valueFrom") or {}).get("fieldRef"):
                reference.setdefault("apiVersion", "v1")
    for volume in spec.get("volumes") or []:
        for kind in ("secret", "configMap", "downwardAPI", "projected"):
            if volume.get(kind):
                volume[kind].setdefault("defaultMode", 420)
        for item in (volume.get("downwardAPI") or {}).get("items") or []:
            item["fieldRef"].setdefault("apiVersion", "v1")


@dataclass(frozen=True)
class Case:
    """A pod with annotations, the image behind its target container, and the target's name."""

    pod: Pod
    image: Image
    target: str


def target_of(pod: Pod) -> str:
    return next(str(c["name"]) for c in pod["spec"]["containers"] if c["name"] in _TARGETS)


def annotate(pod: Pod, annotations: dict[str, str]) -> Pod:
    """Return a copy of the pod with additional annotations."""
    pod = copied(pod)
    metadata = pod.setdefault("metadata", {})
    metadata["annotations"] = {**(metadata.get("annotations") or {"team": "shop"}), **annotations}
    return pod


@st.composite
def cases(draw: st.DrawFn, shape: Shape = TAME) -> Case:
    """Draw a valid pod with consistent annotations. With a tame shape, they also agree with the pod's own args."""
    service = draw(st.sampled_from(tuple(sorted(SERVICES))))
    ident = SERVICES[service]
    pod = draw(valid_pods(shape, ident))
    target = target_of(pod)
    annotations = draw(annotations_for(pod, target, ident, suit_args=not shape.habitat))
    return Case(annotate(pod, annotations), Image(ident=ident), target)


@st.composite
def wild_pods(draw: st.DrawFn) -> Pod:
    """Draw an arbitrary JSON object or, more often, a valid pod in which some parts are replaced with junk."""
    if draw(st.integers(0, 9)) == 0:
        return draw(st.dictionaries(st.sampled_from(["kind", "apiVersion", "metadata", "spec", "x"]), JSON, max_size=5))
    pod = annotate(draw(valid_pods()), {"habitat.sh/service": "web", "habitat.sh/license": "accept"})
    for _ in range(draw(st.integers(1, 3))):
        _spoil(draw, pod)
    return pod


def _spoil(draw: st.DrawFn, pod: Pod) -> None:
    """Replace a randomly chosen node in the pod's metadata or spec with junk."""
    places = [place for key in ("metadata", "spec") for place in _places(pod, key)]
    parent, key = draw(st.sampled_from(places))
    parent[key] = draw(JSON | DNS_LABEL)


def _places(parent: Any, key: Any) -> list[tuple[Any, Any]]:
    """Return the parent and the key of a node and of all nodes below it."""
    node = parent[key]
    keys = list(node) if isinstance(node, dict) else range(len(node)) if isinstance(node, list) else ()
    return [(parent, key), *(place for inner in keys for place in _places(node, inner))]
