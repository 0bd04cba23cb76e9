"""Name the NetworkPolicies that apply to the pods which the controller does not reach.

Their rules are not evaluated, because a team may not read the labels and addresses of the controller's pods.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.raw import mapping, string
from webhook.common.objects.selectors import SelectorError, parse_selector
from webhook.common.text import join_names
from webhook.diagnosis.status.report import RingStatus

Labels = Mapping[str, str]
Policy = Mapping[str, Any]

_CODES = (RingCode.NO_ANSWER, RingCode.CONTROLLER_BLOCKED, RingCode.GATEWAY_CLOSED)


def with_policy_names(
    ring: RingStatus, labels: Mapping[str, Labels], list_policies: Callable[[str], Iterable[Policy]]
) -> RingStatus:
    """Add the names to the findings of a ring. `labels` is keyed by the pods' full names."""

    def extend(finding: Finding) -> Finding:
        names = {
            string(mapping(policy, "metadata"), "name")
            for pod in labels.keys() & finding.pods
            for policy in list_policies(pod.partition("/")[0])
            if _restricts_ingress(policy, labels[pod])
        }
        if not names:
            return finding
        policies = f"{'NetworkPolicy' if len(names) == 1 else 'NetworkPolicies'} {join_names(sorted(names))}"
        return replace(finding, message=f"{finding.message}. Ingress is restricted by the {policies}")

    return replace(ring, findings=tuple(extend(f) if f.kind in _CODES else f for f in ring.findings))


def _restricts_ingress(policy: Policy, labels: Labels) -> bool:
    spec = mapping(policy, "spec")
    try:
        return "Ingress" in spec.get("policyTypes", ()) and parse_selector(mapping(spec, "podSelector")).matches(labels)
    except SelectorError:
        return False
