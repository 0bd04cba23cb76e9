"""Handle signals in a process that runs its work in threads."""

import os
import signal
import threading
import time
from collections.abc import Callable

from webhook.common.runtime.log import Log

_POLL_SECONDS = 0.1


def handle_signals(log: Log, announce: Log) -> threading.Event:
    """Return an event that is set on SIGTERM and SIGINT. SIGHUP toggles debug logging.

    The new level is written to `announce`, which must not be affected by --log-level.
    """
    stop = threading.Event()

    def request_stop(number: int, _frame: object) -> None:
        log("info", "stopping", signal=signal.Signals(number).name)
        stop.set()

    def toggle_debug() -> None:
        announce("info", "log level", log_level=log.toggle_debug(), pid=os.getpid())

    def on_hangup(_number: int, _frame: object) -> None:
        # Log in another thread, because the signal may have interrupted a write to the log.
        threading.Thread(target=toggle_debug).start()

    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, request_stop)
    signal.signal(signal.SIGHUP, on_hangup)
    return stop


def delay_stop(stop: threading.Event, is_busy: Callable[[], bool], max_seconds: float) -> threading.Event:
    """Return an event that is set after `stop`, as soon as the process is no longer busy or the time is over."""
    delayed = threading.Event()

    def wait() -> None:
        stop.wait()
        deadline = time.monotonic() + max_seconds
        try:
            while is_busy() and time.monotonic() < deadline:
                time.sleep(_POLL_SECONDS)
        finally:
            delayed.set()

    threading.Thread(target=wait, name="delayed stop", daemon=True).start()
    return delayed
