"""Problems for the user to correct. All of them are collected and reported at once."""

from dataclasses import dataclass, field

from webhook.common.findings.warning import WarningKind
from webhook.common.text import escape_controls

MAX_PROBLEMS = 50
"""The maximum number of problems, and of warnings, for one pod."""


@dataclass(frozen=True, slots=True)
class Problem:
    """One error in a user's input."""

    where: str
    """The annotation ("habitat.sh/group") or the field ("spec.containers[redis].args")."""

    what: str
    """A description of the error. Long values in it are shortened."""

    allowed: str
    """The valid values, or what to do next."""

    rule: str = ""
    """The policy rule that refuses the value, or "" if no rule is involved."""

    suggestion: str = field(default="", compare=False)
    """The wrong part and the likely correction, which users see instead of `allowed`. Tests of policies do not."""

    def __str__(self) -> str:
        return f"{self.where}: {self.what}; {self.allowed}"

    @property
    def field(self) -> str:
        """The path of the field for `status.details.causes`."""
        return f"metadata.annotations[{self.where}]" if self.where.startswith("habitat.sh/") else self.where


UnmetRule = tuple[str, str]
"""A policy rule that a pod does not meet, and the action of the rule: ("policy rule production", "enforce")."""


@dataclass(slots=True)
class ProblemCollector:
    """Collects problems and warnings for the user, entries for the audit log, and unmet rules for metrics."""

    problems: list[Problem]
    warnings: list[str]
    audit: list[str] = field(default_factory=list)
    unmet: list[UnmetRule] = field(default_factory=list)
    advice: list[str] = field(default_factory=list)
    """The warnings that `advise` has added."""

    def add_problem(self, where: str, what: str, allowed: str, *, rule: str = "", suggestion: str = "") -> None:
        """Add a problem, which causes the pod to be refused."""
        if len(self.problems) < MAX_PROBLEMS:
            texts = (escape_controls(where), escape_controls(what), escape_controls(allowed))
            self.problems.append(Problem(*texts, rule, suggestion))

    def has_problem(self, where: str) -> bool:
        """Return whether there is a problem with an annotation or a field."""
        return any(problem.where == where for problem in self.problems)

    def warn(self, kind: WarningKind, **values: object) -> None:
        """Add a warning. It is logged and audited, so it must not contain values from the pod, which may be secrets."""
        if len(self.warnings) < MAX_PROBLEMS:
            self.warnings.append(kind.text(**values))

    def advise(self, kind: WarningKind, **values: object) -> None:
        """Add a warning that a test of a policy does not have to expect.

        Every new warning is added this way, because it would otherwise fail the tests that users have written.
        """
        self.add_advice(kind.text(**values))

    def add_advice(self, text: str) -> None:
        if len(self.warnings) < MAX_PROBLEMS:
            self.warnings.append(text)
            self.advice.append(text)
