"""Hide the differences between Windows and Unix from the command line. On Windows, it behaves as kubectl does."""

import contextlib
import errno
import io
import math
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from webhook.common.runtime.errors import CommandError

if TYPE_CHECKING:
    import socket  # Most commands start faster without it.

_IS_WINDOWS = sys.platform == "win32"
_DEFAULT_PROGRAM_SUFFIXES = ".COM;.EXE;.BAT;.CMD"
_WAIT_STEP_SECONDS = 0.2


def refuse_windows(command: str) -> None:
    """Raise CommandError on Windows, for a command that needs Unix's signals and limits."""
    if _IS_WINDOWS:
        raise CommandError(f"`{command}` does not run on Windows; run it on Linux, such as in WSL or in its pod")


def use_unix_output() -> None:
    """Print UTF-8 and line feeds, as kubectl does. Python would use the locale, or a code page and CRLF on Windows."""
    for stream, errors in (sys.stdout, "surrogateescape"), (sys.stderr, "backslashreplace"):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding="utf-8", errors=errors, newline="\n")


def is_closed_pipe(error: OSError) -> bool:
    """Return whether an error is how Windows reports a write to a closed pipe (CPython, `Popen._stdin_write`)."""
    return _IS_WINDOWS and error.errno == errno.EINVAL and not (error.filename or getattr(error, "winerror", None))


def user_id() -> int | None:
    """Return the effective UID, or None on Windows."""
    return None if _IS_WINDOWS else os.geteuid()


def has_desktop() -> bool:
    """Return whether a browser can be shown."""
    return sys.platform in ("darwin", "win32") or bool(os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"))


def host_as_file_name(host: str) -> str:
    """Return the name of Docker's folder for a host. Windows forbids colons (moby, registry/config_windows.go)."""
    return host.replace(":", "") if _IS_WINDOWS else host


def find_program(name: str) -> str:
    """Return the file to run for a program's name or path. On Windows, raises FileNotFoundError if there is none.

    The rules are those of `LookPath` in Go's os/exec. Python would miss scripts such as `az.cmd`, and would run a
    program from the current directory, which may be somebody else's checkout.
    """
    if not _IS_WINDOWS:
        return name
    suffixes = [suffix for suffix in (os.environ.get("PATHEXT") or _DEFAULT_PROGRAM_SUFFIXES).split(";") if suffix]
    names = ([name] if Path(name).suffix else []) + [name + suffix.lower() for suffix in suffixes]
    on_path = (Path(folder.strip('"')) for folder in os.get_exec_path())
    folders = [Path()] if is_path(name) else [folder for folder in on_path if folder.is_absolute()]
    for file in (folder / candidate for folder in folders for candidate in names):
        if os.path.isfile(file):  # noqa: PTH113 - `Path.is_file` raises an error for a folder that we may not read
            return str(file.absolute())
    raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)


def is_path(program: str) -> bool:
    """Return whether a program is named with its folder, so that PATH is not searched."""
    return "/" in program or os.sep in program


def accepts_socket_option(level: int, option: int, value: int | bytes) -> bool:
    """Return whether a TCP socket takes an option. Wine refuses the timers of keepalive, which Go then omits, too."""
    if not _IS_WINDOWS:
        return True
    import socket

    with socket.socket() as sample, contextlib.suppress(OSError):
        sample.setsockopt(level, option, value)
        return True
    return False


def wake_reader(connection: socket.socket) -> None:
    """End a read in another thread. On Windows, only the peer can do that, so it is told that we are done."""
    import socket

    connection.shutdown(socket.SHUT_RDWR if _IS_WINDOWS else socket.SHUT_RD)


def wait_interruptibly(wait: Callable[[float | None], bool], seconds: float | None = None) -> bool:
    """Call a function such as `Event.wait`, so that Ctrl-C interrupts it.

    On Windows, Python does not notice Ctrl-C while it waits for a lock (its manual, `threading.Lock.acquire`).
    """
    if not _IS_WINDOWS:
        return wait(seconds)
    deadline = math.inf if seconds is None else time.monotonic() + seconds
    while (left := deadline - time.monotonic()) > _WAIT_STEP_SECONDS:
        if wait(_WAIT_STEP_SECONDS):
            return True
    return wait(max(0.0, left))
