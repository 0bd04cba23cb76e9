"""How much work a call is, without a clock: executed lines, compared and hashed texts, and the peak of its memory.

Each round of a loop counts, also where the whole loop is one line. What C code does inside of a line does not show. The
usual trap is `text in list` within a loop, so texts that are handed in as `Text` count each comparison, and so do the
pieces that are cut from them.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable
from types import FrameType, SimpleNamespace
from typing import Any

from tests.support.allocations import allocated

_counter = SimpleNamespace(steps=0)


def _trace(_frame: FrameType, event: str, _argument: Any) -> Any:
    if event == "line":
        _counter.steps += 1
    return _trace


class Text(str):
    """A text that counts how often it is compared and hashed."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        _counter.steps += 1
        return str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        _counter.steps += 1
        return str.__hash__(self)


def _cutting(name: str) -> Callable[..., Any]:
    plain = getattr(str, name)

    def cut(self: str, *arguments: Any, **named: Any) -> Any:
        made = plain(self, *arguments, **named)
        return Text(made) if isinstance(made, str) else type(made)(map(Text, made))

    return cut


for _name in ("__getitem__", "partition", "rpartition", "split", "splitlines", "replace", "strip", "lstrip", "rstrip",
              "removeprefix", "removesuffix", "lower", "upper"):  # fmt: skip
    setattr(Text, _name, _cutting(_name))


def counted(value: Any) -> Any:
    """A copy of a JSON value in which all texts, keys too, are of the kind that counts."""
    match value:
        case str():
            return Text(value)
        case dict():
            return {Text(key): counted(item) for key, item in value.items()}
        case list():
            return [counted(item) for item in value]
        case _:
            return value


def steps(call: Callable[[], Any]) -> int:
    """Carry out the call, and count its steps."""
    _counter.steps = 0
    before = sys.gettrace()
    sys.settrace(_trace)
    try:
        call()
    finally:
        sys.settrace(before)
    return _counter.steps


def peak(call: Callable[[], Any]) -> int:
    """Carry out the call twice, and return the most bytes that it held at once.

    The lower of two results, because caches are filled and threads of earlier tests work at the same time. Without
    garbage collection, which runs sooner or later depending on what was done before.
    """
    return min(held(call), held(call))


def held(call: Callable[[], Any]) -> int:
    gc.disable()
    try:
        return allocated(call)[2]
    finally:
        gc.enable()
