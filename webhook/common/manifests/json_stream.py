"""Read a stream of JSON documents as kubectl does, and refuse what Go and Python read differently."""

import json
import math
import re
from collections.abc import Iterator
from typing import Any

from webhook.common.manifests.nodes import MAX_DEPTH, quote_key
from webhook.common.manifests.scalars import json_number
from webhook.common.runtime.errors import UnreadableInputError

_INDENT = 4  # The same as in kubectl.
_MAX_DIGITS = 308
"""A longer number is infinite to Kubernetes, and Python refuses to read more than 4,300 digits."""

_NUMBER_RANGE_HINT = "Kubernetes supports only 64-bit numbers"
_TOO_DEEP = f"nested more than {MAX_DEPTH} levels deep"
_SPACE = re.compile(r"[ \t\r\n]*")
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*+"|[\n{}\[\],]')


def is_json_object(text: str) -> bool:
    """Return whether the first key after the brace is quoted, as in JSON."""
    return text.lstrip().removeprefix("{").lstrip().startswith('"')


def dump_json(value: Any) -> str:
    """Return a value as indented JSON, as kubectl prints it."""
    return json.dumps(value, indent=_INDENT, ensure_ascii=False)


def read_json(text: str, source: str, warnings: list[UnreadableInputError]) -> list[tuple[Any, str]]:
    """Return the value and the text of each document. Duplicate keys are added to `warnings`.

    Raises json.JSONDecodeError for invalid JSON, and UnreadableInputError for values that the API server cannot accept.
    """
    has_duplicates = False

    def build_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        nonlocal has_duplicates
        value = dict(pairs)
        has_duplicates = has_duplicates or len(value) < len(pairs)
        return value

    def reject_constant(word: str) -> Any:
        raise UnreadableInputError(source, f"{word} is not JSON", advice="write a number")

    def parse_float(digits: str) -> float:
        value = float(digits)
        if math.isinf(value):
            raise UnreadableInputError(source, f"the number {digits} is out of range", advice=_NUMBER_RANGE_HINT)
        return json_number(value)

    def parse_int(digits: str) -> int:
        if len(digits) > _MAX_DIGITS:
            raise UnreadableInputError(source, f"a number has {len(digits)} digits", advice=_NUMBER_RANGE_HINT)
        return int(digits)

    decoder = json.JSONDecoder(
        object_pairs_hook=build_object, parse_constant=reject_constant, parse_float=parse_float, parse_int=parse_int
    )
    values = []
    position = _skip_space(text, 0)
    while position < len(text):
        try:
            value, end = decoder.raw_decode(text, position)
        except RecursionError as error:
            raise UnreadableInputError(source, _TOO_DEEP, advice="check whether the file is a manifest") from error
        _check_value(value, source)
        values.append((value, text[position:end]))
        position = _skip_space(text, end)
    if has_duplicates:
        warnings += _find_duplicate_keys(text, source)
    return values


def _find_duplicate_keys(text: str, source: str) -> Iterator[UnreadableInputError]:
    """Find duplicate keys in valid JSON, with their positions, which the decoder does not report."""
    objects: list[dict[str, int] | None] = []  # The line of each key for every open object, or None for a list.
    line, line_start, is_key = 0, 0, False
    for token in _TOKEN.finditer(text):
        word = token[0]
        if word == "\n":
            line, line_start = line + 1, token.end()
        elif word in "{[":
            objects.append({} if word == "{" else None)
            is_key = word == "{"
        elif word in "}]":
            objects.pop()
            is_key = False
        elif word == ",":
            is_key = bool(objects) and objects[-1] is not None
        elif is_key and objects and (lines := objects[-1]) is not None:
            key, is_key = json.loads(word), False
            if key in lines:
                problem = f"duplicate key {quote_key(key)}, first on line {lines[key] + 1}: the last one is used"
                yield UnreadableInputError(
                    source, problem, line=line, column=token.start() - line_start, advice="remove one of them"
                )
            lines[key] = line


def _skip_space(text: str, position: int) -> int:
    match = _SPACE.match(text, position)
    return match.end() if match else position


def _check_value(value: Any, source: str) -> None:
    """Refuse excessive nesting, and half of a surrogate pair, which cannot be written as UTF-8."""
    level: list[Any] = [value]
    for _ in range(MAX_DEPTH + 1):
        texts = [item for item in level if isinstance(item, str)]
        texts += [key for item in level if isinstance(item, dict) for key in item]
        for text in texts:
            if not text.isascii() and any("\ud800" <= character <= "\udfff" for character in text):
                advice = r"write both halves, such as \ud83d\ude00"
                raise UnreadableInputError(source, "a string has half of a surrogate pair", advice=advice)
        level = [
            child
            for item in level
            if isinstance(item, dict | list)
            for child in (item.values() if isinstance(item, dict) else item)
        ]
        if not level:
            return
    raise UnreadableInputError(source, _TOO_DEEP, advice="check whether the file is a manifest")
