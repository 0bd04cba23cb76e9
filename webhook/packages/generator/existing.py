"""Describe what a cluster already has of a workload. webhook/cli/commands/new/existing_workload.py reads it."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Self

from webhook.common.names.keys import PREFIX, RECOMMENDED, RECOMMENDED_VALUES
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.common.plans.members import MEMBERS_VARIABLE
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS
from webhook.inject.uninject import uninject
from webhook.packages.generator.fields import SELECTOR, FieldPath, Fields, split_object

_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
_WITHOUT_MANIFEST = ("kubectl-set", "kubectl-patch", "kubectl-edit", "kubectl-expose", "rollouts-controller")
"""These field managers set a selector without a manifest. Any other one, such as Helm, may have sent one."""
_WITH_MANIFEST = ("helm", "helm-controller", "Terraform", "HashiCorp")
"""These are known to send one, without an apply. An unknown manager may be a script that switches the selector.

Terraform's `kubernetes_service_v1` names no manager, so the API server takes the first word of its user agent
(hashicorp/terraform-provider-kubernetes, kubernetes/provider.go).
"""


@dataclass(frozen=True, slots=True)
class StoredObject:
    """A live object. All its fields are empty if `raw` is."""

    raw: Mapping[str, Any] = field(default_factory=dict)
    error: str = ""
    """Why it cannot be read."""

    def __bool__(self) -> bool:
        return bool(self.raw)

    @property
    def fields(self) -> Fields:
        return split_object(self.raw)

    @property
    def last_applied(self) -> Self:
        """The manifest of the last client-side `kubectl apply`, which lacks later patches and edits."""
        with suppress(ValueError):
            if isinstance(manifest := json.loads(string(annotations_of(self.raw), _LAST_APPLIED)), dict):
                return type(self)(manifest)
        return type(self)()

    def is_applied_on_server(self, path: Sequence[str]) -> bool:
        """Return whether a server-side apply has set a field, or a part of it.

        Such an apply stores no manifest, but it loses the ownership of a field that another client changes
        (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management).
        """
        return any(_owns(owned, path) for owned in self._applied_sets())

    def is_applied(self, path: FieldPath) -> bool:
        """Return whether a manifest has set a field, by either kind of apply."""
        return path in self.last_applied.fields or self.is_applied_on_server(path)

    def unapplied_selector(self) -> dict[str, str]:
        """Return the labels of a Service's selector that no manifest is known to have had.

        The selector is atomic. After another client has changed it, nothing records what a server-side apply had set.
        """
        managers = {entry.get("manager") for entry, owned in self._owned_sets() if _owns(owned, SELECTOR)}
        # The annotation of an earlier `kubectl apply` stays when another tool takes over, and is then outdated.
        has_annotation = bool(self.last_applied) and managers.isdisjoint(_WITH_MANIFEST)
        if self.is_applied_on_server(SELECTOR) or not (has_annotation or managers.intersection(_WITHOUT_MANIFEST)):
            return {}
        applied = self.last_applied.fields.get(SELECTOR, {})
        return {key: value for key, value in self.fields.get(SELECTOR, {}).items() if key not in applied}

    def left_by_apply(self, printed: Fields) -> Iterator[FieldPath]:
        """Yield the fields that a manifest lacks, and that kubectl leaves alone because no earlier one had them."""
        applied = self.last_applied.fields
        # A controller that applies its own label owns none of our fields.
        ours = [owned for owned in self._applied_sets() if any(_owns(owned, path) for path in printed)]
        for path in self.fields:
            is_removed = (path in applied or any(_owns(owned, path) for owned in ours)) and path[-1] != _LAST_APPLIED
            if path not in printed and not is_removed:
                yield path

    def _applied_sets(self) -> Iterator[Mapping[str, Any]]:
        return (owned for entry, owned in self._owned_sets() if entry.get("operation") == "Apply")

    def _owned_sets(self) -> Iterator[tuple[Mapping[str, Any], Mapping[str, Any]]]:
        """Yield each entry of managedFields, and the tree of its fields."""
        for entry in sequence(mapping(self.raw, "metadata"), "managedFields"):
            yield entry, _by_field_key(mapping(entry, "fieldsV1"))


def _by_field_key(owned: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a tree of managedFields with the keys of a `FieldPath`. That of a list item is "k:" and a JSON object."""

    def key_of(key: str) -> str:
        return "/".join(map(str, json.loads(key[2:]).values())) if key.startswith("k:") else key.removeprefix("f:")

    return {key_of(key): _by_field_key(part) for key, part in owned.items()}


def _owns(owned: Mapping[str, Any], path: Sequence[str]) -> bool:
    for key in path:
        if key not in owned:
            return False
        if not (owned := owned[key]):
            break  # The field is atomic, so its manager owns all of its parts.
    return True


@dataclass(frozen=True, slots=True)
class StoredWorkload(StoredObject):
    """A Deployment or a StatefulSet."""

    @property
    def fields(self) -> Fields:
        spec = {**mapping(self.raw, "spec"), "template": self.template}
        return split_object({"metadata": self.raw.get("metadata"), "spec": spec}) if self else {}

    @property
    def replicas(self) -> int:
        """The number of pods that the workload requests."""
        return int(mapping(self.raw, "spec").get("replicas", 1))

    @property
    def is_leader_group(self) -> bool:
        """Whether its pods elect a leader."""
        return self.option("topology") == "leader"

    @property
    def is_clustered(self) -> bool:
        """Whether it has the shape that --clustered prints."""
        return self.option("resolve-members") == "true" and bool(self.variable(MEMBERS_VARIABLE))

    @property
    def has_setup(self) -> bool:
        """Whether it has a shape to which a known plan adds settings and passwords."""
        return self.is_leader_group or self.is_clustered or self.has_recommended

    @property
    def has_recommended(self) -> bool:
        """Whether it has the presets for new workloads."""
        return annotations_of(self.template).get(RECOMMENDED) in RECOMMENDED_VALUES

    @property
    def storage(self) -> str:
        """The size of the claims that `new` has printed, or "" if it is not known."""
        for claim in sequence(mapping(self.raw, "spec"), "volumeClaimTemplates"):
            if string(mapping(claim, "metadata"), "name") == "data":
                return string(mapping(mapping(mapping(claim, "spec"), "resources"), "requests"), "storage")
        return ""

    @property
    def has_long_grace_period(self) -> bool:
        """Whether the grace period alone gives the service time to stop."""
        return (mapping(self.template, "spec").get("terminationGracePeriodSeconds") or 0) > DEFAULT_GRACE_SECONDS

    @property
    def container(self) -> Mapping[str, Any]:
        """The container that `new` has printed, which has the name of the workload."""
        return _named(mapping(self.template, "spec"), "containers", string(mapping(self.raw, "metadata"), "name"))

    @property
    def ready_command(self) -> str:
        """The last word of the readiness probe's command, which is the script of a shell."""
        probe = mapping(self.container, "readinessProbe")
        return str(next(reversed(sequence(mapping(probe, "exec"), "command")), ""))

    def option(self, name: str) -> str:
        """Return an annotation of the pod template, by its name without our prefix."""
        return string(annotations_of(self.template), PREFIX + name)

    def applied_option(self, name: str) -> str:
        """Return an annotation as a manifest has last set it, or "" if that is not known."""
        is_current = self.is_applied_on_server(("spec", "template", "metadata", "annotations", PREFIX + name))
        return self.option(name) if is_current else self.last_applied.option(name)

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
    type: str = ""
    """The type of a Secret that exists."""
    error: str = ""
    """Why it cannot be read."""


@dataclass(slots=True)
class Existing:
    """What exists of a workload. The defaults describe an empty namespace."""

    workload: StoredWorkload = field(default_factory=StoredWorkload)
    deployment: StoredWorkload = field(default_factory=StoredWorkload)
    """The Deployment of that name, if it has pods. It is `workload`, unless a StatefulSet exists, too."""
    failure: str = ""
    """Why a configured cluster was not read: it was not reached, or it has denied access to the workload."""
    namespace: str = ""
    """The namespace that was read, or "" if none was."""
    is_assumed_new: bool = False
    """Whether the command has --assume-new."""
    may_exist_elsewhere: bool = False
    """Whether the command has no --namespace, and another namespace may have a workload or a Service of this name."""
    orphaned_claim: str = ""
    """A claim whose StatefulSet was deleted."""
    storage_class: str | None = None
    """The class of those claims."""
    has_default_class: bool | None = True
    """Whether a new claim would get that class by default, or None if that is not known."""
    secret: StoredData = field(default_factory=StoredData)
    """The Secret for the passwords."""
    config: StoredData = field(default_factory=StoredData)
    """The Secret or the ConfigMap from which the workload reads user.toml."""
    service: Mapping[str, Any] | None = field(default_factory=dict)
    """The Service with the name of the workload. It is {} if it does not exist, and None if that is not known."""
    limited_resources: frozenset[str] | None = frozenset()
    """The resources that a LimitRange of `namespace` sets or limits for a new workload, or None if that is unknown."""
    limited_anywhere: frozenset[str] | None = frozenset()
    """The same for all namespaces, if the command has no --namespace."""
    network_policies: Sequence[Mapping[str, Any]] | None = ()
    """The NetworkPolicies of `namespace`, if the workload is new and has no login, or None if they are unknown."""
    objects: Mapping[tuple[str, str], StoredObject] = field(default_factory=dict)
    """The other objects of the manifest, by kind and name. `generate` reads them when it knows their names."""

    @property
    def is_new(self) -> bool:
        """Whether the cluster, or else the user, says that the workload does not run yet."""
        return not self.workload and bool(self.namespace or self.is_assumed_new)

    @property
    def has_only_claims(self) -> bool:
        """Whether the pods were deleted with their StatefulSet, so that nothing shows how they have stored data."""
        return bool(self.orphaned_claim) and not self.workload
