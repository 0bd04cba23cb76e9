"""Measure the cost of a call without a clock: executed lines, string comparisons and hashes, and peak memory.

Each iteration of a loop counts, even if the loop is on one line. Work inside C code is invisible. The usual trap is
`text in list` in a loop, so a string of the class `Text` counts each comparison, and so do its substrings.
"""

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
    """A string that counts how often it is compared and hashed."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        _counter.steps += 1
        return str.__eq__(self, other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        _counter.steps += 1
        return str.__hash__(self)


def _counting_method(name: str) -> Callable[..., Any]:
    plain = getattr(str, name)

    def method(self: str, *arguments: Any, **named: Any) -> Any:
        result = plain(self, *arguments, **named)
        return Text(result) if isinstance(result, str) else type(result)(map(Text, result))

    return method


for _name in ("__getitem__", "partition", "rpartition", "split", "splitlines", "replace", "strip", "lstrip", "rstrip",
              "removeprefix", "removesuffix", "lower", "upper"):  # fmt: skip
    setattr(Text, _name, _counting_method(_name))


def counted(value: Any) -> Any:
    """Return a copy of a JSON value in which all strings, including keys, are of the class Text."""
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
    """Run the call, and return the number of its steps."""
    _counter.steps = 0
    before = sys.gettrace()
    sys.settrace(_trace)
    try:
        call()
    finally:
        sys.settrace(before)
    return _counter.steps


def peak(call: Callable[[], Any]) -> int:
    """Run the call twice, and return the lower of its peak allocations in bytes.

    One run could be too high because it fills caches, or because threads of earlier tests are still working. Garbage
    collection is off, because its timing depends on earlier tests.
    """
    return min(peak_of_one_run(call), peak_of_one_run(call))


def peak_of_one_run(call: Callable[[], Any]) -> int:
    gc.collect()  # This empties the free lists. Objects that earlier tests have left there would not be counted.
    gc.freeze()  # Otherwise, each of hundreds of collections would search everything that earlier tests have kept.
    gc.disable()
    try:
        return allocated(call)[2]
    finally:
        gc.enable()
