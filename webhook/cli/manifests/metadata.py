"""Validate the metadata of objects in manifests, and look up the Namespaces among them.

In a cluster, the API server rejects malformed metadata before the webhook sees it. Commands that read files have to
check it themselves.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from webhook.common.findings.file_warnings import FileWarning
from webhook.common.manifests.documents import Document
from webhook.common.runtime.errors import CommandError
from webhook.common.text import escape_controls
from webhook.inject.annotations.problems import Problem
from webhook.inject.annotations.shape import type_problem, type_problems
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject, iter_objects, value_at


def namespace_lookup(
    documents: Iterable[Document], labels: Mapping[str, str] | None
) -> Callable[[str], Namespace | None]:
    """Return a function that finds a Namespace among the documents by its name, or returns None.

    If `labels` is given, it replaces the labels of every namespace. Raises CommandError for a malformed Namespace.
    """
    namespaces = {
        item.name: Namespace.from_object(
            {"metadata": {**validate_namespace(item).value["metadata"], "name": item.name}}
        )
        for document in documents
        for item in iter_objects(document.value)
        if (item.api_version, item.kind) == ("v1", "Namespace") and isinstance(item.value.get("metadata"), dict)
    }
    if labels is None:
        return namespaces.get
    return lambda name: replace(namespaces[name], labels=labels) if name in namespaces else Namespace(name, labels, {})


def namespace_warnings(item: KubeObject) -> list[str]:
    """Return a warning for each setting that has no effect, if the object is a Namespace."""
    if (item.api_version, item.kind) != ("v1", "Namespace") or not item.name or type_problems(item.value, ""):
        return []
    problems = Namespace.from_object(item.value).describe_ignored_defaults()
    return [FileWarning.NAMESPACE_SETTING_IGNORED.text(problem=escape_controls(problem)) for problem in problems]


def validate_namespace(namespace: KubeObject) -> KubeObject:
    """Return the Namespace unchanged. Raises CommandError if a label or an annotation is not a string."""
    if problems := type_problems(namespace.value, ""):
        raise CommandError(f"{namespace.label}: {problems[0]}")
    return namespace


def metadata_type_problems(workload: KubeObject) -> list[Problem]:
    """Return a problem for each `metadata`, `labels`, or `annotations` field that is not an object, or is stray.

    The workload and its pod template are both checked. The engine would silently treat such a field as empty.
    """
    template_path = workload.template_path or ()
    prefixes = (template_path[:length] for length in range(len(template_path) + 1))
    owners = (prefix for prefix in prefixes if prefix[-1:] != ("spec",))
    paths = [(*owner, "metadata", *field) for owner in owners for field in ((), ("labels",), ("annotations",))]
    values = {".".join(map(str, path)): value_at(workload.value, path) for path in paths}
    problems = (type_problem(value, dict, field) for field, value in values.items() if value is not None)
    return [*filter(None, problems), *workload.stray_annotations()]
