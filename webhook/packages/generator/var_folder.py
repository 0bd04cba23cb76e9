"""Decide whether the volume of `--storage` also has the service's folder var, and say so if it should but does not."""

from __future__ import annotations

from collections.abc import Iterator

from webhook.common.objects.raw import sequence
from webhook.common.objects.volumes import outlives_pod, var_folder
from webhook.common.plans.catalog import CLUSTER_PLANS, DATA_IN_VAR
from webhook.common.runtime.errors import CommandError
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.description import Description, uses_data_folder


def var_mount(description: Description) -> dict[str, str]:
    """Return the mount. The data folder stays the root of the volume, as in every other manifest."""
    return {"name": "data", "mountPath": var_folder(description.package.name), "subPath": "var"}


def keeps_var(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Add the mount only where no pod runs: the rollout that brings it to a running one erases what var has."""
    if not workload.storage:
        return False
    if existing.workload:
        return _keeps_var_of_running(var_mount(description), workload, existing.workload)
    is_absent = existing.is_new or existing.has_only_claims
    has_evidence = description.hooks is not None or description.plan_name in DATA_IN_VAR
    is_default = bool(workload.cluster or (is_absent and has_evidence))
    return workload.keeps_var or (is_default and _may_store_in_var(description, workload))


def _keeps_var_of_running(mount: dict[str, str], workload: WorkloadOptions, running: StoredWorkload) -> bool:
    folder = mount["mountPath"]
    if mount in sequence(running.container, "volumeMounts"):
        return True
    if not workload.keeps_var or outlives_pod(running.template, running.container, folder):
        return False  # The mount would hide what the user's own volume has there.
    if volume := running.volume_at(folder):
        raise CommandError(
            f"{workload.name} mounts the volume {volume['name']} at {folder}, where --keep-var would mount its claim. "
            "Save what the pods have there, and remove that mount with `kubectl edit`"
        )
    return True


def _may_store_in_var(description: Description, workload: WorkloadOptions) -> bool:
    if description.plan_name in DATA_IN_VAR:
        return True
    is_known = workload.plan or description.plan_name in CLUSTER_PLANS
    return not (is_known or description.keeps_data or uses_data_folder(workload.config, description.package.name))


def var_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Yield a note if the volume may miss the data."""
    running, service = existing.workload, description.package.name
    folder = f"/hab/svc/{service}/{DATA_IN_VAR.get(description.plan_name, 'var')}"
    if not workload.storage or outlives_pod(running.template, running.container, folder):
        return
    if workload.keeps_var:
        if running:
            yield f"the new pods start with an empty {folder}: save what the running pods have there first"
        return
    if description.plan_name in DATA_IN_VAR:
        risk = f"{description.package} keeps its data in {folder}, which is not on the volume, and is lost with a pod"
    elif _may_store_in_var(description, workload):
        risk = f"{description.package} is not seen to use its data folder, and {folder} is not on the volume"
    else:
        return
    if running:
        yield f"{risk}: to keep that folder, save what the running pods have there, and add --keep-var"
    else:
        yield f"{risk}: to keep that folder, or if an earlier manifest has kept it, add --keep-var"
