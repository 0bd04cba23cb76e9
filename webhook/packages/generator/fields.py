"""Convert between an object of the manifest and single fields, which can be compared and merged one by one."""

from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.raw import mapping, string

FieldPath = tuple[str, ...]
"""The keys that lead to a field. An item of a list has the name, path, or number that identifies it as its key."""
Fields = dict[FieldPath, Any]

TEMPLATE = ("spec", "template")
ANNOTATIONS = (*TEMPLATE, "metadata", "annotations")
CONFIG = (*ANNOTATIONS, PREFIX + "config")
POD = (*TEMPLATE, "spec")
CLUSTER_IP = ("spec", "clusterIP")
REPLICAS = ("spec", "replicas")
SELECTOR = ("spec", "selector")
PROBE_HANDLERS = ("exec", "grpc", "httpGet", "tcpSocket")


@dataclass(frozen=True, slots=True)
class _Shape:
    """An object or a list whose parts are separate fields. A value without a shape is one field."""

    parts: Mapping[str, _Shape] = field(default_factory=dict)
    identify: Callable[[Mapping[str, Any]], str] | None = None
    """Return the key of an item, if this is a list."""
    item: _Shape | None = None

    def of(self, key: str) -> _Shape | None:
        """Return the shape of a part."""
        return self.item if self.identify else self.parts.get(key)


def _name(item: Mapping[str, Any]) -> str:
    return string(item, "name")


def _port(port: Mapping[str, Any]) -> str:
    return f"{port.get('containerPort', port.get('port'))}/{port.get('protocol', 'TCP')}"


_OBJECT, _NAMED_ITEMS = _Shape(), _Shape(identify=_name)
_METADATA = _Shape({"labels": _OBJECT, "annotations": _OBJECT})
_CONTAINER = _Shape(
    {
        "env": _NAMED_ITEMS,
        "ports": _Shape(identify=_port),
        "volumeMounts": _Shape(identify=lambda mount: string(mount, "mountPath")),
        "readinessProbe": _OBJECT,
        "securityContext": _OBJECT,
    }
)
_POD = _Shape(
    {
        "affinity": _OBJECT,
        "nodeSelector": _OBJECT,
        "securityContext": _Shape({"sysctls": _NAMED_ITEMS}),
        "containers": _Shape(identify=_name, item=_CONTAINER),
        "initContainers": _Shape(identify=_name, item=_OBJECT),
        "volumes": _NAMED_ITEMS,
    }
)
_CLAIMS = _Shape(
    identify=lambda claim: _name(mapping(claim, "metadata")), item=_Shape({"metadata": _OBJECT, "spec": _OBJECT})
)
_SPEC = _Shape(
    {
        "template": _Shape({"metadata": _METADATA, "spec": _POD}),
        "volumeClaimTemplates": _CLAIMS,
        "ports": _Shape(identify=_port, item=_OBJECT),
    }
)
_DOCUMENT = _Shape({"metadata": _METADATA, "spec": _SPEC, "data": _OBJECT})

_CONTAINER_DEFAULTS = {
    "resources": {},
    "terminationMessagePath": "/dev/termination-log",
    "terminationMessagePolicy": "File",
}
_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "spec": {
        "dnsPolicy": "ClusterFirst",
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain", "whenScaled": "Retain"},
        "progressDeadlineSeconds": 600,
        "restartPolicy": "Always",
        "revisionHistoryLimit": 10,
        "schedulerName": "default-scheduler",
        "strategy": {},
        "terminationGracePeriodSeconds": 30,
        "sessionAffinity": "None",
        "type": "ClusterIP",
        "updateStrategy": {},
        "volumeMode": "Filesystem",
    },
    "strategy": {"type": "RollingUpdate", "rollingUpdate": {}},
    "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {}},
    "containers": _CONTAINER_DEFAULTS,
    "initContainers": _CONTAINER_DEFAULTS,
    "ports": {"protocol": "TCP"},
    "readinessProbe": {"successThreshold": 1},
    "configMap": {"defaultMode": 0o644},
    "secret": {"defaultMode": 0o644},
    "volumeClaimTemplates": {"status": {"phase": "Pending"}},
}
"""What the API server fills in, by the key of the object or list that has it (kubernetes/kubernetes, `defaults.go` in
pkg/apis/apps/v1 and pkg/apis/core/v1). A default that is missing here only makes a manifest longer."""

_ROLLING_UPDATE_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "strategy": {"maxSurge": "25%", "maxUnavailable": "25%"},
    "updateStrategy": {"partition": 0, "maxUnavailable": 1},
}

_TRACKING = {
    ("metadata", "labels", "kustomize.toolkit.fluxcd.io/name"),
    ("metadata", "labels", "kustomize.toolkit.fluxcd.io/namespace"),
    ("metadata", "labels", "helm.toolkit.fluxcd.io/name"),
    ("metadata", "labels", "helm.toolkit.fluxcd.io/namespace"),
    ("metadata", "annotations", "argocd.argoproj.io/tracking-id"),
    ("metadata", "annotations", "argocd.argoproj.io/installation-id"),
}
"""What a GitOps tool adds to each manifest that it applies, so that it looks like a part of the user's manifest.

See `SetOwnerLabels` in fluxcd/pkg, ssa/manager.go, `originLabels` in fluxcd/helm-controller, and
https://argo-cd.readthedocs.io/en/release-3.3/user-guide/resource_tracking/. Argo CD can also track by the label
app.kubernetes.io/instance, but users set that label, too.
"""


def split_object(document: Mapping[str, Any]) -> Fields:
    """Return the fields of an object as the API server stores them, without its defaults and tracking metadata."""
    stored = {key: value for key, value in document.items() if key != "stringData"}
    if texts := mapping(document, "stringData"):
        encoded = {key: b64encode(str(text).encode()).decode() for key, text in texts.items()}
        stored["data"] = {**mapping(document, "data"), **encoded}
    fields = _split(_without_defaults(stored, "", ""), _DOCUMENT, ())
    return {path: value for path, value in fields if path not in _TRACKING}


def field_name(path: FieldPath, container: str) -> str:
    """Return a short name for a field, such as env.TOKEN. `container` is the one whose fields need no prefix."""
    parents = ((*POD, "containers", container), POD, ANNOTATIONS, TEMPLATE, ("spec",), ())
    keys = path[len(next(parent for parent in parents if path[: len(parent)] == parent)) :]
    return keys[0] if keys[0] == "readinessProbe" else ".".join(keys[: 3 if keys[0] == "metadata" else 2])


def join_object(fields: Fields) -> dict[str, Any]:
    """Return the object that has these fields. The items of a list are in the order of their fields."""
    tree: dict[str, Any] = {}
    for (*parents, key), value in fields.items():
        parent = tree
        for name in parents:
            parent = parent.setdefault(name, {})
        parent[key] = value
    return dict(_join(tree, _DOCUMENT))


def _split(value: Any, shape: _Shape | None, path: FieldPath) -> Iterator[tuple[FieldPath, Any]]:
    if shape is None or not isinstance(value, list if shape.identify else dict):
        yield path, value
        return
    if shape.identify:
        value = {shape.identify(item): item for item in value if isinstance(item, dict)}
    for key, part in dict(value).items():
        yield from _split(part, shape.of(key), (*path, key))


def _join(tree: Any, shape: _Shape | None) -> Any:
    if shape is None:
        return tree
    parts = {key: _join(part, shape.of(key)) for key, part in tree.items()}
    return list(parts.values()) if shape.identify else parts


def _without_defaults(value: Any, key: str, parent_key: str) -> Any:
    if isinstance(value, list):
        return [_without_defaults(item, key, parent_key) for item in value]
    if not isinstance(value, dict):
        return value
    defaults = _ROLLING_UPDATE_DEFAULTS.get(parent_key, {}) if key == "rollingUpdate" else _DEFAULTS.get(key, {})
    if defaults is _CONTAINER_DEFAULTS:
        defaults = {**defaults, "imagePullPolicy": _default_pull_policy(string(value, "image"))}
    if key == "ports":
        defaults = {**defaults, "targetPort": value.get("port")}
    parts = {name: _without_defaults(part, name, key) for name, part in value.items()}
    return {name: part for name, part in parts.items() if part is not None and part != defaults.get(name)}


def _default_pull_policy(image: str) -> str:
    tag = ImageReference.parse(image).tag
    return "Always" if tag == "latest" or not (tag or "@" in image) else "IfNotPresent"
