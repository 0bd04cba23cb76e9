"""Declare each metric once, with its type, its description and all values of its labels.

Declaring a metric creates it, so a process exposes exactly what is declared. docs/reference/metrics.md, the alert
rules and the dashboard are checked against these declarations.
"""

import contextlib
import itertools
import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from mmap import PAGESIZE
from pathlib import Path
from typing import Any, Literal

from prometheus_client import (
    CollectorRegistry,
    Counter,
    Gauge,
    Histogram,
    PlatformCollector,
    ProcessCollector,
    disable_created_metrics,
    generate_latest,
)
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.multiprocess import MultiProcessCollector
from prometheus_client.registry import Collector

from webhook import __version__
from webhook.common.runtime.build import commit

PREFIX = "habitat_webhook_"


MetricType = Literal["counter", "gauge", "histogram"]
type LabelValues = Mapping[Any, str] | str
"""Either maps each value of a label to its meaning ("" if it is obvious), or describes an open set of values.

The keys are Any, because Mapping is invariant in its keys and most of them have a Literal type.
"""


@dataclass(frozen=True, slots=True)
class Metric:
    """A declared metric."""

    name: str
    """The full name, such as "habitat_webhook_reviews_total"."""
    kind: MetricType
    doc: str
    labels: Mapping[str, LabelValues]
    buckets: tuple[float, ...] = ()
    """The upper bounds of a histogram's buckets."""


type Sample = tuple[Metric, Sequence[str], float]
"""A metric, the values of its labels in the declared order, and a value."""


class ComputedMetrics(Collector):
    """Counters and gauges whose series are computed for each scrape. Set `samples` to the function that does so."""

    def __init__(self, metrics: Sequence[Metric]) -> None:
        self._metrics = metrics
        self.samples: Callable[[], Iterable[Sample]] = tuple

    def collect(self) -> Iterable[CounterMetricFamily | GaugeMetricFamily]:
        families: dict[str, CounterMetricFamily | GaugeMetricFamily] = {}
        for metric in self._metrics:
            family = CounterMetricFamily if metric.kind == "counter" else GaugeMetricFamily
            families[metric.name] = family(metric.name, metric.doc, labels=list(metric.labels))
        for metric, labels, value in self.samples():
            families[metric.name].add_metric(labels, value)
        return families.values()


class _UsageOfWorkers:
    """The memory and the CPU time of all workers, under the names that the metrics of a single process have."""

    def __init__(self) -> None:
        self._cpu = Counter("process_cpu_seconds", "CPU time of all workers in seconds.", registry=None)
        self._memory = Gauge(
            "process_resident_memory_bytes",
            "Resident memory of all workers.",
            registry=None,
            multiprocess_mode="livesum",
        )
        self._counted_seconds = 0.0

    def refresh(self) -> None:
        """Publish the share of this process. Call this only in workers, whose CPU time starts at 0."""
        seconds = time.process_time()
        self._cpu.inc(max(0.0, seconds - self._counted_seconds))
        self._counted_seconds = seconds
        with contextlib.suppress(FileNotFoundError):  # Only Linux has it.
            self._memory.set(int(Path("/proc/self/statm").read_bytes().split()[1]) * PAGESIZE)


class MetricsRegistry:
    """The metrics of a command. Every name gets PREFIX.

    If all values of a metric's labels are listed, all of its series exist from the start.

    Several workers share their metrics through the files of prometheus_client's multiprocess mode. Counters,
    histograms, and sums are then totals of all workers, and a gauge has the value that any of them has set last.
    """

    def __init__(self) -> None:
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = CollectorRegistry()
        self._usage = _UsageOfWorkers() if os.environ.get("PROMETHEUS_MULTIPROC_DIR") else None
        if self._usage:
            MultiProcessCollector(self.registry)  # type: ignore[no-untyped-call]
        else:
            ProcessCollector(registry=self.registry)
        PlatformCollector(registry=self.registry)
        self.declared: dict[str, Metric] = {}
        build_labels = {"version": "the running version", "commit": "the commit that it was built from"}
        self.gauge("build_info", "Always 1. The labels name the build.", **build_labels).labels(
            __version__, commit()
        ).set(1)
        self.events_dropped = self.counter(
            "events_dropped",
            "Events that were not written, because there were too many or the API server refused them.",
        )

    def counter(self, name: str, doc: str, **labels: LabelValues) -> Counter:
        """Declare a counter. `_total` is appended to the name."""
        return self._declare(Counter, Metric(f"{PREFIX}{name}_total", "counter", doc, labels))

    def gauge(self, name: str, doc: str, **labels: LabelValues) -> Gauge:
        gauge = self._declare(Gauge, Metric(PREFIX + name, "gauge", doc, labels), multiprocess_mode="livemostrecent")
        if not labels:
            gauge.set(0)  # The multiprocess mode omits a gauge that was never set.
        return gauge

    def sum(self, name: str, doc: str) -> Gauge:
        """Declare a gauge whose value is the sum of the values that the workers set."""
        return self._declare(Gauge, Metric(PREFIX + name, "gauge", doc, {}), multiprocess_mode="livesum")

    def histogram(self, name: str, doc: str, buckets: tuple[float, ...], **labels: LabelValues) -> Histogram:
        """Declare a histogram. The buckets do not include +Inf."""
        return self._declare(Histogram, Metric(PREFIX + name, "histogram", doc, labels, buckets), buckets=buckets)

    def computed(self, metrics: Sequence[Metric]) -> ComputedMetrics:
        """Declare metrics whose series come and go."""
        self.declared |= {metric.name: metric for metric in metrics}
        self.registry.register(collector := ComputedMetrics(metrics))
        return collector

    def refresh(self) -> None:
        """Publish the memory and the CPU time of this worker, if there are several."""
        if self._usage:
            self._usage.refresh()

    def text(self) -> bytes:
        """Return the metrics in Prometheus' text format."""
        return generate_latest(self.registry)

    def _declare[M: (Counter, Gauge, Histogram)](self, kind: type[M], metric: Metric, **options: Any) -> M:
        self.declared[metric.name] = metric
        registry = None if self._usage else self.registry  # MultiProcessCollector reads the files instead.
        collector = kind(metric.name, metric.doc, list(metric.labels), registry=registry, **options)
        if metric.labels and all(isinstance(values, Mapping) for values in metric.labels.values()):
            for values in itertools.product(*metric.labels.values()):
                collector.labels(*values)
        return collector
