"""What the target container sets itself, besides the annotations of its pod."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from webhook.annotations.commandline import CommandLine

OWN_KEY_FLAGS = ("--ring", "--ring-key")
OWN_KEY_VARIABLES = ("HAB_RING_KEY", "HAB_RING")

_CONFIG_FLAG = "--config-files"
_CONFIG_PATHS = frozenset({"/hab/sup/default/config", "/hab/sup/default/config/sup.toml"})


class ContainerSettings(NamedTuple):
    """What the target container sets through its own args, environment and mounts.

    field: the path of the container for messages, such as "spec.containers[redis]".
    env: values by name; None if the value is not in the pod.
    env_from: the prefix of each `envFrom`, whose variables are not known at admission.
    entries: `env` as it is in the pod.
    mounts: the normalized paths of its mounts.
    stores_key: whether the Supervisor can write the ring's key to its folder.
    """

    field: str
    command: CommandLine
    env: Mapping[str, str | None]
    env_from: tuple[str, ...]
    entries: Sequence[Mapping[str, Any]]
    mounts: frozenset[str]
    stores_key: bool

    @property
    def args_field(self) -> str:
        """The path of the Supervisor's args for messages."""
        return f"{self.field}.{self.command.place}"

    @property
    def config_field(self) -> str:
        """Where the container gives the Supervisor a configuration file, or "" if it does not."""
        if _CONFIG_FLAG in self.command.flags or _CONFIG_FLAG in self.command.mentioned:
            return self.args_field
        return "" if self.mounts.isdisjoint(_CONFIG_PATHS) else f"{self.field}.volumeMounts"

    @property
    def has_own_key(self) -> bool:
        """Whether the container sets the ring's key itself."""
        return not (
            self.command.flags.keys().isdisjoint(OWN_KEY_FLAGS) and self.env.keys().isdisjoint(OWN_KEY_VARIABLES)
        )

    def may_get(self, variable: str) -> bool:
        """Return whether `envFrom` may set a variable."""
        return any(variable.startswith(prefix) for prefix in self.env_from)
