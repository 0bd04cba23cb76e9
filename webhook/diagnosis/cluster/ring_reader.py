"""Read the rings of a cluster and the evidence for findings, for `status`, `ring`, `doctor` and the dashboard."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import islice
from pathlib import Path
from typing import Any

from webhook.admission.protection import read_injected
from webhook.common.findings.model import Finding
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.keys import FOLLOWED
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import mapping, sequence
from webhook.common.runtime.errors import CommandError
from webhook.controller.follow.rollout import KINDS
from webhook.diagnosis.channels import FollowerStatus
from webhook.diagnosis.cluster.cache import CACHE_SECONDS, ResponseCache
from webhook.diagnosis.cluster.changed_defaults import moved_group_findings
from webhook.diagnosis.cluster.connection import api_errors, connect
from webhook.diagnosis.cluster.idle_workloads import idle_pod_labels
from webhook.diagnosis.cluster.injection_off import injection_off_findings
from webhook.diagnosis.cluster.leases import read_leases
from webhook.diagnosis.cluster.pod_logs import MAX_LOGS, ObservedPod
from webhook.diagnosis.cluster.reach import InstallationReach
from webhook.diagnosis.cluster.refusals import NO_REFUSALS, read_refusals
from webhook.diagnosis.cluster.unready_pods import UnreadyPods
from webhook.diagnosis.explain.resources import BY_KIND
from webhook.diagnosis.queries import collection_path, list_objects, read_namespace, server_time
from webhook.diagnosis.status import client_services
from webhook.diagnosis.status.budgets import Budgets
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.clustered import MembersServices
from webhook.diagnosis.status.examine import build_report, managed_keys, rings_with_unknown_peers
from webhook.diagnosis.status.failed_creates import failed_create_findings
from webhook.diagnosis.status.lockouts import with_lockouts
from webhook.diagnosis.status.network_policies import with_policy_names
from webhook.diagnosis.status.nodes import NodeLabels
from webhook.diagnosis.status.outages import visible_outages
from webhook.diagnosis.status.placement import quorums
from webhook.diagnosis.status.refusals import refused_secrets
from webhook.diagnosis.status.report import RingReport, Scope
from webhook.diagnosis.status.reported import flagged_pods
from webhook.diagnosis.status.safeguards import read_safeguards
from webhook.diagnosis.status.services import BindTarget, Evidence
from webhook.diagnosis.status.startup import unready_container
from webhook.diagnosis.status.update_strategy import Strategies, UpdateStrategy, has_strategy, successors
from webhook.diagnosis.variables import ABSENT, Values, read_values
from webhook.inject.membership import RING_LABEL
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.configuration.sources import Source, SourceVersion, Versions, sources
from webhook.rings.core import service
from webhook.rings.core.pod_parser import reduce_pod
from webhook.rings.core.pods import SELECTOR, RingPod, full_name
from webhook.rings.leaders.placement import majority_node

SELECTORS = (SELECTOR, f"{RING_LABEL},!{SELECTOR}")
"""Select injected pods, and other pods with the ring label. Two are needed because selectors have no "or"."""

_MAX_NODES = 50
_MAX_BOUND_SERVICES = 100
_MAX_CONFIG_SOURCES = 500
_MAX_SINGLE_SECRET_READS = 3
"""Up to this many Secrets are read individually, which needs fewer permissions than a list."""

Object = dict[str, Any]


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
    """Reads the rings of a cluster with the user's kubeconfig. Failed requests raise CommandError."""

    def __init__(self, client: Client, options: RingOptions) -> None:
        self.client = client
        self.scope = Scope("" if options.all_namespaces else options.namespace or client.namespace, options.shared)
        self._cached = ResponseCache(CACHE_SECONDS).get
        self._reach = InstallationReach(client, self.scope)
        self._unready = UnreadyPods(client, self._exists)

    def read(self) -> RingObjects:
        """Read all pods and Services once."""
        with self._pod_list_errors():
            pods = [
                observe_pod(raw) for labels in SELECTORS for raw in list_objects(self.client, self.path("pods"), labels)
            ]
            if not self.may_list("services"):
                return RingObjects(unique_pods(pods), None)
            services = map(client_services.projection, list_objects(self.client, self.path("services")))
            return RingObjects(unique_pods(pods), list(filter(None, services)))

    def report(self, objects: RingObjects, *, with_evidence: bool = True, with_defaults: bool = True) -> RingReport:
        """Build the report on these objects.

        With `with_evidence`, also read logs, Events and disruption budgets. `with_defaults` then reads the pods again.
        """
        pods = [pod.member for pod in objects.pods]
        uncertain = rings_with_unknown_peers(pods, self.scope)
        elsewhere = frozenset(ring for ring in uncertain if self._has_members_elsewhere(ring))
        scope = replace(self.scope, rings_with_pods_elsewhere=elsewhere)
        if not with_evidence:
            return build_report(pods, objects.services, self._existing_secrets(managed_keys(pods)), scope)
        refusals = self._cached("refusals", partial(read_refusals, self.client, scope.namespace), NO_REFUSALS)
        secrets = self._existing_secrets(managed_keys(pods) | refused_secrets(pods, refusals.writes))
        evidence = replace(self._gather_evidence(objects), refused_writes=refusals.writes)
        if any(pod.ring for pod in pods):
            evidence = replace(evidence, leases=self._cached("leases", partial(read_leases, self.client), ()))
        report = build_report(pods, objects.services, secrets, scope, evidence)
        labels = {full_name(pod.member): pod.safeguards.labels for pod in objects.pods if pod.safeguards}
        failed_creates = failed_create_findings(refusals.creates, pods, evidence.now)
        next_pods = self._next_pod_findings(pods, report) if with_defaults else []
        about_workloads = (*self._reach.unwatched(pods), *failed_creates, *refusals.followers, *next_pods)
        report = replace(
            report,
            rings=tuple(with_policy_names(ring, labels, self._network_policies) for ring in report.rings),
            workload_findings=(*report.workload_findings, *about_workloads),
            refusals_unchecked=refusals.unchecked,
        )
        return with_lockouts(report, self._reach.lockouts(pods))

    def _next_pod_findings(self, pods: list[RingPod], report: RingReport) -> list[Finding]:
        """Report changes of a namespace or the policy. A ring's Service outlasts the last pod that was injected."""
        used = {*(pod.namespace for pod in pods), *(status.ring.namespace for status in report.rings)}
        names = {self.scope.namespace} if self.scope.namespace else used
        nothing: list[Finding] = []
        return [
            *self._cached("injection", partial(injection_off_findings, self.client, names), nothing),
            *self._cached("defaults", lambda: list(moved_group_findings(self.client, pods)), nothing),
        ]

    def _gather_evidence(self, objects: RingObjects) -> Evidence:
        now, pods = self.now, [pod.member for pod in objects.pods]
        services = objects.services or ()
        quoted = [outage.pods[0] for outage in islice(visible_outages(pods, services, self.scope, now), MAX_LOGS)]
        evidence = self._unready.examine(objects.pods, now, flagged_pods(pods, services), quoted)
        safeguards = {pod.member.uid: pod.safeguards for pod in objects.pods if pod.safeguards}
        evidence = replace(evidence, safeguards=safeguards)
        evidence = replace(
            evidence, bound_services=self._bound_services(pods), members_services=self._members_services(objects.pods)
        )
        configured = [pod for pod in pods if sources(pod) and not pod.terminating_or_finished]
        strategies = self._update_strategies(configured)
        versions = self._config_versions([*configured, *successors(configured, strategies)])
        evidence = replace(evidence, update_strategies=strategies, config_versions=versions)
        unusable = self._cached("variables", partial(self._unusable_variables, objects.pods), None)
        evidence = replace(
            evidence, missing_secrets=self._missing_secrets(objects.pods), unusable_variables=unusable or {}
        )
        groups = quorums(pods, evidence)
        if any(map(majority_node, groups)):
            evidence = replace(evidence, nodes=self._cached("nodes", self._list_nodes, None))
        if groups or any(guards.is_exposed_to_karpenter for guards in safeguards.values()):
            evidence = replace(evidence, node_labels=self._cached("node labels", self._list_node_labels, NodeLabels()))
        return replace(evidence, budgets=self._cached("budgets", self._list_budgets, None) if safeguards else None)

    def _config_versions(self, pods: Iterable[RingPod]) -> Versions:
        """Read the ConfigMaps and Secrets that configure the pods, as far as the user may. No value is kept."""

        def read(source: Source) -> Versions:
            path = path_to("/api/v1/namespaces", source.namespace, f"{source.kind.lower()}s", source.name)
            return {source: SourceVersion.read(source.kind, self.client.get(path))}

        versions: dict[Source, SourceVersion | None] = {}
        for source in sorted({source for pod in pods for source in sources(pod)})[:_MAX_CONFIG_SOURCES]:
            on_status: dict[int, Versions] = {403: {}, 404: {source: None}}
            found = self._cached(source, partial(read, source), on_status[403], on_status)
            versions.update(found)
        return versions

    def _missing_secrets(self, pods: Iterable[ObservedPod]) -> frozenset[tuple[str, str]]:
        required = {(p.member.namespace, name) for p in pods if p.safeguards for name in p.safeguards.required_secrets}
        checked = sorted(required)[:_MAX_CONFIG_SOURCES]
        return frozenset(secret for secret in checked if self._exists("secrets", *secret) is False)

    def _unusable_variables(self, pods: Iterable[ObservedPod]) -> dict[str, list[UnreadyReason]]:
        """Judge tokens and the variables of config-from-env, as far as the user may read them. No value is kept."""

        @cache
        def find(namespace: str, kind: str, name: str) -> Values | None:
            if find.cache_info().currsize >= _MAX_CONFIG_SOURCES:
                return None
            try:
                return read_values(
                    kind, self.client.get(path_to("/api/v1/namespaces", namespace, f"{kind.lower()}s", name))
                )
            except ApiError as error:
                return ABSENT if error.status == 404 else None

        return {
            pod.uid: list(safeguards.variables.problems(partial(find, pod.namespace)))
            for pod, _, safeguards in pods
            if safeguards and not pod.terminating_or_finished
        }

    def _update_strategies(self, pods: Iterable[RingPod]) -> Strategies:
        def read(workload: Workload) -> UpdateStrategy | None:
            path = BY_KIND[workload.group, workload.kind].path(workload.namespace, workload.name)
            return UpdateStrategy.read(self.client.get(path))

        workloads = sorted({pod.workload for pod in pods if has_strategy(pod.workload)})
        found = ((key, self._cached(key, partial(read, key), None)) for key in workloads[:_MAX_CONFIG_SOURCES])
        return {key: strategy for key, strategy in found if strategy}

    def _bound_services(self, pods: Iterable[RingPod]) -> dict[tuple[str, str], BindTarget | None]:
        targets = sorted({(bind.namespace, bind.service) for pod in pods for bind in pod.service_binds})
        on_status: dict[int, BindTarget | None] = {404: BindTarget(None), 403: None}
        return {
            target: self._cached(("service", target), partial(self._read_bound_service, *target), None, on_status)
            for target in targets[:_MAX_BOUND_SERVICES]
        }

    def _members_services(self, pods: Iterable[ObservedPod]) -> MembersServices:
        def read(namespace: str, name: str) -> Object | None:
            return self.client.get(path_to("/api/v1/namespaces", namespace, "services", name))

        named = {(pod.namespace, guards.clustering.members_service) for pod, _, guards in pods if guards}
        keys = sorted((namespace, name) for namespace, name in named if name)[:_MAX_BOUND_SERVICES]
        on_status: dict[int, Object | None] = {404: {}, 403: None}
        found = {key: self._cached(("members", key), partial(read, *key), None, on_status) for key in keys}
        return {key: raw for key, raw in found.items() if raw is not None}

    def _read_bound_service(self, namespace: str, name: str) -> BindTarget | None:
        stored = self.client.get(path_to("/api/v1/namespaces", namespace, "services", name))
        found = bound_service(stored)
        if not found.cluster_ip:
            return BindTarget(found)
        path = collection_path("/apis/discovery.k8s.io/v1", "endpointslices", namespace)
        slices = none_on_status(
            lambda: list(list_objects(self.client, path, f"kubernetes.io/service-name={name}")), 403
        )
        # Pods that lack the named target ports are listed in a slice without ports, and get no traffic.
        endpoints = (endpoint for raw in slices or () if raw.get("ports") for endpoint in sequence(raw, "endpoints"))
        # An endpoint without the condition counts as ready (Kubernetes API reference, EndpointConditions).
        is_ready = any(mapping(endpoint, "conditions").get("ready") is not False for endpoint in endpoints)
        if slices is None or is_ready:
            return BindTarget(found)
        selector = mapping(mapping(stored, "spec"), "selector")
        is_idle = bool(selector) and any(selector.items() <= labels.items() for labels in self._idle_labels(namespace))
        return BindTarget(found, is_empty=True, is_idle=is_idle)

    def _idle_labels(self, namespace: str) -> list[Mapping[str, str]]:
        return self._cached(("idle", namespace), partial(idle_pod_labels, self.client, namespace), [])

    def _list_nodes(self) -> frozenset[str] | None:
        """Return some of the nodes that accept any pod. One page has enough of them to spread a group."""
        page, _ = next(self.client.list("/api/v1/nodes", fields="spec.unschedulable=false", limit=_MAX_NODES))
        return frozenset(
            node["metadata"]["name"]
            for node in page
            if all(taint.get("effect") == "PreferNoSchedule" for taint in sequence(mapping(node, "spec"), "taints"))
        )

    def _list_node_labels(self) -> NodeLabels:
        return NodeLabels.read(list_objects(self.client, "/api/v1/nodes", metadata_only=True))

    def _network_policies(self, namespace: str) -> list[Object]:
        path = collection_path("/apis/networking.k8s.io/v1", "networkpolicies", namespace)
        return self._cached(path, lambda: list(list_objects(self.client, path)), [])

    def _list_budgets(self) -> Budgets | None:
        return Budgets(list_objects(self.client, self.path("poddisruptionbudgets", "/apis/policy/v1")))

    @property
    def now(self) -> float:
        """The API server's time, in seconds since the epoch."""
        return server_time(self.client).timestamp()

    def path(self, resource: str, root: str = "/api/v1") -> str:
        """Return the path of a collection within the scope."""
        return collection_path(root, resource, self.scope.namespace)

    def may_list(self, resource: str) -> bool:
        """Return whether the user can list a core resource within the scope."""
        with self._pod_list_errors():
            return none_on_status(lambda: next(self.client.list(self.path(resource), limit=1)), 403) is not None

    def require_pod_access(self) -> None:
        """Raise CommandError if pods cannot be listed."""
        with self._pod_list_errors():
            next(self.client.list(self.path("pods"), labels=SELECTOR, limit=1))

    def require_namespace(self) -> None:
        """Raise CommandError if the namespace does not exist, which a list request does not reveal."""
        try:
            if self.scope.namespace:
                read_namespace(self.client, self.scope.namespace)
        except ApiError as error:
            if error.status == 404:
                raise CommandError(f"there is no namespace {self.scope.namespace}") from None

    def _existing_secrets(self, secrets: Collection[tuple[str, str]]) -> dict[tuple[str, str], bool | None]:
        """Return which Secrets exist. For many rings, one list finds most of them, and the rest are read singly."""
        listed: frozenset[tuple[str, str]] = frozenset()
        if len(secrets) > _MAX_SINGLE_SECRET_READS:
            listed = self._cached("secrets", self._list_secrets, listed, {403: listed})
        return {secret: secret in listed or self._exists("secrets", *secret) for secret in secrets}

    def _list_secrets(self) -> frozenset[tuple[str, str]]:
        labels = f"{service.MANAGED_BY[0]}={service.MANAGED_BY[1]}"
        listed = (
            raw["metadata"] for raw in list_objects(self.client, self.path("secrets"), labels, metadata_only=True)
        )
        return frozenset((metadata["namespace"], metadata["name"]) for metadata in listed)

    def _exists(self, resource: str, namespace: str, name: str) -> bool | None:
        """Return whether an object exists, or None if unknown. Only its metadata is read, never its data."""
        try:
            path = path_to("/api/v1/namespaces", namespace, resource, name)
        except ApiError:  # No object can have this name.
            return False
        return self._cached(
            path, lambda: bool(self.client.get(path, metadata_only=True)), None, {404: False, 403: None}
        )

    def with_followers(self, report: RingReport) -> RingReport:
        """Add the workloads that follow a channel to a report, and the kinds of workloads that cannot be listed."""
        listed = {kind: self._list_followers(kind) for kind in KINDS}
        return replace(
            report,
            followers=tuple(follower for followers in listed.values() for follower in followers or ()),
            unlisted_kinds=tuple(kind for kind, followers in listed.items() if followers is None),
        )

    def _list_followers(self, kind: str) -> list[FollowerStatus] | None:
        """Return the workloads of a kind that follow a channel, or None if they cannot be listed."""

        def fetch() -> list[FollowerStatus] | None:
            workloads = list_objects(
                self.client, self.path(f"{kind.lower()}s", "/apis/apps/v1"), FOLLOWED, metadata_only=True
            )
            return [follower for raw in workloads if (follower := FollowerStatus.read(kind, raw))]

        on_status: dict[int, list[FollowerStatus] | None] = {403: None}
        return self._cached(("followers", kind), fetch, None, on_status)

    def _has_members_elsewhere(self, ring: Ring) -> bool:
        """Return whether the ring has, or may have, pods in other namespaces."""
        labels = f"{RING_LABEL}={ring}"
        return self._cached(ring, lambda: bool(next(self.client.list("/api/v1/pods", labels=labels, limit=1))[0]), True)

    def _pod_list_errors(self) -> AbstractContextManager[None]:
        """Turn an ApiError about pods or Services into a CommandError."""
        location, advice = f"namespace {self.scope.namespace}", " list and watch pods and Services"
        if not self.scope.namespace:
            location, advice = "all namespaces", advice + ", or select one namespace with -n NAME"
        return api_errors(self.client, f"list the pods of {location}", advice)


@contextmanager
def open_ring_reader(options: RingOptions) -> Iterator[RingReader]:
    """Connect to the cluster that the options select. Raises CommandError."""
    with connect(options.kubeconfig, options.context) as client:
        yield RingReader(client, options)


def unique_pods(pods: Iterable[ObservedPod]) -> list[ObservedPod]:
    """Remove duplicates: a pod whose labels are being changed may match both selectors."""
    return list({pod.member.uid: pod for pod in pods}.values())


def observe_pod(raw: Object) -> ObservedPod:
    injected = read_injected(raw)
    pod = reduce_pod(raw, injected)
    if injected is None:
        return ObservedPod(pod, None, None)
    return ObservedPod(pod, unready_container(raw, pod, injected.record.container), read_safeguards(raw, injected, pod))
