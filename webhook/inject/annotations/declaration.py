"""The building blocks with which `options.py` declares an annotation."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Literal

from webhook.common.names.keys import PREFIX
from webhook.common.names.kinds import ValueKind

Scope = Literal["pod", "namespace", "policy", "workload"]
"""A place where an option can be set."""

FIRST_VERSION = "0.1"

EVERYWHERE: tuple[Scope, ...] = ("pod", "namespace", "policy")

POD_OR_POLICY: tuple[Scope, ...] = ("pod", "policy")
"""The scope of options that only make sense for a single workload, and so have no namespace default."""


@dataclass(frozen=True, slots=True)
class Flag:
    """The Supervisor flag that an option sets (testbed/supervisor.md#command-line)."""

    name: str
    repeat: bool = False
    """Whether the flag is set once for each value of a list."""

    switch: str | None = None
    """For a flag without a value: the value of the option that turns the flag on."""

    maximum: str | None = None
    """A second flag that limits the value of this one, and is 0 by default. It gets the same value."""

    @property
    def names(self) -> tuple[str, ...]:
        """All flags that the option sets."""
        return (self.name, self.maximum) if self.maximum else (self.name,)


@dataclass(frozen=True, slots=True)
class SecretEnv:
    """An environment variable that gets its value from a key of the Secret that the option names."""

    name: str
    key: str


@dataclass(frozen=True, slots=True)
class Option:
    """The declaration of one annotation."""

    name: str
    """The name without the prefix."""

    field: str
    """The attribute of `Options` that holds the value."""

    kind: ValueKind[Any]
    default: Any
    doc: str
    becomes: str
    """The effect on the pod, for the documentation."""

    scope: tuple[Scope, ...]
    since: str
    example: str
    flag: Flag | None
    secret: SecretEnv | None
    off_value: str | None
    """The value that turns the feature off. It does not satisfy a policy that requires the option."""

    unset: tuple[Any, ...]
    """The values that may take effect if the option has no default and is not set. None stands for an unknown one."""

    group: str
    """The heading under which the documentation lists the option."""

    @property
    def key(self) -> str:
        return PREFIX + self.name


def option(
    kind: ValueKind[Any],
    doc: str,
    *,
    example: str,
    becomes: str = "",
    default: Any = None,
    scope: tuple[Scope, ...] = EVERYWHERE,
    since: str = FIRST_VERSION,
    flag: Flag | None = None,
    secret: SecretEnv | None = None,
    off_value: str | None = None,
    unset: tuple[Any, ...] = (),
    heading: str = "",
) -> Any:
    """Declare an annotation as a field of `Options`.

    `becomes` can be omitted if the option only sets its flag or its variable. `heading` starts a section of the
    documentation, which extends to the next heading. The return type is Any, so that the field's own annotation
    applies.
    """
    if flag and not becomes:
        becomes = f"{flag.name}, one for each" if flag.repeat else ", ".join(flag.names)
    elif secret and not becomes:
        becomes = f"env {secret.name}"
    metadata = {"kind": kind, "doc": doc, "becomes": becomes, "example": example, "default": default, "scope": scope}
    metadata |= {"since": since, "flag": flag, "secret": secret, "off_value": off_value, "unset": unset}
    return field(default=default, metadata=metadata | {"group": heading})
