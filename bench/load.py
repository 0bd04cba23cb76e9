"""Drive the load generator, which is the Go program in bench/load."""

import json
import subprocess
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from bench.errors import BenchError
from testbed.controlplane.build import build_go

_EXIT_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A server's host:port, the CA of its certificate (None for the system's), and a client certificate if needed."""

    name: str
    address: str
    ca: Path | None
    certificate: Path | None = None
    key: Path | None = None


@dataclass(frozen=True, slots=True)
class Requests:
    """A kind of request: a POST to `path`, with each of the bodies in turn."""

    name: str
    path: str
    bodies: Sequence[Path]


@dataclass(frozen=True, slots=True)
class Timing:
    """The latencies of `requests` responses, in milliseconds."""

    requests: int
    p50: float
    p99: float


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one phase. `by_name` has the latencies for each kind of request."""

    seconds: float
    requests: int
    reconnects: int
    all: Timing
    by_name: dict[str, Timing]

    @property
    def per_second(self) -> float:
        return self.requests / self.seconds


def build_load_generator() -> Path:
    """Compile the load generator, and return its path. Raises ProgramError."""
    return build_go(Path(__file__).parent / "load", "habitat-bench-load")


class LoadGenerator:
    """Connections to one endpoint, which stay open until the end of the `with` block.

    Raises BenchError if they cannot be opened. `run_phase` raises it if a response does not have the expected `status`.
    """

    def __init__(
        self, binary: Path, endpoint: Endpoint, requests: Sequence[Requests], *, connections: int, status: int = 200
    ) -> None:
        self.endpoint = endpoint
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115 - closed by close()
        self._process = subprocess.Popen(
            [binary], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr, text=True
        )
        job = {
            "address": endpoint.address,
            "ca": str(endpoint.ca or ""),
            "certificate": str(endpoint.certificate or ""),
            "key": str(endpoint.key or ""),
            "connections": connections,
            "status": status,
            "targets": [
                {"name": kind.name, "path": kind.path, "bodies": [str(body) for body in kind.bodies]}
                for kind in requests
            ],
        }
        try:
            self._exchange(job)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Stop the generator, which exits at the end of its input."""
        for stream in (self._process.stdin, self._process.stdout):
            if stream is not None:
                with suppress(BrokenPipeError):
                    stream.close()
        try:
            self._process.wait(_EXIT_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._stderr.close()

    def run_phase(self, requests: int, seconds: float) -> Result:
        """Send requests until `requests` have completed or `seconds` have passed."""
        report = self._exchange({"requests": requests, "seconds": seconds})
        if report["errors"]:
            raise BenchError(
                f"{self.endpoint.name}: {report['errors']} of {report['errors'] + report['requests']} requests failed; "
                f"the first: {report['first_error']}"
            )
        if not report["requests"]:
            raise BenchError(f"{self.endpoint.name}: no response within {seconds:g} s")
        by_name = {name: _parse_timing(timing) for name, timing in report["targets"].items()}
        return Result(
            report["seconds"], report["requests"], report["reconnects"], _parse_timing(report["all"]), by_name
        )

    def _exchange(self, message: dict[str, Any]) -> dict[str, Any]:
        stdin, stdout = self._process.stdin, self._process.stdout
        assert stdin is not None
        assert stdout is not None
        line = ""
        with suppress(BrokenPipeError):  # If it has exited, its stderr is reported below.
            stdin.write(json.dumps(message) + "\n")
            stdin.flush()
            line = stdout.readline()
        if not line:
            self._process.wait(_EXIT_SECONDS)
            self._stderr.seek(0)
            raise BenchError(f"{self.endpoint.name}: {self._stderr.read().decode(errors='replace').strip()}")
        reply: dict[str, Any] = json.loads(line)
        return reply


def _parse_timing(report: dict[str, Any]) -> Timing:
    return Timing(report["requests"], report["p50_us"] / 1000, report["p99_us"] / 1000)
