"""Options of the commands that read manifests: the files, their namespace, and the policy."""

import contextlib
import functools
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import click

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.cli.options.common import Decorator, combine_options, namespace_option, parsed_by
from webhook.common.runtime.errors import CommandError

FILE = click.Path()
"""A path type that enables shell completion. `webhook.common.manifests.documents` reports missing files."""

_FILENAME_HELP = "A manifest, a directory of manifests, or - for standard input. Can be repeated."
_KEEP_GOING_HELP = (
    "If there are errors, still write the other files. The result is then incomplete, so do not pass it to "
    "`kubectl apply --prune`."
)
_OUTPUT_HELP = {
    "json": "yaml or json: the manifests, by default in the format of the input.",
    "patch": "patch: one JSON object with a JSON Patch for each changed object.",
    "diff": "diff: the changes as a unified diff.",
    "report": "report: only the report, on standard output.",
}


recursive_option = click.option("-R", "--recursive", is_flag=True, help="Read directories recursively.")


def file_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add FILE..., -f FILE, and -R. The command receives the paths from both as `files`."""

    @functools.wraps(command)
    def with_all_files(*, arguments: tuple[str, ...], files: tuple[str, ...], **values: Any) -> Any:
        if not arguments and not files:
            raise click.UsageError("Name a file, a directory, or - for standard input.")
        return command(files=(*arguments, *files), **values)

    arguments = click.argument("arguments", nargs=-1, type=FILE, metavar="FILE...")
    files = click.option("-f", "--filename", "files", multiple=True, type=FILE, metavar="FILE", help=_FILENAME_HELP)
    return combine_options(arguments, files, recursive_option)(with_all_files)


def manifest_options(*outputs: str) -> Decorator:
    """Add the options of a command that transforms manifests. `outputs` are the choices for -o."""
    help_text = " ".join(_OUTPUT_HELP[name] for name in outputs if name in _OUTPUT_HELP)
    options: list[Decorator] = [
        click.option("-o", "--output", type=click.Choice(outputs), default=None, help=help_text)
    ]
    if "diff" in outputs:
        options.append(click.option("--diff", "output", flag_value="diff", help="The same as -o diff."))
    options.append(click.option("--keep-going", is_flag=True, help=_KEEP_GOING_HELP))
    return combine_options(file_options, namespace_option("Namespace for objects that do not specify one."), *options)


@contextlib.contextmanager
def policy_errors(path: Path) -> Iterator[None]:
    """Turn an unreadable or invalid policy file into a CommandError that lists all of its problems."""
    try:
        yield
    except OSError as error:
        raise CommandError(f"{path}: {error.strerror}") from error
    except PolicyError as error:
        raise CommandError(f"the policy cannot be used:\n{error}") from error


def load_policy(path: Path) -> Policy:
    """Read a policy file. Raises CommandError."""
    with policy_errors(path):
        return Policy.load(path)


def _parse_labels(text: str) -> Mapping[str, str]:
    labels = {}
    for pair in text.replace(",", " ").split():
        key, equals, value = pair.partition("=")
        if not equals or not key:
            raise click.BadParameter(f"{pair!r} is not a label; write key=value, separated by commas")
        labels[key] = value
    return labels


def policy_options(*, required: bool = False) -> Decorator:
    """Add --policy, parsed to a `Policy`, and --namespace-labels, parsed to a mapping. Both default to None."""
    policy = click.option(
        "--policy",
        required=required,  # Do not add `default=None`: click 8.3 and later would then not require the option.
        type=click.Path(path_type=Path),
        callback=parsed_by(load_policy),
        metavar="FILE",
        help="File with the cluster's policy.",
    )
    help_text = (
        'Labels of the namespace: key=value, separated by commas, or "" for none. By default, the labels of the '
        "Namespace in the input are used. If there is none, rules that depend on labels are skipped with a warning."
    )
    return combine_options(
        policy, click.option("--namespace-labels", callback=parsed_by(_parse_labels), metavar="LIST", help=help_text)
    )
