"""Find the workload that a pod belongs to. Only the pod is needed, because the controller may not read workloads.

A Deployment and an Argo Rollout own their pods through one ReplicaSet for each pod template. Both name it
WORKLOAD-HASH, and put that hash into a label of the pods (argoproj/argo-rollouts, rollout/sync.go). A Rollout with
`workloadRef` does so under its own name. Any other owner of a pod is its workload.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from webhook.common.commands import command
from webhook.common.objects.raw import controller_of, mapping, string

ARGO_GROUP = "argoproj.io"

DEPLOYMENT_HASH, ARGO_HASH, REVISION_HASH = (
    "pod-template-hash",
    "rollouts-pod-template-hash",
    "controller-revision-hash",
)
"""The labels that identify a pod's template. StatefulSets and DaemonSets use the last."""

_ARGO_ROLLOUT = (ARGO_GROUP, "Rollout")
_REPLICA_SET_OWNERS = {DEPLOYMENT_HASH: ("apps", "Deployment"), ARGO_HASH: _ARGO_ROLLOUT}

KINDS_WITH_REPLICA_SETS = frozenset(kind for _, kind in _REPLICA_SET_OWNERS.values())

_MAX_GENERATED_NAME_LENGTH = 63
"""The API server truncates `generateName`, so that its random suffix fits into this length."""


class Workload(NamedTuple):
    """The top-level object that creates a pod. A pod without a controller is its own workload."""

    namespace: str
    group: str
    kind: str
    name: str

    @classmethod
    def of_pod(cls, metadata: Mapping[str, Any]) -> Workload:
        """Return the workload of the pod with this metadata."""
        owner = controller_of({"metadata": metadata}) or {"kind": "Pod", "name": metadata.get("name")}
        api_version, kind, name = (string(owner, key) for key in ("apiVersion", "kind", "name"))
        template = template_label(mapping(metadata, "labels"), name)
        return cls.of_owner(string(metadata, "namespace"), api_version, kind, name, template)

    @classmethod
    def of_owner(cls, namespace: str, api_version: str, kind: str, name: str, template: tuple[str, str]) -> Workload:
        """Return the workload behind the direct owner of a pod. `template` is the result of `template_label`."""
        label, template_hash = template
        group, stem = api_version.rpartition("/")[0], name.removesuffix(f"-{template_hash}")
        if kind == "ReplicaSet" and stem != name:
            group, kind = _REPLICA_SET_OWNERS.get(label, (group, kind))
        return cls(namespace, group, kind, stem)

    def __str__(self) -> str:
        return f"{self.kind}/{self.name}"

    @property
    def argument(self) -> str:
        """Its name in a command, such as "deployment/web"."""
        return f"{self.kind.lower()}/{self.name}"

    @property
    def is_argo_rollout(self) -> bool:
        return (self.group, self.kind) == _ARGO_ROLLOUT

    @property
    def is_restartable(self) -> bool:
        """Whether `kubectl rollout` supports it. Only such a workload is ever patched by habitat-webhook."""
        return self.group == "apps" and self.kind in ("Deployment", "StatefulSet", "DaemonSet")

    @property
    def has_rollouts(self) -> bool:
        """Whether the pods of its next template are known to belong to the same workload."""
        return self.is_restartable or self.is_argo_rollout

    @property
    def restart_advice(self) -> str:
        """A clause that says how to replace its pods.

        `kubectl argo rollouts restart` would evict a pod before its replacement exists (rollout/restart.go).
        """
        if self.is_argo_rollout:
            return f"release a new revision of {self}, for example by changing an annotation of its pod template"
        if self.is_restartable:
            return command("run: kubectl rollout restart {} -n {}", self.argument, self.namespace)
        return "replace the pods one at a time"

    @property
    def undo_advice(self) -> str:
        """A clause that says how to return to its previous pod template."""
        if self.is_argo_rollout:
            return command("run: kubectl argo rollouts undo {} -n {}", self.name, self.namespace)
        if self.is_restartable:
            return command("run: kubectl rollout undo {} -n {}", self.argument, self.namespace)
        return "apply the previous manifest"

    def may_have_created(self, pod_name: str) -> bool:
        """Return whether its pods have such names. Only the name is left of a pod that no longer exists.

        The workload's name is followed by the hash of a ReplicaSet, if any, and by an ordinal or a random suffix.
        """
        suffixes = [2 if self.kind in KINDS_WITH_REPLICA_SETS else 1]
        if len(pod_name) == _MAX_GENERATED_NAME_LENGTH:
            suffixes.append(1)  # The dash after the hash may have been cut off.
        return any(pod_name.rsplit("-", count)[:-count] == [self.name] for count in suffixes)


def template_label(labels: Mapping[str, Any], owner_name: str) -> tuple[str, str]:
    """Return the name and the value of the label that identifies a pod's template, or two empty strings.

    A template that was copied from another workload's ReplicaSet still has that label, so the owner's name decides.
    """
    found = [(name, string(labels, name)) for name in (DEPLOYMENT_HASH, ARGO_HASH, REVISION_HASH) if name in labels]
    return max(found, key=lambda label: owner_name.endswith(f"-{label[1]}"), default=("", ""))
