"""Define the form of a warning's declaration, whose meaning is the text of the warning as a format string."""

import re
from collections.abc import Iterable

from webhook.common.findings.model import FindingKind, Severity
from webhook.common.text import escape_controls

MAX_WARNING_LENGTH = 120
"""The maximum length that the API documents for warnings (kubernetes/api, admission/v1 types.go)."""


def truncate_warning(text: str) -> str:
    """Cut the text of a warning to the length that every client shows."""
    return text if len(text) <= MAX_WARNING_LENGTH else text[: MAX_WARNING_LENGTH - 1] + "…"


class WarningText(str):
    """The text of a warning, which knows its kind. It is a string, because `webhook.inject` returns those."""

    __slots__ = ("kind",)
    kind: FindingKind

    @classmethod
    def of(cls, kind: FindingKind, text: str) -> WarningText:
        warning = cls(text)
        warning.kind = kind
        return warning


class WarningKind(FindingKind):
    """A kind of warning. The advice is Markdown for the manual, and is empty if the text says what to do."""

    def __init__(self, code: str, text: str, advice: str = "") -> None:
        super().__init__(code, Severity.NOTE, text, advice)

    def text(self, **values: object) -> WarningText:
        """Return the text with these values, escaped and cut for the API server."""
        return WarningText.of(self, truncate_warning(escape_controls(self.meaning.format(**values))))

    @property
    def outline(self) -> str:
        """The text with an ellipsis in place of each value."""
        return re.sub(r"(?:\{\w+\})+", "…", self.meaning)

    @property
    def page(self) -> str:
        return "reference/warnings.md"


def kinds_of(warnings: Iterable[str]) -> list[FindingKind]:
    """Return the kinds of these warnings, without duplicates."""
    return list(dict.fromkeys(text.kind for text in warnings if isinstance(text, WarningText)))


def code_of(warning: str) -> str:
    """Return the code of a warning, or "" for any other text."""
    return warning.kind.code if isinstance(warning, WarningText) else ""


def with_code(warning: str) -> str:
    """Return a warning as the command line prints it, with its code at the beginning."""
    code = code_of(warning)
    return f"{code}: {warning.removeprefix(f'{code}: ')}" if code else warning
