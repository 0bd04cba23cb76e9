"""Quote, list, and suggest names in messages.

Text from users is shortened and escaped here, so that it cannot break a line of output or control a terminal.
"""

from collections.abc import Iterable, Sequence
from difflib import get_close_matches

PROGRAM = "habitat-webhook"

MAX_VALUE_LENGTH = 60
_MAX_LISTED_NAMES = 10
_MAX_JOINED = 3


def quote_value(value: object) -> str:
    """Return a value for a message: one line in quotes, with escaped control characters, and at most 60 characters.

    Double quotes in the value become single quotes, so that readers and programs can tell where it ends.
    """
    text = value if isinstance(value, str) else repr(value)
    shortened = text if len(text) <= MAX_VALUE_LENGTH else text[: MAX_VALUE_LENGTH - 1] + "…"
    return f'"{escape_controls(shortened).replace(chr(34), chr(39))}"'


def list_names(names: Sequence[str]) -> str:
    """Return the first names for a message, without quotes."""
    more = f" and {len(names) - _MAX_LISTED_NAMES} more" if len(names) > _MAX_LISTED_NAMES else ""
    return ", ".join(quote_value(name)[1:-1] for name in names[:_MAX_LISTED_NAMES]) + more


def escape_controls(text: str) -> str:
    """Return the text with its control characters escaped."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in text)


def escaped_lines(text: str) -> list[str]:
    """Return the lines of a text with their control characters escaped."""
    return [escape_controls(line) for line in text.split("\n")]


def closest_match(name: str, known: Iterable[str]) -> str:
    """Return the known name that was most likely meant, or "" if none is similar."""
    return next(iter(get_close_matches(name[:MAX_VALUE_LENGTH], list(known), n=1)), "")


def join_names(names: Sequence[str]) -> str:
    """Return "a", "a and b", "a, b and c", or "a, b, c and 4 more"."""
    if len(names) > _MAX_JOINED:
        return f"{', '.join(names[:_MAX_JOINED])} and {len(names) - _MAX_JOINED} more"
    *leading, last = names
    return f"{', '.join(leading)} and {last}" if leading else last


def join_clauses(sentences: Sequence[str]) -> str:
    """Return "a; b; c; and 4 more", for texts that contain commas."""
    more = [f"and {len(sentences) - _MAX_JOINED} more"] if len(sentences) > _MAX_JOINED else []
    return "; ".join([*sentences[:_MAX_JOINED], *more])


def pluralize(count: int, noun: str) -> str:
    """Return "1 pod", or "2 pods"."""
    return f"{count} {noun}{'s'[: count != 1]}"


def truncate(line: str, max_length: int) -> str:
    """Truncate a line to `max_length` characters, the last of which is then an ellipsis."""
    return line if len(line) <= max_length else line[: max_length - 1] + "…"
