"""Check what the pods of a generated manifest would meet in their namespace."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from webhook.admission.policy.subject import NAME_LABEL
from webhook.common.commands import command
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.manifests.documents import parse
from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import Ring
from webhook.common.text import escape_controls, join_names
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.connection import connect, connection_arguments
from webhook.diagnosis.cluster.existing_installation import ENFORCE_LABEL
from webhook.diagnosis.cluster.installation import read_installation
from webhook.diagnosis.explain.explanation import Result, Subject, explain
from webhook.diagnosis.explain.resources import DEPLOYMENT, STATEFUL_SET
from webhook.diagnosis.queries import collection_path, list_objects, read_implicit_rings, read_namespace
from webhook.diagnosis.status.services import workload_names
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.namespaces import Namespace
from webhook.inject.reasons import Reason
from webhook.inject.workloads import KubeObject
from webhook.packages.generator.generate import Manifest
from webhook.packages.generator.notes import Preflight
from webhook.rings.core.pod_parser import ring_pod

_NOT_ENABLED = (Reason.NAMESPACE_NOT_ENABLED.code, Reason.NAMESPACE_DISABLED.code)


def check_namespace(manifest: Manifest, kubeconfig: Path | None, context: str) -> Preflight:
    """Return the options that the pods would get, and everything that would keep them from running as intended.

    Raises CommandError if the cluster cannot be read.
    """
    workload, namespace = parse(manifest.text, "the manifest", [])[0].value, manifest.workload.namespace
    warnings: list[str] = []
    with connect(kubeconfig, context, "; or use --offline") as client:
        name = namespace or client.namespace
        kubectl = command("kubectl{}", connection_arguments(kubeconfig, context))
        with api_errors(client, f"get namespace {name}", "; or use --offline"):
            raw = none_on_status(lambda: read_namespace(client, name), 404)
        if raw is None:
            warnings.append(f"there is no namespace {name}: " + command("{} create namespace {}", kubectl, name))
        target = Namespace(name, {NAME_LABEL: name}, {}) if raw is None else Namespace.from_object(raw)
        installation = read_installation(client, name, assume_defaults=True)
        with api_errors(client, f"get Services in namespace {name}", "; or use --offline"):
            installed = installation.context.with_rings(name, read_implicit_rings(client, name))
        template = workload["spec"]["template"]
        resource = STATEFUL_SET if workload["kind"] == STATEFUL_SET.kind else DEPLOYMENT
        source = KubeObject(workload, (), workload["apiVersion"], workload["kind"])
        subject = Subject.from_object(source, resource, name)
        explanation = explain(subject, installation.entries, installed, target)
        if explanation.code in _NOT_ENABLED:
            label = command("{} label namespace {} {}=enabled --overwrite", kubectl, name, INJECTION_LABEL)
            warnings.append(
                f"namespace {name} is not enabled for injection, so the annotations have no effect: {label}"
            )
            enabled = replace(target, labels={**target.labels, INJECTION_LABEL: "enabled"})
            explanation = explain(subject, installation.entries, installed, enabled)
        if explanation.result is not Result.INJECTED:
            message = f"the pods are not injected in namespace {name}: {explanation.message} {explanation.advice}"
            warnings.append(escape_controls(message.rstrip()))
        warnings += (*explanation.problems, *explanation.warnings)
        is_restricted = template["spec"].get("securityContext", {}).get("runAsNonRoot")
        if target.labels.get(ENFORCE_LABEL) == "restricted" and not is_restricted:
            warnings.append(f"namespace {name} enforces the Pod Security Standard restricted: add --restricted")
        if spec := explanation.outcome.spec if explanation.outcome else None:
            warnings[:0] = _check_group(client, source, spec, name)
    return Preflight(warnings, spec.options if spec else None)


def _check_group(client: Client, workload: KubeObject, spec: SupervisorSpec, namespace: str) -> Iterator[str]:
    """Yield a message if other workloads of the namespace would share a leader with this one."""
    options, path = spec.options, collection_path("/api/v1", "pods", namespace)
    selector = f"{PREFIX}service={spec.service},{PREFIX}group={options.group}"
    with api_errors(client, f"list pods in namespace {namespace}", "; or use --offline"):
        pods = none_on_status(lambda: list(map(ring_pod, list_objects(client, path, selector))), 403) or []
    group, ring = f"{spec.service}.{options.group}", Ring.from_label(options.ring, namespace)
    others = workload_names(
        pod
        for pod in pods
        if (pod.ring, pod.service_group) == (ring, group)
        and (pod.has_leader_topology or options.topology == "leader")
        and not pod.belongs_to(workload.kind, workload.name)
    )
    if others:
        yield (
            f"the pods join the group {group} of {join_names(others)}, and share its leader and its data. For a "
            f"separate service, add --group {workload.name}"
        )
