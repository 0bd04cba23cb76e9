"""The alert rules and the dashboard use only declared metrics, and the chart has both."""

import json
import re
from collections.abc import Iterator, Mapping

import pytest
import yaml

from testbed.installation.chart import template
from testbed.installation.manifests import DEPLOY, parse
from testbed.manual.page import anchors
from tests.support.promql import Selector, selectors
from tools.docs.dashboard import dashboard
from tools.docs.metrics_page import RULES, roles, rules
from webhook.common.findings.links import DOCS_URL
from webhook.common.runtime.metrics import PREFIX, Metric

DASHBOARDS = DEPLOY / "chart" / "dashboards"
DECLARED: Mapping[str, Metric] = {name: metric for metrics in roles().values() for name, metric in metrics.items()}
SCRAPE_LABELS = {"instance", "job", "pod", "namespace", "exported_namespace", "cluster"}
STANDARD_METRICS = {"up", "ALERTS", "process_resident_memory_bytes", "process_cpu_seconds_total"}


def expressions() -> Iterator[tuple[str, str]]:
    """Yield the name of each alert or panel with its expression."""
    for rule in rules():
        yield rule["alert"], rule["expr"]
    for panel in dashboard()["panels"]:
        for target in panel.get("targets", ()):
            yield panel["title"], target["expr"].replace("$__rate_interval", "5m")


def declaration(selector: Selector) -> Metric:
    """Return the metric that a selector reads, which may be one of the three series of a histogram."""
    name = selector.name
    if name not in DECLARED:
        name, _, part = name.rpartition("_")
        assert part in ("bucket", "sum", "count"), f"{selector.name} is not declared"
        assert DECLARED[name].kind == "histogram", f"{selector.name} is no histogram"
    return DECLARED[name]


@pytest.mark.parametrize(("where", "expression"), list(expressions()))
def test_expressions_read_only_declared_metrics(where: str, expression: str) -> None:
    read = selectors(expression)
    assert read, where
    for selector in (s for s in read if s.name.startswith(PREFIX)):
        metric = declaration(selector)
        known = set(metric.labels) | SCRAPE_LABELS | ({"le"} if selector.name.endswith("_bucket") else set())
        assert selector.labels <= known, f"{selector.name} has no label {selector.labels - known}"
        for matcher in (matcher for matcher in selector.matchers if matcher.label != "cluster"):
            values = metric.labels[matcher.label]
            assert matcher.op in ("Equal", "Re")
            assert isinstance(values, Mapping)
            assert set(matcher.value.split("|")) <= set(values), f"{matcher.label} of {selector.name}"
    others = {s.name for s in read if not s.name.startswith(PREFIX)}
    assert all(name in STANDARD_METRICS or name.startswith("apiserver_admission_") for name in others), where


def test_selectors_have_the_labels_that_an_expression_uses() -> None:
    parsed = selectors('sum by (reason) (rate(a{kind="x"}[5m])) * on (instance) group_left() absent(b)')
    assert [(s.name, s.labels) for s in parsed] == [("a", {"reason", "kind", "instance"}), ("b", {"instance"})]


def test_every_metric_is_on_the_dashboard_or_in_an_alert() -> None:
    read = {declaration(s).name for _, text in expressions() for s in selectors(text) if s.name.startswith(PREFIX)}
    assert set(DECLARED) - read == set()


@pytest.mark.parametrize("rule", rules(), ids=lambda rule: rule["alert"])
def test_alert_says_what_it_means_and_leads_to_its_advice(rule: dict[str, dict[str, str]]) -> None:
    name, annotations = str(rule["alert"]), rule["annotations"]
    assert annotations.keys() == {"summary", "description", "runbook_url"}
    assert annotations["summary"].endswith(".")
    assert annotations["description"].endswith(".")
    assert rule["labels"]["severity"] in ("critical", "warning", "info")
    assert annotations["runbook_url"] == f"{DOCS_URL}/reference/alerts.md#{name.lower()}"
    assert name.lower() in anchors("reference/alerts.md")


@pytest.mark.usefixtures("programs")
def test_chart_brings_the_rules_and_the_dashboard_as_they_are() -> None:
    enabled = ("--set=monitoring.alerts.enabled=true", "--set=monitoring.dashboards.enabled=true")
    objects = parse(template(*enabled, "--set=monitoring.alerts.labels.release=p"))
    (rule,) = [d for d in objects if d["kind"] == "PrometheusRule"]
    assert rule["spec"] == yaml.safe_load(RULES.read_text())
    assert rule["metadata"]["labels"]["release"] == "p"
    (config_map,) = [d for d in objects if "dashboard" in d["metadata"]["name"]]
    assert json.loads(config_map["data"]["habitat-webhook.json"]) == dashboard()
    assert config_map["metadata"]["annotations"] == {"kustomize.toolkit.fluxcd.io/substitute": "disabled"}
    assert not re.search("PrometheusRule|dashboard", template())


@pytest.mark.usefixtures("programs")
def test_alerts_of_the_installation_have_the_namespace_of_the_release() -> None:
    objects = parse(template("--set=monitoring.alerts.enabled=true", namespace="123"))
    (groups,) = [d["spec"]["groups"] for d in objects if d["kind"] == "PrometheusRule"]
    namespaces = [{rule["labels"].get("namespace") for rule in group["rules"]} for group in groups]
    assert namespaces == [{"123"}] * 3 + [{None}]


def test_released_path_of_the_dashboards_links_to_the_chart() -> None:
    link = DEPLOY / "dashboards"
    target = link.readlink() if link.is_symlink() else link.read_text()  # Git writes a file if core.symlinks is false.
    assert DEPLOY / target == DASHBOARDS
