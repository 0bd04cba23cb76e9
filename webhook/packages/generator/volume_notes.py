"""Write the notes on how a generated workload stores its data."""

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.quantity import parse_quantity
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import split_path
from webhook.packages.generator.settings import has_setting


def volume_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if workload.storage and not existing.has_default_class:
        where = (
            "this manifest, unless it is the default" if workload.storage_class is None else "a manifest from --offline"
        )
        yield f'the claims of {workload.name} have storageClassName: "{existing.storage_class}". Add that to {where}'
    size = existing.workload.storage
    if size and parse_quantity(workload.storage) > parse_quantity(size):
        yield (
            f"the StatefulSet {workload.name} has volumes of {size}, and kubectl cannot change that. Enlarge its "
            f"claims, delete it with --cascade=orphan, and then apply this manifest "
            f"({DOCS_URL}/data-volumes.md#grow-a-volume)"
        )
    elif size and parse_quantity(workload.storage) < parse_quantity(size):
        yield f"the volumes of {workload.name} cannot shrink, so kubectl refuses this manifest: use --storage {size}"


def durability_notes(workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note if the service lacks its durable format."""
    durable = workload.durable_format
    if durable is None or not workload.storage or split_path(durable.path) in workload.env_settings:
        return
    if not has_setting(workload.own_settings, durable):
        condition = f"unless {USER_TOML} sets" if workload.has_unknown_settings else "without"
        risk = durable.risk(replaces_unhealthy_leader=False)
        yield f"{condition} {durable.path}, {risk}. Convert the data first: {DOCS_URL}/{durable.procedure}"
