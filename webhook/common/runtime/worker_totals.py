"""Add up the metrics of forked workers.

The multiprocess mode of prometheus_client opens files while it counts, so a full or deleted folder would fail requests.
Here, each worker counts in its own memory, and publishes its values in a slot that its successor takes over.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable

from prometheus_client import CollectorRegistry, Metric
from prometheus_client.registry import Collector
from prometheus_client.samples import Sample

from webhook.common.runtime.shared_value import SharedValue

type _Series = tuple[str, ...]
"""The name of a sample, and the values of its labels."""

_SLOT_BYTES = 1024 * 1024
"""A worker of `serve` needs about 20 KiB."""

_CUMULATIVE = ("counter", "histogram")


class WorkerTotals(Collector):
    """The metrics of a registry. Counters, histograms, and the gauges in `sums` are totals of all workers."""

    def __init__(self, registry: CollectorRegistry, sums: Collection[str], workers: int) -> None:
        self._registry, self._sums = registry, sums
        self._slots = [SharedValue[dict[_Series, float]]({}, _SLOT_BYTES) for _ in range(workers)]
        self._own = self._slots[0]
        self._offsets: dict[_Series, float] = {}

    def take_slot(self, number: int) -> None:
        """Continue the counts in a slot. Call this in a new worker, before it counts anything."""
        self._own = self._slots[number]
        inherited, (_, earlier) = self._values(summed_gauges=()), self._own.read()
        if earlier or number:  # What the parent has counted belongs to the first worker.
            self._offsets = {series: earlier.get(series, 0.0) - value for series, value in inherited.items()}

    def publish(self) -> None:
        values = self._values(self._sums)
        self._own.write({series: value + self._offsets.get(series, 0.0) for series, value in values.items()})

    def collect(self) -> Iterable[Metric]:
        """Use only published values, so that no counter falls when another worker answers the next scrape."""
        self.publish()
        totals: dict[_Series, float] = defaultdict(float)
        for slot in self._slots:
            for series, value in slot.read()[1].items():
                totals[series] += value
        for family in self._registry.collect():
            family.samples = [each._replace(value=totals.get(_series(each), each.value)) for each in family.samples]
            yield family

    def _values(self, summed_gauges: Collection[str]) -> dict[_Series, float]:
        added = (each for each in self._registry.collect() if each.type in _CUMULATIVE or each.name in summed_gauges)
        return {_series(sample): sample.value for family in added for sample in family.samples}


def _series(sample: Sample) -> _Series:
    return sample.name, *sample.labels.values()
