"""Build the report on rings from a cluster, for `status`, `ring`, `doctor`, and the dashboard."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from pathlib import Path

from webhook.common.findings.model import Finding
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.names.rings import Ring
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.evidence import with_dependencies
from webhook.diagnosis.cluster.injection_off import injection_off_findings
from webhook.diagnosis.cluster.leases import read_leases
from webhook.diagnosis.cluster.moved_groups import moved_group_findings
from webhook.diagnosis.cluster.observed_pods import SELECTORS, observe_pod, unique_pods
from webhook.diagnosis.cluster.pod_events import with_listening_ports
from webhook.diagnosis.cluster.pod_logs import MAX_LOGS, ObservedPod
from webhook.diagnosis.cluster.reach import InstallationReach
from webhook.diagnosis.cluster.reads import Object, Reads
from webhook.diagnosis.cluster.refusals import read_refusals
from webhook.diagnosis.cluster.scope_access import ScopeAccess
from webhook.diagnosis.cluster.unready_pods import UnreadyPods
from webhook.diagnosis.explain.resources import NETWORK_POLICY, SECRET, SERVICE, WITH_ROLLOUTS, Resource
from webhook.diagnosis.queries import list_objects, server_time
from webhook.diagnosis.status import client_services, network_policies, redaction
from webhook.diagnosis.status.examine import build_report, managed_keys, rings_with_unknown_peers
from webhook.diagnosis.status.failed_creates import failed_create_findings
from webhook.diagnosis.status.lockouts import with_lockouts
from webhook.diagnosis.status.next_steps import with_names
from webhook.diagnosis.status.outages import visible_outages
from webhook.diagnosis.status.refusals import refused_secrets
from webhook.diagnosis.status.report import RingReport, Scope
from webhook.diagnosis.status.reported import flagged_pods
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.update_strategy import has_strategy
from webhook.diagnosis.status.workload_object import WorkloadObject
from webhook.diagnosis.status.workloads import with_workloads
from webhook.diagnosis.unchecked import Unchecked
from webhook.inject.membership import RING_LABEL
from webhook.rings.core.pods import RingPod, full_name


@dataclass(frozen=True, slots=True, kw_only=True)
class RingOptions:
    """The command-line options that select rings. An empty `namespace` means that of the context."""

    kubeconfig: Path | None = None
    context: str = ""
    namespace: str = ""
    all_namespaces: bool = False
    shared: frozenset[str] | None = None


@dataclass(frozen=True, slots=True)
class RingObjects:
    """The pods and Services of the rings. `services` is None if the user lacks permission to list them."""

    pods: list[ObservedPod]
    services: list[Object] | None


class RingReader:
    """Reads the rings of a cluster with the user's kubeconfig.

    A failed request for pods or Services raises CommandError. For any other one, the report says what it lacks.
    """

    def __init__(self, client: Client, options: RingOptions) -> None:
        self.client, self.reads = client, Reads(client)
        self.scope = Scope("" if options.all_namespaces else options.namespace or client.namespace, options.shared)
        self.access = ScopeAccess(client, self.reads, self.scope)
        self._reach, self._unready = InstallationReach(self.reads, self.scope), UnreadyPods(self.reads)

    def read(self) -> RingObjects:
        """Read all pods and Services once."""
        with self.access.list_errors("pods"):
            listed = (
                raw for labels in SELECTORS for raw in list_objects(self.client, self.access.path("pods"), labels)
            )
            pods = unique_pods(map(observe_pod, listed))
        with self.access.list_errors("services"):
            services = map(client_services.projection, list_objects(self.client, self.access.path("services")))
            return RingObjects(pods, none_on_status(lambda: list(filter(None, services)), 403))

    def report(self, objects: RingObjects, *, with_evidence: bool = True, with_defaults: bool = True) -> RingReport:
        """Build the report on these objects.

        With `with_evidence`, also read logs, Events, and other objects. `with_defaults` then reads the pods again.
        """
        reads, pods = self.reads, [pod.member for pod in objects.pods]
        reads.begin_report()
        if objects.services is None:
            reads.note(Unchecked(SERVICE.plural))
        uncertain = rings_with_unknown_peers(pods, self.scope)
        scope = replace(self.scope, rings_with_pods_elsewhere=frozenset(filter(self._has_members_elsewhere, uncertain)))
        if not with_evidence:
            return build_report(pods, objects.services, reads.exist(SECRET, managed_keys(pods)), scope)
        workloads, refusals = self._workloads(), read_refusals(reads, scope.namespace)
        secrets = reads.exist(SECRET, managed_keys(pods) | refused_secrets(pods, refusals.writes))
        evidence = replace(self._evidence(objects, workloads), refused_writes=refusals.writes)
        report = build_report(pods, objects.services, secrets, scope, evidence)
        failed_creates = failed_create_findings(refusals.creates, pods, evidence.now)
        next_pods = self._next_pod_findings(pods, report) if with_defaults else []
        about_workloads = (*self._reach.unwatched(pods), *failed_creates, *refusals.followers, *next_pods)
        report = replace(report, workload_findings=(*report.workload_findings, *about_workloads))
        report = with_workloads(with_lockouts(report, self._reach.lockouts(pods)), workloads)
        return replace(self._with_details(report, objects.pods, evidence, scope), unchecked=reads.unchecked)

    def _workloads(self) -> list[WorkloadObject]:
        def fetch(resource: Resource) -> list[WorkloadObject]:
            listed = list_objects(self.client, resource.collection(self.scope.namespace))
            return [WorkloadObject.read(resource.kind, raw) for raw in listed]

        listed = (self.reads.get(resource.plural, "all", partial(fetch, resource)) for resource in WITH_ROLLOUTS)
        return [workload for workloads in listed for workload in workloads or ()]

    def _evidence(self, objects: RingObjects, workloads: list[WorkloadObject]) -> Evidence:
        now, pods, services = self.now, [pod.member for pod in objects.pods], objects.services or ()
        quoted = [outage.pods[0] for outage in islice(visible_outages(pods, services, self.scope, now), MAX_LOGS)]
        evidence = self._unready.examine(objects.pods, now, flagged_pods(pods, services), quoted)
        strategies = {each.workload: each.strategy for each in workloads if has_strategy(each.workload)}
        evidence = with_dependencies(evidence, self.reads, objects.pods, self.scope.namespace, strategies)
        needs_controller = any(pod.ring and pod.injected and not pod.terminating_or_finished for pod in pods)
        single = frozenset(each.workload for each in workloads if each.desired == 1)
        return replace(evidence, single=single, leases=read_leases(self.reads) if needs_controller else ())

    def _next_pod_findings(self, pods: list[RingPod], report: RingReport) -> list[Finding]:
        """Report changes of a namespace or the policy. A ring's Service outlasts the last pod that was injected."""
        used = {*(pod.namespace for pod in pods), *(status.ring.namespace for status in report.rings)}
        names = {self.scope.namespace} if self.scope.namespace else used
        return [*injection_off_findings(self.reads, names), *moved_group_findings(self.reads, pods)]

    def _with_details(
        self, report: RingReport, observed: Sequence[ObservedPod], evidence: Evidence, scope: Scope
    ) -> RingReport:
        """Add what only the pods that findings name are worth reading, and hide the values of their Secrets."""
        pods = {full_name(pod): (pod, guards) for pod, _, guards in observed if guards}
        policies = self.reads.by_namespace(NETWORK_POLICY, network_policies.namespaces(report.all_findings), dict)
        report = report.with_findings(lambda finding: network_policies.with_policy_names(finding, pods, policies))
        report = with_listening_ports(self.reads, report, pods)
        exposed = redaction.exposures(report.all_findings, pods, evidence.bound_services, scope)
        names = (use.key for each in exposed.values() for use in each.uses)
        secrets = self.reads.find(SECRET, names, redaction.SecretValues.read)
        return report.with_findings(lambda finding: with_names(redaction.redacted(finding, exposed, secrets), pods))

    @property
    def now(self) -> float:
        """The API server's time, in seconds since the epoch."""
        return server_time(self.client).timestamp()

    def _has_members_elsewhere(self, ring: Ring) -> bool:
        """Return whether the ring has, or may have, pods in other namespaces."""
        pages = self.client.list("/api/v1/pods", labels=f"{RING_LABEL}={ring}", limit=1)
        return self.reads.get("the pods of other namespaces", ring, lambda: bool(next(pages)[0])) is not False


@contextmanager
def open_ring_reader(options: RingOptions) -> Iterator[RingReader]:
    """Connect to the cluster that the options select. Raises CommandError."""
    with connect(options.kubeconfig, options.context) as client:
        yield RingReader(client, options)
