"""Decide whether the volume of `--storage` also has the service's folder var, and say so if it should but does not."""

from collections.abc import Iterator

from webhook.common.objects.raw import sequence
from webhook.common.objects.volumes import outlives_pod, var_folder
from webhook.common.runtime.errors import CommandError
from webhook.common.text import escape_controls
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.data_folder_use import names_data_folder
from webhook.packages.images.habitat.description import Description


def var_mount(description: Description) -> dict[str, str]:
    """Return the mount. The data folder stays the root of the volume, as in every other manifest."""
    return {"name": "data", "mountPath": var_folder(description.package.name), "subPath": "var"}


def keeps_var(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Add the mount only where no pod runs: the rollout that brings it to a running one erases what var has."""
    if not workload.storage:
        return False
    if existing.workload:
        return _keeps_var_of_running(description, workload, existing.workload)
    if workload.var_flag is not None:
        return workload.var_flag
    has_evidence = description.hooks is not None or workload.plan.data_in_var or workload.cluster
    return bool(has_evidence and _reason_to_keep(description, workload, existing))


def has_var_mount(description: Description, running: StoredWorkload) -> bool:
    """Return whether the workload has our mount, as we print it or as Terraform writes it."""
    ours = var_mount(description)
    forms = (ours, ours | {"mountPropagation": "None"})
    return any(mount in forms for mount in sequence(running.container, "volumeMounts"))


def _keeps_var_of_running(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> bool:
    folder = var_folder(description.package.name)
    if has_var_mount(description, running):
        if workload.var_flag is False and workload.plan.data_in_var:
            raise CommandError(
                f"{workload.name} has its data in {folder}, so its pods would start empty. Remove --no-keep-var"
            )
        return workload.var_flag is not False
    is_moving = running.kind == "Deployment" and workload.var_flag is None and workload.plan.data_in_var
    if not (workload.var_flag or is_moving) or outlives_pod(running.template, running.container, folder):
        return False  # The mount would hide what the user's own volume has there.
    if volume := running.volume_at(folder):
        raise CommandError(
            f"{workload.name} mounts the volume {volume['name']} at {folder}, where --keep-var would mount its claim. "
            "Save what the pods have there, and remove that mount with `kubectl edit`"
        )
    return True


def _reason_to_keep(description: Description, workload: WorkloadOptions, existing: Existing) -> str:
    """Return why var may have data, as a clause, or "" if nothing suggests that."""
    package = description.package
    if folder := workload.plan.data_in_var:
        return f"{package} keeps its data in {folder}"
    if workload.database or workload.plan.cluster or names_data_folder(workload.config, package.name):
        return ""
    if not description.keeps_data:
        return _hint(description) or f"{package} is not seen to use its data folder"
    if description.composes_data_path and existing.has_only_claims:
        return f"{workload.name} may be from version 0.7.0, which kept var for this package"
    return ""


def _hint(description: Description) -> str:
    path = description.template_with_data_in_var
    return path and escape_controls(f"{path} of {description.package} seems to put data in var")


def var_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Yield a note if the mount is a guess, if it comes or goes, or if the volume may miss the data."""
    if not workload.storage:
        return
    running, service = existing.workload, description.package.name
    folder, known_folder = var_folder(service), workload.plan.data_in_var
    reason = _reason_to_keep(description, workload, existing) or ("" if workload.database else _hint(description))
    if has_var_mount(description, running) and not workload.keeps_var:
        yield f"the new pods start with an empty {folder}. Its files stay on the volume: --keep-var brings them back"
    elif outlives_pod(running.template, running.container, f"/hab/svc/{service}/{known_folder or 'var'}"):
        return
    elif workload.keeps_var and running:
        yield f"the new pods get the volume's {folder}, which is empty at first: save what the running pods have there"
    elif workload.keeps_var:
        if not (workload.var_flag or known_folder or _hint(description)):
            yield (
                f"{reason}, so the volume also keeps {folder}. If the service has no data there, add --no-keep-var: "
                "an old pid file or lock can keep it from starting"
            )
    elif workload.var_flag is False and not known_folder:
        return
    elif reason:
        step = "save what the running pods have there, and" if running else "or if an earlier manifest has kept it,"
        yield f"{reason}, and {folder} is not on the volume: to keep that folder, {step} add --keep-var"
    elif existing.has_only_claims and not (workload.database or workload.is_known_cluster):
        yield f"the claims of {workload.name} exist: if an earlier manifest has kept {folder} on them, add --keep-var"
