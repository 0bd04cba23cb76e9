"""Describe what is wrong in a cluster, in one format for all commands and for the controller's Events."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum


class Severity(Enum):
    """The severity of a finding. Only an error makes a command exit with status 1."""

    ERROR = "error"
    NOTE = "note"
    OK = "ok"


@dataclass(frozen=True)
class FindingKind:
    """A kind of finding.

    Kinds are declared as enums: `class Code(FindingKind, Enum)`. `make docs` generates a table for each enum.
    """

    code: str
    severity: Severity
    meaning: str
    advice: str
    """What the user should do, or "" if no action is needed."""
    status_only: bool = False
    """Whether `doctor` omits the finding, because it describes a passing state or a choice that the user has made."""


STATUS_ONLY = True
"""The last value in the declaration of a finding that `doctor` omits."""


@dataclass(frozen=True, slots=True)
class LogExcerpt:
    """The last lines that a service logged, escaped and truncated. `pod` has the form "namespace/name"."""

    pod: str
    lines: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Finding:
    """Something in a cluster that is wrong or worth knowing."""

    kind: FindingKind
    message: str
    pods: tuple[str, ...] = ()
    """The affected pods, each as "namespace/name"."""
    subject: str = ""
    """The affected object, such as "Deployment/web". It is empty if the message or the surrounding report names it."""
    namespace: str = ""
    advice: str = ""
    """What the user should do. It defaults to the advice of the kind."""
    log: LogExcerpt | None = None
    """The output of a failing service. It may contain secrets, so it never goes into an Event."""
    health_check: LogExcerpt | None = None
    """The output of a failing health-check hook or probe, which may contain secrets, too."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "advice", self.advice or self.kind.advice)

    @property
    def sentence(self) -> str:
        """The message, prefixed with the affected object."""
        location = f" in namespace {self.namespace}" if self.namespace else ""
        return f"{self.subject}{location}: {self.message}" if self.subject else self.message


_MAX_LISTED = 3


def join_names(names: Sequence[str]) -> str:
    """Return "a", "a and b", "a, b and c", or "a, b, c and 4 more"."""
    if len(names) > _MAX_LISTED:
        return f"{', '.join(names[:_MAX_LISTED])} and {len(names) - _MAX_LISTED} more"
    *leading, last = names
    return f"{', '.join(leading)} and {last}" if leading else last


def join_clauses(sentences: Sequence[str]) -> str:
    """Return "a; b; c; and 4 more", for texts that contain commas."""
    more = [f"and {len(sentences) - _MAX_LISTED} more"] if len(sentences) > _MAX_LISTED else []
    return "; ".join([*sentences[:_MAX_LISTED], *more])


def pluralize(count: int, noun: str) -> str:
    """Return "1 pod", or "2 pods"."""
    return f"{count} {noun}{'s'[: count != 1]}"
