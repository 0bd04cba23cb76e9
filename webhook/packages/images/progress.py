"""Callback types with which downloads and builds report their progress."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext

Advance = Callable[[float], None]
"""Receives the number of bytes processed since the last call. The number is negative if work must be repeated."""

Progress = Callable[[str, float | None], AbstractContextManager[Advance]]
"""Opens a progress display, given a label and the total number of bytes. The total is None if it is unknown."""


def no_progress(_label: str, _total: float | None) -> AbstractContextManager[Advance]:
    """Discard progress reports."""
    return nullcontext(lambda _: None)
