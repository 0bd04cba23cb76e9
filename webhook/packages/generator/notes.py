"""List the notes that `new` prints about a generated manifest, the most important first."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from webhook.inject.annotations.options import Options
from webhook.packages.generator.bind_notes import bind_notes, discovery_notes
from webhook.packages.generator.clustered import cluster_notes
from webhook.packages.generator.data_notes import data_notes
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.gateway import gateway_notes
from webhook.packages.generator.generate import Manifest
from webhook.packages.generator.maintenance import maintenance_notes
from webhook.packages.generator.model import (
    WorkloadOptions,
)
from webhook.packages.generator.password_notes import password_setting_notes, secret_notes
from webhook.packages.generator.port_notes import notes_about_ports
from webhook.packages.generator.presets import preset_notes
from webhook.packages.generator.resources import memory_notes, request_notes
from webhook.packages.generator.setting_notes import setting_notes
from webhook.packages.generator.var_folder import var_notes
from webhook.packages.generator.volume_notes import durability_notes, volume_notes
from webhook.packages.generator.volume_owner import owner_notes
from webhook.packages.images.habitat.description import Description


@dataclass(frozen=True, slots=True)
class Preflight:
    """What the pods would meet in their namespace."""

    warnings: Sequence[str] = ()
    options: Options | None = None
    """The options that take effect, with the defaults of the policy and the namespace, or None if they are unknown."""
    is_offline: bool = False
    """Whether no cluster was checked, so that it is unknown whether a default accepts the license."""


def all_notes(manifest: Manifest, existing: Existing, preflight: Preflight) -> Iterator[str]:
    """Yield the notes about data, the changes of live objects, the obstacles in the namespace, and then the rest."""
    description, workload, options = manifest.description, manifest.workload, preflight.options
    yield from _notes_about_data(description, workload, existing)
    yield from gateway_notes(workload, existing.workload, options)
    yield from manifest.edit_notes
    yield from preflight.warnings
    if preflight.is_offline and not workload.license:
        yield "the pods start only if you accept Chef's license: add --accept-license"
    if workload.never_pulls:
        yield f"no node pulls {workload.image}: load that image into the cluster, or name your registry with --image"
    yield from bind_notes(description, workload)
    if not options or options.discovery == "services":
        yield from discovery_notes(description, workload, existing.workload)
    yield from notes_about_ports(description, workload, existing)
    yield from request_notes(description, workload, existing)
    yield from memory_notes(description, workload, existing)
    yield from setting_notes(description, workload)
    yield from password_setting_notes(description, workload)
    if workload.restricted and description.user == "root" and not workload.is_known_cluster:
        yield f"{description.package} runs its service as root, and may not work with --restricted"


def _notes_about_data(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    yield from data_notes(description, workload, existing.workload)
    yield from cluster_notes(description, workload)
    yield from var_notes(description, workload, existing)
    yield from owner_notes(workload, existing)
    yield from durability_notes(workload)
    yield from volume_notes(workload, existing)
    yield from _unread_notes(workload, existing)
    yield from maintenance_notes(description, workload, existing)
    yield from preset_notes(workload, existing)
    yield from secret_notes(workload, existing)


def _unread_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if existing.failure:
        yield f"{workload.name} could not be read: if it runs already, the manifest keeps none of your edits"
    elif existing.may_exist_elsewhere and not workload.has_state:
        yield f"if {workload.name} runs outside of namespace {existing.namespace}, add --namespace to keep your edits"
