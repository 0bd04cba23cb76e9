"""Inject a workload's pod template, or remove the injection, and describe the result for the report."""

from collections.abc import Callable
from dataclasses import replace

import jsonpatch

from webhook.admission.policy.follow import with_follow_checked
from webhook.admission.warnings import ReviewedWorkload
from webhook.cli.manifests.metadata import metadata_type_problems
from webhook.cli.manifests.templates import ASSUMED_NAMESPACE, TemplateChange, skip, template_field
from webhook.cli.output.report import ReportEntry, Status
from webhook.common.findings.file_warnings import Skip
from webhook.common.names.keys import INJECTED
from webhook.common.text import pluralize
from webhook.diagnosis.before_apply import warnings_at_apply
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.related_objects import RelatedObjects
from webhook.inject.annotations.shape import type_problems
from webhook.inject.decide import decide
from webhook.inject.engine import inject
from webhook.inject.namespaces import Namespace
from webhook.inject.outcome import Outcome
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason
from webhook.inject.record import InjectionRecord
from webhook.inject.uninject import PROBES, uninject
from webhook.inject.workloads import KubeObject, value_at

_ASSUMED_NAMESPACE_NOTE = f"No namespace is named, so {ASSUMED_NAMESPACE!r} is assumed. Use -n NAME for another one."

_INJECTED_LATER = (
    f"{Skip.INJECTED_LATER.code}: the settings are valid, but Knative refuses an injected template. "
    "Apply the manifest as it is: the webhook injects the pods when they are created."
)


def inject_workload(
    workload: KubeObject,
    given_namespace: str,
    *,
    installation: InstallationContext,
    find_namespace: Callable[[str], Namespace | None],
    related: RelatedObjects,
) -> TemplateChange:
    """Inject a pod template as the webhook would inject its pods. `given_namespace` is "" if it is unknown."""
    namespace = given_namespace or ASSUMED_NAMESPACE
    context = installation.injection_context(
        namespace, find_namespace(namespace), workload.pod, workload.claim_templates
    )
    is_from_cluster = workload.kind != "Pod" and value_at(workload.value, ("metadata", "uid"))
    if is_from_cluster and namespace not in installation.implicit_rings:
        context = replace(context, implicit_rings=None)  # Its pods must stay in their ring.
    # A template that is not injected is checked only for malformed metadata, which can hide its annotations.
    will_inject = decide(workload.template, context) is None
    in_template = type_problems(workload.template, template_field(workload)) if will_inject else []
    if problems := list(dict.fromkeys((*in_template, *metadata_type_problems(workload)))):
        malformed = ReviewedWorkload(workload, context, Outcome(Reason.INVALID, []))
        return _invalid(workload, tuple(map(str, problems)), warnings_at_apply(malformed, ()))
    reviewed = ReviewedWorkload(workload, context, inject(workload.template_with_subdomain, context))
    outcome = with_follow_checked(reviewed.outcome, workload.value, context)
    warnings = warnings_at_apply(reviewed, outcome.problems, related)
    return _change_for(workload, outcome, warnings, "" if given_namespace else _ASSUMED_NAMESPACE_NOTE)


def uninject_workload(workload: KubeObject, _namespace: str) -> TemplateChange:
    """Restore a pod template to its state before the injection."""
    template = workload.template
    if _injection_record(workload) and (problems := type_problems(template, template_field(workload))):
        headline = f"cannot be uninjected, {pluralize(len(problems), 'problem')}:"
        return TemplateChange(ReportEntry(workload.label, Status.INVALID, headline, problems=tuple(map(str, problems))))
    original = uninject(template)
    if original is not template:
        operations = tuple(jsonpatch.make_patch(template, original).patch)
        return TemplateChange(ReportEntry(workload.label, Status.CHANGED, "uninjected"), original, operations)
    if _injection_record(workload) is None:
        return skip(workload, f"{Skip.NO_INJECTION.code}: it has no annotation {INJECTED}.")
    return skip(
        workload,
        f"{Skip.UNKNOWN_RECORD.code}: its annotation {INJECTED} cannot be read. Restore the annotation, or remove "
        "everything that is named habitat-* by hand.",
    )


def _injection_record(workload: KubeObject) -> object:
    return value_at(workload.template, ("metadata", "annotations", INJECTED))


def _change_for(workload: KubeObject, outcome: Outcome, warnings: tuple[str, ...], note: str) -> TemplateChange:
    reason = outcome.reason
    if outcome.problems:
        problems = tuple(f"{problem.where}: {outcome.explained(problem)}" for problem in outcome.problems)
        return _invalid(workload, problems, warnings)
    if reason is Reason.INJECTED and not workload.takes_injection:
        return skip(workload, _INJECTED_LATER, *warnings)
    if reason is not Reason.INJECTED or outcome.record is None:
        return skip(workload, f"{reason.code}: {reason.sentence} {reason.advice}".rstrip(), *warnings)
    verb = "updated in" if _injection_record(workload) else "injected into"
    headline = f"{verb} container {outcome.container}: {summarize_injection(outcome.record)}"
    entry = ReportEntry(workload.label, Status.CHANGED, headline, warnings, note=note)
    return TemplateChange(entry, apply(workload.template, outcome.operations), tuple(outcome.operations))


def summarize_injection(record: InjectionRecord) -> str:
    """Return a summary such as "Supervisor args, 9 variables, 3 ports"."""
    added = {
        "init container": record.added.get("initContainers", ()),
        "variable": record.added.get("env", ()),
        "port": record.added.get("ports", ()),
        "probe": [name for name in PROBES if record.has_created(name)],
        "preStop hook": record.added.get("lifecycle", ()),
        "volume": record.added.get("volumes", ()),
        "label": record.added.get("labels", ()),
    }
    counts = [pluralize(len(names), noun) for noun, names in added.items() if names]
    return ", ".join(["Supervisor args", *counts] if record.added.get("args") else counts)


def _invalid(workload: KubeObject, problems: tuple[str, ...], warnings: tuple[str, ...]) -> TemplateChange:
    headline = f"cannot be injected, {pluralize(len(problems), 'problem')}:"
    return TemplateChange(ReportEntry(workload.label, Status.INVALID, headline, warnings, problems))
