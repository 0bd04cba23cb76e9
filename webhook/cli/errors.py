"""End a command after an error."""

import click

from webhook.common.text import escaped_lines


class ErrorExit(click.ClickException):
    """Prints the message of an error, and ends the command with exit status 2."""

    exit_code = 2

    def __init__(self, error: Exception) -> None:
        super().__init__("\n".join(escaped_lines(str(error))))
