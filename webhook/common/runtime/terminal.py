"""Print data, warnings, and notes."""

import os

import click

from webhook.common.text import escape_controls


def echo_data(text: str, *, nl: bool = True) -> None:
    """Print a manifest or other data exactly, with any escape sequences and undecodable bytes that it has."""
    click.echo(text.encode(errors="surrogateescape"), nl=nl)


def echo(text: str, *, err: bool) -> None:
    """Print in color only on a terminal, and never if NO_COLOR is set (no-color.org)."""
    click.echo(text, err=err, color=False if os.environ.get("NO_COLOR") else None)


def warn(*texts: str) -> None:
    """Print each text as a warning on standard error."""
    for text in texts:
        echo(f"{click.style('warning:', fg='yellow')} {escape_controls(text)}", err=True)


def note(*texts: str) -> None:
    """Print each text as a note on standard error."""
    for text in texts:
        echo(f"{click.style('note:', fg='yellow')} {escape_controls(text)}", err=True)
