"""`habitat-webhook policy test`: run the tests of a policy."""

from collections.abc import Callable, Iterator
from functools import cache
from os.path import realpath
from pathlib import Path
from typing import Any

import click

from webhook.admission.policy.cases import KIND, SUITE, Case, Suite
from webhook.admission.policy.evaluation import evaluate
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError, read_bytes, read_object
from webhook.cli.group import Command
from webhook.cli.options.manifests import load_policy
from webhook.cli.output.formats import output_option, print_result
from webhook.cli.output.policy import CaseResult, cases_text
from webhook.common.manifests.documents import read_documents
from webhook.common.manifests.encoding import decode
from webhook.common.manifests.nodes import read_stream
from webhook.common.runtime.errors import CommandError, UnreadableInputError
from webhook.common.text import PROGRAM
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.workloads import KubeObject, iter_objects

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy test policies/
  {PROGRAM} policy test -o json policies/ | jq '.[] | select(.differences != [])'

\b
Exit status:
  0  all cases passed
  1  a case failed
  2  invalid usage, an unreadable file, or no test case found
"""


@click.command("test", cls=Command, epilog=_EPILOG)
@click.argument("paths", nargs=-1, required=True, type=click.Path(path_type=Path), metavar="DIR...")
@output_option
def run_tests(paths: tuple[Path, ...], output: str) -> None:
    """Run the tests of a policy.

    Tests are YAML files of kind PolicyTest in DIR or its subdirectories. You can also name a single file.
    """
    policies, manifests = _read_once(load_policy), _read_once(_read_values)
    files = (file for path in paths for file in _find_test_files(path))
    results = [result for file in files for result in _run_file(file, policies, manifests)]
    if not results:
        raise CommandError(f"no test found: {', '.join(map(str, paths))} has no .yaml file of kind {KIND}")
    failed = any(result["differences"] for result in results)
    print_result(output, lambda: results, lambda: cases_text(results), failed=failed)


def _read_once[T](read: Callable[[Path], T]) -> Callable[[Path], T]:
    """Cache a reader by the real path of each file, which tests in different directories spell differently."""
    first_spelling: dict[str, Path] = {}
    cached = cache(read)
    return lambda path: cached(first_spelling.setdefault(realpath(path), path))


def _read_values(file: Path) -> list[Any]:
    return [document.value for document in read_documents([str(file)])]


def _find_test_files(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path]
    candidates = (file for pattern in ("*.yaml", "*.yml") for file in path.rglob(pattern))
    # is_file() skips the broken symbolic links that some editors use as lock files.
    return sorted(file for file in candidates if file.is_file() and _is_test_file(file))


def _is_test_file(file: Path) -> bool:
    """Return whether a file contains tests. The same directory may also hold policies and manifests."""
    try:
        content = file.read_bytes()
        mentions_kind = KIND.encode() in content.replace(b"\0", b"")  # UTF-16 pads ASCII with zero bytes.
        text = decode(content, str(file)) if mentions_kind else ""
        roots = [part.root for part in read_stream(text, str(file)) if part.root]
    except OSError, UnreadableInputError:
        return True  # Running the file reports the error.
    return any((key.value, value.value) == ("kind", KIND) for root in roots for key, value in root.pairs)


def _run_file(
    file: Path, policies: Callable[[Path], Policy], manifests: Callable[[Path], list[Any]]
) -> Iterator[CaseResult]:
    try:
        suite: Suite = read_object(read_bytes(file), str(file), SUITE)
    except OSError as error:
        raise CommandError(f"{file}: {error.strerror}") from error
    except PolicyError as error:
        raise CommandError(str(error)) from error
    policy = policies(file.parent / suite.policy)
    for case in suite.cases:
        workload = _only_workload(manifests(file.parent / case.file) if case.file else [case.workload], file, case)
        differences = [
            {"what": subject, "expected": expected, "found": actual}
            for subject, expected, actual in _run_case(case, workload, policy)
        ]
        yield {"file": str(file), "line": case.line, "case": case.name, "differences": differences}


def _run_case(case: Case, workload: KubeObject, policy: Policy) -> Iterator[tuple[str, str, str]]:
    """Yield the subject, the expected value, and the actual value of each expectation that is not met."""
    context = InjectionContext(
        namespace=case.namespace, namespace_labels=case.namespace_labels, claim_templates=workload.claim_templates
    )
    yield from case.expected.differences(evaluate(policy, workload, policy.apply_to(context, workload.pod)))


def _only_workload(values: list[Any], file: Path, case: Case) -> KubeObject:
    workloads = [item for value in values for item in iter_objects(value) if isinstance(item.template, dict)]
    if len(workloads) != 1:
        position = f"{file}:{case.line}: case {case.name!r}"
        raise CommandError(f"{position} has {len(workloads)} workloads; it needs exactly one")
    return workloads[0]
