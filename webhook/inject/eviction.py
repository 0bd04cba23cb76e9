"""Tell the cluster autoscaler which injected volumes it may discard.

With --skip-nodes-with-local-storage, the autoscaler does not remove a node that has a pod with an emptyDir, unless an
annotation of the pod lists the volume (kubernetes/autoscaler, cluster-autoscaler/utils/drain/drain.go,
`HasBlockingLocalStorage`). GKE and AKS turn that off, so omitting a volume from the list is no reliable protection.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import EVICTABLE_VOLUMES
from webhook.common.objects.raw import annotations_of, is_annotated_by_webhook, mapping, sequence, string
from webhook.common.objects.volumes import data_folder
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.pod_data import Declaration, PodData
from webhook.inject.record import InjectionRecord
from webhook.inject.volumes import Storage

_EVICTABLE_POD = "cluster-autoscaler.kubernetes.io/safe-to-evict"
_DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"


def desired_annotations(
    pod: Mapping[str, Any], spec: SupervisorSpec, storage: Storage, collector: ProblemCollector
) -> dict[str, str]:
    """Return the annotation that lists the injected scratch volumes, unless the pod's author has written it."""
    annotations = annotations_of(pod)
    names = [name for name, volume in storage.volumes.items() if "emptyDir" in volume]
    if not names or _EVICTABLE_POD in annotations:
        return {}
    data_volume = _data_volume(spec, storage)
    names = [name for name in names if name != data_volume]
    if EVICTABLE_VOLUMES not in annotations:
        return {EVICTABLE_VOLUMES: ",".join(names)} if names else {}
    listed = str(annotations[EVICTABLE_VOLUMES]).split(",")
    missing = [name for name in names if name not in listed]
    # A policy that lists nothing, or only some of our volumes, means to keep the others.
    is_unaware = any(listed) and storage.volumes.keys().isdisjoint(listed)
    if missing and is_unaware and is_annotated_by_webhook(pod, EVICTABLE_VOLUMES):
        return {EVICTABLE_VOLUMES: ",".join(listed + missing)}
    if missing:
        collector.advise(PodWarning.EVICTION_BLOCKED)
    return {}


def with_later_changes(
    desired: Mapping[str, Any], present: Mapping[str, Any], old_record: InjectionRecord, new_record: InjectionRecord
) -> Mapping[str, Any]:
    """Return the desired annotations of an existing pod, without undoing what was set for the autoscaler since."""
    if _EVICTABLE_POD in present or old_record.members("annotations") == new_record.members("annotations"):
        others = {name: value for name, value in desired.items() if name != EVICTABLE_VOLUMES}
        return others | ({EVICTABLE_VOLUMES: present[EVICTABLE_VOLUMES]} if EVICTABLE_VOLUMES in present else {})
    return desired


def is_exposed_to_karpenter(pod: Mapping[str, Any], record: InjectionRecord, data: PodData) -> bool:
    """Return whether Karpenter may delete the data on an injected emptyDir that is not marked as safe to evict.

    The webhook does not add Karpenter's annotation, because that also keeps Karpenter from upgrading the node.
    """
    has_only_copy = (data.declaration.has_data or data.is_expected) and not data.declaration.elects_leader
    if data.is_persistent or not has_only_copy:
        return False
    annotations, injected = annotations_of(pod), record.added.get("volumes", ())
    if annotations.get(_EVICTABLE_POD) == "true" or annotations.get(_DO_NOT_DISRUPT, "false") != "false":
        return False
    scratch = {
        v["name"] for v in sequence(mapping(pod, "spec"), "volumes") if "emptyDir" in v and v["name"] in injected
    }
    is_ours = EVICTABLE_VOLUMES in record.members("annotations") or EVICTABLE_VOLUMES not in annotations
    listed = string(annotations, EVICTABLE_VOLUMES).split(",")
    return (is_ours or is_annotated_by_webhook(pod, EVICTABLE_VOLUMES)) and not scratch.issubset(listed)


def _data_volume(spec: SupervisorSpec, storage: Storage) -> str | None:
    """Return the injected volume that contains the data folder of a service that declares data."""
    if Declaration.of(spec.options).has_data:
        for path in (data_folder(spec.service), f"/hab/svc/{spec.service}", "/hab/svc"):
            if path in storage.mounts:
                return str(storage.mounts[path]["name"])
            if path in storage.user_mounts:
                break
    return None
