"""Read what a cluster already has of the workload that `habitat-webhook new` is about to print.

Only the response 404, or a complete list, proves that an object is absent. Any other failure leaves it unknown.
"""

import re
from base64 import b64decode
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any

from webhook.common.kube.client import Client
from webhook.common.kube.errors import NO_RESPONSE, ApiError, ConfigError, none_on_status
from webhook.common.kube.kubeconfig import NoContextError
from webhook.common.kube.paths import path_to
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.cluster.api_errors import describe_api_error
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.packages.generator.existing import Existing, StoredData, StoredObject, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions

_ROOTS = {"PodDisruptionBudget": "/apis/policy/v1", "NetworkPolicy": "/apis/networking.k8s.io/v1"}


class _UnreadableError(Exception):
    """The user has no permission for an object."""


class _ServerError(CommandError):
    """The API server has failed, so a retry may know more."""

    def __init__(self, cause: str) -> None:
        super().__init__(f"{cause}. Try again, or add --offline --assume-new if the workload is new")
        self.cause = cause


class _NoConnectionError(Exception):
    """The API server does not respond, or does not accept the user's credential."""


def read_existing(kubeconfig: Path | None, context: str, flags: WorkloadOptions, *, reads_service: bool) -> Existing:
    """Read as much as the user may. Raises CommandError if the API server fails, because a retry would know more."""
    try:
        client = Client.connect(kubeconfig, context=context, as_user=True)
    except ConfigError as error:
        is_named = bool(context) or (kubeconfig is not None and not kubeconfig.exists())
        return Existing(failure=str(error) if is_named or not _has_no_cluster(error) else "")
    with closing(client):
        try:
            return _read(client, flags, reads_service=reads_service)
        except (_NoConnectionError, _UnreadableError) as error:
            return Existing(failure=str(error))


def read_objects(
    kubeconfig: Path | None, context: str, namespace: str, references: Sequence[tuple[str, str]]
) -> dict[tuple[str, str], StoredObject]:
    """Read objects by kind and name. A failure does not stop the command, because no data depends on them."""

    def read(client: Client, kind: str, name: str) -> StoredObject:
        try:
            return StoredObject(_get(client, _ROOTS.get(kind, "/api/v1"), namespace, kind, name))
        except (_UnreadableError, _NoConnectionError) as error:
            return StoredObject(error=str(error))
        except _ServerError as error:
            return StoredObject(error=error.cause)

    with closing(Client.connect(kubeconfig, context=context, as_user=True)) as client:
        return {reference: read(client, *reference) for reference in references}


def _has_no_cluster(error: ConfigError) -> bool:
    """Return whether kubectl has no cluster either. It can still select a context that is not the current one."""
    return isinstance(error, NoContextError) and not error.has_contexts


def _read(client: Client, flags: WorkloadOptions, *, reads_service: bool) -> Existing:
    namespace, name = flags.namespace or client.namespace, flags.name
    kinds = ("StatefulSet", "Deployment") if flags.has_claims else ("Deployment", "StatefulSet")
    # A StatefulSet that replaces a Deployment joins its group.
    workload = _read_workload(client, namespace, kinds[0], name) or _read_workload(client, namespace, kinds[1], name)
    if flags.may_have_claims and workload.kind == "Deployment" and not workload.replicas:  # Its data may have moved.
        workload = _read_workload(client, namespace, "StatefulSet", name) or workload
    existing = Existing(workload, namespace=namespace, limited_resources=None, limited_anywhere=None)
    if flags.may_have_claims and not workload and (claims := _claims(client, namespace, name)):
        existing.orphaned_claim = claims[0]
        existing.storage_class = _read_storage_class(client, namespace, claims[0])
        existing.has_default_class = _is_default_class(client, existing.storage_class)
        existing.workload = _read_orphan(client, namespace, name, len(claims))
    if flags.may_have_claims and existing.workload:
        existing.deployment = _deployment_with_pods(client, existing, name)
    if flags.own_secret or flags.may_have_passwords:
        existing.secret = _read_data(client, namespace, "Secret", flags.secret_name)
    for option, source_kind in (("config-secret", "Secret"), ("config-map", "ConfigMap")):
        if source := existing.workload.option(option):
            existing.config = _read_data(client, namespace, source_kind, source)
    if reads_service:
        existing.service = _read_service(client, namespace, name)
    if not existing.workload:
        existing.limited_resources = _read_limited_resources(client, namespace)
        if flags.plan.lacks_login:
            existing.network_policies = _read_network_policies(client, namespace)
        if not flags.namespace:  # The user may have meant the namespace that kubectl gets.
            existing.may_exist_elsewhere = _may_exist_elsewhere(client, name, as_service=reads_service)
            existing.limited_anywhere = _read_limited_resources(client, "")
    return existing


@contextmanager
def _reading(client: Client, action: str) -> Iterator[None]:
    try:
        yield
    except ApiError as error:
        message = describe_api_error(client, error, action)
        if error.status in (NO_RESPONSE, 401):
            raise _NoConnectionError(message) from None
        if error.status == 403:
            raise _UnreadableError(message) from None
        raise _ServerError(message) from None


def _get(client: Client, root: str, namespace: str, kind: str, name: str) -> Mapping[str, Any]:
    plural = "networkpolicies" if kind == "NetworkPolicy" else f"{kind.lower()}s"
    path = path_to(f"{root}/namespaces", namespace, plural, name)
    with _reading(client, f"get {kind} {name}"):
        return none_on_status(lambda: client.get(path), 404) or {}


def _read_workload(client: Client, namespace: str, kind: str, name: str) -> StoredWorkload:
    return StoredWorkload(_get(client, "/apis/apps/v1", namespace, kind, name))


def _deployment_with_pods(client: Client, existing: Existing, name: str) -> StoredWorkload:
    """Return the Deployment of this name. It causes only a warning, so a failure to read it does not stop `new`."""
    with suppress(_UnreadableError, _ServerError, _NoConnectionError):
        is_read = existing.workload.kind == "Deployment"
        found = existing.workload if is_read else _read_workload(client, existing.namespace, "Deployment", name)
        if found.replicas:
            return found
    return StoredWorkload()


def _names(client: Client, root: str, kind: str, namespace: str) -> list[str]:
    with _reading(client, f"list {kind}s"):
        path = collection_path(root, f"{kind.lower()}s", namespace)
        return [item["metadata"]["name"] for item in list_objects(client, path, metadata_only=True)]


def _claims(client: Client, namespace: str, name: str) -> list[str]:
    """Return the claims that a StatefulSet of this name would use."""
    names = _names(client, "/api/v1", "PersistentVolumeClaim", namespace)
    return [claim for claim in names if re.fullmatch(rf"data-{re.escape(name)}-[0-9]+", claim)]


def _read_storage_class(client: Client, namespace: str, claim: str) -> str | None:
    """Return the class of a claim, if it has one."""
    with _reading(client, "list PersistentVolumeClaims"):  # The command needs no permission to get a claim.
        claims = list_objects(client, collection_path("/api/v1", "persistentvolumeclaims", namespace))
        spec = next((mapping(item, "spec") for item in claims if item["metadata"]["name"] == claim), {})
    name: str | None = spec.get("storageClassName")
    return name


def _is_default_class(client: Client, name: str | None) -> bool | None:
    """Return whether a claim gets this class without asking for it, or None if the class cannot be read."""
    if not name:
        return name is None
    with suppress(_UnreadableError), _reading(client, f"get StorageClass {name}"):
        found = none_on_status(lambda: client.get(path_to("/apis/storage.k8s.io/v1/storageclasses", name)), 404)
        return annotations_of(found or {}).get("storageclass.kubernetes.io/is-default-class") == "true"
    return None


def _read_orphan(client: Client, namespace: str, name: str, claims: int) -> StoredWorkload:
    """Return the last revision that `kubectl delete --cascade=orphan` has left, as it does when volumes are resized."""
    path = collection_path("/apis/apps/v1", "controllerrevisions", namespace)
    with _reading(client, "list ControllerRevisions"):
        revision = max(list_objects(client, path, f"app={name}"), key=lambda item: item["revision"], default=None)
    if revision is None:
        return StoredWorkload()
    # Scaling down leaves claims behind, so their number is only an upper limit for the size.
    replicas = claims
    with suppress(_UnreadableError):
        pods = (
            re.fullmatch(rf"{re.escape(name)}-([0-9]+)", pod) for pod in _names(client, "/api/v1", "Pod", namespace)
        )
        replicas = max((int(pod[1]) + 1 for pod in pods if pod), default=claims)
    template = {key: value for key, value in revision["data"]["spec"]["template"].items() if key != "$patch"}
    return StoredWorkload({"metadata": {"name": name}, "spec": {"template": template, "replicas": replicas}})


def _may_exist_elsewhere(client: Client, name: str, *, as_service: bool) -> bool:
    with suppress(_UnreadableError):
        has_workload = any(name in _names(client, "/apis/apps/v1", kind, "") for kind in ("StatefulSet", "Deployment"))
        has_service = as_service and name in _names(client, "/api/v1", "Service", "")
        return has_workload or has_service or bool(_claims(client, "", name))
    return True


def _read_service(client: Client, namespace: str, name: str) -> Mapping[str, Any] | None:
    """Return None without permission."""
    with suppress(_UnreadableError):
        return _get(client, "/api/v1", namespace, "Service", name)
    return None


def _read_data(client: Client, namespace: str, kind: str, name: str) -> StoredData:
    try:
        raw = _get(client, "/api/v1", namespace, kind, name)
    except _UnreadableError as error:
        return StoredData(error=str(error))
    values = mapping(raw, "data")
    if kind == "Secret":
        values = {key: b64decode(value).decode(errors="replace") for key, value in values.items()}
    return StoredData(
        values,
        has_owner=bool(sequence(mapping(raw, "metadata"), "ownerReferences")),
        type=string(raw, "type"),
        is_binary=any("\N{REPLACEMENT CHARACTER}" in text for text in values.values()),
    )


def _read_network_policies(client: Client, namespace: str) -> list[Mapping[str, Any]] | None:
    """Return None without permission."""
    with suppress(_UnreadableError), _reading(client, "list NetworkPolicies"):
        return list(list_objects(client, collection_path(_ROOTS["NetworkPolicy"], "networkpolicies", namespace)))
    return None


def _read_limited_resources(client: Client, namespace: str) -> frozenset[str] | None:
    """Return None without permission, so that the manifest requests nothing that a LimitRange could refuse."""
    with suppress(_UnreadableError), _reading(client, "list LimitRanges"):
        return frozenset(
            resource
            for limit_range in list_objects(client, collection_path("/api/v1", "limitranges", namespace))
            for limit in sequence(mapping(limit_range, "spec"), "limits")
            for constraint in limit
            for resource in mapping(limit, constraint)
        )
    return None
