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
from webhook.common.objects.raw import annotations_of, mapping, sequence
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.cluster.connection import describe_api_error
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.packages.generator.existing import Existing, StoredData, StoredObject, StoredWorkload


class _UnreadableError(Exception):
    """The user has no permission for an object."""


class _ServerError(CommandError):
    """The API server has failed, so a retry may know more."""

    def __init__(self, cause: str) -> None:
        super().__init__(f"{cause}. Try again, or add --offline if the workload is new")
        self.cause = cause


class _NoConnectionError(Exception):
    """The API server does not respond, or does not accept the user's credential."""


def read_existing(
    kubeconfig: Path | None,
    context: str,
    namespace: str,
    name: str,
    *,
    has_claims: bool,
    secret_name: str,
    reads_service: bool,
) -> Existing:
    """Read as much as the user may. Raises CommandError if the API server fails, because a retry would know more.

    An empty `namespace` means that of the context. An empty `secret_name` means that no passwords are needed.
    """
    try:
        client = Client.connect(kubeconfig, context=context, as_user=True)
    except ConfigError as error:
        is_named = bool(context) or (kubeconfig is not None and not kubeconfig.exists())
        return Existing(failure=str(error) if is_named or not _has_no_cluster(error) else "")
    with closing(client):
        try:
            existing = _read(client, namespace, name, has_claims=has_claims, secret_name=secret_name)
            if reads_service:
                existing.service = _read_service(client, existing, name, has_scope=bool(namespace))
        except _NoConnectionError as error:
            return Existing(is_unreadable=True, doubt=str(error), failure=str(error))
    return existing


def read_objects(
    kubeconfig: Path | None, context: str, namespace: str, references: Sequence[tuple[str, str]]
) -> dict[tuple[str, str], StoredObject]:
    """Read objects by kind and name. A failure does not stop the command, because no data depends on them."""

    def read(client: Client, kind: str, name: str) -> StoredObject:
        root = "/apis/policy/v1" if kind == "PodDisruptionBudget" else "/api/v1"
        try:
            return StoredObject(_get(client, root, namespace, kind, name))
        except (_UnreadableError, _NoConnectionError) as error:
            return StoredObject(error=str(error))
        except _ServerError as error:
            return StoredObject(error=error.cause)

    with closing(Client.connect(kubeconfig, context=context, as_user=True)) as client:
        return {reference: read(client, *reference) for reference in references}


def _has_no_cluster(error: ConfigError) -> bool:
    """Return whether kubectl has no cluster either. It can still select a context that is not the current one."""
    return isinstance(error, NoContextError) and not error.has_contexts


def _read(client: Client, scope: str, name: str, *, has_claims: bool, secret_name: str) -> Existing:
    namespace = scope or client.namespace
    existing = Existing(doubt="", is_unreadable=True, namespace=namespace)
    kind, other_kind = ("StatefulSet", "Deployment") if has_claims else ("Deployment", "StatefulSet")
    try:
        existing.workload = _read_workload(client, namespace, kind, name)
    except _UnreadableError as error:
        existing.doubt = existing.failure = str(error)
        return existing
    try:
        # A StatefulSet that replaces a Deployment joins its group.
        existing.workload = existing.workload or _read_workload(client, namespace, other_kind, name)
        existing.is_unreadable = False
        if has_claims and not existing.workload and (claims := _claims(client, namespace, name)):
            existing.has_orphaned_claims = True
            existing.storage_class = _read_storage_class(client, namespace, claims[0])
            existing.has_default_class = _is_default_class(client, existing.storage_class)
            existing.workload = _read_orphan(client, namespace, name, len(claims))
            existing.has_only_claims = not existing.workload
            existing.doubt = "" if existing.workload else f"the claim {claims[0]} exists without its StatefulSet"
        # The user may have meant the namespace that kubectl gets.
        if not (scope or existing.workload or existing.doubt) and _may_exist_elsewhere(client, name):
            existing.doubt = "the command has no --namespace, and another namespace may have it"
    except _UnreadableError as error:
        # The workload that the manifest would replace is absent. The doubt withholds the defaults for new groups.
        existing.doubt = str(error)
    if has_claims and existing.workload:
        existing.deployment = _deployment_with_pods(client, existing, name)
    if secret_name:
        existing.secret = _read_data(client, namespace, "Secret", secret_name)
    for option, source_kind in (("config-secret", "Secret"), ("config-map", "ConfigMap")):
        if source := existing.workload.option(option):
            existing.config = _read_data(client, namespace, source_kind, source)
    if existing.is_new:
        existing.limited_resources = _read_limited_resources(client, namespace)
        existing.limited_anywhere = None if scope else _read_limited_resources(client, "")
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
    path = path_to(f"{root}/namespaces", namespace, f"{kind.lower()}s", name)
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


def _may_exist_elsewhere(client: Client, name: str) -> bool:
    with suppress(_UnreadableError):
        has_workload = any(name in _names(client, "/apis/apps/v1", kind, "") for kind in ("StatefulSet", "Deployment"))
        return has_workload or bool(_claims(client, "", name))
    return True


def _read_service(client: Client, existing: Existing, name: str, *, has_scope: bool) -> Mapping[str, Any] | None:
    """Return None without permission, or if the manifest may go to another namespace that has such a Service."""
    with suppress(_UnreadableError):
        service = _get(client, "/api/v1", existing.namespace, "Service", name)
        may_go_elsewhere = existing.is_new and not has_scope
        if service or not (may_go_elsewhere and name in _names(client, "/api/v1", "Service", "")):
            return service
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
        is_binary=any("\N{REPLACEMENT CHARACTER}" in text for text in values.values()),
    )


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
