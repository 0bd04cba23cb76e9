"""Measure the memory that a call allocates. Unlike time, it does not depend on the machine or its load."""

import tracemalloc
from collections.abc import Callable


def allocated[T](call: Callable[[], T]) -> tuple[T, int, int]:
    """Return the result of a call, the bytes that stay allocated after it, and its peak allocation in bytes."""
    tracemalloc.start()
    try:
        before, _ = tracemalloc.get_traced_memory()
        result = call()
        kept, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    return result, kept - before, peak - before
