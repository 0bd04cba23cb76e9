"""`habitat-webhook policy check`: validate policy files."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from webhook.admission.policy.gaps import find_gaps
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError, source_of
from webhook.admission.policy.shapes import FileProblem
from webhook.cli.group import Command
from webhook.cli.output.formats import output_option, print_result
from webhook.cli.output.policy import FileResult, check_text
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy check policy.yaml
  {PROGRAM} policy check -o json policy.yaml | jq '.[].issues'
  kubectl -n habitat-webhook get configmap habitat-webhook-policy -o yaml | {PROGRAM} policy check -

\b
Exit status:
  0  every policy is valid
  1  a policy is invalid, or has warnings and --strict is given
  2  invalid usage or an unreadable file
"""


@click.command(cls=Command, epilog=_EPILOG)
@click.argument("files", nargs=-1, required=True, type=click.Path(path_type=Path), metavar="FILE...")
@click.option("--strict", is_flag=True, help="Treat warnings as errors, except the one about policy.optIn.")
@output_option
def check(files: tuple[Path, ...], output: str, *, strict: bool) -> None:
    """Validate a policy, and report errors with their line and column.

    The command reads the policy as the webhook does. FILE can also be the policy's ConfigMap, or - for standard input.
    Warnings point out rules that have no effect, or less effect than you might expect. Notes say how a pod can get
    around a rule, and which rule prevents that. They never change the exit status.
    """
    checked = [_check_file(path) for path in files]
    results = [result for result, _ in checked]
    has_warnings = any(not warning.is_reminder for _, warnings in checked for warning in warnings)
    failed = any(result["issues"] for result in results) or (strict and has_warnings)
    print_result(output, lambda: results, lambda: check_text(results), failed=failed)


def _check_file(path: Path) -> tuple[FileResult, tuple[FileProblem, ...]]:
    """Return the result to print, and the warnings."""
    source = source_of(path)
    try:
        policy = Policy.load(path)
    except OSError as error:
        raise CommandError(f"{path}: {error.strerror}") from error
    except PolicyError as error:
        issues = _as_json(error.issues)
        return {"file": source, "issues": issues, "left_out": error.left_out, "warnings": [], "notes": []}, ()
    remarks = {"warnings": _as_json(policy.warnings), "notes": _as_json(find_gaps(policy.document))}
    return {"file": source, "issues": [], **remarks, "rules": len(policy.document.rules)}, policy.warnings


def _as_json(problems: Iterable[FileProblem]) -> list[dict[str, Any]]:
    return [{"line": problem.line, "column": problem.column, "text": problem.text} for problem in problems]
