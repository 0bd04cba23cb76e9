"""Describe a service by inspecting the files of its package, which reveal more than Builder's metadata."""

import re
from collections.abc import Iterator, Sequence

from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.data_folder_use import names_data_folder, uses_data_folder
from webhook.packages.images.habitat.data_hints import (
    follows_leader,
    restricts_data_folder,
    template_with_data_in_var,
    template_with_peers,
)
from webhook.packages.images.habitat.declared_values import parse_config, shutdown_timeout
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.ports import Port, find_ports, port_number
from webhook.packages.images.habitat.release import Release
from webhook.packages.images.habitat.reloading import (
    fragile_binds,
    hook_with_own_members,
    template_with_host_names,
    template_with_own_members,
)
from webhook.packages.images.habitat.setting_references import referenced_settings
from webhook.packages.images.habitat.unpack import SizeLimit, unpack

_LISTENS_ON_LOOPBACK = re.compile(
    r"""(?:^[ \t]*|--)(?:listen|bind)[\w-]{0,30}[ \t=:"']{1,10}(?:127\.0\.0\.1|localhost)(?::(?P<port>[0-9]+))?""",
    re.IGNORECASE,
)


def describe_package(hart: Hart, ident: Ident, limit: SizeLimit) -> Description:
    """Read a package, and return its description. Raises PackageError and OSError."""
    contents = PackageContents(ident, keeps_templates=True)
    unpack(hart, contents, limit)
    default_toml = contents.texts.get("default.toml", "")
    config = parse_config(default_toml)
    exposed = [Port(number) for text in contents.ports if (number := port_number(text))]
    ports = find_ports(exposed, contents.entries("EXPORTS"), config)
    exported = {tuple(path.split(".")) for path in contents.entries("EXPORTS").values()}
    source = "\n".join(contents.texts.values())
    keeps_data = uses_data_folder(source, ident.name)
    return Description(
        package=ident.package,
        release=Release(ident.version, ident.release),
        target=contents.metadata.get("TARGET", "").strip(),
        ports=ports,
        binds=contents.entries("BINDS"),
        optional_binds=contents.entries("BINDS_OPTIONAL"),
        config=config,
        default_toml=default_toml,
        user=contents.user,
        is_service=contents.is_service,
        keeps_data=keeps_data,
        composes_data_path=keeps_data and not names_data_folder(source, ident.name),
        hooks=frozenset(name.replace("_", "-") for name in contents.files.get("hooks", ())),
        loopback_lines=tuple(_loopback_lines(contents, ports)),
        used_settings=None if contents.oversized_templates else referenced_settings(contents.texts.values()) | exported,
        fragile_binds=fragile_binds(contents.templates),
        hook_with_own_members=hook_with_own_members(contents.templates),
        template_with_own_members=template_with_own_members(contents.templates),
        template_with_host_names=template_with_host_names(contents.templates),
        template_with_peers=template_with_peers(contents.texts),
        follows_leader=follows_leader(contents.templates),
        restricts_data_folder=restricts_data_folder(contents.templates),
        template_with_data_in_var=template_with_data_in_var(contents.texts, ident.name),
        shutdown_timeout=shutdown_timeout(
            contents.metadata.get("SHUTDOWN_TIMEOUT", "").strip(), has_signal="SHUTDOWN_SIGNAL" in contents.metadata
        ),
    )


def _loopback_lines(contents: PackageContents, ports: Sequence[Port]) -> Iterator[str]:
    """Yield the file and line of each hard-coded loopback listen address."""
    numbers = {None, *(str(port.number) for port in ports)}
    for path, text in contents.texts.items():
        if path in ("run", "hooks/run") or path.startswith("config/"):
            for number, line in enumerate(text.split("\n"), 1):
                match = None if line.lstrip().startswith(("#", ";", "//")) else _LISTENS_ON_LOOPBACK.search(line)
                if match and match["port"] in numbers:
                    yield f"{path}:{number}"
