"""Read what a cluster already has of the workload that `habitat-webhook new` is about to print."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from webhook.annotations.keys import PREFIX
from webhook.cli.cluster.installation import api_errors
from webhook.cli.errors import CommandError
from webhook.diagnosis.queries import collection_path, list_objects
from webhook.kube.client import Client
from webhook.kube.errors import none_on_status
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
        return _named(mapping(self._template, "spec"), "containers", string(mapping(self.raw, "metadata"), "name"))

    @property
    def last_applied(self) -> StoredWorkload:
        """The manifest of the last client-side `kubectl apply`, which lacks later patches and edits."""
        with suppress(ValueError):
            if isinstance(manifest := json.loads(string(annotations_of(self.raw), _LAST_APPLIED)), dict):
                return StoredWorkload(manifest)
        return StoredWorkload()

    def option(self, name: str) -> str:
        """Return an annotation of the pod template, by its name without our prefix."""
        return string(annotations_of(self._template), PREFIX + name)

    def applied_option(self, name: str) -> str:
        """Return an annotation as a manifest has last set it, or "" if that is not known.

        A server-side apply stores no manifest, but it loses the ownership of a field that another client changes
        (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management).
        """
        for entry in sequence(mapping(self.raw, "metadata"), "managedFields"):
            owned = entry
            for key in ("fieldsV1", "f:spec", "f:template", "f:metadata", "f:annotations"):
                owned = mapping(owned, key)
            if entry.get("operation") == "Apply" and f"f:{PREFIX}{name}" in owned:
                return self.option(name)
        return self.last_applied.option(name)

    def volume_at(self, path: str) -> Mapping[str, Any]:
        """Return the volume that the container mounts at a path, or {}."""
        mounts = sequence(self.container, "volumeMounts")
        name = next((mount["name"] for mount in mounts if mount["mountPath"] == path), "")
        return _named(mapping(self._template, "spec"), "volumes", name)

    def variable(self, name: str) -> Mapping[str, Any]:
        """Return an entry of the container's `env`, or {}."""
        return _named(self.container, "env", name)

    @property
    def _template(self) -> Mapping[str, Any]:
        return mapping(mapping(self.raw, "spec"), "template")


def _named(parent: Mapping[str, Any], key: str, name: str) -> Mapping[str, Any]:
    return next((item for item in sequence(parent, key) if item.get("name") == name), {})


@dataclass(frozen=True, slots=True)
class StoredData:
    """A Secret or a ConfigMap. It has no values if it does not exist, or if it cannot be read."""

    values: Mapping[str, str] = field(default_factory=dict)
    has_owner: bool = False
    """Whether another object manages it, such as an ExternalSecret or a SealedSecret."""
    error: str = ""
    """Why it cannot be read."""


@dataclass(slots=True)
class Existing:
    """What exists of a workload. The defaults describe a run without a cluster, in which nothing is known."""

    workload: StoredWorkload = field(default_factory=StoredWorkload)
    is_new: bool = False
    """Whether it is certain that neither the workload nor one of its claims exists."""
    doubt: str = "no cluster was read"
    """Why the group may exist although `workload` is empty."""
    secret: StoredData = field(default_factory=StoredData)
    """The Secret for the passwords."""
    config: StoredData = field(default_factory=StoredData)
    """The Secret or the ConfigMap from which the workload reads user.toml."""
    limited_resources: frozenset[str] | None = None
    """The resources that a LimitRange sets or limits for a new workload, or None if that is not known."""


def read_existing(client: Client, namespace: str, name: str, *, has_claims: bool, secret_name: str) -> Existing:
    """Read as much as the user may. An empty `secret_name` means that no Secret for passwords is needed."""
    existing = Existing()
    try:
        existing.workload = _read_workload(client, namespace, name, prefers_stateful_set=has_claims)
        claim = _find_claim(client, namespace, name) if has_claims and not existing.workload else ""
        existing.is_new = not existing.workload and not claim
        existing.doubt = f"the claim {claim} exists without its StatefulSet" if claim else ""
    except CommandError as error:
        existing.doubt = error.message
    if secret_name:
        existing.secret = _read_data(client, namespace, "Secret", secret_name)
    for option, kind in (("config-secret", "Secret"), ("config-map", "ConfigMap")):
        if source := existing.workload.option(option):
            existing.config = _read_data(client, namespace, kind, source)
    if existing.is_new:
        existing.limited_resources = _read_limited_resources(client, namespace)
    return existing


def _get(client: Client, root: str, namespace: str, kind: str, name: str) -> Mapping[str, Any]:
    path = path_to(f"{root}/namespaces", namespace, f"{kind.lower()}s", name)
    with api_errors(client, f"get {kind} {name}"):
        return none_on_status(lambda: client.get(path), 404) or {}


def _read_workload(client: Client, namespace: str, name: str, *, prefers_stateful_set: bool) -> StoredWorkload:
    """Look for both kinds, because a StatefulSet that replaces a Deployment joins its group."""
    for kind in ("StatefulSet", "Deployment") if prefers_stateful_set else ("Deployment", "StatefulSet"):
        if raw := _get(client, "/apis/apps/v1", namespace, kind, name):
            return StoredWorkload(raw)
    return StoredWorkload()


def _find_claim(client: Client, namespace: str, name: str) -> str:
    """Return a claim that a StatefulSet of this name would use, or ""."""
    path = collection_path("/api/v1", "persistentvolumeclaims", namespace)
    with api_errors(client, "list PersistentVolumeClaims"):
        names = (claim["metadata"]["name"] for claim in list_objects(client, path, metadata_only=True))
        return next(filter(re.compile(rf"data-{re.escape(name)}-[0-9]+").fullmatch, names), "")


def _read_data(client: Client, namespace: str, kind: str, name: str) -> StoredData:
    try:
        raw = _get(client, "/api/v1", namespace, kind, name)
    except CommandError as error:
        return StoredData(error=error.message)
    values = mapping(raw, "data")
    if kind == "Secret":
        values = {key: b64decode(value).decode(errors="replace") for key, value in values.items()}
    return StoredData(values, has_owner=bool(sequence(mapping(raw, "metadata"), "ownerReferences")))


def _read_limited_resources(client: Client, namespace: str) -> frozenset[str] | None:
    with suppress(CommandError), api_errors(client, "list LimitRanges"):
        return frozenset(
            resource
            for limit_range in list_objects(client, collection_path("/api/v1", "limitranges", namespace))
            for limit in sequence(mapping(limit_range, "spec"), "limits")
            for constraint in limit
            for resource in mapping(limit, constraint)
        )
    return None
