"""End a command after an error or an interruption."""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

import click

from webhook.common.runtime.terminal import note
from webhook.common.text import escaped_lines

_SIGNALS = [number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP")]  # Windows has no SIGHUP.


class ErrorExit(click.ClickException):
    """Prints the message of an error, and ends the command with exit status 2."""

    exit_code = 2

    def __init__(self, error: Exception) -> None:
        super().__init__("\n".join(escaped_lines(str(error))))


@contextmanager
def interruptible(describe: Callable[[], str] | None = None) -> Iterator[None]:
    """Unwind the block on SIGTERM and SIGHUP, as Python does on Ctrl-C. In all three cases, print `describe()`."""
    with ExitStack() as handlers:
        for number in _SIGNALS:
            if signal.getsignal(number) is signal.SIG_DFL:  # `nohup` ignores SIGHUP.
                signal.signal(number, lambda received, _frame: sys.exit(128 + received))
                handlers.callback(signal.signal, number, signal.SIG_DFL)
        try:
            yield
        except KeyboardInterrupt, SystemExit:
            if describe:
                note(f"interrupted; {describe()}")
            raise
