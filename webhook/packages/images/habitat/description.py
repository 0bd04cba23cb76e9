"""The description of a service from which `new` writes a manifest: its ports, binds, configuration, and user."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from webhook.common.objects.raw import sequence, string
from webhook.common.objects.volumes import data_folder
from webhook.inject.annotations.toml_syntax import parse_toml
from webhook.packages.images.habitat.data_hints import template_with_data_in_var
from webhook.packages.images.habitat.plan_source import PlanSource
from webhook.packages.images.habitat.ports import Port, find_ports, port_number
from webhook.packages.images.habitat.release import Package, Release
from webhook.packages.images.habitat.reloading import BindUse

DEFAULT_SHUTDOWN_SECONDS = 8
_EXEC = re.compile(r"[ ;&)]exec ++(?:[0-9]?[<>]++&? *+\S++ *+){0,9}+[^ ;]")
_COMPOSED_DATA_PATH = re.compile(r"""svc_path[ ~]*+\}*+["']?/data(?![\w.-])""")
_MESSAGE = re.compile(r"""(echo|debug|printf) ++(?![=:]|["']?(?:\{\{|\$|/hab/))[^>|;&`]*+(?<!\\)(>&2)?""")
_REDIRECTED_OUTPUT = re.compile(r"(?:[})]|done|fi) *+[>|]|exec ++1?>(?!&)")
_TAG = re.compile(r"\{\{[^{}]*\}\}")
_REFERENCE = re.compile(r"(?<![\w-])cfg((?:[./](?:[\w-]+|\[[^][]*\]))*)(?![\w-])")
_SEGMENT = re.compile(r"""\["?([^]["]*)"?\]|([\w-]+)""")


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


def uses_data_folder(text: str, service: str) -> bool:
    """Return whether a plan, a hook, or a template refers to the service's data folder in a line that has an effect."""
    code = "\n".join(_without_messages(text))
    return names_data_folder(code, service) or any(map(_COMPOSED_DATA_PATH.search, _effective_lines(code)))


def names_data_folder(text: str, service: str) -> bool:
    """Return whether a template or a setting names the data folder by its variable, or by its full path."""
    return any("svc_data_path" in line or data_folder(service) in line for line in _effective_lines(text))


def _effective_lines(text: str) -> Iterable[str]:
    # The script that `hab pkg build` writes for pkg_svc_run sets HOME to the data folder for every service.
    return (line for line in text.splitlines() if not line.lstrip().startswith(("#", "export HOME=")))


def _without_messages(text: str) -> Iterator[str]:
    """Yield the lines of a script, except for commands that only print text for people.

    The output of a function or of a redirected block may end up in a file, and so may a line that starts with a path.
    """
    lines = [line.strip() for line in text.splitlines()]
    is_redirected, depth = any(map(_REDIRECTED_OUTPUT.match, lines)), 0
    for line in lines:
        depth = max(0, depth + line.endswith("{") - line.startswith("}"))
        command = _MESSAGE.fullmatch(line) if line.count('"') % 2 == 0 and "$(" not in line else None
        if not (command and (command[1] == "debug" or command[2] or not (is_redirected or depth))):
            yield line


def referenced_settings(templates: Iterable[str]) -> frozenset[tuple[str, ...]]:
    """Return the path after each `cfg` in the tags of templates. An empty path stands for the whole configuration."""
    return frozenset(
        tuple(literal or name for literal, name in _SEGMENT.findall(path))
        for template in templates
        for tag in _TAG.findall(template)
        for path in _REFERENCE.findall(tag)
    )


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
