"""Report the ConfigMaps and Secrets with which the next pod would not get its configuration."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import USER_TOML
from webhook.inject.annotations.toml_syntax import Fault, TomlProblem
from webhook.rings.configuration.sources import (
    Source,
    Versions,
    by_workload,
    config_source,
    pods_of_current_template,
    sources,
)
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.service_state import GroupSummary, ServiceState

_NO_NEW_POD = "Running pods keep what they have, but no new pod can start"
_DEFAULTS = "The Supervisor ignores it, so running and new pods get the package's defaults, also for passwords"


def as_supervisors_read(versions: Versions, pods: Iterable[RingPod], state: ServiceState) -> Versions:
    """Return the versions, with TOML 1.1 as valid or invalid where the Supervisors have reported their generation."""
    groups: dict[Source | None, set[frozenset[int]]] = defaultdict(set)
    for pod in pods:
        groups[config_source(pod)].add(state.get(pod.service_group, GroupSummary()).supervisors)
    judged = dict(versions)
    for source, version in versions.items():
        if version and (problem := version.toml_problem) and problem.fault is Fault.TOML_1_1:
            if any(majors and max(majors) <= 1 for majors in groups[source]):
                problem = TomlProblem(Fault.SYNTAX, f"{problem.message}, which Supervisor 1.6 cannot read")
                judged[source] = replace(version, toml_problem=problem)
            elif all(majors and min(majors) > 1 for majors in groups[source]):
                judged[source] = replace(version, toml_problem=None)
    return judged


def source_findings(
    pods: Sequence[RingPod], versions: Versions, also_missing: Callable[[RingPod], Iterable[Source]] = lambda _: ()
) -> list[Finding]:
    """Return a finding about each source of these pods that is missing, or that their Supervisors may not read.

    `also_missing` returns the other objects that a pod needs, and that do not exist.
    """
    affected: dict[Finding, list[str]] = defaultdict(list)
    for workload in by_workload(pods):
        # A new workload may be applied before its sources, and kustomize deletes those of older templates.
        for pod in pods_of_current_template(workload) if any(pod.has_started for pod in workload) else ():
            for finding in {*_missing_sources(pod, versions), *map(_does_not_exist, also_missing(pod))}:
                affected[finding].append(full_name(pod))
        for pod in workload:
            for finding in _unreadable_file(pod, versions):
                affected[finding].append(full_name(pod))
    findings = (replace(finding, pods=tuple(names)) for finding, names in affected.items())
    return sorted(findings, key=lambda finding: finding.message)


def can_start(pod: RingPod, versions: Versions) -> bool:
    """Return whether a replacement of a pod would get its configuration and its files, as far as that is known."""
    found = (*_missing_sources(pod, versions), *_unreadable_file(pod, versions))
    return all(finding.kind.severity is not Severity.ERROR for finding in found)


def _missing_sources(pod: RingPod, versions: Versions) -> Iterator[Finding]:
    for source in dict.fromkeys(source for source in sources(pod) if source in versions):
        if (version := versions[source]) is None:
            yield _does_not_exist(source)
        elif source == config_source(pod) and not version.toml_digest:
            yield Finding(RingCode.CONFIGURATION_MISSING, f"{_describe(source)} has no key {USER_TOML}. {_NO_NEW_POD}")


def _does_not_exist(source: Source) -> Finding:
    return Finding(RingCode.CONFIGURATION_MISSING, f"{_describe(source)} does not exist. {_NO_NEW_POD}")


def _unreadable_file(pod: RingPod, versions: Versions) -> Iterator[Finding]:
    if (source := config_source(pod)) and (version := versions.get(source)) and (problem := version.toml_problem):
        message = f"{USER_TOML} in {_describe(source)} {problem.message}"
        if problem.fault is Fault.TOML_1_1:
            yield Finding(RingCode.CONFIGURATION_NEEDS_SUPERVISOR_2, f"{message}, which Supervisor 1.6 cannot read")
        elif problem.fault is Fault.UNCHECKED:
            yield Finding(RingCode.CONFIGURATION_NOT_CHECKED, f"{message}. Its pods get it as it is")
        else:
            is_ignored = problem.fault is Fault.ENCODING and not pod.config.by_rollout
            yield Finding(RingCode.INVALID_CONFIGURATION, f"{message}. {_DEFAULTS if is_ignored else _NO_NEW_POD}")


def _describe(source: Source) -> str:
    return f"the {source.kind} {source.namespace}/{source.name}"
