"""Start `habitat-webhook` by forking a process that has already imported it, which is much faster than an exec."""

import ctypes
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from multiprocessing import get_context
from pathlib import Path

from testbed.controlplane.processes import spawn

PR_SET_PDEATHSIG = 1

_forkserver = get_context("forkserver")
_forkserver.set_forkserver_preload(
    [
        *("webhook.cli.main", "webhook.cli.commands.controller", "webhook.cli.commands.serve"),
        *("webhook.controller.run", "webhook.admission.server.run", "testbed.processes.faulty_serve"),
        *("kubernetes.client.api_client", "testbed.processes.preloaded"),
    ]
)


def start_process(
    program: Callable[[], None] | Sequence[str],
    *arguments: str,
    log: Path,
    cwd: Path,
    environment: Mapping[str, str],
) -> ForkedProcess | subprocess.Popen[bytes]:
    """Call a function in a fork, or execute a command. The new process is killed when this one exits."""
    if callable(program):
        return ForkedProcess(program, arguments, log, cwd, environment)
    return spawn([*program, *arguments], log=log, cwd=cwd, environment=environment)


class ForkedProcess:
    """A forked process that calls `_run`. It has the methods of `subprocess.Popen` that tests use."""

    def __init__(self, *arguments: object) -> None:
        self._process = _forkserver.Process(target=_run, args=arguments)
        self._process.start()
        assert self._process.pid is not None
        self.pid = self._process.pid

    def poll(self) -> int | None:
        return self._process.exitcode

    def wait(self, timeout: float | None = None) -> int:
        self._process.join(timeout)
        if self._process.exitcode is None:
            raise subprocess.TimeoutExpired(str(self.pid), timeout or 0)
        return self._process.exitcode

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def _run(
    program: Callable[[], None], arguments: Sequence[str], log: Path, cwd: Path, environment: Mapping[str, str]
) -> None:
    if sys.platform == "linux":  # Exit together with the fork server, which exits when the tests do.
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    with log.open("ab") as output:
        os.dup2(output.fileno(), 1)
        os.dup2(output.fileno(), 2)
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = ["habitat-webhook", *arguments]
    program()
