"""The alert rules and the dashboard use only declared metrics, and each alert fires only for its own cause."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
import yaml

from testbed.controlplane.programs import ensure_program
from testbed.installation.chart import template
from testbed.installation.manifests import DEPLOY, parse
from testbed.manual.page import anchors, passage
from tests.support.promql import Selector, selectors
from tools.docs.dashboard import dashboard
from tools.docs.metrics_page import RULES, roles, rules
from webhook.common.findings.links import DOCS_URL
from webhook.common.runtime.metrics import PREFIX, Metric

DASHBOARDS = DEPLOY / "dashboards"
DECLARED: Mapping[str, Metric] = {name: metric for metrics in roles().values() for name, metric in metrics.items()}
SCRAPE_LABELS = {"instance", "job", "pod", "namespace"}
STANDARD_METRICS = {"up", "ALERTS", "process_resident_memory_bytes", "process_cpu_seconds_total"}

MINUTES = 120
REJECTED = 'apiserver_admission_webhook_rejection_count{name="inject.habitat.sh",error_type="calling_webhook_error"}'
FAILED_OPEN = 'apiserver_admission_webhook_fail_open_count{name="inject.habitat.sh"}'
GROUP = 'namespace="shop",ring="default",group="redis.default"'
ALERTS: Mapping[str, tuple[str, str | None, str | None]] = {
    "Absent": ("connections", "3", None),
    "CallsFail": (REJECTED, "0", "0+1"),
    "FailsOpen": (FAILED_OPEN, "0", "0+1"),
    "PodsNotInjected": ('pods_not_injected{instance="leads"}', "0", "2"),
    "InternalErrors": ('errors_total{kind="internal"}', "0", "0+1"),
    "HandshakesFail": ('errors_total{kind="tls"}', "2", "0+1"),
    "Overloaded": ('errors_total{kind="overloaded"}', "0", "0+1"),
    "Slow": ('review_duration_seconds_bucket{le="0.1"}', "0+100", "0+98"),
    "NamespacesOld": ("namespaces_age_seconds", "55", "0+60"),
    "PolicyRefused": ("policy_last_error", "0", "1"),
    "CertificateNotRenewed": ("certificate_expires_in_seconds", "900000-60", "600000-60"),
    "CertificateExpires": ("certificate_expires_in_seconds", "900000-60", "200000-60"),
    "CertificateRefused": ('certificate_loads_total{result="refused"}', "0", "0+1"),
    "CaNotReplaced": ('ca_expires_in_seconds{instance="leads"}', "10600000-60", "7800000-60"),
    "CaTroubled": ('ca_state{state="refused"}', "0", "1"),
    "CaBundleWrong": ("ca_bundles_wrong", "0", "1"),
    "CaBundleFoughtOver": ('ca_bundle_repairs_total{result="ok"}', "4", "0+1"),
    "CertificatesStuck": ("certificate_failures_total", "3", "0+1"),
    "NoController": ('leader{instance="leads"}', "1", "0"),
    "TwoControllers": ('leader{instance="stands by"}', "0", "1"),
    "ControllerBlind": ("informer_silence_seconds", "55", "0+60"),
    "PodsWithoutPeers": ("unseeded_pods", "0", "2"),
    "RingSplit": ("split_rings", "0", "1"),
    "NoLeader": ("leaderless_groups", "0", "1"),
    "ServiceCrashLoop": ("crash_looping_pods", "0", "1"),
    "RingsMerged": ("merged_rings", "0", "2"),
    "RingsOutOfReach": ('silent_rings{reason="unreachable"}', "0", "1"),
    "GatewayTokenRefused": ("token_refusing_pods", "0", "1"),
    "RingKeyMissing": ("ring_keys_missing", "0", "1"),
    "ForeignService": ("foreign_services", "0", "1"),
    "RingsStuck": ("reconcile_failures_total", "7", "0+1"),
    "PeersLate": ('peers_written_seconds_bucket{le="1"}', "0+10", "0+5"),
    "ReleaseFailed": ('following_workloads{state="held"}', "0", "1"),
    "BuilderSilent": ("builder_unanswered", "0", "3"),
    "EventsDropped": ("events_dropped_total", "20", "0+2"),
    "GroupNoLeader": (f"group_leader{{{GROUP}}}", "1", "0"),
    "GroupWaitsForData": (f'group_state{{{GROUP},state="Waiting",reason="NoMemberHasData"}}', None, "1"),
    "GroupNotServing": (f"group_not_serving{{{GROUP}}}", None, "1"),
    "GroupDataLost": (f"group_data_lost_timestamp_seconds{{{GROUP}}}", "-90000", "60"),
    "GroupDataInAnotherGroup": (f'group_state{{{GROUP},state="Waiting",reason="DataInAnotherGroup"}}', None, "1"),
    "GroupOneCopyLeft": (f"group_members_with_data{{{GROUP}}}", "2", "1"),
    "GroupMajorityOnOneNode": (f"group_majority_on_one_node{{{GROUP}}}", "0", "1"),
    "WorkloadCrashLoop": ('workload_crash_looping_pods{namespace="shop",kind="Deployment",workload="web"}', None, "2"),
    "GroupsOmitted": ('omitted_groups_and_workloads{namespace="shop"}', None, "5"),
}
"""For each alert a series, its values by minute as promtool writes them, and those at which the alert fires.

Names lack their prefixes. None: the series is not there.
"""

HEALTHY = {series: values for series, values, _ in ALERTS.values()} | {
    'pods_not_injected{instance="stands by"}': "NaN",
    'review_duration_seconds_bucket{le="0.001"}': "0+98",
    'review_duration_seconds_bucket{le="1"}': "0+100",
    'review_duration_seconds_bucket{le="+Inf"}': "0+100",
    "certificate_lifetime_seconds": "2592000",
    'ca_expires_in_seconds{instance="stands by"}': "NaN",
    'ca_lifetime_seconds{instance="leads"}': "31536000",
    'ca_lifetime_seconds{instance="stands by"}': "NaN",
    'ca_state{state="stable"}': "1",
    'silent_rings{reason="token"}': "3",
    "up": "1",
    "build_info": "1",
    FAILED_OPEN.replace("inject", "validate"): "0+1",
    'peers_written_seconds_bucket{le="60"}': "0+10",
    'peers_written_seconds_bucket{le="+Inf"}': "0+10",
    f"group_members{{{GROUP}}}": "3",
    f'group_state{{{GROUP},state="Waiting",reason="NoMajority"}}': "1",
    'group_members{namespace="shop",ring="default",group="single.default"}': "1",
    'group_members_with_data{namespace="shop",ring="default",group="single.default"}': "1",
    'group_members{namespace="shop",ring="default",group="stateless.default"}': "3",
}

ALSO_FIRING = {"CertificateExpires": {"CertificateNotRenewed"}}
"""Alerts that fire together."""

OUTAGE_ALERTS = ("GroupWaitsForData", "GroupNoLeader", "GroupNotServing")
"""Only one of these fires for a group: the first, if their causes begin together."""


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
        for matcher in selector.matchers:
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
def test_alert_says_what_it_means_and_leads_to_the_runbook(rule: dict[str, dict[str, str]]) -> None:
    name, annotations = str(rule["alert"]), rule["annotations"]
    assert annotations.keys() == {"summary", "description", "runbook_url"}
    assert annotations["summary"].endswith(".")
    assert annotations["description"].endswith(".")
    assert rule["labels"]["severity"] in ("critical", "warning", "info")
    assert annotations["runbook_url"] == f"{DOCS_URL}/runbook.md#{name.lower()}"
    severity_and_delay = ", ".join(filter(None, (rule["labels"]["severity"], str(rule.get("for", "")))))
    assert passage("runbook.md", name.lower()).startswith(f"{name} | {severity_and_delay} | ")


def test_every_anchor_of_an_alert_in_the_runbook_is_that_of_an_alert() -> None:
    written = {anchor for anchor in anchors("runbook.md") if anchor.startswith("habitatwebhook")}
    assert written == {rule["alert"].lower() for rule in rules()}


def promtool(*arguments: str) -> None:
    """Run the machine's promtool. Without one, compile the newest, which takes minutes."""
    program = shutil.which("promtool") or ensure_program("promtool")
    result = subprocess.run([program, *arguments], capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.usefixtures("go")
def test_promtool_accepts_the_rules() -> None:
    promtool("check", "rules", "--lint=all", "--lint-fatal", str(RULES))


def case(changed: Mapping[str, str | None], firing: set[str]) -> dict[str, object]:
    """Return a promtool test in which some series differ from the healthy ones, and some alerts must fire."""
    series = [
        {
            "series": name if name.startswith(("apiserver_", "up")) else PREFIX + name,
            "values": values if values == "NaN" else f"{values}x{MINUTES}",
        }
        for name, values in (HEALTHY | changed).items()
        if values is not None
    ]
    samples = [{"labels": f'{{alertname="HabitatWebhook{name}"}}', "value": 1} for name in sorted(firing)]
    query = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{MINUTES - 10}m"}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [query | {"exp_samples": samples}]}


def case_of_a_team(scraped: str) -> dict[str, object]:
    """Return a promtool test in which all alerts for teams must have their namespace, however it was scraped."""
    alerts = {series: bad for series, _, bad in ALERTS.values() if 'namespace="shop"' in series}
    test = json.loads(json.dumps(case(alerts, set())))
    for series in test["input_series"]:
        series["series"] = series["series"].replace('namespace="shop"', scraped)
    test["promql_expr_test"][0] |= {
        "expr": 'count by (namespace, exported_namespace) (ALERTS{alertstate="firing"})',
        "exp_samples": [{"labels": '{namespace="shop"}', "value": len(alerts) - len(OUTAGE_ALERTS) + 1}],
    }
    return dict(test)


def cases_of_one_page() -> Iterator[dict[str, object]]:
    """Yield promtool tests in which one outage meets the conditions of several alerts."""
    for names in OUTAGE_ALERTS, OUTAGE_ALERTS[1:]:
        yield case({ALERTS[name][0]: ALERTS[name][2] for name in (*names, "NoLeader")}, {names[0]})
    for leader in "1x60 0", "0 1 " * 60 + "1":
        yield case({ALERTS["GroupNotServing"][0]: "1", ALERTS["GroupNoLeader"][0]: leader}, {"GroupNotServing"})


def cases_of_a_first_burst() -> Iterator[dict[str, object]]:
    """Yield promtool tests in which a counter first appears with a value, or Prometheus first sees an old one."""
    late = f"_x{MINUTES - 15} "
    for name in "CallsFail", "FailsOpen", "InternalErrors", "Overloaded", "CertificateRefused":
        series = ALERTS[name][0]
        yield case({series: late + "4"}, {name})
        yield case({series: "_x30 4"}, set())
        yield case({series: late + "4", "up": late + "1", "build_info": late + "1"}, set())


@pytest.mark.usefixtures("go")
def test_alert_fires_at_what_it_names_and_at_nothing_else(tmp_path: Path) -> None:
    assert [f"HabitatWebhook{name}" for name in ALERTS] == [rule["alert"] for rule in rules()]
    tests = [case({}, set())]
    tests += [case({series: bad}, {name, *ALSO_FIRING.get(name, ())}) for name, (series, _, bad) in ALERTS.items()]
    tests += [case_of_a_team(scraped) for scraped in ('namespace="shop"', 'namespace="ours",exported_namespace="shop"')]
    # Where every series is steady, fewer evaluations have the same result. Rules see other alerts for five minutes.
    for interval, cases in (("4m", tests), ("1m", [*cases_of_one_page(), *cases_of_a_first_burst()])):
        suite = {"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": cases}
        (tmp_path / "tests.yaml").write_text(yaml.safe_dump(suite))
        promtool("test", "rules", str(tmp_path / "tests.yaml"))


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


def test_dashboards_are_in_the_chart() -> None:
    assert DASHBOARDS.resolve() == DEPLOY / "chart" / "dashboards", "Helm reads files of the chart only"
