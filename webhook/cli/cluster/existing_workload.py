"""Read what a cluster already has of the workload that `habitat-webhook new` is about to print.

Only the response 404, or a complete list, proves that an object is absent. Any other failure leaves it unknown.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from webhook.annotations.keys import PREFIX
from webhook.cli.cluster.installation import describe_api_error
from webhook.cli.errors import CommandError
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.inject import uninject
from webhook.kube.client import Client
from webhook.kube.errors import NO_RESPONSE, ApiError, ConfigError, none_on_status
from webhook.kube.kubeconfig import NoContextError
from webhook.kube.paths import path_to
from webhook.objects.raw import annotations_of, mapping, sequence, string

USER_TOML = "user.toml"
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


@dataclass(frozen=True, slots=True)
class StoredWorkload:
    """A Deployment or a StatefulSet. All its fields are empty if `raw` is."""

    raw: Mapping[str, Any] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.raw)

    @property
    def replicas(self) -> int:
        """The number of pods that the workload requests."""
        return int(mapping(self.raw, "spec").get("replicas", 1))

    @property
    def is_leader_group(self) -> bool:
        """Whether its pods elect a leader."""
        return self.option("topology") == "leader"

    @property
    def container(self) -> Mapping[str, Any]:
        """The container that `new` has printed, which has the name of the workload."""
        return _named(mapping(self.template, "spec"), "containers", string(mapping(self.raw, "metadata"), "name"))

    @property
    def last_applied(self) -> StoredWorkload:
        """The manifest of the last client-side `kubectl apply`, which lacks later patches and edits."""
        with suppress(ValueError):
            if isinstance(manifest := json.loads(string(annotations_of(self.raw), _LAST_APPLIED)), dict):
                return StoredWorkload(manifest)
        return StoredWorkload()

    def option(self, name: str) -> str:
        """Return an annotation of the pod template, by its name without our prefix."""
        return string(annotations_of(self.template), PREFIX + name)

    def applied_option(self, name: str) -> str:
        """Return an annotation as a manifest has last set it, or "" if that is not known."""
        is_current = self.is_applied_on_server(("spec", "template", "metadata", "annotations", PREFIX + name))
        return self.option(name) if is_current else self.last_applied.option(name)

    def is_applied_on_server(self, path: Sequence[str]) -> bool:
        """Return whether a server-side apply has set a field, or a part of it. The path must not enter a list.

        Such an apply stores no manifest, but it loses the ownership of a field that another client changes
        (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management).
        """
        for entry in sequence(mapping(self.raw, "metadata"), "managedFields"):
            owned = mapping(entry, "fieldsV1")
            for key in path[:-1]:
                owned = mapping(owned, f"f:{key}")
            if entry.get("operation") == "Apply" and f"f:{path[-1]}" in owned:
                return True
        return False

    def volume_at(self, path: str) -> Mapping[str, Any]:
        """Return the volume that the container mounts at a path, or {}."""
        mounts = sequence(self.container, "volumeMounts")
        name = next((mount["name"] for mount in mounts if mount["mountPath"] == path), "")
        return _named(mapping(self.template, "spec"), "volumes", name)

    def variable(self, name: str) -> Mapping[str, Any]:
        """Return an entry of the container's `env`, or {}."""
        return _named(self.container, "env", name)

    @property
    def template(self) -> Mapping[str, Any]:
        """The pod template, without what `habitat-webhook inject` has added to it."""
        return uninject(dict(mapping(mapping(self.raw, "spec"), "template")))

    @property
    def kind(self) -> str:
        """The kind of the workload, or "" if only its pods are left."""
        return string(self.raw, "kind")


def _named(parent: Mapping[str, Any], key: str, name: str) -> Mapping[str, Any]:
    return next((item for item in sequence(parent, key) if item.get("name") == name), {})


@dataclass(frozen=True, slots=True)
class StoredData:
    """A Secret or a ConfigMap. It has no values if it does not exist, or if it cannot be read."""

    values: Mapping[str, str] = field(default_factory=dict)
    has_owner: bool = False
    """Whether another object manages it, such as an ExternalSecret or a SealedSecret."""
    is_binary: bool = False
    """Whether a value is not UTF-8, so that `values` has only an approximation of it."""
    error: str = ""
    """Why it cannot be read."""


@dataclass(slots=True)
class Existing:
    """What exists of a workload. The defaults describe a run without a cluster, in which nothing is known."""

    workload: StoredWorkload = field(default_factory=StoredWorkload)
    is_unreadable: bool = False
    """Whether there is a cluster, but the workload could not be read."""
    doubt: str = "no cluster was read"
    """Why the group may exist although `workload` is empty."""
    failure: str = ""
    """Why a configured cluster was not read: it was not reached, or it has denied access to the workload."""
    namespace: str = ""
    """The namespace that was read."""
    secret: StoredData = field(default_factory=StoredData)
    """The Secret for the passwords."""
    config: StoredData = field(default_factory=StoredData)
    """The Secret or the ConfigMap from which the workload reads user.toml."""
    limited_resources: frozenset[str] | None = None
    """The resources that a LimitRange sets or limits for a new workload, or None if that is not known."""

    @property
    def is_new(self) -> bool:
        """Whether it is certain that neither the workload nor one of its claims exists."""
        return not (self.workload or self.doubt)


class _UnreadableError(Exception):
    """The user has no permission for an object."""


class _NoConnectionError(Exception):
    """The API server does not respond, or does not accept the user's credential."""


def read_existing(
    kubeconfig: Path | None, context: str, namespace: str, name: str, *, has_claims: bool, secret_name: str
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
            return _read(client, namespace, name, has_claims=has_claims, secret_name=secret_name)
        except _NoConnectionError as error:
            return Existing(is_unreadable=True, doubt=str(error), failure=str(error))


def _has_no_cluster(error: ConfigError) -> bool:
    """Return whether kubectl has no cluster either. It can still select a context that is not the current one."""
    return isinstance(error, NoContextError) and (str(error).endswith("it has: none") or "it has:" not in str(error))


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
            existing.workload = _read_orphan(client, namespace, name, len(claims))
            existing.doubt = "" if existing.workload else f"the claim {claims[0]} exists without its StatefulSet"
        # The user may have meant the namespace that kubectl gets.
        if not (scope or existing.workload or existing.doubt) and _may_exist_elsewhere(client, name):
            existing.doubt = "the command has no --namespace, and another namespace may have it"
    except _UnreadableError as error:
        # The workload that the manifest would replace is absent. The doubt withholds the defaults for new groups.
        existing.doubt = str(error)
    if secret_name:
        existing.secret = _read_data(client, namespace, "Secret", secret_name)
    for option, source_kind in (("config-secret", "Secret"), ("config-map", "ConfigMap")):
        if source := existing.workload.option(option):
            existing.config = _read_data(client, namespace, source_kind, source)
    if existing.is_new:
        existing.limited_resources = _read_limited_resources(client, namespace)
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
        raise CommandError(f"{message}. Try again, or add --offline if the workload is new") from None


def _get(client: Client, root: str, namespace: str, kind: str, name: str) -> Mapping[str, Any]:
    path = path_to(f"{root}/namespaces", namespace, f"{kind.lower()}s", name)
    with _reading(client, f"get {kind} {name}"):
        return none_on_status(lambda: client.get(path), 404) or {}


def _read_workload(client: Client, namespace: str, kind: str, name: str) -> StoredWorkload:
    return StoredWorkload(_get(client, "/apis/apps/v1", namespace, kind, name))


def _names(client: Client, root: str, kind: str, namespace: str) -> list[str]:
    with _reading(client, f"list {kind}s"):
        path = collection_path(root, f"{kind.lower()}s", namespace)
        return [item["metadata"]["name"] for item in list_objects(client, path, metadata_only=True)]


def _claims(client: Client, namespace: str, name: str) -> list[str]:
    """Return the claims that a StatefulSet of this name would use."""
    names = _names(client, "/api/v1", "PersistentVolumeClaim", namespace)
    return [claim for claim in names if re.fullmatch(rf"data-{re.escape(name)}-[0-9]+", claim)]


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
