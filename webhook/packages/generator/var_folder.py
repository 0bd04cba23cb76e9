"""Decide whether the volume of `--storage` also has the service's folder var, and say so if it should but does not."""

from __future__ import annotations

from collections.abc import Iterator

from webhook.common.objects.raw import sequence
from webhook.common.objects.volumes import outlives_pod, var_folder
from webhook.common.plans.catalog import CLUSTER_PLANS, DATA_IN_VAR
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.description import Description, uses_data_folder


def var_mount(description: Description) -> dict[str, str]:
    """Return the mount. The data folder stays the root of the volume, as in every other manifest."""
    return {"name": "data", "mountPath": var_folder(description.package.name), "subPath": "var"}


def keeps_var(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Add the mount only to a new workload: the rollout that brings it to a running one erases what var has."""
    if workload.keeps_var or not workload.storage:
        return workload.keeps_var
    if existing.workload:
        return var_mount(description) in sequence(existing.workload.container, "volumeMounts")
    has_evidence = description.hooks is not None or description.plan_name in DATA_IN_VAR
    return _may_store_in_var(description, workload) and bool(workload.cluster or (existing.is_new and has_evidence))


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
    step = "save what the running pods have there, and add" if running else "add"
    yield f"{risk}: to keep that folder, {step} --keep-var"
