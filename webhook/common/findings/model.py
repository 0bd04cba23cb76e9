"""Define the one form of a declaration (`FindingKind`), and of an occurrence in a cluster (`Finding`)."""

from dataclasses import dataclass
from enum import Enum, Flag, auto
from typing import Literal

EventType = Literal["Normal", "Warning"]

FINDINGS_PAGE = "reference/findings.md"


class Severity(Enum):
    """The severity of a finding. Only an error makes a command exit with status 1."""

    ERROR = "error"
    NOTE = "note"
    OK = "ok"


class Trait(Flag):
    """An exception to how a kind of finding is shown."""

    NONE = 0
    STATUS_ONLY = auto()
    """`doctor` omits the finding, because it describes a passing state or a choice that the user has made."""
    WARNING_EVENT = auto()
    """Its Event is a Warning, although the finding is only a note."""
    REPLACES_PODS = auto()
    """Its advice leads to new pods. So `status` adds a warning if the present ones have data that is on no volume."""
    REPAIRED = auto()
    """Its advice says that the controller repairs it, which `status` corrects if the controller cannot."""
    NEEDS_CONTROLLER = auto()
    """Its advice works only while a controller runs. A new pod needs one, too: for its peers, and for its label."""
    UNKNOWN = auto()
    """It says that something could not be checked, and not that something is wrong."""


@dataclass(frozen=True)
class FindingKind:
    """A kind of finding, warning, or Event.

    Kinds are declared as enums: `class Code(FindingKind, Enum)`. `make docs` generates a table for each enum.
    """

    code: str
    severity: Severity
    meaning: str
    advice: str
    """What the user should do, or "" if no action is needed."""
    traits: Trait = Trait.NONE

    @property
    def page(self) -> str:
        """The generated page of the manual that lists this kind."""
        return FINDINGS_PAGE

    @property
    def status_only(self) -> bool:
        return Trait.STATUS_ONLY in self.traits

    @property
    def event_type(self) -> EventType:
        """The type of an Event that has this code as its reason."""
        return "Warning" if self.severity is Severity.ERROR or Trait.WARNING_EVENT in self.traits else "Normal"


@dataclass(frozen=True, slots=True)
class LogExcerpt:
    """The last lines that a service logged, escaped and truncated. `pod` has the form "namespace/name"."""

    pod: str
    lines: tuple[str, ...]
    may_have_secrets: bool = True
    """This is False if only Kubernetes or an injected probe has written the lines."""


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
    container_log: LogExcerpt | None = None
    """The output of a container that fails for a reason that we do not recognize. It may contain secrets, too."""
    kubernetes: LogExcerpt | None = None
    """What the status and the Events of a pod that is not ready say, and the Events of its claims."""
    needs_controller: bool = False
    """Whether its own advice works only while a controller runs, although that of its kind does not need one."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "advice", self.advice or self.kind.advice)

    @property
    def sentence(self) -> str:
        """The message, prefixed with the affected object."""
        location = f" in namespace {self.namespace}" if self.namespace else ""
        return f"{self.subject}{location}: {self.message}" if self.subject else self.message
