"""Every field of a Habitat object, declared once with what it becomes.

The parser (`parser.py`), the report of `habitat-webhook convert` and the table in docs/reference/convert.md
are derived from FIELDS. It has the fields of the operator's types v1beta1 and v1beta2, which shared one custom resource
and were distinguished by `customVersion` (testbed/supervisor.md#operator).
"""

from dataclasses import dataclass
from enum import Enum
from typing import Any


class FieldOutcome(Enum):
    """What happens to a field, as shown in the report."""

    CONVERTED = "converted"
    DROPPED = "dropped"
    BY_HAND = "by hand"


@dataclass(frozen=True, slots=True)
class ReportRow:
    """A field of an object, and what happened to it."""

    path: str
    outcome: FieldOutcome
    text: str


@dataclass(frozen=True, slots=True)
class Field:
    """A field that the operator knew."""

    path: str
    """The path in the flat form. A v1beta2 object has "spec.v1beta2." instead of "spec."."""

    type: type[Any]
    becomes: str
    """The result of the conversion, for the documentation and the report."""

    outcome: FieldOutcome = FieldOutcome.CONVERTED
    annotation: str = ""
    """The name of the option that takes the value unchanged, if there is one."""


SPEC = "spec."
NESTED = "spec.v1beta2."
"""The prefix of the spec in a v1beta2 object."""

_SERVER_METADATA = (
    "clusterName",
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "generation",
    "initializers",
    "managedFields",
    "resourceVersion",
    "selfLink",
    "uid",
)


def _annotation_field(path: str, annotation: str, note: str = "") -> Field:
    return Field(path, str, f"`habitat.sh/{annotation}`{note}", annotation=annotation)


FIELDS: tuple[Field, ...] = (
    Field("apiVersion", str, "`apps/v1`"),
    Field("kind", str, "Deployment; StatefulSet with persistentStorage"),
    Field("customVersion", str, "it selected one of the operator's two controllers", FieldOutcome.DROPPED),
    Field("metadata.name", str, "the workload's name; label and selector `habitat-name` of its pods"),
    Field("metadata.namespace", str, "the workload's namespace"),
    Field("metadata.labels", dict, "the workload's labels; the pods do not get them, as with the operator"),
    Field("metadata.annotations", dict, "the workload's annotations, except for kubectl's copy of the object"),
    Field("metadata.generateName", str, "the API server has already generated the name", FieldOutcome.DROPPED),
    *(Field(f"metadata.{name}", object, "set by the API server", FieldOutcome.DROPPED) for name in _SERVER_METADATA),
    Field("metadata.finalizers", list, "they delay the deletion of the Habitat object itself", FieldOutcome.DROPPED),
    Field(
        "metadata.ownerReferences",
        list,
        "the owner of the Habitat object must create the workload instead",
        FieldOutcome.BY_HAND,
    ),
    Field("spec.count", int, "`replicas`; 0 if it is missing, as with the operator"),
    Field("spec.image", str, "the container's image; export it again if it is from before Habitat 0.90"),
    Field("spec.serviceAccountName", str, "the pods' serviceAccountName"),
    Field("spec.env", list, "the container's env, unchanged"),
    _annotation_field("spec.service.name", "service"),
    _annotation_field("spec.service.group", "group"),
    _annotation_field("spec.service.topology", "topology"),
    _annotation_field("spec.service.channel", "channel", "; habitat-updater, which used it, does not update workloads"),
    Field("spec.service.bind", list, "`habitat.sh/bind`, each entry as name:service.group"),
    _annotation_field(
        "spec.service.configSecretName", "config-secret", "; the Secret is reused, with its key user.toml"
    ),
    _annotation_field("spec.service.filesSecretName", "files-secret", "; the Secret is reused, and each key is a file"),
    _annotation_field(
        "spec.service.ringSecretName",
        "ring-key",
        ", and `habitat.sh/ring` with the same name; the Secret is reused, with its key ring-key; let the "
        "controller read it, or the ring is not healed",
    ),
    Field("spec.persistentStorage.size", str, "the storage request of the volumeClaimTemplate `persistent`"),
    Field(
        "spec.persistentStorage.storageClassName",
        str,
        "its storageClassName; empty if it is missing, as with the operator",
    ),
    Field(
        "spec.persistentStorage.mountPath",
        str,
        "`habitat.sh/data-volume` if it is /hab/svc/<service>/data, otherwise a volumeMount",
    ),
    Field("status", dict, "the operator never wrote it", FieldOutcome.DROPPED),
)
BY_PATH = {field.path: field for field in FIELDS}
BRANCHES = frozenset(path.rsplit(".", depth)[0] for path in BY_PATH for depth in range(1, path.count(".") + 1))
"""Paths that have fields below them, such as "metadata", "spec" and "spec.service"."""
