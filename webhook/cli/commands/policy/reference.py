"""`habitat-webhook policy reference`: print the reference of the policy file."""

import click

from webhook.admission.policy.schema import schema
from webhook.cli.group import Command
from webhook.cli.output.formats import format_option
from webhook.cli.output.policy_reference import markdown
from webhook.common.manifests.json_stream import dump_json
from webhook.common.runtime.terminal import echo_data
from webhook.common.text import PROGRAM

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy reference
  {PROGRAM} policy reference -o schema > policy.schema.json
"""


@click.command(cls=Command, epilog=_EPILOG)
@format_option("markdown", "schema", text="schema: a JSON Schema (draft 2020-12) for editors.")
def reference(output: str) -> None:
    """Print the reference of the policy file, or its JSON Schema."""
    echo_data(dump_json(schema()) if output == "schema" else markdown())
