"""Judge TOML as the Supervisors do (testbed/supervisor.md#configuration).

Supervisor 2 reads TOML 1.1, and Supervisor 1.6 reads TOML 1.0. rtoml has the parser of Supervisor 2, but accepts larger
integers. A scan of the valid text finds those, and the syntax that TOML 1.1 has added. Both take time and memory linear
in the text. Python's tomllib reads TOML 1.0, but needs 300 MB for a dotted key of 16 KB.
"""

import re
from collections.abc import Iterator
from enum import Enum, auto
from typing import Any, NamedTuple

import orjson
import rtoml

MAX_CHARACTERS = 512 * 1024
"""The length of the longest text that is parsed. The parser needs 40 bytes for each word and line break."""

MAX_SEPARATORS = 30_000
"""The maximum number of dots, equal signs, commas, and opening brackets in TOML that is parsed.

Each can begin a table, for which the parser needs up to 1 KB. A file of 10,000 ordinary settings stays below the limit.
"""

_INTEGERS = range(-(2**63), 2**63)
_LARGE_INTEGER = "an integer outside the signed 64-bit range"
_POSITION = re.compile(r"at line (\d+) column (\d+)$")
_BEYOND_PYTHON = re.compile(r"6(?<=\d\d:\d\d:6)(?=0)|0(?<=\b0000)(?=-\d\d-\d\d)")
"""A digit of a leap second or of the year 0. Both are valid, but rtoml cannot convert them to Python's types."""
_TOKEN = re.compile(
    r"""
    (?P<string>"{3}(?:[^"\\]++|\\.|"(?!""))*+"{3,5}|"(?:[^"\\]++|\\.)*+")
    | '{3}.*?'{3,5} | '[^']*+' | \#[^\n]*+
    | (?P<open>[\[{]) | (?P<close>[\]}]) | (?P<assignment>=) | (?P<newline>\n) | (?P<comma>,(?=[ \t]*+}))
    | (?P<time>(?<![\d:+-])\d\d:\d\d(?!:))
    | (?P<integer>(?<![\w.+-])(?:0[xob][0-9A-Fa-f_]{16,}+|[+-]?[\d_]{19,}+)(?![\w-]|[ \t]*+[.=]))
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)
"""The parts of valid TOML that matter here. Short integers and keys that look like integers do not match."""
_NEW_ESCAPE = re.compile(r"(?:[^\\]++|\\[^ex])*+(?=\\)")
_MAY_DIFFER = re.compile(r"[{:]|\\[ex]|[0-9A-Fa-f_]{16}")
"""A text without any of these needs no scan."""


class Fault(Enum):
    """How a Supervisor fails to read a configuration, or why that is unknown."""

    ENCODING = auto()
    """Every Supervisor ignores the file, and uses the package's defaults."""
    SYNTAX = auto()
    """No Supervisor loads the service. A running service keeps its values."""
    TOML_1_1 = auto()
    """Supervisor 2 reads the text. For Supervisor 1.6, it is the same as `SYNTAX`."""
    UNCHECKED = auto()
    """The text is too large to parse. It is treated as valid."""


class TomlProblem(NamedTuple):
    """What is wrong with a configuration."""

    fault: Fault
    message: str


class TooLargeError(ValueError):
    """Raised for TOML that exceeds MAX_CHARACTERS or MAX_SEPARATORS."""


def parse_toml(text: str) -> dict[str, Any]:
    """Parse TOML that a team has written. Raises TooLargeError, or rtoml.TomlParsingError, which is a ValueError."""
    if len(text) > MAX_CHARACTERS:
        raise TooLargeError(f"is larger than {MAX_CHARACTERS // 1024} KiB")
    if sum(map(text.count, ".=,[{")) > MAX_SEPARATORS:
        raise TooLargeError(f"has more than {MAX_SEPARATORS:,} dots, equal signs, commas, and opening brackets")
    return rtoml.loads(text)


def check_user_toml(content: bytes) -> TomlProblem | None:
    """Return why a Supervisor cannot read a user.toml, or None if both generations can.

    The message follows the name of the file. It never quotes the content, which may come from a Secret.
    """
    try:
        text = content.decode()
        parse_toml(_BEYOND_PYTHON.sub("4", text))
    except TooLargeError as error:
        return TomlProblem(Fault.UNCHECKED, f"was not checked, because it {error}")
    except UnicodeDecodeError as error:
        valid = content[: error.start].decode()
        return TomlProblem(Fault.ENCODING, f"is not encoded in UTF-8 {_describe_position(valid, len(valid))}")
    except rtoml.TomlParsingError as error:
        position = _POSITION.search(str(error))
        where = f" at line {position[1]}, column {position[2]}" if position else ""
        return TomlProblem(Fault.SYNTAX, f"is not valid TOML{where}")
    return _check_parsed(text)


def check_inline(text: str) -> TomlProblem | None:
    """Return why a Supervisor cannot read the variable HAB_<PACKAGE>, which has TOML or a JSON object.

    The message is a complete clause. It may quote the text, which is part of the pod.
    """
    try:
        rtoml.loads(text)  # Linux limits a variable to 128 KiB.
    except rtoml.TomlParsingError as error:
        if (values := _read_json_object(text)) is None:
            return TomlProblem(Fault.SYNTAX, f"the TOML is invalid: {error}")
        what = _find_unsupported_value(values)
        return TomlProblem(Fault.SYNTAX, f"the JSON has {what}, which the Supervisor refuses") if what else None
    problem = _check_parsed(text)
    return problem and TomlProblem(problem.fault, f"the TOML {problem.message}")


def _read_json_object(text: str) -> dict[str, object] | None:
    try:
        return orjson.loads(text) if text.lstrip().startswith("{") else None
    except orjson.JSONDecodeError:
        return None


def _find_unsupported_value(root: object) -> str:
    """Name a value of JSON that the Supervisor cannot convert to TOML, or return ""."""
    values = [root]
    while values:
        match value := values.pop():
            case None:
                return "a null"
            case int() if value not in _INTEGERS:
                return _LARGE_INTEGER
            case dict():
                values += value.values()
            case list():
                values += value
    return ""


def _check_parsed(text: str) -> TomlProblem | None:
    """Return why a Supervisor cannot read TOML that rtoml has accepted, or None if both generations can."""
    first: dict[Fault, tuple[str, int]] = {}
    for fault, what, offset in _scan(text) if _MAY_DIFFER.search(text) else ():
        first.setdefault(fault, (what, offset))
    for fault in Fault:
        if fault in first:
            what, offset = first[fault]
            return TomlProblem(fault, f"has {what} {_describe_position(text, offset)}")
    return None


def _scan(text: str) -> Iterator[tuple[Fault, str, int]]:
    """Yield each part of a valid text that a Supervisor refuses, with its offset."""
    brackets: list[str] = []
    is_value = False
    for token in _TOKEN.finditer(text):
        match token.lastgroup:
            case "open":
                brackets.append(token[0])
            case "close":
                brackets.pop()
            case "assignment":
                is_value = True
            case "newline" if not brackets:
                is_value = False
            case "newline" if brackets[-1] == "{":
                yield Fault.TOML_1_1, "a line break in an inline table", token.start()
            case "comma":
                yield Fault.TOML_1_1, "a trailing comma in an inline table", token.start()
            case "time":
                yield Fault.TOML_1_1, "a time without seconds", token.start()
            case "string" if escape := _NEW_ESCAPE.match(token[0]):
                yield Fault.TOML_1_1, r"the escape \e or \x", token.start() + escape.end()
            case "integer" if is_value and int(token[0], 0) not in _INTEGERS:
                yield Fault.SYNTAX, _LARGE_INTEGER, token.start()


def _describe_position(text: str, offset: int) -> str:
    line, column = text.count("\n", 0, offset) + 1, offset - text.rfind("\n", 0, offset)
    return f"at line {line}, column {column}"
