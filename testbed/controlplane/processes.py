"""Start programs that never outlive this process, and log their output to a file."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from testbed.controlplane.progress import Progress

LEASH = Path(__file__).parent / "leash.py"
TAIL_LINES = 15
TAIL_BYTES = 16 * 1024
THREAD_NETWORK = Path("/proc/thread-self/ns/net")

_starters: dict[int, ThreadPoolExecutor] = {}


class ProcessError(RuntimeError):
    """A program exited or could not be started. The message contains the last lines of its log."""


def spawn(
    command: Sequence[str],
    *,
    log: Path,
    cwd: Path | None = None,
    environment: Mapping[str, str] | None = None,
) -> subprocess.Popen[bytes]:
    """Start a program, named by its path or name, that is killed when this process ends in any way.

    Its output is appended to `log`, and its standard input is empty. Ctrl-C in a terminal reaches only this process,
    which can then stop its programs in order.
    """
    program = shutil.which(command[0])
    if program is None:
        raise ProcessError(f"cannot start {command[0]}: no such program")
    leashed = [sys.executable, "-I", "-S", str(LEASH), str(os.getpid()), program, *command[1:]]

    def start() -> subprocess.Popen[bytes]:
        with log.open("ab") as output:
            return subprocess.Popen(
                leashed,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd=cwd,
                env=environment,
                process_group=0,
            )

    return _starter().submit(start).result()


def _starter() -> ThreadPoolExecutor:
    """Return the thread that starts processes in the caller's network namespace.

    The parent-death signal of leash.py comes when the starting thread ends, and these threads end with the interpreter.
    """
    network = THREAD_NETWORK.stat().st_ino if THREAD_NETWORK.exists() else 0
    return _starters.setdefault(network, ThreadPoolExecutor(max_workers=1, thread_name_prefix="process-starter"))


def run_leashed(
    command: Sequence[str],
    *,
    progress: Progress,
    cwd: Path | None = None,
    environment: Mapping[str, str] | None = None,
) -> tuple[int, str]:
    """Run a command as `spawn` does and wait for it. Return its exit code and the last lines of its output."""
    with tempfile.TemporaryDirectory(prefix="habitat-run-") as folder:
        log = Path(folder) / "output"
        process = spawn(command, log=log, cwd=cwd, environment=environment)
        try:
            while True:
                try:
                    return process.wait(timeout=0.1), tail(log)
                except subprocess.TimeoutExpired:
                    progress.tick()
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)  # a compiler has children
                process.wait()


def tail(log: Path, lines: int = TAIL_LINES) -> str:
    """Return the last lines of a file, or "(no output)" if it is empty or missing."""
    if not log.exists():
        return "(no output)"
    with log.open("rb") as file:
        file.seek(0, os.SEEK_END)
        file.seek(max(0, file.tell() - TAIL_BYTES))
        text = file.read().decode(errors="replace")
    return "\n".join(text.splitlines()[-lines:]) or "(no output)"


class Process:
    """A long-running program that can be stopped and started again. By default, it inherits the environment."""

    def __init__(
        self, name: str, command: Sequence[str], *, directory: Path, environment: Mapping[str, str] | None = None
    ) -> None:
        self.name = name
        self.command = list(command)
        self.directory = directory
        self.environment = environment
        self.log = directory / f"{name}.log"
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    @property
    def pid(self) -> int:
        if self._process is None:
            raise ProcessError(f"{self.name} has not been started")
        return self._process.pid

    def start(self) -> None:
        if self.running:
            raise ProcessError(f"{self.name} is running already (pid {self.pid})")
        self._process = spawn(self.command, log=self.log, cwd=self.directory, environment=self.environment)

    def stop(self, *, grace_seconds: float = 0) -> None:
        """Stop the program if it runs. With `grace_seconds`, it gets SIGTERM and that much time before SIGKILL."""
        if self._process is None or not self.running:
            return
        if grace_seconds > 0:
            self._process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(grace_seconds)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)  # gunicorn has a worker
        self._process.wait()

    def check(self) -> None:
        """Raise a ProcessError with the last lines of the log if the program has exited."""
        if self._process is not None and self._process.poll() is not None:
            raise ProcessError(
                f"{self.name} ended with exit code {self._process.returncode}. The end of {self.log}:\n{tail(self.log)}"
            )
