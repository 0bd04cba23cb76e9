"""What signals do to a process with threads."""

from __future__ import annotations

import os
import signal
import threading

from webhook.runtime.log import Log


def handle_signals(log: Log, announce: Log) -> threading.Event:
    """Return an event that SIGTERM and SIGINT set. SIGHUP switches the level of the log.

    announce: logs at any level.
    """
    stop = threading.Event()

    def end(number: int, _frame: object) -> None:
        log("info", "stopping", signal=signal.Signals(number).name)
        stop.set()

    def switch_log(_number: int, _frame: object) -> None:
        # In another thread, because the signal may interrupt a line of the log.
        threading.Thread(target=lambda: announce("info", "log level", log_level=log.switch(), pid=os.getpid())).start()

    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, end)
    signal.signal(signal.SIGHUP, switch_log)
    return stop
