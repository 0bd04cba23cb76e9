"""Find what keeps a container from running the script of `launch_script.py`."""

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.inject import saved_state
from webhook.inject.annotations.config_from_env import LAUNCHER_VARIABLE
from webhook.inject.annotations.wrapper import ENTRYPOINT
from webhook.inject.shell import SHOW_SHELL, find_shell

SCRIPT_VOLUME = "habitat-launch-script"
SCRIPT_PATH = f"/{SCRIPT_VOLUME}/launch"
_BYPASSES_HAB = re.compile(r"(?<![\w.-])hab-(?:launch|sup)(?![\w./-])")
_OWN_SHARED_MEMORY = "mount an emptyDir with medium: Memory at /dev/shm"

Fields = Mapping[str, Any]


def obstacle_in(pod: Fields, container: Fields) -> str:
    """Return how to change an injected member of a leader group so that it gets the whole script, or "" if it would."""
    pod_spec, has_script = mapping(pod, "spec"), bool(string(annotations_of(pod), LAUNCH_SCRIPT))
    if obstacle := find_obstacle(container, has_shell=has_script or bool(find_shell(container).path)):
        return obstacle
    return "" if saved_state.has_own_shared_memory(container, pod_spec) else _OWN_SHARED_MEMORY


def can_run(container: Fields) -> bool:
    """Return whether a container with a shell would run the script."""
    return not find_obstacle(container, has_shell=True)


def find_obstacle(container: Fields, *, has_shell: bool) -> str:
    if overrides(container, LAUNCHER_VARIABLE, SCRIPT_PATH):
        return f"remove {LAUNCHER_VARIABLE} from env"
    if bypasses_hab(container):
        return f"let the command run `hab sup run` or {ENTRYPOINT}"
    return "" if has_shell else SHOW_SHELL


def overrides(container: Fields, name: str, value: str) -> bool:
    return any(entry.get("name") == name and entry.get("value") != value for entry in sequence(container, "env"))


def bypasses_hab(container: Fields) -> bool:
    command = sequence(container, "command")
    return bool(command and _BYPASSES_HAB.search(" ".join([*command, *sequence(container, "args")])))
