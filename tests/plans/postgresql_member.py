"""Run the hooks for PostgreSQL without a Supervisor, with only BusyBox and PostgreSQL in the PATH, as in an image."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import rtoml

from testbed import ROOT

PLAN = ROOT / "webhook" / "plans" / "postgresql"
NOBODY = 65534
WAIT_SECONDS = 90

_INNERMOST_BLOCK = re.compile(r"\{\{#(\w+) ([\w.]+)[^}]*\}\}((?:(?!\{\{#).)*?)\{\{/\1\}\}", re.DOTALL)


def render(template: str, context: Mapping[str, Any]) -> str:
    """Render the few Handlebars constructs that the plan uses."""

    def value(path: str) -> Any:
        found: Any = context
        for name in path.split("."):
            found = (found or {}).get(name)
        return found

    def block(match: re.Match[str]) -> str:
        helper, subject, body = match[1], value(match[2]), match[3]
        if helper == "if":
            return body.partition("{{else}}")[0 if subject else 2]
        if helper == "each":
            return "".join(render(body, {"@key": key, "this": item}) for key, item in subject.items())
        return "".join(render(body, {"member": member}) for member in subject)

    while _INNERMOST_BLOCK.search(template):
        template = _INNERMOST_BLOCK.sub(block, template)
    return re.sub(r"\{\{([@\w.]+)\}\}", lambda match: str(value(match[1]) or ""), template)


@dataclass
class Member:
    """One member, with a loopback address and a folder of its own."""

    address: str
    port: int
    folder: Path
    path: str
    password_file: Path
    settings: dict[str, Any] = field(default_factory=dict)
    process: subprocess.Popen[bytes] | None = None

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def log(self) -> str:
        return (self.folder / "log").read_text()

    def tell(self, leader: Member, members: Sequence[Member]) -> None:
        """Render the files as a Supervisor does that has learned the result of an election."""
        folders = {f"svc_{name}_path": self.folder / name for name in ("config", "data", "var")}
        for folder in (*folders.values(), self.folder / "hooks"):
            folder.mkdir(parents=True, exist_ok=True)
            folder.chmod(0o777)
        cfg = rtoml.load(PLAN / "default.toml") | {"port": self.port} | self.settings
        cfg["superuser"]["password_file"] = self.password_file
        cfg["settings"] |= {"listen_addresses": self.address, "unix_socket_directories": folders["svc_var_path"]}
        cfg["settings"] |= {"fsync": "off", "shared_buffers": "8MB"}
        me = {"leader": leader is self, "follower": leader is not self, "sys": {"ip": self.address}}
        alive = [{"sys": {"ip": member.address}} for member in members]
        svc = {"me": me, "leader": {"sys": {"ip": leader.address}}, "members": alive}
        for file in PLAN.glob("*/*"):
            rendered = render(file.read_text(), {"cfg": cfg, "svc": svc, "pkg": folders})
            (self.folder / "rendered").write_text(rendered)
            (self.folder / "rendered").replace(self.folder / file.relative_to(PLAN))

    def _options(self) -> dict[str, Any]:
        user = {"user": NOBODY, "group": NOBODY} if os.getuid() == 0 else {}
        return {"env": {"PATH": self.path}, "cwd": self.folder, "stderr": subprocess.STDOUT, **user}

    def start(self) -> None:
        with (self.folder / "log").open("a") as log:
            self.process = subprocess.Popen(["sh", "hooks/run"], stdout=log, process_group=0, **self._options())

    def stop(self) -> None:
        """Stop the service as the Supervisor does."""
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(WAIT_SECONDS)

    def crash(self) -> None:
        """End the server without a checkpoint, and wait until the run hook has ended, too."""
        assert self.process
        os.kill(int((self.data / "pgdata/postmaster.pid").read_text().split()[0]), signal.SIGQUIT)
        assert self.process.wait(WAIT_SECONDS) == 1

    def health(self) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["sh", "hooks/health-check"], stdout=subprocess.PIPE, text=True, **self._options())

    def position(self) -> int | None:
        match = re.search(r"^position: (\d+)$", self.health().stdout, re.MULTILINE)
        return int(match[1]) if match else None

    def sql(self, statement: str, timeout: float = WAIT_SECONDS) -> str:
        """Run a statement as a client does, with the password, and return the result or the error."""
        options = self._options()
        options["env"] |= {"PGPASSWORD": self.password_file.read_text()}
        command = ["psql", "-XAtqw", f"host={self.address} port={self.port} user=admin dbname=postgres", "-c"]
        result = subprocess.run([*command, statement], stdout=subprocess.PIPE, text=True, timeout=timeout, **options)
        return result.stdout.strip()

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while not condition():
            assert time.monotonic() < deadline, f"{self.address}: timed out waiting for {what}\n{self.log[-4000:]}"
            time.sleep(0.2)
