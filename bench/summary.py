"""Summarize repeated measurements by their median and their spread."""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Summary:
    """The median, the minimum and the maximum of several rounds."""

    median: float
    minimum: float
    maximum: float

    @property
    def spread(self) -> float:
        """Half of the range, which the table shows after ±."""
        return (self.maximum - self.minimum) / 2


def summarize(values: Sequence[float]) -> Summary:
    """Summarize the values. Raises statistics.StatisticsError if there are none."""
    return Summary(statistics.median(values), min(values), max(values))


def ratios(values: Sequence[float], references: Sequence[float]) -> Summary:
    """Divide each round's value by the reference of the same round, so that noise that affects both cancels out.

    Raises ValueError if the lengths differ, or if a reference is 0.
    """
    if not all(references):
        raise ValueError("a reference of 0 gives no ratio; it was measured over too short a time")
    return summarize([value / reference for value, reference in zip(values, references, strict=True)])


def percentile(values: Sequence[float], p: int) -> float:
    """Return the p-th percentile by the nearest-rank method. Raises IndexError if there are no values."""
    return sorted(values)[max(math.ceil(len(values) * p / 100), 1) - 1]
