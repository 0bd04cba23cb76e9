"""Format the results of `habitat-webhook check` as text and as JSON."""

from collections.abc import Sequence
from typing import Any

from webhook.common.findings.model import Finding, Severity, Trait
from webhook.common.text import PROGRAM
from webhook.diagnosis import formatting as findings
from webhook.diagnosis.check import checks

_JSON_VERSION = 2

_NEXT_STEPS = f"""
Next:
  {PROGRAM} doctor             find pods that were not injected, or have outdated settings
  {PROGRAM} status -A          show workloads, and why pods are not ready
  {PROGRAM} explain KIND/NAME  explain why the pods of a workload are injected or not"""


def as_text(results: Sequence[Finding], *, preinstall: bool) -> str:
    """Return the result of each check, followed by a conclusion."""
    lines = [line for result in results for line in findings.finding_lines(result)]
    known = [result for result in results if Trait.UNKNOWN not in result.kind.traits]
    if findings.has_errors(results) and not findings.has_errors(known):
        return "\n".join([*lines, f"Requests have failed, so the result is unknown: {findings.count_summary(results)}"])
    return "\n".join([*lines, _preinstall_conclusion(results) if preinstall else _conclusion(results)])


def as_json(results: Sequence[Finding]) -> dict[str, Any]:
    """Return the results as JSON values. docs/reference/json.md describes the fields."""
    return {
        "version": _JSON_VERSION,
        "ok": not findings.has_errors(results),
        "checks": list(map(findings.finding_json, results)),
    }


def _conclusion(results: Sequence[Finding]) -> str:
    counts = findings.count_summary(results)
    if findings.has_errors(results):
        return (
            f"habitat-webhook does not work: {counts}\n"
            f"When it works again, `{PROGRAM} doctor` finds pods that were not injected."
        )
    was_called = any(
        result.kind.code == checks.call.kind.code and result.kind.severity is Severity.OK for result in results
    )
    return f"{'habitat-webhook works' if was_called else 'No test pod reached the webhook'}: {counts}\n{_NEXT_STEPS}"


def _preinstall_conclusion(results: Sequence[Finding]) -> str:
    counts = findings.count_summary(results)
    if findings.has_errors(results):
        return f"habitat-webhook cannot be installed: {counts}"
    return (
        f"habitat-webhook can be installed: {counts}\n"
        f"After the installation, run `{PROGRAM} check` to verify that the API server can reach the webhook's pods on "
        "TCP port 10250."
    )
