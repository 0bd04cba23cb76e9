"""The settings that the target container makes itself, in addition to the annotations of its pod."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from webhook.inject.annotations.command_line import CommandLine

Mounts = Mapping[str, Mapping[str, Any]]
"""The volume mounts of a container, by normalized path."""

OWN_KEY_FLAGS = ("--ring", "--ring-key")
OWN_KEY_VARIABLES = ("HAB_RING_KEY", "HAB_RING")

DISCOVERY_BY_FLAG = {"--local-gossip-mode": "none", "--peer-watch-file": "external", "--peer": "external"}

_CONFIG_FLAG = "--config-files"
_CONFIG_PATHS = frozenset({"/hab/sup/default/config", "/hab/sup/default/config/sup.toml"})


class ContainerSettings(NamedTuple):
    """The args, environment and mounts of the target container."""

    field: str
    """The path of the container in messages, such as "spec.containers[redis]"."""

    command: CommandLine
    env: Mapping[str, str | None]
    """The variables by name. A value is None if it is not in the pod."""

    env_from_prefixes: tuple[str, ...]
    """The prefix of each `envFrom` entry. Its variables are not known at admission."""

    env_entries: Sequence[Mapping[str, Any]]
    """The `env` list as it is in the pod."""

    mounts: Mounts
    """The container's own volume mounts."""

    can_store_key: bool
    """Whether the Supervisor can write the ring key to its key cache."""

    @property
    def args_field(self) -> str:
        """The path of the Supervisor's args for messages."""
        return f"{self.field}.{self.command.location}"

    @property
    def config_file_field(self) -> str:
        """Where the container gives the Supervisor a configuration file, or "" if it does not."""
        if _CONFIG_FLAG in self.command.flags or _CONFIG_FLAG in self.command.wrapper_flags:
            return self.args_field
        return "" if self.mounts.keys().isdisjoint(_CONFIG_PATHS) else f"{self.field}.volumeMounts"

    @property
    def has_own_key(self) -> bool:
        """Whether the container sets the ring's key itself."""
        return not (
            self.command.flags.keys().isdisjoint(OWN_KEY_FLAGS) and self.env.keys().isdisjoint(OWN_KEY_VARIABLES)
        )

    def env_from_may_set(self, variable: str) -> bool:
        """Return whether `envFrom` may set a variable."""
        return any(variable.startswith(prefix) for prefix in self.env_from_prefixes)
