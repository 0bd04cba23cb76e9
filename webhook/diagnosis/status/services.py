"""Find services that no probe checks, or whose data is not protected."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.admission.protection import ReadinessSource
from webhook.common.findings.model import Finding, FindingKind, LogExcerpt
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names
from webhook.diagnosis.status.budgets import UNREADY_POLICY, Budget, Budgets
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.clustered import MembersServices, pods_by_problem
from webhook.diagnosis.status.data_safety import DataGroup, data_findings
from webhook.diagnosis.status.lease import ControllerLease
from webhook.diagnosis.status.nodes import NodeLabels
from webhook.diagnosis.status.quotes import Quote
from webhook.diagnosis.status.refusals import RefusedWrite
from webhook.diagnosis.status.replication import describe_risk, has_health_hook
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.service_log import ServiceLog
from webhook.diagnosis.status.update_strategy import Strategies
from webhook.diagnosis.variables import Values
from webhook.rings.binds.bound_services import BoundService
from webhook.rings.configuration.sources import Versions
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.gossip.reported import HEALTH_HOOK
from webhook.rings.leaders.record import NO_RECORD, Record
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import ServiceState


@dataclass(frozen=True, slots=True)
class BindTarget:
    """A Service that a bind names. `service` is None if it does not exist."""

    service: BoundService | None
    is_empty: bool = False
    """Whether it is known to have no ready endpoint."""
    is_idle: bool = False
    """Whether it is empty because an autoscaler has scaled its workload to zero."""
    has_unready_pods: bool = False
    """Whether it is empty although it selects pods."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """What is known about pods besides their ring membership. The mappings of pods are keyed by uid."""

    reasons: Mapping[str, UnreadyReason] = field(default_factory=dict)
    """Why pods are not Ready."""

    logs: Mapping[str, ServiceLog] = field(default_factory=dict)
    """The logs of those few pods whose log was read."""

    safeguards: Mapping[str, Safeguards] = field(default_factory=dict)
    budgets: Budgets | None = None
    """The disruption budgets, or None if they were not listed."""

    nodes: frozenset[str] | None = None
    """Some of the nodes that accept new pods, or None if they were not listed."""

    node_labels: NodeLabels = field(default_factory=NodeLabels)

    now: float = 0.0
    """The API server's time, in seconds since the epoch."""

    leases: Sequence[ControllerLease] = ()
    """The Lease of each installation. It is empty if they could not be read."""

    quotes: Mapping[str, Sequence[Quote]] = field(default_factory=dict)
    """What Kubernetes says about pods that are not Ready."""

    outputs: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The last lines of the container that keeps a pod from being Ready, unless its reason comes from one of them."""

    probe_failures: Mapping[str, str] = field(default_factory=dict)
    """The kubelet's last message about a failed probe, for the pods that the findings about outages quote."""

    bound_services: Mapping[tuple[str, str], BindTarget | None] = field(default_factory=dict)
    """The Services that binds name, by namespace and name. One that could not be read is None."""

    members_services: MembersServices = field(default_factory=dict)
    config_versions: Versions = field(default_factory=dict)
    missing_secrets: frozenset[tuple[str, str]] = frozenset()
    """The namespace and name of each of `Safeguards.required_secrets` that is known not to exist."""

    unusable_variables: Mapping[str, Sequence[UnreadyReason]] = field(default_factory=dict)
    """Why the container of a pod would not get the variables of habitat.sh/config-from-env at its next start."""

    false_variables: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Those of them that have no type, and the text "false"."""

    passwords: Mapping[tuple[str, str], Values | None] = field(default_factory=dict, repr=False)
    """The content of each `Protection.password_secret` that could be read, if a group has several of them."""

    update_strategies: Strategies = field(default_factory=dict)

    single: frozenset[Workload] = frozenset()
    """The workloads that request exactly one pod."""

    refused_writes: Mapping[str, Sequence[RefusedWrite]] = field(default_factory=dict)
    """The writes of the ring controller that the API server refuses, by the uid of the owner of the pods concerned."""

    def health_hook_output(self, pod: RingPod) -> tuple[str, ...]:
        """Return what the health-check hook of a pod has printed, if the pod's readiness depends on it."""
        safeguards = self.safeguards.get(pod.uid)
        decides = safeguards and safeguards.protection.readiness is ReadinessSource.HEALTH_HOOK
        return self.logs.get(pod.uid, ServiceLog()).health_output if decides else ()

    def may_keep_data(self, pod: RingPod) -> bool:
        """Return whether a pod is a member of a leader group that is not declared as stateless."""
        return pod.uid in self.safeguards and self.safeguards[pod.uid].protection.data.declaration.is_replicated

    def is_clustered(self, pod: RingPod) -> bool:
        """Return whether a pod is a member of a service that clusters itself, and is not declared as stateless."""
        guards = self.safeguards.get(pod.uid)
        return bool(guards and guards.clustering.members_service and not guards.protection.stateless)

    def needs_budget(self, pod: RingPod) -> bool:
        return self.is_clustered(pod) or self.may_keep_data(pod)

    def budgets_of(self, pod: RingPod) -> tuple[Budget, ...]:
        """Return the disruption budgets that are known to select an injected pod."""
        return self.budgets.selecting(pod.namespace, self.safeguards[pod.uid].labels) if self.budgets else ()


def workload_names(pods: Iterable[RingPod]) -> list[str]:
    """Return the workloads that own some pods, such as "Deployment/redis", in alphabetical order."""
    return sorted({str(pod.workload) for pod in pods if pod.owner.kind != "Pod" and not pod.terminating_or_finished})


class ServiceExaminer:
    """Examines the services of injected pods that are not terminating.

    `state` and `records` are what the controller reports about their service groups. `name` returns a pod's name in the
    form that messages and the controller's report use.
    """

    def __init__(
        self,
        pods: Sequence[RingPod],
        state: ServiceState,
        records: Mapping[str, Record],
        evidence: Evidence,
        name: Callable[[RingPod], str],
    ) -> None:
        self._pods, self._state, self._records, self._evidence, self._name = pods, state, records, evidence, name
        self._groups: dict[str, list[RingPod]] = defaultdict(list)
        for pod in pods:
            self._groups[pod.service_group].append(pod)

    def findings(self) -> Iterator[Finding]:
        """Yield notes about groups that work, but that a rollout or a drain can damage."""
        for group, pods in sorted(self._groups.items()):
            yield from self._check_warnings(group, pods)
            yield from self._check_health_checks(group, pods)
            yield from self._check_image_files(pods)
            stateful = [pod for pod in pods if self._evidence.may_keep_data(pod)]
            yield from self._check_replication(group, stateful)
            data_group = DataGroup(group, pods, self._records.get(group, NO_RECORD), self._state.get(group))
            yield from data_findings(data_group, self._evidence.safeguards, self._name)
            yield from self._check_workloads(group, stateful)
            yield from self._check_owners(group, stateful)
            yield from self._check_budgets(group, [pod for pod in pods if self._evidence.needs_budget(pod)])
            yield from self._check_clusters(pods)

    def _with_safeguards(self, pods: Iterable[RingPod], predicate: Callable[[Safeguards], bool]) -> list[RingPod]:
        safeguards = self._evidence.safeguards
        return [pod for pod in pods if pod.uid in safeguards and predicate(safeguards[pod.uid])]

    def _finding(self, kind: FindingKind, pods: Sequence[RingPod], message: str) -> Finding:
        names = join_names([self._name(pod) for pod in pods])
        return Finding(kind, f"{names}: {message}", tuple(map(full_name, pods)))

    def _note(self, code: RingCode, pods: Sequence[RingPod], message: str) -> Iterator[Finding]:
        if pods:
            yield self._finding(code, pods, message)

    def _check_warnings(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        """Yield a note for each different warning that the health checks of Ready pods print."""
        reported = self._state[group].warning if group in self._state else NameSample()
        pods_by_output: dict[tuple[str, ...], list[RingPod]] = defaultdict(list)
        for pod in pods:
            if pod.ready and self._name(pod) in reported.first:
                pods_by_output[self._evidence.logs.get(pod.uid, ServiceLog()).health_output].append(pod)
        message = f"the health check of {group} passes with a warning"
        if reported.count > len(reported.first):
            message += f" ({reported.count} pods have one)"
        for output, affected in pods_by_output.items():
            excerpt = LogExcerpt(full_name(affected[0]), output) if output else None
            yield replace(self._finding(RingCode.HEALTH_WARNING, affected, message), health_check=excerpt)

    def _check_health_checks(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        if group in self._state and HEALTH_HOOK not in self._state[group].hooks:
            unchecked = self._with_safeguards(
                [pod for pod in pods if pod.ready], lambda guards: not guards.checks_service
            )
            message = (
                f"{group} has no health-check hook and no port is checked, so Ready only means that a process runs"
            )
            yield from self._note(RingCode.NO_HEALTH_CHECK, unchecked, message)

    def _check_replication(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        """Yield a note for each reason why Ready followers may lack the data. During a rollout, there can be two."""
        pods_by_risk: dict[Finding, list[RingPod]] = defaultdict(list)
        for pod in pods:
            protection = self._evidence.safeguards[pod.uid].protection
            if risk := describe_risk(group, protection, has_health_hook=has_health_hook(self._state, group)):
                pods_by_risk[risk].append(pod)
        for risk, affected in pods_by_risk.items():
            yield replace(self._finding(risk.kind, affected, risk.message), advice=risk.advice)

    def _check_image_files(self, pods: Sequence[RingPod]) -> Iterator[Finding]:
        pods_by_message: dict[str, list[RingPod]] = defaultdict(list)
        for pod in self._with_safeguards(pods, lambda guards: bool(guards.image.hidden_files)):
            pods_by_message[self._evidence.safeguards[pod.uid].image.hidden_files].append(pod)
        for message, affected in pods_by_message.items():
            yield self._finding(RingCode.IMAGE_FILES_HIDDEN, affected, message)

    def _check_workloads(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        """Yield a note if several workloads elect one leader. Pods without a ring elect none together."""
        members = [pod for pod in pods if pod.ring]
        if len(names := workload_names(members)) > 1:
            message = f"{join_names(names)} form one group, {group}, so they have one leader and the same data"
            yield Finding(RingCode.SHARED_GROUP, message, tuple(map(full_name, members)))

    def _check_owners(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        """Yield a note if the pods of the next release may have another owner. Only those of the same one wait."""
        unknown = [pod for pod in pods if pod.keeps_data and not pod.workload.has_rollouts]
        if names := workload_names(unknown):
            message = f"the data of {group} is not protected from an edit that replaces {join_names(names)}"
            yield self._finding(RingCode.UNKNOWN_OWNER, unknown, message)

    def _check_clusters(self, pods: Sequence[RingPod]) -> Iterator[Finding]:
        problems = pods_by_problem(pods, self._evidence.safeguards, self._evidence.members_services)
        for (code, message), affected in problems.items():
            yield self._finding(code, affected, message)

    def _check_budgets(self, group: str, pods: Sequence[RingPod]) -> Iterator[Finding]:
        """Yield notes unless the group has one pod, which no budget can protect without blocking every drain."""
        if self._evidence.budgets is None or len(pods) <= 1:
            return
        pods_by_budgets: dict[tuple[Budget, ...], list[RingPod]] = defaultdict(list)
        for pod in pods:
            pods_by_budgets[self._evidence.budgets_of(pod)].append(pod)
        message = f"no PodDisruptionBudget keeps a drain from evicting all members of {group} at once"
        yield from self._note(RingCode.NO_BUDGET, pods_by_budgets[()], message)
        for budgets, selected in pods_by_budgets.items():
            # Kubernetes evicts no pod that has several budgets. A single replica has two pods during a rollout.
            if len(budgets) == 1 and len(selected) > 1 and budgets[0].expected != 1:
                yield from self._check_budget_strength(group, budgets[0], selected)

    def _check_budget_strength(self, group: str, budget: Budget, pods: Sequence[RingPod]) -> Iterator[Finding]:
        risks: list[str] = []
        cure: dict[str, int | None] = {}
        advice = "Change the budget in your manifest and in the cluster."
        # A group of two loses its majority with one pod, but a stricter budget would block every drain.
        if (evictable := budget.evictable(len(pods))) > 1 and 2 * evictable >= len(pods):
            risks.append(f"lets drains evict {evictable} of the {len(pods)} members of {group} at once")
            # maxUnavailable blocks all evictions unless the owner of each pod has a number of replicas.
            has_replicas = all(pod.workload.kind not in ("Pod", "DaemonSet", "Job") for pod in pods)
            limit = {"maxUnavailable": 1} if has_replicas else {"minAvailable": len(pods) - 1}
            cure |= {"minAvailable": None, "maxUnavailable": None, **limit}
        if budget.always_evicts_unready:
            risks.append(
                f"has {UNREADY_POLICY}: AlwaysAllow, so parallel drains can evict all members of {group} "
                "while they are briefly not Ready, as when the leader changes"
            )
            cure[UNREADY_POLICY] = None
            advice += " If `habitat-webhook new` has printed the policy, running it again removes the policy, too."
        if risks:
            message = f"the PodDisruptionBudget {budget.name} {', and '.join(risks)}"
            advice = f"{advice} This command changes the cluster, and restarts no pod: {budget.patch_command(cure)}"
            yield replace(self._finding(RingCode.WEAK_BUDGET, pods, message), advice=advice)
