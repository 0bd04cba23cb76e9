"""The description of a service from which `new` writes a manifest."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from webhook.common.objects.raw import sequence, string
from webhook.inject.annotations.toml_syntax import parse_toml
from webhook.packages.images.habitat.data_folder_use import (
    names_data_folder,
    uses_data_folder,
)
from webhook.packages.images.habitat.data_hints import template_with_data_in_var
from webhook.packages.images.habitat.plan_source import PlanSource
from webhook.packages.images.habitat.ports import Port, find_ports, port_number
from webhook.packages.images.habitat.release import Package, Release
from webhook.packages.images.habitat.reloading import BindUse

DEFAULT_SHUTDOWN_SECONDS = 8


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

    @classmethod
    def read(cls, metadata: Mapping[str, Any], package: Package) -> Description:
        """Parse Builder's metadata for a release. Raises ValueError like `Release.read`."""
        plan = PlanSource.from_manifest(string(metadata, "manifest"))
        default_toml = string(metadata, "config")
        is_known = bool(string(metadata, "manifest") or default_toml)  # Builder accepts no package without a manifest.
        config, exports = parse_config(default_toml) if is_known else None, plan.entries("pkg_exports") or {}
        ports = find_ports(_exposed_ports(sequence(metadata, "exposes"), plan, exports), exports, config)
        hints = (metadata.get("is_a_service") is True, ports, default_toml.strip(), plan.has("pkg_svc_run"))
        source, texts = f"{plan.source}\n{default_toml}", {"default.toml": default_toml, "plan": plan.source}
        keeps_data = uses_data_folder(source, package.name)
        return cls(
            package,
            Release.read(metadata, package),
            string(metadata, "target"),
            ports,
            plan.entries("pkg_binds"),
            plan.entries("pkg_binds_optional"),
            config,
            default_toml if is_known else None,
            plan.word("pkg_svc_user") or "",
            any(hints),
            keeps_data,
            template_with_data_in_var=template_with_data_in_var(texts, package.name),
            composes_data_path=keeps_data and not names_data_folder(source, package.name),
            shutdown_timeout=shutdown_timeout(
                plan.word("pkg_shutdown_timeout_sec") or "", has_signal=plan.has("pkg_shutdown_signal")
            ),
        )


def shutdown_timeout(declared: str, *, has_signal: bool) -> int | None:
    """Return the timeout of a package that declares one, or the Supervisor's default if it declares only a signal."""
    if re.fullmatch("[0-9]{1,9}", declared):
        return max(1, int(declared))
    return DEFAULT_SHUTDOWN_SECONDS if has_signal else None


def parse_config(text: str) -> Mapping[str, Any] | None:
    """Parse TOML, or return None if it is invalid or too large."""
    try:
        return parse_toml(text)
    except ValueError:
        return None


def _exposed_ports(numbers: Sequence[Any], plan: PlanSource, exports: Mapping[str, str]) -> list[Port]:
    """Return the exposed ports. Builder lists their numbers in the order in which the plan lists their names."""
    names = plan.words("pkg_exposes") or ()
    if len(names) != len(numbers):
        names = ("",) * len(numbers)
    pairs = zip(numbers, names, strict=True)
    return [Port(number, name, exports.get(name, "")) for number, name in pairs if port_number(number) == number != 0]
