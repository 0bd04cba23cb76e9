"""Run a long-running command such as `status --watch` in a subprocess, and read its output as it appears."""

import contextlib
import fcntl
import os
import select
import signal
import struct
import subprocess
import tempfile
import termios
import time
from collections.abc import Iterator
from typing import IO

from testbed.processes.command_line import SCRIPTS

TIMEOUT_SECONDS = 60


class RunningCommand:
    """A running command. `output` is the file descriptor from which its standard output is read."""

    def __init__(self, process: subprocess.Popen[bytes], output: int, errors: IO[bytes]) -> None:
        self._process = process
        self._output = output
        self._errors = errors
        self._unread = b""

    def until(self, text: str) -> str:
        """Return the new output, up to the end of the first line that contains `text`. Fail after a timeout.

        If `text` ends with a newline, the result ends with `text`.
        """
        expected, deadline = text.encode(), time.monotonic() + TIMEOUT_SECONDS
        while True:
            start = self._unread.find(expected)
            end = (
                -1
                if start < 0
                else start + len(expected)
                if text.endswith("\n")
                else self._unread.find(b"\n", start) + 1
            )
            if end > 0:
                output, self._unread = self._unread[:end], self._unread[end:]
                return output.decode()
            ready, _, _ = select.select([self._output], [], [], max(0.0, deadline - time.monotonic()))
            chunk = b""
            if ready:
                with contextlib.suppress(OSError):  # A terminal raises this once its other end is closed.
                    chunk = os.read(self._output, 65536)
            assert chunk, (
                f"{text!r} was not printed; output so far: {self._unread.decode()!r}, and errors {self.errors()!r}"
            )
            self._unread += chunk

    def errors(self) -> str:
        """Return everything that the command has written to standard error so far."""
        self._errors.seek(0)
        return self._errors.read().decode()

    def end(self, signal_number: signal.Signals) -> int:
        """Send a signal, and return the exit status."""
        self._process.send_signal(signal_number)
        return self._process.wait(TIMEOUT_SECONDS)


@contextlib.contextmanager
def running_command(
    *arguments: str, terminal: tuple[int, int] | None = None, **environment: str
) -> Iterator[RunningCommand]:
    """Start the command, and kill it on exit. It writes to a terminal of (lines, columns), or else to a pipe."""
    command = [SCRIPTS / "habitat-webhook", *arguments]
    if terminal is None:
        read_end, write_end = os.pipe()
    else:
        read_end, write_end = os.openpty()
        fcntl.ioctl(write_end, termios.TIOCSWINSZ, struct.pack("HHHH", *terminal, 0, 0))
    # LINES and COLUMNS would override the size of the terminal, and NO_COLOR would turn colors off.
    inherited = {name: value for name, value in os.environ.items() if name not in ("LINES", "COLUMNS", "NO_COLOR")}
    with tempfile.TemporaryFile() as errors:
        process = subprocess.Popen(command, stdout=write_end, stderr=errors, env=inherited | environment)
        os.close(write_end)
        try:
            yield RunningCommand(process, read_end, errors)
        finally:
            process.kill()
            process.wait()
            os.close(read_end)
