"""`habitat-webhook outdated`: compare the images in manifests with the Builder channels that they follow."""

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from webhook.cli.errors import ErrorExit
from webhook.cli.group import Command
from webhook.cli.manifests.image_tags import Comparison, ImageStatus, compare_with_channels
from webhook.cli.manifests.tag_updates import update_files
from webhook.cli.options.builder import ENVIRONMENT_HELP, builder_client, builder_options
from webhook.cli.options.manifests import file_options
from webhook.cli.output.formats import output_option, print_result
from webhook.common.findings.links import DOCS_URL
from webhook.common.manifests.documents import read_documents
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.text import PROGRAM, escape_controls, pluralize
from webhook.inject.annotations.options import FOLLOW
from webhook.packages.images.follow import Follower

_EPILOG = f"""\b
Examples:
  {PROGRAM} outdated deployment.yaml
  {PROGRAM} outdated manifests/ -R --write
  {PROGRAM} outdated manifests/ --builder https://bldr.example.com -o json

{ENVIRONMENT_HELP}

\b
Exit status:
  0  no image is outdated, or --write updated them all
  1  images are outdated
  2  invalid usage, unreadable input, or a workload that cannot be compared with its channel
"""

_JSON_VERSION = 1

_COLORS = {
    ImageStatus.OUTDATED: "yellow",
    ImageStatus.CURRENT: "green",
    ImageStatus.PINNED: "cyan",
    ImageStatus.ERROR: "red",
}


@click.command(cls=Command, epilog=_EPILOG)
@file_options
@click.option("--write", is_flag=True, help="Update the tags in the files. Nothing else in them changes.")
@builder_options
@output_option
def outdated(files: tuple[str, ...], builder: str, target: str, output: str, *, recursive: bool, write: bool) -> None:
    """Find images that are not the latest release in their Builder channel.

    The command checks workloads that have the annotation habitat.sh/follow: CHANNEL on their own metadata. A tag is
    outdated if it differs from the <version>-<release> in the channel, even if the channel was rolled back to an older
    release.
    """
    if write and "-" in files:
        raise click.UsageError("--write updates files, and cannot be used with standard input.")
    client = builder_client(builder, target)
    read_errors: list[UnreadableInputError] = []
    # The arguments can name a file twice, for example directly and through its directory.
    unique = {
        (Path(document.source).resolve(), document.number): document
        for document in read_documents(files, recursive=recursive, errors=read_errors)
    }
    documents = list(unique.values())
    comparisons = compare_with_channels(documents, client)
    if write:
        comparisons = update_files(documents, comparisons)
    statuses = {comparison.status for comparison in comparisons}
    has_errors = ImageStatus.ERROR in statuses or bool(read_errors)
    print_result(
        output,
        lambda: _as_json(comparisons, written=write),
        lambda: _as_text(comparisons, written=write),
        failed=ImageStatus.OUTDATED in statuses and not write and not has_errors,
    )
    for error in read_errors:
        ErrorExit(error).show()
    if has_errors:
        click.get_current_context().exit(ErrorExit.exit_code)


def _as_json(comparisons: Sequence[Comparison], *, written: bool) -> dict[str, Any]:
    return {"version": _JSON_VERSION, "written": written, "workloads": list(map(_workload_json, comparisons))}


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


def _as_text(comparisons: Sequence[Comparison], *, written: bool) -> str:
    """Return a line for each workload, and totals if there are several. `written` means that files were updated."""
    if not comparisons:
        return (
            f"No workload follows a channel. Set {FOLLOW.key}: stable on the metadata of a workload "
            f"({DOCS_URL}/releases.md#follow-a-builder-channel)."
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
