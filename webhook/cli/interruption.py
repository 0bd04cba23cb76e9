"""Let a command clean up when a signal interrupts it."""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

from webhook.common.runtime.terminal import note

_SIGNALS = [number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP")]  # Windows has no SIGHUP.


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
