"""Find workloads in a document, the pod template in each of them, and the annotations outside that template."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from webhook.common.names.keys import FOLLOW_STATUS, PREFIX
from webhook.common.objects.owners import ARGO_HASH, DEPLOYMENT_HASH, REVISION_HASH
from webhook.common.objects.raw import mapping, sequence, string
from webhook.inject.annotations.options import WORKLOAD_OPTIONS
from webhook.inject.annotations.problems import Problem
from webhook.inject.annotations.shape import type_problem
from webhook.inject.annotations.suggestions import suggest_value

Path = tuple[str | int, ...]

_SPEC_TEMPLATE: Path = ("spec", "template")

TEMPLATES: Mapping[tuple[str, str], Path] = {
    ("", "Pod"): (),
    ("", "PodTemplate"): ("template",),
    ("", "ReplicationController"): _SPEC_TEMPLATE,
    ("apps", "Deployment"): _SPEC_TEMPLATE,
    ("apps", "StatefulSet"): _SPEC_TEMPLATE,
    ("apps", "DaemonSet"): _SPEC_TEMPLATE,
    ("apps", "ReplicaSet"): _SPEC_TEMPLATE,
    ("batch", "Job"): _SPEC_TEMPLATE,
    ("batch", "CronJob"): ("spec", "jobTemplate", "spec", "template"),
}
"""The path of the pod template by API group and kind. A Pod is its own template."""

_BUILT_IN_KINDS = {kind.lower(): (f"{group}/v1".lstrip("/"), kind) for group, kind in TEMPLATES}
_BUILT_IN_GROUPS = frozenset({"extensions", *(group for group, _ in TEMPLATES)})
"""Groups of built-in workloads, now or in the past."""

_MAX_TEMPLATE_DEPTH = 8
"""The maximum length of the path of a pod template. An OpenKruise UnitedDeployment has one of five steps."""

_JOB_LABELS = ("batch.kubernetes.io/job-name", "batch.kubernetes.io/controller-uid", "job-name", "controller-uid")
_CONTROLLER_LABELS: Mapping[str, tuple[str, ...]] = {
    "Deployment": (DEPLOYMENT_HASH,),
    "Rollout": (ARGO_HASH,),
    "StatefulSet": (
        "statefulset.kubernetes.io/pod-name",
        "apps.kubernetes.io/pod-index",
        REVISION_HASH,
    ),
    "DaemonSet": (REVISION_HASH, "pod-template-generation"),
    "Job": _JOB_LABELS,
    "CronJob": _JOB_LABELS,
}
"""Labels that controllers add to the pods of each kind (kubernetes.io, "Well-Known Labels")."""


@dataclass(frozen=True)
class KubeObject:
    """A Kubernetes object in a document."""

    value: Mapping[str, Any]
    path: Path
    """The location of the object in the document. It is empty unless the object is an item of a List."""

    api_version: str
    kind: str

    @property
    def name(self) -> str:
        metadata = mapping(self.value, "metadata")
        prefix = string(metadata, "generateName")
        return string(metadata, "name") or (f"{prefix}*" if prefix else "(no name)")

    @property
    def namespace(self) -> str:
        return string(mapping(self.value, "metadata"), "namespace")

    @property
    def label(self) -> str:
        """The kind and the name for messages, such as "Deployment/web"."""
        return f"{self.kind}/{self.name}"

    @cached_property
    def group(self) -> str:
        """The API group, or "" for the core group."""
        return self.api_version.rpartition("/")[0]

    @property
    def corrected_type(self) -> tuple[str, str] | None:
        """The correct apiVersion and kind if the object is a built-in workload with a wrong one, or else None."""
        correct = _BUILT_IN_KINDS.get(self.kind.lower())
        known = not self.api_version or self.group not in _BUILT_IN_GROUPS or correct == (self.api_version, self.kind)
        return None if known else correct

    @cached_property
    def template_path(self) -> Path | None:
        """The path of the pod template in the object, or None if it has none.

        A custom resource has a pod template if it has a template with containers, either at `spec.template` (as in an
        Argo Rollout) or in exactly one other place (as in a KEDA ScaledJob). This excludes templates of Secrets,
        Applications and virtual machines.
        """
        path = TEMPLATES.get((self.group, self.kind))
        if path is not None:
            return path
        paths = self._template_paths
        if _SPEC_TEMPLATE in paths:
            return _SPEC_TEMPLATE
        return paths[0] if len(paths) == 1 and all(isinstance(step, str) for step in paths[0]) else None

    @property
    def has_other_templates(self) -> bool:
        """Whether an object of another kind has pod templates in a list or in several places, which are not checked."""
        return self.template_path is None and bool(self._template_paths)

    @property
    def _template_paths(self) -> list[Path]:
        return list(_find_templates(self.value.get("spec"), ("spec",)))

    @property
    def takes_injection(self) -> bool:
        """Whether the API server accepts an injected template.

        Knative refuses variables that refer to fields, and a second port (knative/serving,
        pkg/apis/serving/k8s_validation.go). Its templates only get the annotations, and the webhook injects the pods.
        """
        return self.group != "serving.knative.dev"

    @cached_property
    def template(self) -> Any:
        """The pod template, or None."""
        path = self.template_path
        template = None if path is None else value_at(self.value, path)
        return template if self.takes_injection else _with_knative_names(template)

    @property
    def template_with_subdomain(self) -> Any:
        """The pod template with the subdomain that the controller of a StatefulSet gives its pods."""
        template = self.template
        if self.kind != "StatefulSet" or not isinstance(value_at(template, ("spec",)), dict):
            return template
        subdomain = string(mapping(self.value, "spec"), "serviceName")
        return {**template, "spec": {**template["spec"], "subdomain": subdomain}}

    @property
    def pod(self) -> Any:
        """The pod template with the labels that the controller adds, because policy rules can select pods by them.

        Their values are not known yet, so they are empty.
        """
        template, controller_labels = self.template_with_subdomain, _CONTROLLER_LABELS.get(self.kind)
        if not controller_labels or not isinstance(template, dict):
            return template
        metadata = mapping(template, "metadata")
        labels = {**dict.fromkeys(controller_labels, ""), **mapping(metadata, "labels")}
        return {**template, "metadata": {**metadata, "labels": labels}}

    @property
    def claim_templates(self) -> frozenset[str]:
        """The names of the volumeClaimTemplates, which become volumes of the pods."""
        if self.kind != "StatefulSet" and (self.group, self.kind) in TEMPLATES:
            return frozenset()
        claims = sequence(mapping(self.value, "spec"), "volumeClaimTemplates")
        names = (value_at(claim, ("metadata", "name")) for claim in claims)
        return frozenset(name for name in names if isinstance(name, str))

    def misplaced_annotations(self) -> dict[str, str]:
        """Return the location of each habitat.sh/* annotation outside the pod template, where it has no effect."""
        path = self.template_path
        if not path:
            return {}
        workload_keys = {*WORKLOAD_OPTIONS, FOLLOW_STATUS}
        locations = [(*path[:length], "metadata", "annotations") for length in range(len(path))]
        outer_annotations = {".".join(map(str, location)): value_at(self.value, location) for location in locations}
        return {
            name: where
            for where, annotations in outer_annotations.items()
            if isinstance(annotations, dict)
            for name in annotations
            if name.startswith(PREFIX) and not (name in workload_keys and where == "metadata.annotations")
        }

    def stray_annotations(self) -> list[Problem]:
        """Return a problem for each habitat.sh/* key that is a field, which `kubectl apply` refuses as unknown."""
        path = self.template_path or ()
        owners = [path[:length] for length in range(len(path) + 1)]
        places = [*owners, *((*owner, "metadata") for owner in owners), (*path, "spec")]
        return [
            Problem(
                f"{'.'.join(map(str, place))}[{name}]",
                "Kubernetes has no such field",
                "if it is an annotation, indent it further than the key `annotations` above it",
            )
            for place in (places if self.template_path is not None else ())
            if isinstance(fields := value_at(self.value, place), dict)
            for name in fields
            if name.startswith(PREFIX)
        ]


def workload_settings(annotations: Mapping[str, Any]) -> tuple[dict[str, Any], list[Problem]]:
    """Return the valid values of a workload's own annotations, and a problem for each invalid one that is not empty."""
    values: dict[str, Any] = {}
    problems = []
    for key, option in WORKLOAD_OPTIONS.items():
        kind, text = option.kind, annotations.get(key, "")
        if text == "":
            continue
        if problem := type_problem(text, str, key):
            problems.append(problem)
            continue
        try:
            values[key] = kind.parse(text)
        except ValueError as error:
            problems.append(Problem(key, str(error), kind.allowed, suggestion=suggest_value(kind, text, str(error))))
    return values, problems


def iter_objects(value: Any, path: Path = (), api_version: str = "", kind: str = "") -> Iterator[KubeObject]:
    """Yield the objects in a document: the items of a List, or the document itself.

    A value that is not a Kubernetes object has the kind "".
    """
    if not isinstance(value, dict):
        yield KubeObject({}, path, "", "")
        return
    api_version = string(value, "apiVersion") or api_version
    kind = string(value, "kind") or kind
    items = value.get("items")
    if kind.endswith("List") and isinstance(items, list):
        for number, item in enumerate(items):
            # Items of a PodList may omit their kind.
            yield from iter_objects(item, (*path, "items", number), api_version, kind.removesuffix("List"))
        return
    yield KubeObject(value, path, api_version, kind)


def _find_templates(value: Any, path: Path) -> Iterator[Path]:
    """Yield the paths of pod templates: objects called `…template` whose spec has containers."""
    if isinstance(value, dict):
        containers = value_at(value, ("spec", "containers"))
        if isinstance(containers, list) and containers and str(path[-1]).lower().endswith("template"):
            yield path
            return
    if len(path) < _MAX_TEMPLATE_DEPTH:
        fields = value.items() if isinstance(value, dict) else ()
        steps = enumerate(value) if isinstance(value, list) else (field for field in fields if str(field[0]).isalpha())
        for step, child in steps:
            yield from _find_templates(child, (*path, step))


def value_at(value: Any, path: Path) -> Any:
    """Return the value at a path, or None."""
    for step in path:
        if isinstance(value, dict) and isinstance(step, str):
            value = value.get(step)
        elif isinstance(value, list) and isinstance(step, int):
            value = value[step]
        else:
            return None
    return value


def with_values(value: Any, changes: Iterable[tuple[Path, Any]]) -> Any:
    """Return a copy with new values at paths that exist. Everything else is shared with the original."""
    changes_by_step: dict[str | int, list[tuple[Path, Any]]] = {}
    for path, new in changes:
        if not path:
            return new
        changes_by_step.setdefault(path[0], []).append((path[1:], new))
    if not changes_by_step:
        return value
    if isinstance(value, list):
        return [with_values(item, changes_by_step.get(index, ())) for index, item in enumerate(value)]
    return {key: with_values(item, changes_by_step.get(key, ())) for key, item in value.items()}


def _with_knative_names(template: Any) -> Any:
    """Return a Knative template with the names that its containers get in the pods (revision_defaults.go)."""
    containers = value_at(template, ("spec", "containers"))
    if not isinstance(containers, list):
        return template
    names = (
        [f"user-container-{index}" for index in range(len(containers))] if len(containers) > 1 else ["user-container"]
    )
    named = [
        {"name": name, **container} if isinstance(container, dict) else container
        for name, container in zip(names, containers, strict=True)
    ]
    return with_values(template, [(("spec", "containers"), named)])


def json_pointer(path: Path) -> str:
    """Return the path as an RFC 6901 pointer. None of these steps needs escaping."""
    return "".join(f"/{step}" for step in path)
