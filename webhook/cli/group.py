"""Base classes for commands and groups, which add lazy imports and support for running as a kubectl plugin."""

import pkgutil
import re
from collections.abc import Mapping
from typing import Any

import click

from webhook.cli.errors import ErrorExit
from webhook.common.runtime.errors import CommandError, UnreadableInputError
from webhook.common.text import PROGRAM, closest_match


class Command(click.Command):
    """A command whose help uses the name under which the program was started, such as `kubectl habitat`."""

    def get_help(self, ctx: click.Context) -> str:
        root = ctx.find_root()
        commands = root.command.list_commands(root) if isinstance(root.command, click.Group) else []
        # The namespace and the image have the same name as the program, so replace it only before a command.
        invocation = re.compile(rf"{PROGRAM}(?= (?:{'|'.join([*commands, 'COMMAND'])})\b)")
        return invocation.sub(lambda _: str(root.info_name), super().get_help(ctx))


class LazyGroup(Command, click.Group):
    """A group that imports a command only when it runs.

    This lets `inject` start without loading Flask, gunicorn, or the Kubernetes client. Under each heading of the help,
    `sections` maps the name of a command to its location ("package.module:attribute") and its summary. The group's help
    prints these summaries, so it imports no command either.
    """

    def __init__(self, *, sections: Mapping[str, Mapping[str, tuple[str, str]]], **options: Any) -> None:
        super().__init__(**options)
        self.sections = sections
        self.table = {name: entry for commands in sections.values() for name, entry in commands.items()}

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [*super().list_commands(ctx), *self.table]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in self.table:
            return super().get_command(ctx, cmd_name)
        command: click.Command = pkgutil.resolve_name(self.table[cmd_name][0])
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command, or fail with a suggestion if its name looks like a typo."""
        name = args[0]
        if name not in self.table and not name.startswith("-") and not ctx.resilient_parsing:
            suggestion = closest_match(name, tuple(self.table))
            ctx.fail(f"No such command {name!r}." + (f" Did you mean {suggestion!r}?" if suggestion else ""))
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command, and turn its expected errors into exit status 2."""
        try:
            return super().invoke(ctx)
        except (CommandError, UnreadableInputError) as error:
            raise ErrorExit(error) from error

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        del ctx
        width = max(map(len, self.table))
        for heading, commands in self.sections.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), summary) for name, (_, summary) in commands.items()])
