"""Decide whether the manifest has the marker for which the webhook gives a new volume to the service's user.

Without a volume, the service owns its folders `data` and `var`, and some hooks fail if they cannot run `chown` on them.
"""

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import PRIVATE_FILES, RECOMMENDED
from webhook.common.objects.image_reference import ImageReference, release_number
from webhook.common.objects.owner_patches import SUBFOLDER
from webhook.common.objects.raw import annotations_of, sequence
from webhook.common.plans.model import UNKNOWN_PLAN
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.var_folder import has_var_mount
from webhook.packages.images.habitat.description import Description

_LINK = f"{DOCS_URL}/data-volumes.md#hooks-that-must-own-their-directories"


def prepares_volume(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Add the marker only together with a new volume or a new mount, so that it never causes a rollout."""
    running = existing.workload
    is_tried = workload.plan is not UNKNOWN_PLAN and not (workload.plan.must_own_data or workload.plan.is_untried)
    is_declined = workload.declines_recommended and not workload.plan.must_own_data
    if is_tried or is_declined or not workload.storage:
        return False
    if running.has_recommended:
        return True
    # The script needs /bin/sh. `image` and the exporter link that, and put the release into the tag.
    is_exported = bool(release_number(ImageReference.parse(workload.image).tag))
    if workload.restricted or description.user == "root" or not (is_exported or workload.plan.must_own_data):
        return False
    if not running or running.kind == "Deployment":
        return True
    return workload.keeps_var and not has_var_mount(description, running)


def has_subfolder(workload: WorkloadOptions, running: StoredWorkload) -> bool:
    """Return whether a service that must own its data gets a folder of its own, because its pod cannot run `chown`."""
    has_mount = SUBFOLDER in (mount.get("subPath") for mount in sequence(running.container, "volumeMounts"))
    return bool(workload.restricted and workload.storage and workload.plan.must_own_data and (has_mount or not running))


def keeps_files_private(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Ask for launch-private-files.sh if a service owns its new volume, and closes it to the group."""
    running = existing.workload
    if not workload.prepares_volume:
        return False
    if running and running.kind != "Deployment":
        return annotations_of(running.template).get(RECOMMENDED) == PRIVATE_FILES
    return description.restricts_data_folder


def owner_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Yield a note if the claims may have another layout."""
    if workload.restricted and existing.has_only_claims and workload.plan is UNKNOWN_PLAN:
        yield f"the claims of {workload.name} exist: if you had mounted them with subPath, repeat that ({_LINK})"
