"""Apply a change to the pod template of every workload in a document, for `inject` and `uninject`."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from webhook.cli.manifests.flux import with_template
from webhook.cli.manifests.metadata import namespace_warnings
from webhook.cli.manifests.pipeline import DocumentResult, DocumentTransform
from webhook.cli.output.report import ReportEntry, Status, not_an_object_entry
from webhook.common.findings.file_warnings import FileWarning, Skip
from webhook.common.manifests.documents import Document, ManifestReader
from webhook.common.objects.raw import controller_of, mapping
from webhook.inject.workloads import TEMPLATES, KubeObject, iter_objects, json_pointer, value_at, with_values

ASSUMED_NAMESPACE = "default"

_KINDS_WITH_IMMUTABLE_TEMPLATE = {"Pod", "Job"}

_PARTIAL_OBJECT = (
    "it is unchanged, because it has only some fields of a {kind}. "
    "If it is a kustomize patch, inject the output of `kubectl kustomize`."
)


@dataclass(frozen=True, slots=True)
class TemplateChange:
    """The result for one workload: its report entry, its new pod template, and the JSON Patch that produces it."""

    entry: ReportEntry
    template: Any = None
    operations: tuple[dict[str, Any], ...] = ()


TemplateTransform = Callable[[KubeObject, str], TemplateChange]
"""A function that takes a workload with a pod template, and its namespace or "" if that is unknown."""


def skip(kube_object: KubeObject, reason: str, *warnings: str) -> TemplateChange:
    """Leave an object unchanged. `reason` has the form "ReasonCode: sentence"."""
    return TemplateChange(ReportEntry(kube_object.label, Status.SKIPPED, f"skipped: {reason}", warnings))


def template_field(workload: KubeObject) -> str:
    """Return the field that holds the pod template, such as "spec.template", or "" for a Pod."""
    return ".".join(map(str, workload.template_path or ()))


def for_each_template(
    transform: TemplateTransform, manifests: ManifestReader, default_namespace: str
) -> DocumentTransform:
    """Return a function that applies `transform` to every workload in a document."""

    def transform_document(document: Document) -> DocumentResult:
        entries, changed, objects = [], [], []
        for kube_object in iter_objects(document.value):
            namespace = kube_object.namespace or default_namespace
            in_directory = not manifests.is_named(document)
            change = _transform_object(kube_object, document, transform, namespace, in_directory=in_directory)
            path = kube_object.template_path
            # Any other object may be cluster-scoped.
            known_namespace = kube_object.namespace if path is None else namespace or ASSUMED_NAMESPACE
            entry = replace(change.entry, namespace=known_namespace)
            if entry.status is Status.CHANGED and path is not None:
                marked = with_template(kube_object, change.template)
                entry = replace(entry, note=f"{entry.note} {marked.note}".strip())
                objects.append((kube_object.path, marked.value))
                changed.append((kube_object, namespace, change.operations, marked.operations))
            entries.append(entry)
        patches = (_object_patch(*arguments) for arguments in changed)  # Only `-o patch` consumes them.
        return DocumentResult(entries, [(document, with_values(document.value, objects))], patches)

    return transform_document


def _transform_object(
    kube_object: KubeObject, document: Document, transform: TemplateTransform, namespace: str, *, in_directory: bool
) -> TemplateChange:
    """Transform a workload, or report why the object is skipped or invalid."""
    if not kube_object.kind:
        return TemplateChange(not_an_object_entry(document))
    a_kind = f"{'an' if kube_object.kind[0] in 'AEIO' else 'a'} {kube_object.kind}"
    if kube_object.has_other_templates:
        return skip(
            kube_object, f"NotChecked: {a_kind} has pod templates in several places.", FileWarning.NOT_CHECKED.text()
        )
    if kube_object.template_path is None and kube_object.corrected_type:
        return skip(kube_object, f"UnknownType: {_unknown_type_message(kube_object)}")
    if kube_object.template_path is None:
        reason = f"{Skip.NOT_A_WORKLOAD.code}: {a_kind} has no pod template."
        return skip(kube_object, reason, *namespace_warnings(kube_object))
    if in_directory and _is_partial_workload(kube_object):
        return skip(kube_object, f"{Skip.PATCH.code}: {_PARTIAL_OBJECT.format(kind=kube_object.kind)}")
    if not isinstance(kube_object.template, dict):
        field = template_field(kube_object)
        problem = f"{field}: the pod template is missing; add it, or remove the object ({document.location})"
        return TemplateChange(ReportEntry(kube_object.label, Status.INVALID, "error", problems=(problem,)))
    change = transform(kube_object, namespace)
    if change.entry.status is not Status.CHANGED:
        return change
    return replace(change, entry=change.entry.with_warnings(*_apply_warnings(kube_object)))


def _is_partial_workload(workload: KubeObject) -> bool:
    """Return whether a built-in workload lacks required fields, as a kustomize patch does."""
    template: Any = workload.template
    if (workload.group, workload.kind) not in TEMPLATES or workload.group == "" != workload.api_version:
        return False
    containers = value_at(template, ("spec", "containers"))
    if not isinstance(template, dict) or not isinstance(containers, list):
        return True
    return any(isinstance(container, dict) and "image" not in container for container in containers)


def _unknown_type_message(workload: KubeObject) -> str:
    """Describe the wrong apiVersion or kind of a built-in workload. Return "" if both are correct."""
    if workload.corrected_type is None:
        return ""
    version, kind = workload.corrected_type
    return FileWarning.UNKNOWN_TYPE.text(
        kind=workload.kind, version=workload.api_version, correction=f"{version} and {kind}"
    )


def _apply_warnings(workload: KubeObject) -> Iterator[str]:
    """Yield the reasons why `kubectl apply` would fail for a changed workload, each with a remedy."""
    if message := _unknown_type_message(workload):
        yield message
    if not mapping(workload.value, "metadata").get("uid"):  # Only objects from a cluster have a uid.
        return
    if owner := controller_of(workload.value):
        yield FileWarning.OWNED_OBJECT.text(owner=f"{owner.get('kind')}/{owner.get('name')}")
    elif workload.kind in _KINDS_WITH_IMMUTABLE_TEMPLATE:
        yield FileWarning.IMMUTABLE_OBJECT.text()


def _object_patch(
    workload: KubeObject, namespace: str, operations: Sequence[dict[str, Any]], marker: Sequence[dict[str, Any]]
) -> dict[str, Any]:
    """Return a workload's JSON Patch, with paths that start at the object, as `kubectl patch --type=json` expects."""
    reference = {"apiVersion": workload.api_version, "kind": workload.kind, "name": workload.name}
    if namespace:
        reference["namespace"] = namespace
    prefix = json_pointer(workload.template_path or ())
    patch = [
        operation | {key: prefix + operation[key] for key in ("path", "from") if key in operation}
        for operation in operations
    ]
    return {**reference, "patch": [*patch, *marker]}
