"""Declare each metric once, with its type, its description and all values of its labels.

Declaring a metric creates it, so a process exposes exactly what is declared. docs/reference/metrics.md, the alert
rules and the dashboard are checked against these declarations.
"""

import itertools
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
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


class MetricsRegistry:
    """The metrics of a command. Every name gets PREFIX.

    If all values of a metric's labels are listed, all of its series exist from the start.
    """

    def __init__(self) -> None:
        disable_created_metrics()  # type: ignore[no-untyped-call]
        self.registry = CollectorRegistry()
        self.sums = {"process_resident_memory_bytes"}
        """The gauges whose values of several workers are added."""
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
        return self._declare(Gauge, Metric(PREFIX + name, "gauge", doc, labels))

    def sum(self, name: str, doc: str) -> Gauge:
        """Declare a gauge whose value is the sum of the values that the workers set."""
        self.sums.add(PREFIX + name)
        return self.gauge(name, doc)

    def histogram(self, name: str, doc: str, buckets: tuple[float, ...], **labels: LabelValues) -> Histogram:
        """Declare a histogram. The buckets do not include +Inf."""
        return self._declare(Histogram, Metric(PREFIX + name, "histogram", doc, labels, buckets), buckets=buckets)

    def computed(self, metrics: Sequence[Metric]) -> ComputedMetrics:
        """Declare metrics whose series come and go."""
        self.declared |= {metric.name: metric for metric in metrics}
        self.registry.register(collector := ComputedMetrics(metrics))
        return collector

    def text(self) -> bytes:
        """Return the metrics in Prometheus' text format."""
        return generate_latest(self.registry)

    def _declare[M: (Counter, Gauge, Histogram)](self, kind: type[M], metric: Metric, **options: Any) -> M:
        self.declared[metric.name] = metric
        collector = kind(metric.name, metric.doc, list(metric.labels), registry=self.registry, **options)
        if metric.labels and all(isinstance(values, Mapping) for values in metric.labels.values()):
            for values in itertools.product(*metric.labels.values()):
                collector.labels(*values)
        return collector
