"""Print facts about the `webhook` package on the path, one per line.

This script also runs against the last release, so it uses nothing but the command line. Its standard input is a JSON
object that maps the name of each scenario to its arguments.
"""

import json
import sys
from collections.abc import Iterator
from typing import Any

import click
from click.testing import CliRunner

from webhook.cli.main import cli

_SCALAR_TYPES = (str, int, float, bool)
_JSON_TYPES = {
    dict: "an object",
    list: "a list",
    str: "a string",
    bool: "a boolean",
    int: "a number",
    float: "a number",
}


def command_facts(command: click.Command, name: str) -> Iterator[str]:
    required = sorted(
        max(parameter.opts, key=len)
        for parameter in command.params
        if parameter.required and isinstance(parameter, click.Option)
    )
    yield f"command {name}: requires {', '.join(required) or 'no option'}"
    for option in command.params:
        if isinstance(option, click.Option):
            yield from (f"command {name}: {fact}" for fact in _option_facts(option))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for child in command.list_commands(context):
            yield from command_facts(command.get_command(context, child), f"{name} {child}")


def _option_facts(option: click.Option) -> Iterator[str]:
    for flag in (*option.opts, *option.secondary_opts):
        yield f"{flag} takes {'no value' if option.is_flag else 'a value'}"
    flag = option.opts[-1]
    yield from (f"{flag} accepts {choice}" for choice in getattr(option.type, "choices", ()))
    if isinstance(option.envvar, str):
        yield f"{flag} reads ${option.envvar}"
    if isinstance(option.default, _SCALAR_TYPES) and option.default:
        yield f"{flag} defaults to {option.default}"


def scenario_facts(name: str, arguments: list[str]) -> Iterator[str]:
    result = CliRunner().invoke(cli, arguments, catch_exceptions=False)
    yield f"run {name}: exits with {result.exit_code}"
    yield f"run {name}: prints {'a result' if result.stdout else 'nothing'}"
    if result.stdout and arguments[-1] in ("json", "patch"):
        yield from (f"run {name}: {fact}" for fact in _json_facts(json.loads(result.stdout), "JSON "))
    if name == "annotations":
        yield from (f"annotation {annotation['name']}: exists" for annotation in json.loads(result.stdout))


def _json_facts(value: Any, path: str) -> Iterator[str]:
    yield f"{path} exists"
    if value is not None:
        yield f"{path} is {_JSON_TYPES[type(value)]}"
    if isinstance(value, dict) and not path.endswith(".patch[]"):  # What is injected may change; tests/golden shows it.
        for key, child in value.items():
            yield from _json_facts(child, f"{path}.{key}")
    elif isinstance(value, list):
        for child in value:
            yield from _json_facts(child, f"{path}[]")


if __name__ == "__main__":
    runs = [fact for name, arguments in json.load(sys.stdin).items() for fact in scenario_facts(name, arguments)]
    print("\n".join([*command_facts(cli, "habitat-webhook"), *runs]))
