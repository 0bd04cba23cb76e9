"""Mark a changed workload so that Flux does not substitute the variables of our scripts."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from webhook.common.manifests.substitution import DISABLED, MARKER, count_variables
from webhook.common.objects.raw import mapping
from webhook.inject.patch import escape
from webhook.inject.uninject import uninject
from webhook.inject.workloads import KubeObject, json_pointer, with_values

_OWN_VARIABLES_NOTE = (
    "A workload has ${...} or $$ of its own, so it is not marked for Flux, whose postBuild would break the injected "
    f"scripts. If Flux applies it, let the webhook inject it instead, or add the annotation {MARKER}: {DISABLED}."
)


class Marked(NamedTuple):
    """A changed workload. `operations` is the part of its JSON Patch that adds or removes the marker."""

    value: Mapping[str, Any]
    operations: tuple[dict[str, Any], ...] = ()
    note: str = ""


def with_template(workload: KubeObject, template: Any) -> Marked:
    """Return a workload with another pod template, and with the marker that it needs.

    The marker is the user's decision if the workload has variables of its own. Otherwise, it affects only our scripts.
    """
    path = workload.template_path or ()
    updated = with_values(workload.value, [(path, template)])
    metadata = dict(mapping(updated, "metadata"))
    annotations = dict(mapping(metadata, "annotations"))
    is_marked = MARKER in annotations or MARKER in mapping(metadata, "labels")
    before, after = count_variables(workload.value), count_variables(updated)
    own = before and count_variables(with_values(updated, [(path, uninject(template))]))
    needs_marker = after > own and not is_marked and not metadata.get("uid")  # Objects from a cluster are not in Git.
    if own:
        return Marked(updated, note=_OWN_VARIABLES_NOTE if needs_marker else "")
    field = (
        ("metadata", "annotations", escape(MARKER)) if annotations.keys() - {MARKER} else ("metadata", "annotations")
    )
    operation: dict[str, Any]
    if needs_marker and metadata:
        metadata["annotations"] = annotations | {MARKER: DISABLED}
        operation = {"op": "add", "value": DISABLED if annotations else {MARKER: DISABLED}}
    elif before and not after and annotations.pop(MARKER, None):
        metadata["annotations"], operation = annotations, {"op": "remove"}
        if not annotations:
            del metadata["annotations"]
    else:
        return Marked(updated)
    return Marked(
        {**updated, "metadata": metadata}, ({"op": operation["op"], "path": json_pointer(field)} | operation,)
    )
