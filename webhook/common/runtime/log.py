"""Log one JSON object per line to stdout, including messages from gunicorn and other libraries."""

import contextlib
import logging
import sys
import traceback
from datetime import UTC, datetime
from typing import Any, BinaryIO

import orjson

_JSON_OPTIONS = orjson.OPT_UTC_Z | orjson.OPT_APPEND_NEWLINE

MAX_LINE_BYTES = 8 * 1024
"""The maximum size of a line in bytes. Container runtimes split lines above 16 KiB."""

_TRUNCATION_LENGTHS = (2048, 512, 128, 32)
"""The strings of an oversized line are truncated to each of these lengths in turn, until the line fits."""

_LEVELS = logging.getLevelNamesMapping()  # Each call makes a copy, so it is called only once.


class Log:
    """A structured logger that drops lines below a minimum level."""

    def __init__(self, level: str = "info", stream: BinaryIO | None = None) -> None:
        self._configured_level = self._min_level = _level_number(level)
        self.stream = stream

    def toggle_debug(self) -> str:
        """Switch between level debug and the configured level. Return the new level."""
        self._min_level = self._configured_level if self._min_level == logging.DEBUG else logging.DEBUG
        return logging.getLevelName(self._min_level).lower()

    def __call__(self, level: str, message: str, **fields: Any) -> None:
        """Write one line with the time, level, message and fields. The fields must be serializable as JSON.

        Strings and lists are truncated if the line would be longer than MAX_LINE_BYTES.
        """
        if _level_number(level) < self._min_level:
            return
        entry = {"time": datetime.now(UTC), "level": level, "message": message, **fields}
        line = orjson.dumps(entry, option=_JSON_OPTIONS, default=str)
        for length in _TRUNCATION_LENGTHS:
            if len(line) <= MAX_LINE_BYTES:
                break
            truncated = {name: _truncate(value, length) for name, value in entry.items()}
            line = orjson.dumps(truncated, option=_JSON_OPTIONS, default=str)
        stream = self.stream or sys.stdout.buffer
        with contextlib.suppress(OSError):  # A closed pipe must not fail a review.
            stream.write(line)
            stream.flush()


def _truncate(value: Any, length: int) -> Any:
    """Truncate a list at its end, and a string in the middle, because both ends of a stack trace matter."""
    if isinstance(value, str) and len(value) > length:
        return f"{value[: length // 2]}…{value[-length // 2 :]}"
    if isinstance(value, list | tuple):
        max_items = length // 32
        return [_truncate(item, length) for item in value[:max_items]] + ["…"] * (len(value) > max_items)
    return value


def _level_number(level: str) -> int:
    return _LEVELS[level.upper()]


def format_stack(error: BaseException) -> str:
    """Return the stack trace and the type of an exception, preceded by those of its causes.

    Exception messages are omitted, because they can contain values from a pod, which must not be logged.
    """
    parts: list[str] = []
    current: BaseException | None = error
    while current is not None:
        parts.insert(0, "".join(traceback.format_tb(current.__traceback__)) + type(current).__qualname__)
        current = current.__cause__ or current.__context__
    return "\nthen:\n".join(parts)


class JsonHandler(logging.Handler):
    """Writes the `logging` records of libraries in the same format. A traceback becomes a single field."""

    def __init__(self, log: Log) -> None:
        super().__init__()
        self.log = log

    def emit(self, record: logging.LogRecord) -> None:
        fields: dict[str, Any] = {"logger": record.name}
        if record.exc_info and record.exc_info[1]:
            fields["exception"] = format_stack(record.exc_info[1])
        self.log(record.levelname.lower(), record.getMessage(), **fields)
