"""Print output for people in the terminal's encoding, and output for programs in UTF-8."""

import codecs
import io
import os
import sys

import click

from webhook.common.text import escape_controls

_SUBSTITUTES = str.maketrans(
    {"…": "...", "←": "<-", "≤": "<=", "≥": ">=", "⏎": "\\n", "│": "|", "├": "|", "└": "`", "─": "-"}
)


def tolerate_any_encoding() -> None:
    """Let standard output and standard error substitute the characters that their encoding lacks."""
    codecs.register_error("substitute", _substitute)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper) and codecs.lookup(stream.encoding).name != "utf-8":
            stream.reconfigure(errors="substitute")


def _substitute(error: UnicodeError) -> tuple[str, int]:
    if not isinstance(error, UnicodeEncodeError):
        raise error
    text = error.object[error.start : error.end].translate(_SUBSTITUTES)
    return text.encode("ascii", "backslashreplace").decode(), error.end


def echo_data(text: str, *, nl: bool = True) -> None:
    """Print a manifest or other data in UTF-8, whatever the locale, because a substitute would change it."""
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
