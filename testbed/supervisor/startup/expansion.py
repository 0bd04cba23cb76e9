"""Expand `$(VAR)` in a container's env, command, and args as the kubelet does.

The rules come from Kubernetes 1.37 (third_party/forked/golang/expansion and pkg/kubelet/kubelet_pods.go). `$(NAME)` is
replaced if NAME is defined, and kept otherwise. `$$` becomes `$`, and anything else after a `$` is kept. A variable can
refer to envFrom and to the variables before it. The command and args can refer to all variables.
"""

import re
from collections.abc import Mapping
from typing import Any

from testbed.supervisor.startup.world import World


def expand(text: str, values: Mapping[str, str]) -> str:
    """Replace the references in a string. References to undefined variables are kept."""
    return re.sub(
        r"\$\$|\$\(([^)]*)\)", lambda match: "$" if match[0] == "$$" else values.get(match[1], match[0]), text
    )


def environment(container: Mapping[str, Any], pod: Mapping[str, Any], world: World) -> dict[str, str]:
    """Return the environment of a container's process. If a name is defined twice, the last value wins."""
    variables: dict[str, str] = {}
    for source in container.get("envFrom") or ():
        variables.update(world.env_from(source))
    for entry in container.get("env") or ():
        if entry.get("value"):
            variables[entry["name"]] = expand(entry["value"], variables)
        elif entry.get("valueFrom"):
            variables[entry["name"]] = world.value_from(entry["valueFrom"], pod, container)
        else:
            variables[entry["name"]] = ""
    return variables


def arguments(container: Mapping[str, Any], variables: Mapping[str, str]) -> tuple[list[str], list[str]]:
    """Return the container's expanded command and args. An absent field becomes an empty list."""
    command = [expand(word, variables) for word in container.get("command") or ()]
    args = [expand(word, variables) for word in container.get("args") or ()]
    return command, args
