"""The result of an injection, and the message for a pod that is refused."""

from dataclasses import dataclass

from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.problems import Problem, UnmetRule
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.patch import Operation
from webhook.inject.reasons import Reason
from webhook.inject.record import InjectionRecord
from webhook.inject.shell import Shell


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of an injection."""

    reason: Reason
    operations: list[Operation]
    """The patch. It is empty unless the reason is Injected or DebugCopy."""

    warnings: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()
    """The problems, if the reason is Invalid or PolicyDenied."""

    container: str = ""
    """The name of the target container."""

    spec: SupervisorSpec | None = None
    """The resolved settings, or None if the pod is not injected."""

    docs_url: str = ""
    audit: tuple[str, ...] = ()
    """Entries for the audit log, which are not shown to the user."""

    unmet: tuple[UnmetRule, ...] = ()
    """The policy rules that the pod violates."""

    record: InjectionRecord | None = None
    """The record of what the operations add."""

    advice: tuple[str, ...] = ()
    """The warnings that a test of a policy does not have to expect."""

    shell: Shell | None = None
    """The shell that the pod's scripts use, or None if the pod is not injected."""

    def message(self) -> str:
        """Return the message for a refused pod: every problem with a link to the documentation."""
        count = len(self.problems)
        heading = f"this pod cannot run under the Habitat Supervisor, {count} problem{'s'[: count > 1]}:"
        return "\n".join([heading, *(f"- {problem.where}: {self.explained(problem)}" for problem in self.problems)])

    def explained(self, problem: Problem) -> str:
        """Return what is wrong, what is allowed, and where to read more."""
        if problem.rule:
            page = "policy.md#a-rule-refused-my-pod"
        elif problem.where.startswith(PREFIX):
            page = f"reference/annotations.md#{problem.where[len(PREFIX) :]}"
        else:
            page = "reference/findings.md#invalid"
        return f"{problem.what}; {problem.suggestion or problem.allowed} ({self.docs_url}/{page})"
