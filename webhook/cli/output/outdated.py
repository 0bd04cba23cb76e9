"""Render the result of `outdated`."""

from collections import Counter
from collections.abc import Sequence
from typing import Any

import click

from webhook.cli.manifests.image_tags import Comparison, ImageStatus
from webhook.common.findings.links import DOCS_URL
from webhook.common.text import escape_controls, pluralize
from webhook.inject.annotations.options import FOLLOW
from webhook.packages.images.follow import Follower

JSON_VERSION = 1

_COLORS = {
    ImageStatus.OUTDATED: "yellow",
    ImageStatus.CURRENT: "green",
    ImageStatus.PINNED: "cyan",
    ImageStatus.ERROR: "red",
}


def as_json(comparisons: Sequence[Comparison], *, written: bool) -> dict[str, Any]:
    return {"version": JSON_VERSION, "written": written, "workloads": list(map(_workload_json, comparisons))}


def _workload_json(comparison: Comparison) -> dict[str, Any]:
    kube_object, follower = comparison.workload.kube_object, comparison.workload.follower
    following = {"channel": "", "package": "", "image": ""}
    if isinstance(follower, Follower):
        following = {"channel": follower.channel, "package": str(follower.package), "image": follower.image}
    return {
        "file": comparison.workload.document.source,
        "kind": kube_object.kind,
        "namespace": kube_object.namespace,
        "name": kube_object.name,
        **following,
        "latest": comparison.latest_image,
        "status": comparison.status.value,
        "message": comparison.message,
    }


def as_text(comparisons: Sequence[Comparison], *, written: bool) -> str:
    """Return a line for each workload, and totals if there are several. `written` means that files were updated."""
    if not comparisons:
        return (
            f"No workload follows a channel. Set {FOLLOW.key}: stable on the metadata of a workload "
            f"({DOCS_URL}/follow-a-channel.md)."
        )
    several = len({comparison.workload.kube_object.namespace for comparison in comparisons}) > 1
    lines = [_workload_line(comparison, written=written, with_namespace=several) for comparison in comparisons]
    if len(comparisons) > 1:
        counts = Counter(comparison.status for comparison in comparisons)
        words = {ImageStatus.OUTDATED: "updated" if written else "outdated", ImageStatus.ERROR: "with errors"}
        totals = (f"{counts[status]} {words.get(status, status.value)}" for status in ImageStatus if counts[status])
        lines.append(f"{pluralize(len(comparisons), 'workload')}: {', '.join(totals)}")
    return "\n".join(lines)


def _workload_line(comparison: Comparison, *, written: bool, with_namespace: bool) -> str:
    if written and comparison.status is ImageStatus.OUTDATED:
        status = click.style("updated", fg="green")
    else:
        status = click.style(comparison.status.value, fg=_COLORS[comparison.status])
    workload = comparison.workload.kube_object
    name = f"{workload.namespace}/{workload.label}" if with_namespace and workload.namespace else workload.label
    label = click.style(escape_controls(name), bold=True)
    return f"{comparison.workload.document.source}: {label}: {status}: {escape_controls(comparison.message)}"
