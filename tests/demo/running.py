"""Start the demo in a test, use its page and its shell, and stop it."""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed import ROOT
from testbed.controlplane.client import wait_for
from testbed.processes import command_line

COMMAND = (sys.executable, "-m", "testbed.demo")
WITH_PAGE = (*COMMAND, "--port=0", "--no-open")
SCREEN_COLUMNS = 100
TIMEOUT_SECONDS = 300

Parts = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Run:
    """A running demo. `output` is what it had printed when it was ready."""

    process: subprocess.Popen[str]
    output: str

    @property
    def address(self) -> str:
        return re.findall(r"http://127\.0\.0\.1:\d+", self.output)[0]

    @property
    def kubeconfig(self) -> Path:
        return Path(*re.findall(r"^export KUBECONFIG=(\S+)", self.output, re.MULTILINE))

    def exit_code(self, command: str) -> int:
        """Run a command of `habitat-webhook` in this process, which saves its imports."""
        return command_line.run(*command.split(), "--kubeconfig", self.kubeconfig).exit_code

    def section(self, title: str) -> str:
        return self.output.partition(f"── {title}")[2].partition("\n── ")[0]

    def shell(self, command: str) -> subprocess.CompletedProcess[str]:
        """Run a command as typed, after the `export` line that the demo has printed."""
        [export] = re.findall(r"^export .*", self.output, re.MULTILINE)
        return subprocess.run(["sh", "-c", f"{export}\n{command}"], capture_output=True, text=True, cwd=ROOT)

    def assert_works(self, command: str) -> str:
        """Assert that a command succeeds, and return its output."""
        completed = self.shell(command)
        assert completed.returncode == 0, f"{command}\n{completed.stdout}{completed.stderr}"
        return completed.stdout

    def post(self, path: str, **body: str) -> Any:
        request = urllib.request.Request(f"{self.address}{path}", json.dumps(body).encode())
        request.add_header("Content-Type", "application/json")
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return json.loads(response.read())

    def follow(self, condition: Callable[[Parts], object], path: str = "/live/feed") -> Parts:
        """Return the parts of a feed as soon as they meet a condition."""
        parts: Parts = {}
        deadline = time.monotonic() + TIMEOUT_SECONDS
        with urllib.request.urlopen(f"{self.address}{path}", timeout=TIMEOUT_SECONDS) as stream:
            for line in stream:
                if line.startswith(b"data: "):
                    parts |= json.loads(line.removeprefix(b"data: "))
                    if condition(parts):
                        return parts
                if time.monotonic() > deadline:
                    break
        raise AssertionError(f"{path} ended with {parts}")

    def finished_entry(self, entry_id: int) -> dict[str, Any]:
        """Wait for the end of an entry of the story, and return it."""

        def find(parts: Parts) -> Any:
            return next((entry for entry in parts["story"] if entry["id"] == entry_id and entry["result"]), None)

        return dict(find(self.follow(find)))


@contextlib.contextmanager
def running(*command: str, until: str = "Ctrl-C stops") -> Iterator[Run]:
    """Start the demo, and wait for the first line of its output that contains `until`."""
    environment = os.environ | {"COLUMNS": str(SCREEN_COLUMNS), "KUBECONFIG": "/nonexistent"}
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, env=environment) as process:
        assert process.stdout is not None
        lines = []
        for line in process.stdout:
            lines.append(line)
            if until in line:
                break
        reader = threading.Thread(target=process.stdout.read)  # A full pipe would block the demo.
        reader.start()
        try:
            yield Run(process, "".join(lines))
        finally:
            process.terminate()
            reader.join()


def assert_ends(run: Run, *, min_processes: int) -> None:
    """Interrupt the demo, and assert that none of its processes is left."""
    children = descendants(run.process.pid)
    assert len(children) >= min_processes
    run.process.send_signal(signal.SIGTERM)
    assert run.process.wait() == 0
    # A killed process whose parent is gone is listed until init has reaped it.
    wait_for("its processes to end", lambda: not any(Path(f"/proc/{pid}").exists() for pid in children), seconds=60)


def descendants(pid: int) -> list[int]:
    """Return the ids of a process's children and of theirs (proc(5), /proc/PID/task/TID/children)."""
    pids = []
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has just ended.
            for child in map(int, children.read_text().split()):
                pids += [child, *descendants(child)]
    return pids
