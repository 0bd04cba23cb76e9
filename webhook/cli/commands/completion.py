"""`habitat-webhook completion`: shell completion, and the program `kubectl_complete-habitat` for kubectl."""

import sys

import click
from click.shell_completion import BashComplete, FishComplete, ShellComplete, ZshComplete

from webhook.cli.group import Command
from webhook.cli.main import cli
from webhook.common.text import PROGRAM

_SHELLS = {"bash": BashComplete, "zsh": ZshComplete, "fish": FishComplete}
_COMPLETE_VARIABLE = "_HABITAT_WEBHOOK_COMPLETE"
_DIRECTIVE_DEFAULT, _DIRECTIVE_NO_FILES = 0, 4
"""Values of cobra's ShellCompDirective, which tells kubectl whether to also complete file names."""

_EPILOG = f"""\b
Examples:
  {PROGRAM} completion bash > /etc/bash_completion.d/{PROGRAM}
  {PROGRAM} completion zsh > "${{fpath[1]}}/_{PROGRAM}"
  {PROGRAM} completion fish > ~/.config/fish/completions/{PROGRAM}.fish

`kubectl habitat` needs no script. kubectl completes it by running kubectl_complete-habitat, which is installed with
this program.
"""


@click.command(cls=Command, epilog=_EPILOG)
@click.argument("shell", type=click.Choice(list(_SHELLS)))
def completion(shell: str) -> None:
    """Print the completion script for a shell."""
    click.echo(_SHELLS[shell](cli, {}, PROGRAM, _COMPLETE_VARIABLE).source())


def for_kubectl() -> None:
    """Print completions in kubectl's plugin protocol: one candidate per line, followed by a directive."""
    *words, incomplete = sys.argv[1:] or [""]
    candidates = ShellComplete(cli, {}, "kubectl habitat", _COMPLETE_VARIABLE).get_completions(words, incomplete)
    for candidate in candidates:
        if candidate.type == "plain":
            click.echo(f"{candidate.value}\t{candidate.help}" if candidate.help else candidate.value)
    complete_files = not candidates or any(candidate.type in ("file", "dir") for candidate in candidates)
    click.echo(f":{_DIRECTIVE_DEFAULT if complete_files else _DIRECTIVE_NO_FILES}")
