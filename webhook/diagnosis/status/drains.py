"""Find pods that would block the drain of their node, or whose data Karpenter would delete with it.

The rules of an eviction are in kubernetes/kubernetes, pkg/registry/core/pod/storage/eviction.go.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from webhook.common.commands import command
from webhook.common.findings.model import Finding, Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.budgets import ALWAYS_ALLOW, UNREADY_POLICY, Budget
from webhook.diagnosis.status.services import Evidence
from webhook.inject.membership import ROLE_LABELS
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.reporting.unready import last_ready

_BROKEN_SECONDS = 120.0
"""A pod that has failed for a shorter time may recover, and a drain waits for that."""

_START_SECONDS = 600.0
"""A pod that shows no error may be starting for this long, which is a Deployment's default progress deadline."""

_REPAIR = "Repair the pods that are not Ready before you drain their nodes."
_NO_CLAIM = "Their data is not on a PersistentVolumeClaim, so an eviction would delete it."

Name = Callable[[RingPod], str]


def drain_findings(pods: Sequence[RingPod], evidence: Evidence, name: Name) -> Iterator[Finding]:
    """Yield the notes about injected pods that are not terminating. `name` returns the name of a pod for a message."""
    pods = [pod for pod in pods if pod.uid in evidence.safeguards]
    by_budgets: dict[tuple[Budget, ...], list[RingPod]] = defaultdict(list)
    for pod in pods:
        by_budgets[evidence.budgets_of(pod)].append(pod)
    for budgets, selected in by_budgets.items():
        if obstacle := _obstacle(budgets, selected, evidence, name):
            blocked, reason, advice = obstacle
            message = f"{join_names([name(pod) for pod in blocked])} cannot be evicted, because {reason}"
            names, is_in_group = tuple(map(full_name, blocked)), any(map(evidence.needs_budget, blocked))
            deletes_pod = is_in_group and not all(pod.ready for pod in blocked)
            yield Finding(RingCode.DRAIN_BLOCKED, message, names, advice=advice, needs_controller=deletes_pod)
    on_karpenter = (pod for pod in pods if pod.node in evidence.node_labels.of_karpenter)
    if exposed := [pod for pod in on_karpenter if evidence.safeguards[pod.uid].is_exposed_to_karpenter]:
        message = f"{join_names([name(pod) for pod in exposed])}: the data is on an emptyDir, on a node of Karpenter"
        yield Finding(RingCode.KARPENTER_DELETES_DATA, message, tuple(map(full_name, exposed)))


def _obstacle(
    budgets: Sequence[Budget], pods: Sequence[RingPod], evidence: Evidence, name: Name
) -> tuple[Sequence[RingPod], str, str] | None:
    """Return the pods that these budgets keep from being evicted, the reason, and the advice."""
    if len(budgets) > 1:
        reason = f"several PodDisruptionBudgets apply: {join_names([budget.name for budget in budgets])}"
        return pods, reason, "Kubernetes refuses to evict a pod that has more than one budget. Keep only one of them."
    if not budgets or (budget := budgets[0]).allowed or not budget.expected:
        return None
    edit = command("kubectl edit poddisruptionbudget {} -n {}", budget.name, budget.namespace)
    roles = [requirement.key for requirement in budget.selector.requirements if requirement.key in ROLE_LABELS]
    if roles and budget.desired >= len(pods):
        advice = f"A leader hands over when it is evicted. Select all pods of the group, with maxUnavailable: 1: {edit}"
        return pods, f"the PodDisruptionBudget {budget.name} selects by the label {roles[0]}", advice
    if budget.desired >= budget.expected:
        reason = f"the PodDisruptionBudget {budget.name} allows no eviction, even while all pods are Ready"
        return pods, reason, f"Set maxUnavailable: 1 in place of its current limit, or add a replica: {edit}"
    broken = [pod for pod in pods if not pod.ready and _is_broken(pod, evidence)]
    # A Pending pod can always be evicted.
    blocked = [
        pod for pod in pods if pod.ready or not (budget.evicts_unready or evidence.safeguards[pod.uid].is_pending)
    ]
    if not (broken and blocked):
        return None
    names = join_names([name(pod) for pod in broken])
    reason = f"the PodDisruptionBudget {budget.name} waits for {names} to become Ready"
    if budget.expected > 1 and any(map(evidence.needs_budget, pods)):
        return blocked, reason, _advice_for_group([pod for pod in broken if pod in blocked], evidence)
    return blocked, reason, _advice_for_broken(budget, [pod for pod in blocked if not pod.ready], evidence)


def _is_broken(pod: RingPod, evidence: Evidence) -> bool:
    reason = evidence.reasons.get(pod.uid)
    has_failed = last_ready(pod) or (reason and reason.cause.severity is Severity.ERROR)
    return evidence.now - (pod.unready_since or pod.created) >= (_BROKEN_SECONDS if has_failed else _START_SECONDS)


def _advice_for_broken(budget: Budget, unready: Sequence[RingPod], evidence: Evidence) -> str:
    if not unready:
        return _REPAIR
    if any(evidence.safeguards[pod.uid].protection.data.needs_volume for pod in unready):
        return f"{_REPAIR} {_NO_CLAIM}"
    return f"{_REPAIR} To let a drain evict such pods, run: {budget.patch_command({UNREADY_POLICY: ALWAYS_ALLOW})}"


def _advice_for_group(broken: Sequence[RingPod], evidence: Evidence) -> str:
    """Return the way out for pods that need a majority. AlwaysAllow would expose them whenever the leader changes."""
    if not broken:
        return _REPAIR
    # A drain retries by name, so it would go on to evict the replacement of a StatefulSet's pod from another node.
    steps = "stop the drain, delete the broken pods of its cordoned node, and drain the node again"
    pod_data = [evidence.safeguards[pod.uid].protection.data for pod in broken]
    if any(data.needs_volume or not data.may_persist for data in pod_data):
        return f"{_REPAIR} {_NO_CLAIM} If you accept that loss, {steps}. No budget blocks `kubectl delete pod`."
    node = broken[0].node
    names = [pod.name for pod in broken if pod.node == node]
    delete = command("kubectl delete pod {} -n {}", names, broken[0].namespace)
    return f"{_REPAIR} If you cannot, {steps}. Their PersistentVolumeClaims stay. For the node {node}, run: {delete}"
