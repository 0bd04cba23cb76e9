"""The possible results of starting a container that should run a Supervisor."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Exit:
    """The container exits with `code` every time it starts."""

    code: int
    reason: str


@dataclass(frozen=True, slots=True)
class NeverReady:
    """The service never becomes healthy, whether the container runs or cannot be created."""

    reason: str


@dataclass(frozen=True, slots=True)
class Foreign:
    """The container runs something outside this model, such as its own command or another `hab sup` subcommand."""

    reason: str


@dataclass(frozen=True, slots=True)
class Running:
    """A Supervisor that has parsed its command line.

    `ident` is the package, or None for a Supervisor without a service. `flags` has the value or default of every flag,
    by its long name without dashes. `env` is the environment of the process.
    """

    ident: str | None
    flags: Mapping[str, Any]
    env: Mapping[str, str]

    @property
    def package(self) -> str:
        """The package name, which is also the service name: the NAME in origin/NAME[/version[/release]]."""
        return self.ident.split("/")[1] if self.ident else ""

    @property
    def group(self) -> str:
        return str(self.flags["group"])

    @property
    def org(self) -> str | None:
        org = self.flags["org"]
        return None if org is None else str(org)

    @property
    def http_port(self) -> int | None:
        """The gateway's port, or None if the gateway is disabled."""
        return None if self.flags["http-disable"] else int(self.flags["listen-http"][1])


@dataclass(frozen=True, slots=True)
class Ready:
    """The service is up, and the container's readiness probe passes if it has one."""

    supervisor: Running


Start = Running | Exit | Foreign
Verdict = Ready | Exit | NeverReady | Foreign
