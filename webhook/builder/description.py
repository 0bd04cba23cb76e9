"""What Builder says about a package that is a service: ports, binds, configuration, and user."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import rtoml

from webhook.builder.plan import Plan
from webhook.builder.release import Package, Release
from webhook.objects.raw import sequence, string

_LAST_PORT = 65535


@dataclass(frozen=True, slots=True)
class Port:
    """A port that a package exposes. name: of the export, "" if unknown. setting: where its configuration has it."""

    number: int
    name: str = ""
    setting: str = ""


@dataclass(frozen=True, slots=True)
class Description:
    """A package as Builder knows it.

    binds, optional_binds: what each needs from the other service. None: Builder does not say.
    config: the default configuration, None if it cannot be read. default_toml: the same as the package has it.
    user: that the service runs as, "" if unknown.
    is_service: whether anything suggests that the package is a service. A run hook alone does not show.
    """

    package: Package
    release: Release
    target: str
    ports: tuple[Port, ...]
    binds: Mapping[str, str] | None
    optional_binds: Mapping[str, str] | None
    config: Mapping[str, Any] | None
    default_toml: str
    user: str
    is_service: bool

    @classmethod
    def read(cls, answer: Mapping[str, Any], package: Package) -> Description:
        """Read Builder's answer about a release. Raises ValueError, whose text is what the answer does."""
        plan = Plan.of(string(answer, "manifest"))
        default_toml = string(answer, "config")
        ports = _ports(sequence(answer, "exposes"), plan)
        hints = (answer.get("is_a_service") is True, ports, default_toml.strip(), plan.has("pkg_svc_run"))
        return cls(
            package,
            Release.read(answer, package),
            string(answer, "target"),
            ports,
            plan.entries("pkg_binds"),
            plan.entries("pkg_binds_optional"),
            _config(default_toml),
            default_toml,
            plan.word("pkg_svc_user") or "",
            any(hints),
        )


def setting(config: Mapping[str, Any] | None, path: str) -> Any:
    """Return the value at a path such as "server.port", None if there is none."""
    found: Any = config
    for key in path.split("."):
        found = found.get(key) if isinstance(found, Mapping) else None
    return found


def _config(text: str) -> Mapping[str, Any] | None:
    try:
        return rtoml.loads(text)
    except rtoml.TomlParsingError:
        return None


def _ports(given: Sequence[Any], plan: Plan) -> tuple[Port, ...]:
    """Return each port once. Builder has the numbers, in the order in which the plan names them."""
    names = plan.words("pkg_exposes") or ()
    settings = plan.entries("pkg_exports") or {}
    if len(names) != len(given):
        names = ("",) * len(given)
    found = {
        number: Port(number, name, settings.get(name, ""))
        for number, name in reversed(list(zip(given, names, strict=True)))
        if type(number) is int and 0 < number <= _LAST_PORT
    }
    return tuple(reversed(found.values()))
