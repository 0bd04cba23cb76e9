"""Turn general advice into steps for one workload."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.text import join_names
from webhook.diagnosis.status.configuration import renewal_advice
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.services import Evidence
from webhook.rings.configuration.sources import Source, sources
from webhook.rings.core.pods import RingPod

_PLACEHOLDER = re.compile(
    r"(?:(?<=kubectl logs )|(?<=kubectl exec )|(?<=describe pod ))POD\b|(?<= -c )CONTAINER\b|(?<! switchover )KIND/NAME"
)
"""The user chooses the pod of any other command, such as the one that is to lead."""


def with_names(finding: Finding, pods: Mapping[str, tuple[RingPod, Safeguards]]) -> Finding:
    """Put the names of a finding's first pod into the commands of its advice. `pods` is keyed by their full names."""
    if not (finding.pods and finding.pods[0] in pods):
        return finding
    pod, guards = pods[finding.pods[0]]
    names = {"POD": command("{} -n {}", pod.name, pod.namespace), "CONTAINER": command("{}", guards.container)}
    if pod.workload.is_restartable and re.fullmatch(r"[\w.-]+", pod.workload.name):  # The advice may have it in quotes.
        names["KIND/NAME"] = command("{} -n {}", pod.workload.argument, pod.namespace)
    return replace(finding, advice=_PLACEHOLDER.sub(lambda match: names.get(match[0], match[0]), finding.advice))


def undo_advice(failing: Sequence[RingPod], siblings: Sequence[RingPod], evidence: Evidence) -> str:
    """Say how to undo the change that may have broken some pods. `siblings` are all pods of their workload.

    A rollback restores the pod template, but not the content of the ConfigMaps and Secrets that it names.
    """
    pod, working = failing[0], [other for other in siblings if other.ready and other not in failing]
    guards = evidence.safeguards.get(pod.uid)
    secrets = (Source("Secret", pod.namespace, name) for name in (guards.config_secrets if guards else ()))
    used = sorted({*sources(pod), *secrets})
    since = min(other.created for other in working or siblings)
    versions = ((source, evidence.config_versions.get(source)) for source in used)
    changed = [
        source for source, version in versions if version and not version.is_original and version.changed_at > since
    ]
    roll_back = f"If a new release or another edit of the pod template is the cause, {pod.workload.undo_advice}"
    if not used:
        return roll_back
    renew = renewal_advice([each for each in failing if each.workload == pod.workload], evidence.update_strategies)
    if not changed:
        return f"{roll_back}. If the {join_names(list(map(str, used)))} is the cause, correct it. {renew}"
    correct = f"The {join_names(list(map(str, changed)))} has changed, which no rollback undoes, so correct it. {renew}"
    return f"{correct}. {roll_back}"
