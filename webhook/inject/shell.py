"""Decide whether the image has a shell. The webhook cannot look into an image, so it goes by what the pod says.

A container has a shell if it keeps its image's entrypoint, because each exporter links /bin/sh
(testbed/supervisor.md#images). It also has one if it would not work without one. A pod with a shell gets every script
that it needs, and any other pod gets none.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.wrapper import ENTRYPOINT, required_shell
from webhook.inject.signs import keeps_entrypoint
from webhook.inject.uninject import PROBES

DEFAULT_PATH = "/bin/sh"
SHOW_SHELL = f"in an exported image, set command: [{ENTRYPOINT}], and move the rest to args"

Fields = Mapping[str, Any]


class Shell(NamedTuple):
    """The shell of an image, and the reason that `explain` prints. `path` is "" if there may be none."""

    path: str
    reason: str

    def __str__(self) -> str:
        return f"{self.path or 'none'}: {self.reason}"


_FROM_ENTRYPOINT = Shell(DEFAULT_PATH, "the container keeps its image's entrypoint, and exported images have it")
FOR_PROBE = Shell(DEFAULT_PATH, "a probe needs it")
_NO_SHELL = Shell("", f"the container's own command needs none, so the pod gets no script; {SHOW_SHELL}")


def find_shell(container: Fields, spec: SupervisorSpec | None = None) -> Shell:
    """Return the shell of a container. The container of an injected pod needs no `spec`."""
    command = sequence(container, "command")
    continues_in_args = command and ENTRYPOINT in sequence(container, "args")
    if path := required_shell(command) or (DEFAULT_PATH if continues_in_args else None):
        return Shell(path, "the container's command needs it")
    for name in PROBES:
        if name in container and (path := _shell_of(sequence(mapping(mapping(container, name), "exec"), "command"))):
            return FOR_PROBE._replace(path=path) if path.startswith("/") else FOR_PROBE
    if keeps_entrypoint(container):
        return _FROM_ENTRYPOINT
    if spec and (setting := _setting_that_needs_shell(spec)):
        return Shell(DEFAULT_PATH, f"{setting} needs it")
    return _NO_SHELL


def _setting_that_needs_shell(spec: SupervisorSpec) -> str:
    """Return the setting that works only with a shell, or "". A built-in default says nothing about an image."""
    options = spec.options
    has_file = bool(options.config_secret or options.config_map)
    needs = {
        "config-from-env": options.config_from_env,
        "files-secret": options.files_secret,
        "config-update": has_file and options.config_update == "rollout" and "config_update" in spec.sources,
    }
    return next((PREFIX + name for name, is_needed in needs.items() if is_needed), "")


def _shell_of(command: Sequence[str]) -> str | None:
    """Return the shell that a probe runs, also behind a program that another webhook has put before it."""
    programs = (*command[:1], *(word for word, following in pairwise(command) if following == "-c"))
    return next(filter(None, (required_shell([program]) for program in programs)), None)
