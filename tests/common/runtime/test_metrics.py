"""Test that metrics are declared completely, and that their series exist from the start."""

import itertools
from collections.abc import Mapping
from typing import get_args

import pytest

from tools.docs.metrics_page import roles
from webhook.common.runtime.metrics import Metric, MetricsRegistry
from webhook.controller.certificates import metrics as certificates
from webhook.controller.core import metrics as ring
from webhook.inject.reasons import Reason

ALL = [metric for declared in roles().values() for metric in declared.values()]


@pytest.mark.parametrize(
    ("type_", "texts"),
    [
        (ring.Kind, ring.KINDS),
        (ring.Result, ring.RESULTS),
        (certificates.CaStateLabel, certificates.CA_STATE_LABELS),
        (certificates.Result, certificates.RESULTS),
    ],
    ids=str,
)
def test_every_value_of_a_label_is_described(type_: object, texts: Mapping[str, str]) -> None:
    assert set(get_args(type_)) == set(texts)


@pytest.mark.parametrize("metric", ALL, ids=lambda metric: metric.name)
def test_metric_is_described_and_named_by_its_type(metric: Metric) -> None:
    assert metric.doc.endswith(".")
    assert (metric.kind == "counter") == metric.name.endswith("_total")
    for values in metric.labels.values():
        assert isinstance(values, str) or all(sentence.endswith(".") for sentence in values.values())


def test_latency_is_measured_from_a_tenth_of_a_millisecond_to_a_second() -> None:
    buckets = roles()["serve"]["habitat_webhook_review_duration_seconds"].buckets
    assert (buckets[0], buckets[-1]) == (0.0001, 1)
    assert all(a < b <= 2.5 * a for a, b in itertools.pairwise(buckets))


def test_reasons_of_reviews_are_those_of_decisions() -> None:
    assert list(roles()["serve"]["habitat_webhook_reviews_total"].labels["reason"]) == [r.code for r in Reason]


def test_series_exist_from_the_start_if_all_label_values_are_known() -> None:
    registry = MetricsRegistry()
    registry.counter("a", "A.", x={"1": "", "2": ""}, y={"3": "", "4": ""})
    registry.counter("b", "B.", x={"1": ""}, y="any value")
    text = registry.text().decode()
    assert text.count("habitat_webhook_a_total{") == 4
    assert "habitat_webhook_b_total{" not in text
