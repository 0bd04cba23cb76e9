"""Define the form of a warning's declaration, whose meaning is the text of the warning as a format string."""

from __future__ import annotations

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
    kind: WarningKind


class WarningKind(FindingKind):
    """A kind of warning. The advice is Markdown for the manual, and is empty if the text says what to do."""

    def __init__(self, code: str, text: str, advice: str = "") -> None:
        super().__init__(code, Severity.NOTE, text, advice)

    def text(self, **values: object) -> WarningText:
        """Return the text with these values, escaped and cut for the API server."""
        text = WarningText(truncate_warning(escape_controls(self.meaning.format(**values))))
        text.kind = self
        return text

    @property
    def outline(self) -> str:
        """The text with an ellipsis in place of each value."""
        return re.sub(r"(?:\{\w+\})+", "…", self.meaning)

    @property
    def page(self) -> str:
        return "reference/warnings.md"


def kinds_of(warnings: Iterable[str]) -> list[WarningKind]:
    """Return the kinds of these warnings, without duplicates. One that repeats a reason of the engine has none."""
    return list(dict.fromkeys(text.kind for text in warnings if isinstance(text, WarningText)))
