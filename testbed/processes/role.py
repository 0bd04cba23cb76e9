"""Run `habitat-webhook` in one of its roles, read its log and its metrics, and stop it."""

import contextlib
import http.client
import json
import os
import re
import signal
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Self

from testbed import ROOT
from testbed.controlplane.client import WaitError, wait_for
from testbed.controlplane.processes import ProcessError, tail
from testbed.processes.forked import start_process

TIMEOUT_SECONDS = 20.0
"""How long to wait for an expected event. It is generous for busy machines, and only a failing test uses it up."""


class RoleProcess:
    """A process that runs until `stop` is called or its `with` block ends.

    `program` is passed to `start_process`. The process logs to the file `output`, and runs in that file's directory.
    `ready_message` is the beginning of the log message that announces its addresses.
    `variables` are added to its environment.
    """

    def __init__(
        self,
        program: Callable[[], None] | Sequence[str],
        *arguments: str,
        output: Path,
        ready_message: str,
        **variables: str,
    ) -> None:
        output.parent.mkdir(parents=True, exist_ok=True)
        self.role, self.output = arguments[0], output
        environment = {k: v for k, v in os.environ.items() if not k.startswith("HABITAT_WEBHOOK_")}
        environment |= {"PYTHONPATH": str(ROOT), **variables}
        self.process = start_process(program, *arguments, log=output, environment=environment, cwd=output.parent)
        try:
            self.first_line = wait_for(f"the line {ready_message!r}", lambda: self.line(ready_message))
        except BaseException as error:
            self.kill()
            if isinstance(error, WaitError | json.JSONDecodeError):
                raise ProcessError(f"habitat-webhook {self.role} did not start:\n{tail(output)}") from None
            raise
        self.metrics_port = int(self.first_line["metrics_listen"].rpartition(":")[2])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def pid(self) -> int:
        return self.process.pid

    def check(self) -> None:
        """Raise ProcessError, with the end of the log, if the process has ended."""
        if (code := self.process.poll()) is not None:
            raise ProcessError(f"habitat-webhook {self.role} ended with exit code {code}:\n{tail(self.output)}")

    def wait_until(self, what: str, condition: Callable[[], bool]) -> None:
        """Wait for a condition that queries the health port. Raises WaitError, or ProcessError if the process exits."""

        def attempt() -> bool:
            self.check()
            return condition()

        wait_for(what, attempt, retry_on=(OSError,))  # If the process has just exited, the next check reports it.

    def wait_ready(self) -> None:
        self.wait_until(f"/readyz of habitat-webhook {self.role}", lambda: self.get("/readyz")[0] == 200)

    def lines(self) -> list[dict[str, Any]]:
        """Return the log so far. Raises JSONDecodeError if a line is not valid JSON."""
        complete_lines = self.output.read_text().rpartition("\n")[0] if self.output.exists() else ""
        return [json.loads(line) for line in complete_lines.splitlines()]

    def line(self, message: str) -> dict[str, Any] | None:
        """Return the first log line whose message begins with the given text."""
        self.check()
        return next((line for line in self.lines() if line["message"].startswith(message)), None)

    def get(self, path: str) -> tuple[int, str]:
        """Return the status and the body of a GET request to the health port."""
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", self.metrics_port, timeout=TIMEOUT_SECONDS)
        ) as client:
            client.request("GET", path)
            response = client.getresponse()
            return response.status, response.read().decode()

    def metric(self, name: str, **labels: str) -> float:
        """Return the sum of the samples of `habitat_webhook_<name>` that have these labels."""
        total = 0.0
        for sample in re.finditer(
            rf"^habitat_webhook_{name}(?:{{(.*)}})? (\S+)$", self.get("/metrics")[1], re.MULTILINE
        ):
            sample_labels = dict(re.findall(r'(\w+)="([^"]*)"', sample[1] or ""))
            if labels.items() <= sample_labels.items():
                total += float(sample[2])
        return total

    def terminate(self) -> None:
        self.process.send_signal(signal.SIGTERM)

    def wait(self) -> int:
        return self.process.wait(TIMEOUT_SECONDS)

    def stop(self) -> int:
        """Send SIGTERM and return the exit code. A process that does not exit in time is killed."""
        try:
            if self.process.poll() is None:
                self.terminate()
            return self.wait()
        finally:
            self.kill()

    def kill(self) -> None:
        """Send SIGKILL, and wait until the process has exited."""
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
