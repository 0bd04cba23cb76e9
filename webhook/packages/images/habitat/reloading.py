"""Find out what a service does when the pods whose addresses it renders are replaced.

The Supervisor restarts a service if its `init`, `run`, or `post-run` hook changes. If a file in `config` changes, it
runs the `reconfigure` hook, and restarts the service only if there is none. So a hook that does not reload leaves the
service with the old addresses (habitat-sh/habitat, components/sup/src/manager/service.rs, `TemplateUpdate`).
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

_RESTARTING_HOOKS = ("hooks/run", "hooks/init", "hooks/post-run", "hooks/post_run")
_RELOADING_HOOKS = ("hooks/reconfigure", "hooks/reload")
"""Supervisor 1.6 treats `reload` like `reconfigure`."""

_TAG = re.compile(r"\{\{(?!~?!)([^{}]*+)\}\}")
_BIND = re.compile(r"(?<![\w-])(?<!\w\.)bind[./]\[?([\w-]++)\]?(?:[./]([\w-]++)(?:[./](cfg|pkg)\b)?)?")
_MEMBER_FIELD = re.compile(r"(?<![\w-])(?<!svc[./])(members|first|leader)(?![\w-])")
_OWN_MEMBERS = re.compile(r"(?<![\w-])svc[./]members(?![\w-])")
_OTHER_MEMBER = re.compile(r"(?<![\w-])svc[./](?:members|first|leader)(?![\w-])")
_HOST_NAME = re.compile(r"(?<![\w-])sys[./]hostname(?![\w-])")
_CONFIG_FILE = re.compile(r"svc_config_path\s*+\}\}\"?/([\w./-]++)")
_RELOAD_COMMAND = re.compile(r"kill|reload|restart|graceful|hup\b|curl|wget|socat|ctl\b|cli\b", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class BindUse:
    """How the templates of a service use the addresses of one bind."""

    path: str
    """A file that renders them."""
    fields: frozenset[str]
    """The fields of the bind that these files read: members, first, or leader."""
    restarts: bool
    """Whether a new address restarts the service. Otherwise, no hook is seen to reload it."""


def fragile_binds(templates: Mapping[str, str]) -> dict[str, BindUse]:
    """Return the binds whose addresses cannot change without a restart of the service, by their names."""
    has_hook = any(path in templates for path in _RELOADING_HOOKS)
    paths = [path for path in _RESTARTING_HOOKS if path in templates]
    if not (has_hook and _reloads(templates)):
        paths += [path for path in templates if path.startswith("config/")]
    uses: dict[str, BindUse] = {}
    for path in paths:
        for name, field in _address_references(templates[path]):
            use = uses.get(name) or BindUse(path, frozenset(), restarts=path in _RESTARTING_HOOKS or not has_hook)
            uses[name] = BindUse(use.path, use.fields | {field}, use.restarts)
    return uses


def hook_with_own_members(templates: Mapping[str, str]) -> str:
    """Return a hook that restarts the service whenever a member joins or leaves its own group, or ""."""
    return template_with_own_members({path: templates.get(path, "") for path in _RESTARTING_HOOKS})


def template_with_own_members(templates: Mapping[str, str]) -> str:
    """Return the path of a template that lists the members of the service's own group, or ""."""
    return next((path for path, text in templates.items() if any(map(_OWN_MEMBERS.search, _TAG.findall(text)))), "")


def template_with_host_names(templates: Mapping[str, str]) -> str:
    """Return the path of a template that reads both another member of its own group and a host name, or ""."""
    for path, text in templates.items():
        tags = " ".join(_TAG.findall(text))
        if _OTHER_MEMBER.search(tags) and _HOST_NAME.search(tags):
            return path
    return ""


def _address_references(template: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the field of each bind from which a template can take an address."""
    scope = ""
    for tag in _TAG.findall(template):
        references = _BIND.findall(tag)
        for name, field, without_address in references:
            if field in ("members", "first", "leader") and not without_address:
                yield name, field
            elif not field and tag.lstrip("~# ").startswith("with"):
                scope = name
        # After {{#with bind.NAME}}, a template reads the fields without the name of the bind.
        if scope and not references:
            yield from ((scope, field) for field in _MEMBER_FIELD.findall(tag))


def _reloads(templates: Mapping[str, str]) -> bool:
    """Return whether a hook, or a script in `config` that it calls, has a command that can reload a service."""
    hooks = [templates.get(path, "") for path in _RELOADING_HOOKS]
    called = {f"config/{name}" for hook in hooks for name in _CONFIG_FILE.findall(hook)}
    scripts = [
        templates.get(path, "") for path in called if path.endswith(".sh") or templates.get(path, "")[:2] == "#!"
    ]
    lines = (line.strip() for text in (*hooks, *scripts) for line in text.splitlines())
    commands = (line for line in lines if not line.startswith("#") and (not line.startswith("echo") or "|" in line))
    return any(map(_RELOAD_COMMAND.search, commands))
