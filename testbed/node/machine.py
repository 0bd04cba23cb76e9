"""Imitate a machine with Linux namespaces: it has its own network, processes, host name, /run, /var/lib, and /var/log.

All state is in the machine's folder, so any process can control a machine that another one has started. The namespaces
have no names, so they end with the machine's first process and leave nothing behind.
"""

import contextlib
import os
import signal
import subprocess
import sys
import threading
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.client import WaitError, wait_for
from testbed.controlplane.processes import spawn, tail

INIT = Path(__file__).with_name("init.py")
NAMESPACES = ("--net", "--mount", "--uts", "--ipc", "--pid")


class NodeError(RuntimeError):
    """The cluster cannot start, or does not work as it should. The message says what to do."""


def environment() -> dict[str, str]:
    """Return the environment of a node's programs. It has root's PATH and Go's settings, but no proxies."""
    go_runtime = {name: os.environ[name] for name in ("GOGC", "GOMAXPROCS") if name in os.environ}
    return {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", **go_runtime}


def run(*command: str | Path, stdin: str = "") -> str:
    """Run a command, and return its standard output. Raises NodeError."""
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, env=environment())
    if result.returncode != 0:
        words = " ".join(map(str, command))
        raise NodeError(f"{words} failed with exit code {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


@dataclass(frozen=True, slots=True)
class Machine:
    """A machine whose host name is the name of its folder. It sees all other files of the real machine."""

    folder: Path

    @property
    def running(self) -> bool:
        return self._find_init() is not None

    @property
    def pid(self) -> int:
        """Return the process ID of the machine's first process. Raises NodeError if the machine is off."""
        if pid := self._find_init():
            return pid
        raise NodeError(f"{self.folder.name} is powered off; boot it first")

    @property
    def boot_id(self) -> str:
        return Path(f"/proc/{self.pid}/root/proc/sys/kernel/random/boot_id").read_text().strip()

    def power_on(self, *, detached: bool) -> None:
        """Create the namespaces. Unless the machine is `detached`, it ends with this process."""
        log = self.log("init")
        command = ["setsid", "--fork"] if detached else []
        command += ["unshare", *NAMESPACES, "--kill-child", sys.executable, "-I", "-S", str(INIT), str(self.folder)]
        process = spawn(command, log=log, cwd=self.folder, environment=environment())
        threading.Thread(target=process.wait, daemon=True).start()
        try:
            wait_for(f"the first process of {self.folder.name}", self._find_init)
        except WaitError as error:
            raise NodeError(f"{error}. The end of {log}:\n{tail(log)}") from None

    def power_off(self) -> None:
        """Kill all processes, and wait until they have ended. This is idempotent."""
        if pid := self._find_init():
            os.kill(pid, signal.SIGKILL)
            wait_for(f"the processes of {self.folder.name} to end", lambda: _has_ended(pid))

    def signal_all(self, number: signal.Signals) -> None:
        """Signal all descendants of the machine's first process, which includes those in its containers."""
        parents = [self.pid]
        while parents:
            with contextlib.suppress(OSError):  # The process has ended meanwhile.
                threads = Path(f"/proc/{parents.pop()}/task").iterdir()
                for child in [int(pid) for thread in threads for pid in (thread / "children").read_text().split()]:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(child, number)
                        parents.append(child)

    def run(self, *command: str | Path) -> str:
        """Run a command on the machine, and return its standard output. Raises NodeError."""
        return run(*self._enter(), *command)

    def start(self, program: str | Path, *arguments: str) -> None:
        """Start a program in the machine's folder, as a child of its first process."""
        command = [*self._enter(), "env", f"--chdir={self.folder}", "setsid", "--fork", program, *arguments]
        with self.log(Path(program).name).open("ab") as log:
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment(), check=True)

    def pid_of(self, program: str) -> int:
        """Return the process ID of a program that `start` has started. Raises NodeError if it has exited."""
        init = self.pid
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # The process has ended meanwhile.
                status = (process / "status").read_text()
                if status.startswith(f"Name:\t{program}\n") and f"\nPPid:\t{init}\n" in status:
                    return int(process.name)
        raise NodeError(f"{program} has exited on {self.folder.name}. The end of its log:\n{tail(self.log(program))}")

    def log(self, program: str) -> Path:
        return self.folder / f"{program}.log"

    def _enter(self) -> list[str]:
        return ["nsenter", f"--target={self.pid}", *NAMESPACES, "--"]

    def _find_init(self) -> int | None:
        """Return the recorded process ID, unless that process has ended and the ID may belong to another one."""
        try:
            pid = int((self.folder / "pid").read_text())
            arguments = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
        except OSError, ValueError:
            return None
        return pid if arguments[-2:] == [bytes(self.folder), b""] else None


def _has_ended(pid: int) -> bool:
    """Return whether a process is gone or a zombie. The first process of a PID namespace ends after all others."""
    try:
        return "\nState:\tZ" in Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True
