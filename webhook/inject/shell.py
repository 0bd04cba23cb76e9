"""Decide whether the image has a shell. The webhook cannot look into an image, so it goes by what the pod says.

| the shell is | if | scripts that use it |
|---|---|---|
| known | the pod would not start or become Ready without it | all |
| assumed | the container keeps its image's entrypoint | those that the pod can turn off: probes and the preStop hook |
| missing | otherwise | none |

A hardened pod gets all scripts with an assumed shell, too, because each exporter links /bin/sh
(testbed/supervisor.md#images).
"""

from collections.abc import Mapping, Sequence
from enum import Enum
from itertools import pairwise
from typing import Any, NamedTuple

from webhook.common.names.keys import HOOKS_FOLDER, PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.inject import files
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.wrapper import ENTRYPOINT, required_shell
from webhook.inject.signs import keeps_entrypoint
from webhook.inject.uninject import PROBES

DEFAULT_PATH = "/bin/sh"
SHOW_SHELL = f"in an exported image, set command: [{ENTRYPOINT}], and move the rest to args"

Fields = Mapping[str, Any]


class Evidence(Enum):
    """What a pod shows of its image's shell, with the sentence that `explain` prints."""

    COMMAND = "known, because the container's command needs it"
    PROBE = "known, because a probe needs it"
    CONFIG_FROM_ENV = f"known, because {PREFIX}config-from-env needs it"
    COPIER = f"known, because the init container {files.COPIER} needs it"
    HOOKS = f"known, because the hooks in {HOOKS_FOLDER} need it"
    ENTRYPOINT = "assumed, because the container keeps its image's entrypoint, and exported images have it"
    NONE = f"the container's own command needs none, so the pod gets no optional script; {SHOW_SHELL}"


class Shell(NamedTuple):
    """The shell of an image. `path` is "" if there may be none."""

    path: str
    evidence: Evidence

    @property
    def is_known(self) -> bool:
        return self.evidence not in (Evidence.ENTRYPOINT, Evidence.NONE)

    def confirmed_by(self, probe: Fields) -> Shell:
        """Return the decision for a container that has this probe, too."""
        if "exec" not in probe or self.is_known:
            return self
        if not (path := _shell_of_probe(sequence(mapping(probe, "exec"), "command"))):
            return self
        return Shell(path if path.startswith("/") else DEFAULT_PATH, Evidence.PROBE)

    def __str__(self) -> str:
        return f"{self.path or 'none'}: {self.evidence.value}"


def find_shell(container: Fields, options: Options | None = None) -> Shell:
    """Return the shell of a container. The container of an injected pod needs no `options`."""
    command = sequence(container, "command")
    if path := required_shell(command):
        return Shell(path, Evidence.COMMAND)
    if command and ENTRYPOINT in sequence(container, "args"):  # The command continues in the args.
        return Shell(DEFAULT_PATH, Evidence.COMMAND)
    if options and options.config_from_env:
        return Shell(DEFAULT_PATH, Evidence.CONFIG_FROM_ENV)
    if options and files.needs_copier(options):
        return Shell(DEFAULT_PATH, Evidence.COPIER)
    shell = Shell(DEFAULT_PATH, Evidence.ENTRYPOINT) if keeps_entrypoint(container) else Shell("", Evidence.NONE)
    for name in PROBES:
        if probe := mapping(container, name):
            shell = shell.confirmed_by(probe)
    if shell.evidence is Evidence.ENTRYPOINT and f"--config-from={HOOKS_FOLDER}" in sequence(container, "args"):
        return Shell(DEFAULT_PATH, Evidence.HOOKS)
    return shell


def _shell_of_probe(command: Sequence[str]) -> str | None:
    """Return the shell that a probe runs, also behind a program that another webhook has put before it."""
    programs = (*command[:1], *(word for word, following in pairwise(command) if following == "-c"))
    return next(filter(None, (required_shell([program]) for program in programs)), None)
