"""Show the progress of a long task on a terminal."""

import contextlib
import sys
import threading
from collections.abc import Iterator

import click

from webhook.packages.images.progress import Advance, no_progress

_BAR_STEPS = 1000


def progress(label: str, total: float | None) -> contextlib.AbstractContextManager[Advance]:
    """Show a progress bar for `total` bytes, or a byte counter if the total is unknown.

    Nothing is shown if the total is 0, or if standard error is not a terminal. Any thread can advance the display.
    """
    if total == 0 or not sys.stderr.isatty():
        return no_progress(label, total)
    return _byte_counter(label) if total is None else _progress_bar(label, total)


@contextlib.contextmanager
def _byte_counter(label: str) -> Iterator[Advance]:
    lock = threading.Lock()
    completed, last_line = 0.0, ""

    def advance(amount: float) -> None:
        nonlocal completed, last_line
        with lock:
            completed += amount
            line = f"\r{label}  {completed / 1e6:.1f} MB "
            if line != last_line:
                last_line = line
                click.echo(line, nl=False, err=True)

    advance(0)
    try:
        yield advance
    finally:
        click.echo(err=True)


@contextlib.contextmanager
def _progress_bar(label: str, total: float) -> Iterator[Advance]:
    lock = threading.Lock()
    completed = 0.0
    with click.progressbar(length=_BAR_STEPS, label=label, file=sys.stderr, show_eta=False) as bar:

        def advance(amount: float) -> None:
            nonlocal completed
            with lock:
                completed += amount
                bar.update(round(completed / total * _BAR_STEPS) - bar.pos)

        yield advance
