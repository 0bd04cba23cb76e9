"""Run a check, and turn its result into a finding."""

from collections.abc import Callable
from dataclasses import dataclass

from webhook.common.findings.check_codes import CheckCode
from webhook.common.findings.model import Finding, FindingKind, Severity, Trait
from webhook.common.kube.errors import NO_RESPONSE, ApiError
from webhook.diagnosis.check.snapshot import ClusterSnapshot


@dataclass(frozen=True, slots=True)
class CheckResult:
    """The result of a check. If `advice` is empty, the check's default advice applies."""

    severity: Severity
    message: str
    advice: str = ""


def passed(message: str) -> CheckResult:
    """Return the result of a check that found nothing wrong."""
    return CheckResult(Severity.OK, message)


def note(message: str, advice: str = "") -> CheckResult:
    """Return a result that the user should know about, but that does not fail the command."""
    return CheckResult(Severity.NOTE, message, advice)


def failed(message: str, advice: str = "") -> CheckResult:
    """Return a result that makes the command exit with status 1."""
    return CheckResult(Severity.ERROR, message, advice)


@dataclass(frozen=True, slots=True)
class Check:
    """The declaration of a check, with the function that answers its question."""

    kind: CheckCode
    evaluate: Callable[[ClusterSnapshot], CheckResult]

    def run(self, snapshot: ClusterSnapshot) -> Finding:
        """Run the check. Raises ApiError if the API server is unreachable or rejects the credentials."""
        traits = Trait.NONE
        try:
            result = snapshot.limit.call(lambda: self.evaluate(snapshot))
        except ApiError as error:
            if error.status in (NO_RESPONSE, 401):
                raise
            traits = Trait.UNKNOWN
            if error.status == 403:
                result = note(f"not checked, because you lack permission: {error.message}", "Ask for the permission.")
            else:
                result = failed(f"not checked: {error}", "Run the command again.")
        return self.finding(result, traits)

    def finding(self, result: CheckResult, traits: Trait = Trait.NONE) -> Finding:
        advice = "" if result.severity is Severity.OK else result.advice or self.kind.advice
        return Finding(FindingKind(self.kind.code, result.severity, self.kind.meaning, advice, traits), result.message)


def check(kind: CheckCode) -> Callable[[Callable[[ClusterSnapshot], CheckResult]], Check]:
    """Return a decorator that turns a function into a check. The function may raise ApiError."""
    return lambda evaluate: Check(kind, evaluate)
