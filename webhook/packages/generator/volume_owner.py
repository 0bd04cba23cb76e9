"""Decide whether the manifest has the init container that gives a new volume to the service's user.

Without a volume, the service owns its folders `data` and `var`, and some hooks fail if they cannot run `chown` on them.
"""

from __future__ import annotations

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.objects.raw import mapping
from webhook.common.plans.model import UNKNOWN_PLAN
from webhook.inject.filesystem import identity_of
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.var_folder import has_var_mount
from webhook.packages.images.building.system import SERVICE_ID
from webhook.packages.images.habitat.description import Description

CONTAINER = "prepare-volume"
SCRIPT = f"""\
for dir in /volume/*; do
  # The directory is empty if find prints only its name.
  found=`find $dir ! -path $dir/lost+found ! -path $dir/var | head -n 2`
  if [ "$found" = $dir ]; then chown -R {SERVICE_ID} $dir || true; fi
done
"""
"""It keeps the group and the mode, so that the kubelet finds `fsGroup` applied, and does not visit every file."""

_LINK = f"{DOCS_URL}/data-volumes.md#hooks-that-must-own-their-directories"


def prepares_volume(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Add the container only together with a new volume or a new mount, so that it never causes a rollout."""
    if not workload.storage or workload.restricted:
        return False
    running = existing.workload
    if running.init_container(CONTAINER):
        return True
    is_tried = workload.plan is not UNKNOWN_PLAN and not workload.plan.must_own_data
    if is_tried or description.user == "root" or workload.declines_recommended:
        return False
    if not running:
        return workload.takes_new_defaults or existing.has_only_claims
    gets_mount = running.kind == "Deployment" or (workload.keeps_var and not has_var_mount(description, running))
    return gets_mount and _is_plain_root(running)


def _is_plain_root(running: StoredWorkload) -> bool:
    """Return whether nothing suggests that the namespace would refuse a container without a securityContext."""
    is_root = identity_of(mapping(running.template, "spec"), running.container).root
    return is_root and not running.container.get("securityContext")


def owner_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Yield a note if the service is known to fail on its volume, or if the claims may have another layout."""
    if existing.workload or not workload.storage or workload.prepares_volume:
        return
    if workload.restricted and existing.has_only_claims and (workload.plan.must_own_data or not workload.plan.names):
        yield f"the claims of {workload.name} exist: if you had mounted them with subPath, repeat that ({_LINK})"
    elif workload.plan.must_own_data and not workload.declines_recommended:
        step = "before its first start, patch the manifest" if workload.restricted else "add --recommended"
        yield f"{description.package} does not start on a new volume, which belongs to root: {step} ({_LINK})"
