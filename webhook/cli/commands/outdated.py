"""`habitat-webhook outdated`: compare the images in manifests with the Builder channels that they follow."""

from pathlib import Path

import click

from webhook.cli.errors import ErrorExit
from webhook.cli.group import Command
from webhook.cli.manifests.image_tags import ImageStatus, compare_with_channels, update_files
from webhook.cli.options.builder import ENVIRONMENT_HELP, builder_client, builder_options
from webhook.cli.options.manifests import file_options
from webhook.cli.output.formats import output_option, print_result
from webhook.cli.output.outdated import as_json, as_text
from webhook.common.manifests.documents import read_documents
from webhook.common.runtime.errors import UnreadableInputError
from webhook.common.text import PROGRAM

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
        lambda: as_json(comparisons, written=write),
        lambda: as_text(comparisons, written=write),
        failed=ImageStatus.OUTDATED in statuses and not write and not has_errors,
    )
    for error in read_errors:
        ErrorExit(error).show()
    if has_errors:
        click.get_current_context().exit(ErrorExit.exit_code)
