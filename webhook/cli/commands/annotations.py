"""`habitat-webhook annotations`: describe the annotations that `webhook/inject/annotations/options.py` declares."""

import shutil

import click

from webhook.cli.group import Command
from webhook.cli.output.annotations import ALL_OPTIONS, OPTIONS_BY_NAME, as_json, as_markdown, as_schema, as_text
from webhook.cli.output.formats import format_option
from webhook.common.manifests.json_stream import dump_json
from webhook.common.names.keys import DEFAULT_PREFIX, PREFIX, WRITTEN
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo, echo_data
from webhook.common.text import PROGRAM, closest_match
from webhook.inject.annotations.declaration import Option

_EPILOG = f"""\b
Examples:
  {PROGRAM} annotations
  {PROGRAM} annotations group
  {PROGRAM} annotations -o schema > habitat-annotations.schema.json
"""

_FORMATS_HELP = "markdown: the reference page. schema: a JSON Schema (draft 2020-12) of a pod's annotations."


def _complete_name(_context: click.Context, _argument: click.Parameter, incomplete: str) -> list[str]:
    return [name for name in OPTIONS_BY_NAME if name.startswith(incomplete)]


@click.command("annotations", cls=Command, epilog=_EPILOG)
@click.argument("names", nargs=-1, metavar="[NAME]...", shell_complete=_complete_name)
@format_option("text", "json", "markdown", "schema", text=_FORMATS_HELP)
def explain_annotations(names: tuple[str, ...], output: str) -> None:
    """List all annotations, or explain one.

    NAME is the name of an annotation, with or without the prefix habitat.sh/.
    """
    if names and output in ("markdown", "schema"):
        raise click.UsageError(f"-o {output} always prints all annotations; omit {' '.join(names)}.")
    selected = [_find_option(name) for name in names]
    if output == "json":
        echo_data(dump_json([as_json(option) for option in selected or ALL_OPTIONS]))
    elif output == "schema":
        echo_data(dump_json(as_schema()))
    elif output == "markdown":
        echo_data(as_markdown(), nl=False)
    else:
        echo(as_text(selected, shutil.get_terminal_size().columns), err=False)


def _find_option(name: str) -> Option:
    """Find an annotation by its name. Raises CommandError, with a suggestion if the name looks like a typo."""
    short_name = name.removeprefix(DEFAULT_PREFIX).removeprefix(PREFIX)
    if short_name in OPTIONS_BY_NAME:
        return OPTIONS_BY_NAME[short_name]
    if (key := PREFIX + short_name) in WRITTEN:
        raise CommandError(f"{key} is written by the system. {WRITTEN[key]}")
    suggestion = closest_match(short_name, OPTIONS_BY_NAME)
    hint = f"Did you mean {suggestion!r}?" if suggestion else f"`{PROGRAM} annotations` lists them."
    raise CommandError(f"There is no annotation {name!r}. {hint}")
