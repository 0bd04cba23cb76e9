"""Generate the manifest of a workload from its package, the user's flags, and what the cluster has."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from webhook.common.manifests.nodes import read_stream, value_of
from webhook.packages.generator.comparison import change_notes
from webhook.packages.generator.defaults import complete
from webhook.packages.generator.existing import Existing, StoredObject
from webhook.packages.generator.losses import check_manifest
from webhook.packages.generator.manifest import render_manifest
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.network_policy import limiting_policies
from webhook.packages.generator.object_edits import keep_object_edits
from webhook.packages.generator.own_edits import keep_own_edits
from webhook.packages.images.habitat.description import Description

ReadObjects = Callable[[Sequence[tuple[str, str]]], Mapping[tuple[str, str], StoredObject]]
"""Returns live objects, given the kind and the name of each."""


@dataclass(frozen=True, slots=True)
class Manifest:
    """The text of a manifest, with the completed package and options that it was rendered from."""

    text: str
    description: Description
    workload: WorkloadOptions
    edit_notes: Sequence[str]
    """What it changes in the live objects, and what it keeps of them."""

    @property
    def documents(self) -> list[Mapping[str, Any]]:
        return [value_of(part.root, "the manifest") for part in read_stream(self.text, "the manifest") if part.root]


def generate(description: Description, flags: WorkloadOptions, existing: Existing, read: ReadObjects) -> Manifest:
    """Return the manifest. Raises CommandError if it would harm the running workload."""
    if existing.namespace:
        _, *others = render(description, flags, existing).documents
        existing = replace(existing, objects=read([(other["kind"], other["metadata"]["name"]) for other in others]))
    if existing.namespace and not flags.namespace:
        portable = replace(existing, limited_resources=existing.limited_anywhere)
        needs_requests = flags.database and existing.limited_resources != existing.limited_anywhere
        if needs_requests or _depends_on(portable, description, flags):
            # kubectl then refuses to apply the manifest to another namespace, where other things may run.
            flags = replace(flags, namespace=existing.namespace)
        else:
            existing = portable
    manifest = render(description, flags, existing)
    documents = manifest.documents
    check_manifest(manifest.description, manifest.workload, existing, documents[0])
    changes = change_notes(documents, manifest.workload, existing)
    return replace(manifest, edit_notes=[*changes, *manifest.edit_notes])


def render(description: Description, flags: WorkloadOptions, existing: Existing) -> Manifest:
    """Return the manifest, whatever it may lose."""
    description, workload = complete(description, flags, existing)
    text, notes = keep_own_edits(render_manifest(description, workload), description, workload, existing.workload)
    text, object_notes = keep_object_edits(text, workload, existing)
    return Manifest(text, description, workload, [*notes, *object_notes])


def _depends_on(existing: Existing, description: Description, flags: WorkloadOptions) -> bool:
    """Return whether the manifest is right only for the namespace that was read."""
    if flags.has_state:
        is_in_use = existing.workload or existing.orphaned_claim or existing.secret.type or existing.service != {}
        return bool(is_in_use or limiting_policies(description, flags, existing)) or existing.may_exist_elsewhere
    return render(description, flags, existing).text != render(description, flags, Existing()).text
