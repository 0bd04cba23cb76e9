"""The building blocks with which `options.py` declares an annotation."""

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
class Env:
    """The environment variable that gets the text of an option, unless the option has its built-in default."""

    name: str


@dataclass(frozen=True, slots=True)
class Listen:
    """The flag and the variable for an address of the Supervisor, whose port the option sets."""

    flag: str
    variable: str


@dataclass(frozen=True, slots=True)
class Alternatives:
    """Further ways in which a container can give the Supervisor the same setting. A policy has to judge them, too."""

    value_variables: tuple[str, ...] = ()
    """Variables that hold the value of the option, the strongest first."""

    secret_variables: tuple[str, ...] = ()
    secret_flags: tuple[str, ...] = ()
    """These two replace the Secret that the option names."""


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

    env: Env | None = None
    listen: Listen | None = None
    alternatives: Alternatives = Alternatives()

    @property
    def key(self) -> str:
        return PREFIX + self.name

    @property
    def value_variables(self) -> tuple[str, ...]:
        """The variables whose text is a value of the option."""
        own = (self.env.name,) if self.env else ()
        return (*own, *self.alternatives.value_variables)

    @property
    def variables(self) -> tuple[str, ...]:
        """All variables that can override the option, the strongest first (testbed/supervisor.md#environment)."""
        own = (self.secret.name,) if self.secret else ()
        return (*self.value_variables, *own, *self.alternatives.secret_variables)


def option(
    kind: ValueKind[Any],
    doc: str,
    *,
    example: str,
    since: str,
    becomes: str = "",
    default: Any = None,
    scope: tuple[Scope, ...] = EVERYWHERE,
    flag: Flag | None = None,
    env: Env | None = None,
    secret: SecretEnv | None = None,
    listen: Listen | None = None,
    alternatives: Alternatives | None = None,
    off_value: str | None = None,
    unset: tuple[Any, ...] = (),
    heading: str = "",
) -> Any:
    """Declare an annotation as a field of `Options`.

    `flag`, `env`, and `secret` are injected without further code. `becomes` only describes any other effect. `since` is
    the first version that has the option, such as "0.7". `heading` starts a section of the documentation, which extends
    to the next heading. The return type is Any, so that the field's own annotation applies.
    """
    if flag and not becomes:
        becomes = f"{flag.name}, one for each" if flag.repeat else ", ".join(flag.names)
    elif (variable := env or secret) and not becomes:
        becomes = f"env {variable.name}"
    metadata = {"kind": kind, "doc": doc, "becomes": becomes, "example": example, "default": default, "scope": scope}
    metadata |= {"since": since, "flag": flag, "secret": secret, "off_value": off_value, "unset": unset}
    metadata |= {"env": env, "listen": listen, "alternatives": alternatives or Alternatives()}
    return field(default=default, metadata=metadata | {"group": heading})


def option_text(value: object) -> str:
    """Return a parsed value as an annotation spells it."""
    if isinstance(value, bool):
        return str(value).lower()
    return ",".join(value) if isinstance(value, tuple) else str(value)
