"""The description of a service from which `new` writes a manifest."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.packages.images.habitat.ports import Port
from webhook.packages.images.habitat.release import Package, Release
from webhook.packages.images.habitat.reloading import BindUse


@dataclass(frozen=True, slots=True)
class Description:
    """A service package, as described by its own files or by Builder's metadata."""

    package: Package
    release: Release
    target: str
    ports: tuple[Port, ...]
    binds: Mapping[str, str] | None
    """The exports that each required bind needs from the other service. None if Builder does not show them."""

    optional_binds: Mapping[str, str] | None
    """The same as `binds`, for optional binds."""

    config: Mapping[str, Any] | None
    """The parsed default configuration, or None if it is unknown or not valid TOML."""

    default_toml: str | None
    """The text of the default configuration, or None if Builder shows neither that nor the plan."""

    user: str
    """The user that the service runs as, or "" if it is unknown."""

    is_service: bool
    """Whether the package appears to be a service. Builder's metadata does not show whether it has a run hook."""

    keeps_data: bool = False
    """Whether the service is known to use its data folder."""

    hooks: frozenset[str] | None = None
    """The names of the hooks, or None if the description comes from Builder's metadata."""

    loopback_lines: tuple[str, ...] = ()
    """The file and line of each hard-coded loopback listen address."""

    used_settings: frozenset[tuple[str, ...]] | None = None
    """The paths of the settings and tables that a template or an export reads, or None if they are not known."""

    fragile_binds: Mapping[str, BindUse] = field(default_factory=dict)
    """The binds whose addresses are known not to change without a restart of the service."""

    hook_with_own_members: str = ""
    """The path of a hook that restarts the service whenever its own group changes."""

    template_with_own_members: str = ""
    """The path of a hook or a configuration file that lists the members of its own group."""

    template_with_host_names: str = ""
    """The path of a hook or a configuration file that reads the host name of a member of its own group."""

    template_with_peers: str = ""
    """The path of a file that can tell the service about its other members in any way."""

    follows_leader: bool = False
    """Whether a template reads the leader of its own group."""

    template_with_data_in_var: str = ""
    """The path of a file that seems to put data into the folder var."""

    shutdown_timeout: int | None = None
    """The seconds that the service gets to stop, or None if it declares neither a signal nor a timeout for that."""

    composes_data_path: bool = False
    """Whether it names its data folder only as `data` below the path of the service, which 0.7.0 did not recognize."""

    restricts_data_folder: bool = False
    """Whether a hook is seen to close the data folder itself to all but its owner."""

    @property
    def plan_name(self) -> str:
        """The origin and the name of the package, without a version."""
        return f"{self.package.origin}/{self.package.name}"
