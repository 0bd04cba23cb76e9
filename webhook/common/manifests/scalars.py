"""Resolve unquoted YAML scalars as Kubernetes does, and write values that all parsers resolve alike.

kubectl and the API server read YAML through sigs.k8s.io/yaml, which resolves plain scalars as go.yaml.in/yaml/v2 does
(`resolve.go`): the booleans of YAML 1.1 (`yes`, `on`, `y`), octal `012`, `0x1F`, `1_000`, but no base 60 and no dates
(a date stays a string). PyYAML differs, so its resolver is not used. A test compares this module with the Go library's
results in `tests/common/manifests/data/scalars.json`.
"""

import math
import re
import struct
from functools import lru_cache

type Scalar = str | int | float | bool | None

_KEYWORDS: dict[str, Scalar] = {
    **dict.fromkeys(("y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"), True),
    **dict.fromkeys(("n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"), False),
    **dict.fromkeys(("", "~", "null", "Null", "NULL"), None),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"), math.inf),
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), -math.inf),
}
_FLOAT = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?", re.ASCII)
_FRACTION = re.compile(r"\.[0-9]+(?:_[0-9]+)*(?:[eE][-+]?[0-9]+(?:_[0-9]+)*)?", re.ASCII)
_INTEGERS = (
    (re.compile(r"[-+]?0[xX][0-9a-fA-F]+", re.ASCII), 16),
    (re.compile(r"[-+]?0[oO][0-7]+", re.ASCII), 8),
    (re.compile(r"[-+]?0[bB][01]+|0b[-+][01]+", re.ASCII), 2),
    (re.compile(r"[-+]?0[0-7]+", re.ASCII), 8),
    (re.compile(r"[-+]?(?:0|[1-9][0-9]*)", re.ASCII), 10),
)
_MIN_WITH_EXPONENT = 1e21  # encoding/json's floatEncoder
_INT64_MIN, _UINT64_MAX = -(2**63), 2**64 - 1
_MAX_DIGITS = len(str(_UINT64_MAX)) + len("-")
"""A longer decimal is not an integer to Go, and Python refuses more than 4,300 digits."""

_PLAIN = re.compile(r"(?:[A-Za-z0-9_/.$(+]|-[A-Za-z0-9_/.$(-])[\x20-\x7e]*", re.ASCII)
_NUMBER_LIKE = re.compile(r"[-+.0-9][-+0-9a-fA-FxXoO_.:TtZz ]*", re.ASCII)
_FLOW_INDICATOR = re.compile(r"[,:?\[\]{}]")
_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\t": "\\t", "\r": "\\r", "\0": "\\0"}


@lru_cache(maxsize=4096)
def resolve_plain(text: str) -> Scalar:
    """Return the value of an unquoted scalar, as go-yaml v2 resolves it."""
    if text in _KEYWORDS:
        return _KEYWORDS[text]
    first = text[0]
    if first == ".":
        return _parse_float(text) if _FRACTION.fullmatch(text) else text
    if first in "+-0123456789":
        digits = text.replace("_", "")
        integer = _parse_integer(digits)
        if integer is not None:
            return integer
        if _FLOAT.fullmatch(digits):
            number = _parse_float(digits)
            return text if isinstance(number, str) else number
    return text


def _parse_integer(digits: str) -> int | None:
    for pattern, base in _INTEGERS:
        if pattern.fullmatch(digits):
            if base == 10 and len(digits) > _MAX_DIGITS:
                return None
            number = int(digits.removeprefix("0b"), base)  # Go also accepts a sign after 0b.
            # Go reads numbers beyond int64 with ParseUint, which accepts no sign.
            largest = 2**63 - 1 if digits[0] in "+-" else _UINT64_MAX
            return number if _INT64_MIN <= number <= largest else None
    return None


def json_number(number: float) -> int | float:
    """Turn 3.0 and 3e0 into 3, as Go does. Python would write 3.0, which an integer field refuses."""
    return int(number) if number.is_integer() and abs(number) < _MIN_WITH_EXPONENT else number


def _parse_float(text: str) -> float | str:
    number = float(text)
    return text if math.isinf(number) else number  # Out of range, strconv.ParseFloat fails, so it stays a string.


def key_text(key: Scalar) -> str:
    """Return the JSON key for a resolved key, as sigs.k8s.io/yaml does: `yes:` is "true", `012:` is "10".

    Raises ValueError for null.
    """
    if isinstance(key, str):
        return key
    if isinstance(key, bool):
        return "true" if key else "false"
    if isinstance(key, int):
        if key > 2**63 - 1:
            raise ValueError("is a number too large for a key")
        return str(key)
    if key is None:
        raise ValueError("is null, but must be a string")
    return _float32_text(key)


def _float32_text(number: float) -> str:
    """Format the shortest digits of a 32-bit float, as Go's strconv.FormatFloat(number, 'g', -1, 32) does."""
    if math.isnan(number):
        return ".nan"
    try:
        single = struct.unpack("f", struct.pack("f", number))[0]
    except OverflowError:
        return ".inf" if number > 0 else "-.inf"
    if math.isinf(single):
        return ".inf" if single > 0 else "-.inf"
    mantissa, exponent = "0", 0
    for precision in range(9):
        mantissa, _, power = f"{single:.{precision}e}".partition("e")
        exponent = int(power)
        if struct.unpack("f", struct.pack("f", float(f"{mantissa}e{exponent}")))[0] == single:
            break
    digits = mantissa.replace(".", "").replace("-", "")
    if exponent < -4 or exponent >= 6:
        return f"{mantissa}e{'-' if exponent < 0 else '+'}{abs(exponent):02d}"
    return format(single, f".{max(len(digits) - 1 - exponent, 0)}f")


def render_scalar(value: Scalar, *, flow: bool = False) -> str:
    """Write a value on one line, quoted if parsers of YAML 1.1 and 1.2 could read it differently.

    `flow` says whether the value is inside a flow collection, where more characters are special.
    """
    if isinstance(value, str):
        return render_text(value, flow)
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    return repr(value)


@lru_cache(maxsize=4096)
def render_text(text: str, flow: bool = False) -> str:  # noqa: FBT001, FBT002 - the cache is slower with keywords
    """Write a string as `render_scalar` does. It is cached because manifests repeat most keys and many values."""
    return text if _is_safe_plain(text) and not (flow and _FLOW_INDICATOR.search(text)) else _quote(text)


def _is_safe_plain(text: str) -> bool:
    return (
        _PLAIN.fullmatch(text) is not None
        and text not in _KEYWORDS
        and not _NUMBER_LIKE.fullmatch(text)
        and isinstance(resolve_plain(text), str)
        and ": " not in text
        and " #" not in text
        and not text.endswith((":", " "))
        and not text.startswith(("---", "..."))
    )


def _quote(text: str) -> str:
    """Quote a string: with single quotes if double ones would need backslashes, as in JSON."""
    if text.isprintable() and ('"' in text or "\\" in text):
        return "'" + text.replace("'", "''") + "'"
    return '"' + "".join(map(_escape, text)) + '"'


def _escape(character: str) -> str:
    if character in _ESCAPES:
        return _ESCAPES[character]
    if character.isprintable():
        return character
    code = ord(character)
    if code <= 0xFF:
        return f"\\x{code:02X}"
    return f"\\u{code:04X}" if code <= 0xFFFF else f"\\U{code:08X}"


def literal_lines(text: str) -> tuple[str, list[str]] | None:
    """Return the header (`|` or `|-`) and lines of a literal block, or None if the string must be quoted.

    A string is quoted if a parser could misread its spaces, tabs or line breaks in a block.
    """
    body = text.removesuffix("\n")
    lines = body.split("\n")
    if len(lines) < 2 and body == text:
        return None
    if not lines[0] or not lines[-1] or lines[0][0] == " ":
        return None
    for line in lines:
        if line[:1] == "\t" or line[-1:] in {" ", "\t"} or not line.replace("\t", "").isprintable():
            return None
    return ("|" if body != text else "|-"), lines
