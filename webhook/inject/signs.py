"""Read from a container whether its image starts a Supervisor. The webhook cannot look into the image itself."""

import re
from collections.abc import Mapping
from operator import itemgetter
from typing import Any

from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.raw import sequence, string
from webhook.inject.annotations.flags import FLAGS
from webhook.inject.annotations.variables import MAX_STRING_BYTES
from webhook.inject.annotations.wrapper import ENTRYPOINT, RUN_SUBCOMMANDS

Container = Mapping[str, Any]

_STARTS_SUPERVISOR = re.compile(r"(?<![\w.-])(?:hab-launch|hab-sup|hab\s++(?:sup|run|start))(?![\w./-])")
_SUPERVISOR_ARGS = re.compile(
    r"^(?:run|start) \w[\w-]*/[\w-]+(?:[/ ]|$)|(?:^| )--(?:peer|peer-watch-file|topology)[= ]"
)
"""A package, or a flag that other programs rarely have."""

_RELEASE_TAG = re.compile(r"-[0-9]{14}(?:@|$)")
_NAME = itemgetter("name")


def runs_supervisor(container: Container) -> bool:
    """Return whether the container's own command or args start a Supervisor, such as `hab sup run` or `hab-launch`."""
    words = (*sequence(container, "command"), *sequence(container, "args"))
    return _STARTS_SUPERVISOR.search(" ".join(map(str, words)), 0, MAX_STRING_BYTES) is not None


def keeps_entrypoint(container: Container) -> bool:
    """Return whether the container uses the image's entrypoint (testbed/supervisor.md#images)."""
    command = sequence(container, "command")
    return not command or command == [ENTRYPOINT]


def shows_supervisor(container: Container) -> bool:
    """Return whether the container's command, args, image name or variables suggest that it starts a Supervisor.

    This runs for each sidecar of each pod, so it searches text instead of parsing the image or looping over variables.
    """
    if command := container.get("command"):
        return ENTRYPOINT in command or runs_supervisor(container)
    args = container.get("args")
    if args and _SUPERVISOR_ARGS.search(" ".join(args), 0, MAX_STRING_BYTES):
        return True
    image = container.get("image") or ""
    if "/core/" in f"/{image}" or _RELEASE_TAG.search(image):
        return True
    return " HAB_" in " " + " ".join(map(_NAME, container.get("env") or ()))


def has_supervisor_args(container: Container) -> bool:
    """Return whether the container's args begin with a subcommand or a long flag of the Supervisor."""
    first = str(next(iter(sequence(container, "args")), ""))
    return first in RUN_SUBCOMMANDS or (first.startswith("--") and first.partition("=")[0] in FLAGS)


def image_of(container: Container) -> ImageReference:
    return ImageReference.parse(string(container, "image"))
