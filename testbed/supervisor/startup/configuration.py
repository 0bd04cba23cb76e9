"""Model how a service gets its configuration, its files, and its ring key (testbed/supervisor.md)."""

import json
import re
import tomllib
from collections.abc import Mapping
from typing import Any

from testbed.supervisor.startup.filesystem import ContainerRuntime
from testbed.supervisor.startup.verdict import Running
from testbed.supervisor.startup.world import World

_PLACEHOLDER = re.compile(r"<(\w+)>")
"""The launch script of `habitat.sh/config-from-env` replaces this with a string. The model does not run the script."""


def user_toml_path(package: str) -> str:
    return f"/hab/user/{package}/config/user.toml"


def env_name(package: str) -> str:
    """Return HAB_<PKG>: the package name in uppercase, with underscores for dashes."""
    return f"HAB_{package}".upper().replace("-", "_")


def read_env_config(text: str) -> dict[str, Any] | None:
    """Parse a configuration as TOML, or else as a JSON object. Return None if the service would fail to load."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        pass
    try:
        value = json.loads(text)
    except ValueError:
        return None
    return value if isinstance(value, dict) else None


def file_at(path: str, runtime: ContainerRuntime, pod: Mapping[str, Any], world: World) -> str | None:
    """Return the text of a file that a volume provides, or None if no volume has a file at that path."""
    mount = runtime.covering(path)
    if mount is None or mount.sub_path:
        return None
    relative_path = path.removeprefix(mount.path).lstrip("/")
    return _volume_file(mount.volume, relative_path, pod, world)


def _volume_file(volume: Mapping[str, Any], relative_path: str, pod: Mapping[str, Any], world: World) -> str | None:
    for kind, name_field, read in (("secret", "secretName", world.secret), ("configMap", "name", world.config_map)):
        if source := volume.get(kind):
            key = _key_for_path(source, relative_path)
            return None if key is None else read(source.get(name_field, ""), key)
    if source := volume.get("downwardAPI"):
        for item in source.get("items") or ():
            if item.get("path") == relative_path:
                return world.field((item.get("fieldRef") or {}).get("fieldPath", ""), pod)
    return None


def _key_for_path(source: Mapping[str, Any], relative_path: str) -> str | None:
    items = source.get("items")
    if not items:
        return relative_path
    return next((item["key"] for item in items if item.get("path") == relative_path), None)


def ring_key_name(text: str) -> str | None:
    """Return the name in a ring key, or None for an invalid key, with which the Supervisor exits with 86."""
    lines = text.split("\n")
    if len(lines) < 4 or lines[0] != "SYM-SEC-1":
        return None
    name = re.fullmatch(r"(.+)-\d{14}", lines[1])
    return name[1] if name and re.fullmatch(r"[A-Za-z0-9+/]{43}=", lines[3].strip()) else None


def service_problem(supervisor: Running, runtime: ContainerRuntime, pod: Mapping[str, Any], world: World) -> str | None:
    """Return the reason why the service never loads, so that the gateway keeps returning 404, or None."""
    if supervisor.ident is None:
        return "no package ident: a Supervisor without a service"
    for name, value in (("group", supervisor.group), ("org", supervisor.org)):
        if value is not None and not re.fullmatch(r"[^#@.]+", value):
            return f"--{name}={value!r} makes an invalid service group"
    variable = env_name(supervisor.package)
    config = supervisor.env.get(variable)
    if config and file_at(supervisor.env.get("HAB_LAUNCH_BINARY", ""), runtime, pod, world):
        if missing := [name for name in _PLACEHOLDER.findall(config) if name not in supervisor.env]:
            return f"the launch script exits, because {missing[0]} is not set"
        config = _PLACEHOLDER.sub('""', config)
    if config is not None and read_env_config(config) is None:
        return f"{variable} is neither TOML nor a JSON object"
    text = file_at(user_toml_path(supervisor.package), runtime, pod, world)
    if text is not None:
        try:
            tomllib.loads(text)
        except tomllib.TOMLDecodeError as error:
            return f"user.toml is not TOML: {error}"
    return None
