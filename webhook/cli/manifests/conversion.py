"""Replace the Habitat objects in a document with plain workloads, for `convert`.

`webhook.cli.convert` converts a single Habitat. This module finds the Habitats, also in nested Lists, and reports on
them.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from webhook.admission.workloads import hazards_of
from webhook.cli.convert import Conversion, convert
from webhook.cli.convert.fields import FieldOutcome, ReportRow
from webhook.cli.manifests.pipeline import DocumentResult
from webhook.cli.output.report import ReportEntry, Status, not_an_object_entry
from webhook.common.findings.file_warnings import Skip
from webhook.common.findings.links import DOCS_URL
from webhook.common.manifests.documents import Document
from webhook.common.objects.raw import mapping, sequence
from webhook.common.text import pluralize
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.workloads import KubeObject, Path, iter_objects

_NEXT_STEPS = (
    "Label the namespace habitat.sh/injection=enabled, or the pods are not injected. Remove the operator's own "
    f"objects before you apply the new ones: {DOCS_URL}/move-in.md#move-from-the-habitat-operator"
)

SecretKeys = Mapping[str, Mapping[str, frozenset[str]]]
"""The keys of Secrets, by namespace and name."""

_Replacements = Mapping[Path, Sequence[dict[str, Any]]]
"""The objects that replace an object, by the path of that object in its document."""

_OPERATOR_GROUP, _HABITAT_KIND = "habitat.sh", "Habitat"

_DROPPED_LABELS = ("habitat", "topology", "operator.habitat.sh/topology")
"""Labels of the operator's pods that converted pods do not have."""
_SELECTOR_FIELDS = ("selector", "matchLabels")
_OBSOLETE_KINDS: Mapping[str, str] = {
    "ServiceGroup": "only the operator's first releases supported it; use a Habitat with its `habitat` as `service`",
    "HabitatPromotion": "the operator never supported it",
}


def secret_keys(documents: Iterable[Document], default_namespace: str) -> SecretKeys:
    """Collect the keys of the Secrets among the documents. Their values are never kept."""
    secrets: dict[str, dict[str, frozenset[str]]] = {}
    for document in documents:
        for kube_object in iter_objects(document.value):
            if (kube_object.api_version, kube_object.kind) == ("v1", "Secret"):
                sections = (kube_object.value.get(name) for name in ("data", "stringData"))
                keys = frozenset(str(key) for section in sections if isinstance(section, dict) for key in section)
                secrets.setdefault(kube_object.namespace or default_namespace, {})[kube_object.name] = keys
    return secrets


def convert_document(
    document: Document, default_namespace: str, license_acceptance: str | None, secrets: SecretKeys
) -> DocumentResult:
    """Convert the Habitats in a document, drop the objects that the operator created, and keep all others."""
    entries = []
    replacements: dict[Path, Sequence[dict[str, Any]]] = {}
    for kube_object in iter_objects(document.value):
        if habitat := _owning_habitat(kube_object.value):
            headline = f"left out: the operator created it for {_HABITAT_KIND}/{habitat}."
            entry = ReportEntry(kube_object.label, Status.SKIPPED, headline)
            replacements[kube_object.path] = ()
        elif _is_habitat(kube_object):
            namespace = kube_object.namespace or default_namespace
            conversion = convert(
                _with_type_fields(kube_object),
                namespace=namespace or "default",
                license_value=license_acceptance,
                secrets=secrets.get(namespace, {}),
            )
            entry = _conversion_entry(kube_object, conversion)
            replacements[kube_object.path] = conversion.objects
        else:
            entry = _unconverted_entry(kube_object, document)
        entries.append(replace(entry, namespace=kube_object.namespace))
    return DocumentResult(entries, list(_output_documents(document, replacements)))


def _is_habitat(kube_object: KubeObject) -> bool:
    """Return whether the object is of the operator's kind. Some tutorials omit the apiVersion."""
    return kube_object.kind == _HABITAT_KIND and kube_object.api_version.partition("/")[0] in (_OPERATOR_GROUP, "")


def _with_type_fields(habitat: KubeObject) -> dict[str, Any]:
    """Return the object with its apiVersion and kind, which the items of a typed list omit."""
    type_fields = {"apiVersion": habitat.api_version, "kind": habitat.kind}
    return {**{name: value for name, value in type_fields.items() if value}, **habitat.value}


def _conversion_entry(habitat: KubeObject, conversion: Conversion) -> ReportEntry:
    if conversion.problems:
        headline = f"cannot be converted, {pluralize(len(conversion.problems), 'problem')}:"
        return ReportEntry(habitat.label, Status.INVALID, headline, conversion.warnings, conversion.problems)
    rows = (*conversion.rows, *_decisions(conversion.workload))
    counts = Counter(row.outcome for row in rows)
    totals = ", ".join(f"{counts[outcome]} {outcome.value}" for outcome in FieldOutcome)
    workload = conversion.workload
    headline = f"converted to {workload['kind']}/{workload['metadata']['name']}; fields: {totals}"
    details = tuple((row.outcome.value, f"{row.path}: {row.text}") for row in rows)
    return ReportEntry(habitat.label, Status.CHANGED, headline, conversion.warnings, note=_NEXT_STEPS, details=details)


def _decisions(workload: Mapping[str, Any]) -> Iterator[ReportRow]:
    """Say what the author has to decide before the webhook admits a workload."""
    converted = KubeObject(workload, (), workload["apiVersion"], workload["kind"])
    for hazard in hazards_of(converted, None, InjectionContext(converted.namespace or "default")):
        text = f"the webhook refuses the {converted.kind} until you decide: {hazard.with_cure}"
        yield ReportRow(hazard.kind.code, FieldOutcome.BY_HAND, text)


def _unconverted_entry(kube_object: KubeObject, document: Document) -> ReportEntry:
    group = kube_object.api_version.partition("/")[0]
    if not kube_object.kind and group == _OPERATOR_GROUP:
        problem = f"kind: it is missing; add kind: {_HABITAT_KIND} ({document.location})"
        return ReportEntry(document.location, Status.INVALID, "error", problems=(problem,))
    if not kube_object.kind:
        return not_an_object_entry(document)
    warnings = _lost_selectors(kube_object.value)
    if group == _OPERATOR_GROUP:
        warnings.append(f"the API server no longer knows it: {_advice_for_other_kind(kube_object.kind)}; remove it")
    headline = f"skipped: {Skip.NOT_A_HABITAT.code}: it is unchanged."
    return ReportEntry(kube_object.label, Status.SKIPPED, headline, tuple(warnings))


def _output_documents(document: Document, replacements: _Replacements) -> Iterator[tuple[Document, Any]]:
    """Yield the values to write in place of a document, each with the document whose formatting it keeps."""
    if not replacements:
        yield document, document.value
        return
    ancestors = {path[:length] for path in replacements for length in range(len(path))}
    for value in _replace_objects(document.value, (), replacements, ancestors):
        yield document if ancestors else document.with_value(value), value


def _replace_objects(value: Any, path: Path, replacements: _Replacements, ancestors: set[Path]) -> list[Any]:
    """Return the values that replace a document or an item of a List. A HabitatList becomes a plain List.

    `ancestors` has the paths that lead to a replaced object. Lists at other paths are kept as they are.
    """
    if path in replacements:
        return list(replacements[path])
    if path not in ancestors:
        return [value]
    items = [
        new_item
        for index, item in enumerate(value["items"])
        for new_item in _replace_objects(item, (*path, "items", index), replacements, ancestors)
    ]
    return [{**value, "apiVersion": "v1", "kind": "List", "items": items}]


def _advice_for_other_kind(kind: str) -> str:
    """Return what to do with another kind in the operator's API group."""
    return _OBSOLETE_KINDS.get(kind, "the operator does not know this kind")


def _lost_selectors(value: Any) -> list[str]:
    """Return warnings about selectors in an object that will not match converted pods."""
    return [
        f"{path} selects by the label {label}, which converted pods do not have: use habitat-name instead"
        for path, labels in _find_selectors(value, "")
        for label in _DROPPED_LABELS
        if label in labels
    ]


def _owning_habitat(value: Mapping[str, Any]) -> str:
    """Return the name of the Habitat object that owns an object, or ""."""
    for reference in sequence(mapping(value, "metadata"), "ownerReferences"):
        if isinstance(reference, dict) and reference.get("kind") == _HABITAT_KIND:
            return str(reference.get("name"))
    return ""


def _find_selectors(value: Any, path: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _find_selectors(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        for key, child in value.items():
            child_path = f"{path}.{key}".removeprefix(".")
            if key in _SELECTOR_FIELDS and isinstance(child, dict):
                yield child_path, child
            yield from _find_selectors(child, child_path)
