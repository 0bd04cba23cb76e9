"""Generate the manifest of a workload from its package, the user's flags, and what the cluster has."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from webhook.packages.generator.defaults import complete
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.manifest import render_manifest
from webhook.packages.generator.model import (
    WorkloadOptions,
)
from webhook.packages.generator.own_edits import keep_own_edits
from webhook.packages.images.habitat.description import Description


@dataclass(frozen=True, slots=True)
class Manifest:
    """The text of a manifest, with the completed package and options that it was rendered from."""

    text: str
    description: Description
    workload: WorkloadOptions
    edit_notes: Sequence[str]


def generate(description: Description, flags: WorkloadOptions, existing: Existing) -> Manifest:
    """Return the manifest. Raises CommandError if it would harm the running workload."""
    if existing.namespace and not flags.namespace and _depends_on(existing, description, flags):
        # kubectl then refuses to apply the manifest to another namespace, where other things may run.
        flags = replace(flags, namespace=existing.namespace)
    return _render(description, flags, existing)


def _render(description: Description, flags: WorkloadOptions, existing: Existing) -> Manifest:
    description, workload = complete(description, flags, existing)
    text, edit_notes = keep_own_edits(render_manifest(description, workload), description, workload, existing.workload)
    return Manifest(text, description, workload, edit_notes)


def _depends_on(existing: Existing, description: Description, flags: WorkloadOptions) -> bool:
    """Return whether the manifest is right only for the namespace that was read."""
    if flags.has_state and not existing.is_new:
        return True
    manifest = _render(description, flags, existing)
    # A new workload, its Service, and LimitRanges were looked up in all namespaces, so the presets suit any of them.
    elsewhere = Existing(service=existing.service)
    if existing.is_new and manifest.workload.is_recommended:
        elsewhere = replace(elsewhere, doubt="", limited_resources=existing.limited_resources)
    # A generated password differs, too, and is right only where no Secret has one.
    return manifest.text != render_manifest(*complete(description, flags, elsewhere))
