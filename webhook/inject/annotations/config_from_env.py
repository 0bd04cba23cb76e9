"""Check `habitat.sh/config-from-env`, and merge its settings with `habitat.sh/config` into one template.

The Supervisor reads both from a single variable. The template is TOML 1.0, except that `<NAME>` or `<NAME:TYPE>` stands
for the value of a variable. `webhook/inject/launch_script.py` fills it in. Until then it is invalid, so no service
starts without its values.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import orjson
import rtoml

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.text import quote_value
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.variables import MAX_STRING_BYTES, referenced_names

CONFIG_FROM_ENV = PREFIX + "config-from-env"
LAUNCHER_VARIABLE = "HAB_LAUNCH_BINARY"
"""The program that `hab sup run` executes instead of the launcher (testbed/supervisor.md#environment)."""

TYPES = {"boolean": "true|false", "number": "-?(0|[1-9][0-9]*)([.][0-9]+)?"}
"""The values of each type, in a syntax that Python and awk share. Each is exactly one literal of TOML."""

MAX_TYPED_LENGTH = 18
"""A number with this many characters fits into the 64 bits of TOML's integers."""

_MAX_DEPTH = 30
"""The Supervisor merges tables only to this depth (testbed/supervisor.md#configuration)."""

_ALWAYS_INJECTED = ("POD_IP", "POD_NAME")
_SET_BY_SHELL = frozenset(
    {"_", "IFS", "LC_ALL", "LINENO", "OLDPWD", "OPTIND", "PATH", "PPID", "PS1", "PS2", "PS4", "PWD", "RANDOM", "SHLVL"}
)
"""The variables that the image's entrypoint, its shell, or the launch script can change before they are read."""

_PLACEHOLDER = re.compile(r"<(\w+)(?::(boolean|number))?>", re.ASCII)
_MORE_ESCAPES = {ord(character): f"\\u{ord(character):04x}" for character in "<>\x7f"}
"""A string of JSON is one of TOML, except for DEL. The angle brackets are reserved for placeholders."""


class Variable(NamedTuple):
    """A variable that a setting is taken from. Its `type` is a key of TYPES, or "" for text."""

    name: str
    type: str

    def accepts(self, value: str) -> bool:
        """Return whether a value has the type."""
        return not self.type or (len(value) <= MAX_TYPED_LENGTH and re.fullmatch(TYPES[self.type], value) is not None)


def build_template(options: Options) -> str:
    """Return the template for a pod. Raises ValueError, whose message says why there is none."""
    config = parse_config(options.config) if options.config else {}
    for key, variable in _entries(options):
        *tables, last = key.split(".")
        table: Any = config
        for part in tables:
            table = table.setdefault(part, {}) if isinstance(table, dict) else None
        if not isinstance(table, dict) or last in table:
            others = f"{PREFIX}config or another entry" if options.config else "another entry"
            raise ValueError(f"the key {quote_value(key)} conflicts with {others}")
        table[last] = variable
    return "\n".join(_format_pairs(config, 1))


def template_variables(template: str) -> list[Variable]:
    """Return the variables in a template."""
    return list(dict.fromkeys(map(Variable._make, _PLACEHOLDER.findall(template))))


def entry_variables(options: Options) -> list[Variable]:
    """Return the variables in the entries of a pod."""
    return list(dict.fromkeys(variable for _, variable in _entries(options)))


def setting_keys(annotation: str) -> list[str]:
    """Return the keys in a value of the annotation, which may be invalid."""
    return [key for key, equals in re.findall(r"([\w.-]+)(=?)", annotation) if equals]


def untyped_names(entries: Iterable[str]) -> list[str]:
    """Return the variables of the entries that name no type, so that their author may not expect text."""
    return list(dict.fromkeys(entry.partition("=")[2] for entry in entries if ":" not in entry))


def _entries(options: Options) -> Iterator[tuple[str, Variable]]:
    for entry in options.config_from_env:
        key, _, variable = entry.partition("=")
        name, _, kind = variable.partition(":")
        yield key, Variable(name, "" if kind == "string" else kind)


def parse_config(text: str) -> dict[str, Any]:
    """Return the settings in a value of `habitat.sh/config`. Raises ValueError."""
    config: dict[str, Any] = orjson.loads(text) if text.lstrip().startswith("{") else rtoml.loads(text)
    return config


def _format_pairs(table: dict[str, Any], depth: int) -> Iterator[str]:
    return (f"{_format(key, depth)} = {_format(value, depth)}" for key, value in table.items())


def _format(value: object, depth: int) -> str:
    """Return a value as TOML. Tables are inline, because headers repeat names, which takes quadratic space."""
    if depth > _MAX_DEPTH:
        raise ValueError(f"the configuration is nested more than {_MAX_DEPTH} levels deep")
    match value:
        case Variable(name, kind):
            return f"<{name}:{kind}>" if kind else f"<{name}>"
        case dict():
            return "{" + ", ".join(_format_pairs(value, depth + 1)) + "}"
        case list():
            return "[" + ", ".join(_format(item, depth + 1) for item in value) + "]"
        case str() | bool():
            return orjson.dumps(value).decode().translate(_MORE_ESCAPES)
        case _:
            return str(value)  # Python writes numbers, dates and times in a form that TOML has.


def check_entries(options: Options, variable: str, container: ContainerSettings, collector: ProblemCollector) -> None:
    """Report the entries that cannot work. `variable` is the one that configures the package."""
    for name in dict.fromkeys(source.name for source in entry_variables(options)):
        if name in _SET_BY_SHELL or name in (variable, LAUNCHER_VARIABLE):
            what = f"{name} changes while the container starts"
            collector.add_problem(CONFIG_FROM_ENV, what, "give the variable another name")
        elif not _has_variable(container, name) and not container.env_from_may_set(name):
            what = f"the container has no variable {quote_value(name)}"
            collector.add_problem(CONFIG_FROM_ENV, what, f"declare it in {container.field}.env, or add an envFrom")
    try:
        size = len(f"{variable}={build_template(options)}".encode())
    except ValueError as error:
        collector.add_problem(CONFIG_FROM_ENV, str(error), "remove that setting from one of the annotations")
        return
    if size > MAX_STRING_BYTES:
        what = f"with {PREFIX}config, it needs a variable of {size} bytes, and Linux allows {MAX_STRING_BYTES}"
        collector.add_problem(CONFIG_FROM_ENV, what, f"move {PREFIX}config into a ConfigMap")


def warn_about_references(config: str, container: ContainerSettings, collector: ProblemCollector) -> None:
    """Warn if `habitat.sh/config` seems to refer to a variable of the container."""
    if name := next((name for name in referenced_names(config) if _has_variable(container, name)), None):
        collector.advise(PodWarning.VARIABLE_IN_CONFIG, reference=quote_value(f"$({name})"))


def _has_variable(container: ContainerSettings, name: str) -> bool:
    return name in container.env or name in _ALWAYS_INJECTED
