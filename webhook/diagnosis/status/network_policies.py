"""Name the NetworkPolicies that apply to the pods which the controller does not reach.

Their rules are not evaluated, because a team may not read the labels and addresses of the controller's pods.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.raw import mapping, string
from webhook.common.objects.selectors import SelectorError, parse_selector
from webhook.common.text import join_names
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.rings.core.pods import RingPod

Labels = Mapping[str, str]
Policy = Mapping[str, Any]

_CODES = (RingCode.NO_ANSWER, RingCode.CONTROLLER_BLOCKED, RingCode.GATEWAY_CLOSED)


def namespaces(findings: Iterable[Finding]) -> set[str]:
    """Return the namespaces whose policies can explain some findings."""
    return {pod.partition("/")[0] for finding in findings if finding.kind in _CODES for pod in finding.pods}


def with_policy_names(
    finding: Finding, pods: Mapping[str, tuple[RingPod, Safeguards]], policies: Mapping[str, Sequence[Policy]]
) -> Finding:
    """Add the names to a finding. `pods` is keyed by their full names, and `policies` by namespace."""
    names = {
        string(mapping(policy, "metadata"), "name")
        for pod, guards in (pods[name] for name in finding.pods if name in pods and finding.kind in _CODES)
        for policy in policies.get(pod.namespace, ())
        if _restricts_ingress(policy, guards.labels)
    }
    if not names:
        return finding
    listed = f"{'NetworkPolicy' if len(names) == 1 else 'NetworkPolicies'} {join_names(sorted(names))}"
    return replace(finding, message=f"{finding.message}. Ingress is restricted by the {listed}")


def _restricts_ingress(policy: Policy, labels: Labels) -> bool:
    spec = mapping(policy, "spec")
    try:
        return "Ingress" in spec.get("policyTypes", ()) and parse_selector(mapping(spec, "podSelector")).matches(labels)
    except SelectorError:
        return False
