"""Print the result of a command as text, Markdown, or JSON."""

import html
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import click

from webhook.cli.options.common import Decorator
from webhook.common.manifests.json_stream import dump_json
from webhook.common.runtime.terminal import echo, echo_data, note

EXIT_ERRORS_FOUND = 1

EXIT_STATUS_HELP = """\b
Exit status:
  0  no errors; there may be notes
  1  errors were found
  2  invalid usage, or the cluster is unreachable
"""


def format_option(*formats: str, text: str = "Output format.") -> Decorator:
    """Return the option -o, with `text` as its help. The first format is the default."""
    return click.option("-o", "--output", type=click.Choice(formats), default=formats[0], show_default=True, help=text)


output_option = format_option("text", "json")


def markdown_table(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> list[str]:
    """Return the lines of a Markdown table, followed by an empty line."""
    head, *body = (f"| {' | '.join(cells)} |" for cells in (heading, *rows))
    return [head, "|---" * len(heading) + "|", *body, ""]


def markdown_cell(text: str) -> str:
    return html.escape(text, quote=False).replace("|", "\\|")


def print_result(
    output: str, to_json: Callable[[], Any], to_text: Callable[[], str], *, failed: bool, notes: Iterable[str] = ()
) -> None:
    """Print a command's result in the selected format, and exit with status 1 if it has errors.

    Only the renderer of the selected format is called. If the JSON has a `version`, increase it when a field is removed
    or changes its meaning, but not when one is added. `notes` accompany the text format, on standard error.
    """
    if output == "json":
        echo_data(dump_json(to_json()))
    else:
        echo(to_text(), err=False)
        note(*notes)
    if failed:
        click.get_current_context().exit(EXIT_ERRORS_FOUND)
