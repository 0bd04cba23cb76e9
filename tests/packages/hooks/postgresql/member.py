"""Run the hooks for PostgreSQL without a Supervisor, with only BusyBox and PostgreSQL in the PATH, as in an image."""

import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import psycopg
import rtoml

from testbed import ROOT

PLAN = Path(os.environ.get("POSTGRESQL_PLAN") or ROOT / "webhook" / "packages" / "hooks" / "postgresql")
NOBODY = 65534
WAIT_SECONDS = 150

_SETPRIV = (shutil.which("setpriv") or "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")
_UNPRIVILEGED = _SETPRIV if os.getuid() == 0 else ()
"""The prefix of each command. With the option `user`, subprocess cannot use vfork, and copies this process."""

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
        if isinstance(subject, Mapping):
            return "".join(render(body, {"@key": key, "this": item}) for key, item in subject.items())
        return "".join(render(body, {"member": member}) for member in subject or ())

    while _INNERMOST_BLOCK.search(template):
        template = _INNERMOST_BLOCK.sub(block, template)
    return re.sub(r"\{\{([@\w.]+)\}\}", lambda match: str(value(match[1]) or ""), template)


@dataclass(eq=False, repr=False)
class Member:
    """One member, with a loopback address and a folder of its own."""

    address: str
    port: int
    folder: Path
    path: str
    password_file: Path
    settings: dict[str, Any] = field(default_factory=dict)
    plan: Path = PLAN
    process: subprocess.Popen[bytes] | None = None
    _parameters: dict[str, str] = field(default_factory=dict)
    _census: dict[str, Any] = field(default_factory=dict)
    _sessions: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def kept_copies(self) -> list[Path]:
        return list(self.data.glob("pgdata.[0-9]*"))

    @property
    def postmaster(self) -> int:
        return int((self.data / "pgdata/postmaster.pid").read_text().split()[0])

    @property
    def log(self) -> str:
        return (self.folder / "log").read_text()

    def tell(self, leader: Member, members: Sequence[Member], *, finished: bool = True) -> None:
        """Render the files as a Supervisor does. It keeps the last result while the next election is not finished."""
        me = {"leader": leader is self, "follower": leader is not self, "sys": {"ip": self.address}}
        alive = [{"sys": {"ip": member.address}} for member in members]
        self._census = {"me": me, "leader": {"sys": {"ip": leader.address}}, "members": alive}
        self._census["election_is_finished"] = finished
        self.configure()

    def configure(self, **parameters: object) -> None:
        """Render the files with further lines for postgresql.conf. None removes a line."""
        merged = self._parameters | parameters
        self._parameters = {name: str(value) for name, value in merged.items() if value is not None}
        folders = {f"svc_{name}_path": self.folder / name for name in ("config", "data", "var", "static")}
        for folder in (*folders.values(), self.folder / "hooks"):
            if not folder.exists() or folder.stat().st_mode & 0o777 != 0o777:  # A frozen volume would block both.
                folder.mkdir(parents=True, exist_ok=True)
                folder.chmod(0o777)
        cfg = rtoml.load(self.plan / "default.toml") | {"port": self.port} | self.settings
        cfg["superuser"]["password_file"] = self.password_file
        cfg["settings"] |= {"listen_addresses": self.address, "unix_socket_directories": folders["svc_var_path"]}
        cfg["settings"] |= {"fsync": "off", "shared_buffers": "8MB"} | self._parameters
        for file in self.plan.glob("*/*"):
            rendered = render(file.read_text(), {"cfg": cfg, "svc": self._census, "pkg": folders})
            (self.folder / "rendered").write_text(rendered)
            (self.folder / "rendered").replace(self.folder / file.relative_to(self.plan))

    def _options(self) -> dict[str, Any]:
        return {"env": {"PATH": self.path}, "cwd": self.folder, "stderr": subprocess.STDOUT}

    def start(self) -> None:
        with (self.folder / "log").open("a") as log:
            self.process = subprocess.Popen(
                [*_UNPRIVILEGED, "sh", "hooks/run"], stdout=log, process_group=0, **self._options()
            )

    def stop(self) -> None:
        """Stop the service as the Supervisor does."""
        if self.process and self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(WAIT_SECONDS)

    def crash(self, number: signal.Signals = signal.SIGQUIT) -> None:
        """End the server without a checkpoint, and wait until the run hook has ended, too."""
        assert self.process
        os.kill(self.postmaster, number)
        assert self.process.wait(WAIT_SECONDS) == 1

    def restart(self) -> None:
        self.stop()
        self.start()

    def send(self, number: signal.Signals, folder: Path) -> bool:
        """Signal this member's processes that work in or below a folder, and return whether there were any."""
        found = False
        for link in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (link / "cwd").readlink().is_relative_to(folder):
                    os.kill(int(link.name), number)
                    found = True
        return found

    def power_off(self) -> None:
        if self.process:
            self.send(signal.SIGSTOP, self.folder)
            self.wait("its processes to end", lambda: not self.send(signal.SIGKILL, self.folder))
            self.process.wait()

    def remove(self) -> None:
        """End all processes, and print the log, which pytest shows after a failure."""
        self._sessions.close()
        if self.process:
            print(f"--- {self.address}\n{self.log[-6000:]}")
            self.send(signal.SIGCONT, self.folder)
            self.stop()
            self.power_off()

    def listens(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex((self.address, self.port)) == 0

    def health(self) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*_UNPRIVILEGED, "sh", "hooks/health-check"], stdout=subprocess.PIPE, text=True, **self._options()
        )

    def position(self) -> int | None:
        match = re.search(r"^position: (\d+)$", self.health().stdout, re.MULTILINE)
        return int(match[1]) if match else None

    def sql(self, statement: str, timeout: float = WAIT_SECONDS) -> str:
        """Run a statement as a client does, with the password, and return the result or the error."""
        options = self._options()
        options["env"] |= {"PGPASSWORD": self.password_file.read_text(), "PGCONNECT_TIMEOUT": "10"}
        command = ["psql", "-XAtqw", f"host={self.address} port={self.port} user=admin dbname=postgres", "-c"]
        result = subprocess.run(
            [*_UNPRIVILEGED, *command, statement], stdout=subprocess.PIPE, text=True, timeout=timeout, **options
        )
        return result.stdout.strip()

    def _connect(self, **options: Any) -> psycopg.Connection[Any]:
        login = {"user": "admin", "password": self.password_file.read_text(), "dbname": "postgres"} | options
        return psycopg.connect(host=self.address, port=self.port, autocommit=True, **login)

    def session(self, *statements: str, **options: Any) -> psycopg.Connection[Any]:
        """Run statements over a connection that stays open until the end of the test."""
        connection = self._connect(**options)
        self._sessions.callback(connection.close)
        for statement in statements:
            connection.execute(statement)
        return connection

    def run(self, *statements: str, **options: Any) -> None:
        self.session(*statements, **options).close()

    def shell(self, command: str, **variables: str) -> str:
        """Run a command whose clients connect to this member, and return its output. It must succeed."""
        options = self._options()
        options["env"] |= {"PGHOST": self.address, "PGPORT": str(self.port), "PGUSER": "admin"}
        options["env"] |= {"PGPASSWORD": self.password_file.read_text(), **variables}
        result = subprocess.run(
            [*_UNPRIVILEGED, "sh", "-c", command], stdout=subprocess.PIPE, text=True, timeout=WAIT_SECONDS, **options
        )
        assert result.returncode == 0, result.stdout
        return result.stdout

    def wait_for_result(self, query: str, result: str) -> None:
        """Wait until the one value of a query is this text. A login is expensive, so only errors cause another one."""
        what = f"{query} to return {result}"

        def poll() -> bool:
            options = f"-c statement_timeout={WAIT_SECONDS}s"
            with contextlib.suppress(psycopg.Error), self._connect(connect_timeout=10, options=options) as connection:
                self.wait(what, lambda: _value(connection, query) == result)
                return True
            return False

        self.wait(what, poll)

    def wait_for_health(self, code: int, text: str = "") -> None:
        self.wait(
            f"the health {code}: {text}", lambda: (check := self.health()).returncode == code and text in check.stdout
        )

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        """Poll a condition, less often as time passes. Most conditions start processes."""
        started = time.monotonic()
        while not condition():
            waited = time.monotonic() - started
            assert waited < WAIT_SECONDS, f"{self.address}: timed out waiting for {what}\n{self.health().stdout}"
            time.sleep(0.2 if waited < 1 else 0.5)


def _value(connection: psycopg.Connection[Any], query: str) -> str:
    """Return the one value of a query as psql prints it."""
    result = connection.execute(query, prepare=False).pgresult
    return (result.get_value(0, 0) or b"").decode() if result.ntuples else ""
