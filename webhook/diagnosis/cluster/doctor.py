"""List the objects of a cluster for `habitat-webhook doctor`, and have each of them examined."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from webhook.admission.policy.policy import Policy
from webhook.common.findings.model import Finding
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.objects.raw import controller_of, mapping, sequence
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM, pluralize
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.injection_off import InjectionOff
from webhook.diagnosis.cluster.installation import Installation, read_installation
from webhook.diagnosis.cluster.ring_reader import RingOptions, RingReader
from webhook.diagnosis.cluster.workload_ref import resolve_template
from webhook.diagnosis.doctor.examine import Examiner, Object, is_top_level
from webhook.diagnosis.doctor.installation_findings import open_ring_findings, webhook_down
from webhook.diagnosis.doctor.report import DoctorReport
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.resources import ARGO_ROLLOUT, POD, RESOURCES, Resource
from webhook.diagnosis.queries import list_objects, read_namespace
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject


def examine_cluster(client: Client, namespace: str, candidate: Policy | None = None) -> DoctorReport:
    """Examine one namespace, or all if `namespace` is empty. `candidate` is a policy to try. Raises CommandError."""
    installation = read_installation(client, namespace)
    report = DoctorReport()
    if installation.version_mismatch:
        report.unchecked.append(f"outdated settings: {installation.version_mismatch}")
    report.unchecked += installation.notes
    namespaces = _read_namespaces(client, namespace, report)
    examiner = Examiner(
        installation.entries,
        installation.context,
        namespaces,
        installation.dry_run,
        # With assumed settings, every pod could look stale, and --fix would restart all workloads for nothing.
        injects_like_webhook=False if installation.context_is_incomplete else installation.injects_like_webhook,
        candidate=candidate,
    )
    for finding in open_ring_findings(installation.context, namespace):
        examiner.add(finding)
    for readable_namespace in namespaces.values():
        examiner.examine_namespace(readable_namespace)
    injection_off = InjectionOff(installation.context, namespaces)
    for pod in _list(client, POD, namespace, report):
        examiner.examine_pod(pod)
        injection_off.examine(pod)
        report.pods += 1
    for resource, workload in _list_workloads(client, namespace, report):
        examiner.examine_workload(resource, workload)
        report.workloads += 1
    for entry in installation.entries:
        _check_endpoints(client, entry, examiner, report)
    if examiner.uncompared_pods:
        report.unchecked.append(
            f"outdated settings of {pluralize(examiner.uncompared_pods, 'pod')}: no test pod was injected to compare "
            f"with; `{PROGRAM} check` says why"
        )
    report.findings = [
        *injection_off.findings,
        *examiner.findings,
        *_ring_findings(client, namespace, installation, report),
    ]
    report.restart_targets = list(examiner.restart_targets.values())
    return report


def _read_namespaces(client: Client, namespace: str, report: DoctorReport) -> dict[str, Namespace]:
    """Return the namespaces to examine by name, or none if the user lacks permission to read them."""
    namespaces: dict[str, Namespace] = {}
    with api_errors(client, "get namespaces"), _skip_if_forbidden("the labels of namespaces", report):
        if not namespace:
            listed = list_objects(client, "/api/v1/namespaces", metadata_only=True)
            namespaces = {raw["metadata"]["name"]: Namespace.from_object(raw) for raw in listed}
        elif raw := none_on_status(lambda: read_namespace(client, namespace), 404):
            namespaces = {namespace: Namespace.from_object(raw)}
        else:
            raise CommandError(f"there is no namespace {namespace}")
    return namespaces


def _list_workloads(client: Client, namespace: str, report: DoctorReport) -> Iterator[tuple[Resource, KubeObject]]:
    """Yield the top-level workloads. Argo is optional, so Rollouts are listed only if one of them has a ReplicaSet."""
    owners = set()
    for resource in (resource for resource in RESOURCES if resource not in (POD, ARGO_ROLLOUT)):
        for raw in _list(client, resource, namespace, report):
            owner = controller_of(raw)
            owners.add((owner.get("apiVersion"), owner.get("kind")))
            if is_top_level(raw):
                yield resource, KubeObject(raw, (), resource.api_version, resource.kind)
    if (ARGO_ROLLOUT.api_version, ARGO_ROLLOUT.kind) in owners:
        with api_errors(client, "list rollouts"), _skip_if_forbidden(ARGO_ROLLOUT.plural, report):
            rollouts = none_on_status(lambda: list(list_objects(client, ARGO_ROLLOUT.collection(namespace))), 404)
            yield from ((ARGO_ROLLOUT, resolve_template(client, ARGO_ROLLOUT, raw)) for raw in rollouts or ())


def _list(client: Client, resource: Resource, namespace: str, report: DoctorReport) -> Iterator[dict[str, Any]]:
    with api_errors(client, f"list {resource.plural}"), _skip_if_forbidden(resource.plural, report):
        yield from list_objects(client, resource.collection(namespace))


@contextmanager
def _skip_if_forbidden(subject: str, report: DoctorReport) -> Iterator[None]:
    """If a request in the block is forbidden, record `subject` as unchecked and continue after the block."""
    try:
        yield
    except ApiError as error:
        if error.status != 403:
            raise
        report.unchecked.append(f"{subject}: {error.message}")


def _check_endpoints(client: Client, entry: WebhookEntry, examiner: Examiner, report: DoctorReport) -> None:
    namespace, slash, name = entry.service.partition("/")
    if entry.service.startswith("https:") or not slash:
        return  # the entry has a URL, which may lead outside the cluster
    with (
        api_errors(client, f"read Service {entry.service}"),
        _skip_if_forbidden(f"the endpoints of {entry.name}", report),
    ):
        slices = path_to("/apis/discovery.k8s.io/v1/namespaces", namespace, "endpointslices")
        if not any(map(_has_ready_endpoint, list_objects(client, slices, f"kubernetes.io/service-name={name}"))):
            path = path_to("/api/v1/namespaces", namespace, "services", name)
            service = none_on_status(lambda: client.get(path, metadata_only=True), 404)
            examiner.add(webhook_down(entry, service_exists=service is not None))


def _ring_findings(client: Client, namespace: str, installation: Installation, report: DoctorReport) -> list[Finding]:
    """Return the findings of `status`, except for those that are declared as STATUS_ONLY."""
    shared = installation.context.settings.shared_rings
    cluster = RingReader(client, RingOptions(namespace=namespace, all_namespaces=not namespace, shared=shared))
    ring_report = cluster.report(cluster.read(), with_defaults=False)
    report.unchecked += [str(each) for each in ring_report.unchecked if not each.has_failed]
    in_rings = [
        replace(finding, subject=f"Ring/{status.ring.name}", namespace=status.ring.namespace)
        for status in ring_report.rings
        for finding in status.findings
    ]
    findings = (*ring_report.general_findings, *in_rings, *ring_report.findings)
    return [finding for finding in findings if not finding.kind.status_only]


def _has_ready_endpoint(endpoint_slice: Object) -> bool:
    """Return whether an EndpointSlice has a ready endpoint. The API defines a missing condition as ready."""
    endpoints = sequence(endpoint_slice, "endpoints")
    return any(mapping(endpoint, "conditions").get("ready") is not False for endpoint in endpoints)
