"""Print facts about the `webhook` package on the path, one per line.

This script also runs against old releases, so it uses nothing but their command line and `webhook.inject`. Its standard
input is a JSON object that maps the name of each scenario to its arguments.
"""

import enum
import inspect
import json
import sys
from collections.abc import Iterator
from typing import Any

import click
from click.testing import CliRunner

import webhook.inject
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


def export_facts() -> Iterator[str]:
    for name in webhook.inject.__all__:
        exported = getattr(webhook.inject, name)
        yield f"export {name}: exists"
        if isinstance(exported, enum.EnumType):
            yield from (f"export {name}: has {member}" for member in exported.__members__)
        elif getattr(exported, "__module__", "").startswith("webhook."):
            yield from _signature_facts(name, exported)
            for method_name, method in inspect.getmembers(exported, inspect.isfunction):
                if not method_name.startswith("_"):
                    yield from _signature_facts(f"{name}.{method_name}", method)


def _signature_facts(name: str, function: Any) -> Iterator[str]:
    parameters = inspect.signature(function).parameters.values()
    required = [parameter.name for parameter in parameters if parameter.default is parameter.empty]
    yield f"export {name}: requires {', '.join(required) or 'no argument'}"
    for position, parameter in enumerate(parameters, start=1):
        if parameter.kind is not parameter.KEYWORD_ONLY:
            yield f"export {name}: argument {position} is {parameter.name}"
        if parameter.kind is not parameter.POSITIONAL_ONLY:
            yield f"export {name}: has the keyword {parameter.name}"


def scenario_facts(name: str, arguments: list[str]) -> Iterator[str]:
    result = CliRunner().invoke(cli, arguments, catch_exceptions=False)
    if result.exit_code == 2 and ("No such command" in result.stderr or "No such option" in result.stderr):
        return  # This release does not have the command or the option.
    yield f"run {name}: exits with {result.exit_code}"
    yield f"run {name}: prints {'a result' if result.stdout else 'nothing'}"
    if result.stdout and arguments[-1] in ("json", "patch"):
        yield from (f"run {name}: {fact}" for fact in _json_facts(json.loads(result.stdout), "JSON "))
    if name == "annotations":
        annotations_json = json.loads(result.stdout)
        annotations_json = annotations_json["annotations"] if isinstance(annotations_json, dict) else annotations_json
        yield from (f"annotation {annotation['name']}: exists" for annotation in annotations_json)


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
    print("\n".join([*command_facts(cli, "habitat-webhook"), *export_facts(), *runs]))
