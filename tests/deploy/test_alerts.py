"""Each alert fires only for its own cause, in its own cluster, and for those who can act on it."""

import shutil
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
import yaml

from testbed.controlplane.programs import ensure_program
from testbed.installation.chart import HelmError, template
from testbed.installation.manifests import parse
from tests.support.nightly import nightly
from tools.docs.dashboard import queries
from tools.docs.metrics_page import RULES, rules
from webhook.common.runtime.metrics import PREFIX

pytestmark = pytest.mark.usefixtures("go")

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
    "RingOld": ("ring_former_members_max", "999", "1000"),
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


Series = Mapping[str, str | None]
OWN_NAMESPACE, DAY = "habitat-webhook", 86400


def promtool(*arguments: str) -> None:
    """Run the machine's promtool. Without one, compile the newest, which takes minutes."""
    program = shutil.which("promtool") or ensure_program("promtool")
    result = subprocess.run([program, *arguments], capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.fixture
def check(tmp_path: Path):
    """Return a function that runs cases. Where every series is steady, fewer evaluations have the same result."""

    def check(cases, interval="4m", rule_file=RULES):
        suite = {"rule_files": [str(rule_file)], "evaluation_interval": interval, "tests": list(cases)}
        (tmp_path / "tests.yaml").write_text(yaml.safe_dump(suite))
        promtool("test", "rules", str(tmp_path / "tests.yaml"))

    return check


def stored(changed: Series, labels: str = "") -> Iterator[dict[str, str]]:
    """Yield the series of one installation, in which some differ from the healthy ones."""
    for name, values in (HEALTHY | changed).items():
        metric, _, own = name.removesuffix("}").partition("{")
        prefix = "" if name.startswith(("apiserver_", "up")) else PREFIX
        if values is not None:
            series = f"{prefix}{metric}{{{','.join(filter(None, (own, labels)))}}}"
            yield {"series": series, "values": values if values == "NaN" else f"{values}x{MINUTES}"}


def case(changed: Series, firing: set[str], *, central: bool = False, minute: int = MINUTES - 10) -> dict:
    """Return a promtool test in which exactly some alerts fire, each once and with the namespace of its receivers.

    A central store has this cluster twice, from a pair of Prometheus servers, and a healthy cluster.
    """
    sources = [(changed, f'cluster="a",replica="{n}"') for n in (1, 2)] + [({}, 'cluster="b"')]
    series = [item for source in (sources if central else [(changed,)]) for item in stored(*source)]
    cluster = 'cluster="a",' if central else ""
    samples = [
        {"labels": f'{{{cluster}alertname="HabitatWebhook{name}",namespace="{namespace_of(name)}"}}', "value": 1}
        for name in sorted(firing)
    ]
    query = {
        "expr": 'count by (cluster, alertname, namespace) (ALERTS{alertstate="firing"})',
        "eval_time": f"{minute}m",
    }
    return {"interval": "1m", "input_series": series, "promql_expr_test": [query | {"exp_samples": samples}]}


def namespace_of(alert: str) -> str:
    return "shop" if 'namespace="shop"' in ALERTS[alert][0] else OWN_NAMESPACE


def causes(*alerts: str) -> Series:
    return {ALERTS[name][0]: ALERTS[name][2] for name in alerts}


def test_promtool_accepts_the_rules() -> None:
    promtool("check", "rules", "--lint=all", "--lint-fatal", str(RULES))


@pytest.mark.parametrize("central", [False, nightly(True)], ids=["one cluster", "two clusters"])
def test_alert_fires_at_what_it_names_and_at_nothing_else(central, check) -> None:
    assert [f"HabitatWebhook{name}" for name in ALERTS] == [rule["alert"] for rule in rules()]
    firing = (case(causes(name), {name, *ALSO_FIRING.get(name, ())}, central=central) for name in ALERTS)
    check([case({}, set(), central=central), *firing])


@pytest.mark.parametrize(
    "scraped",
    [
        'namespace="shop",exported_namespace="shop"',
        'namespace="ours",exported_namespace="shop"',
    ],
    ids=["by the chart's monitor", "without honorLabels, or with enforcedNamespaceLabel"],
)
def test_alerts_for_teams_have_their_namespace_however_it_was_scraped(scraped, check) -> None:
    alerts = {name for name in ALERTS if namespace_of(name) == "shop"}
    test = case(causes(*alerts), alerts - set(OUTAGE_ALERTS[1:]))
    for series in test["input_series"]:
        series["series"] = series["series"].replace('namespace="shop"', scraped)
    check([test])


def cases_of_one_page(*, central: bool) -> Iterator[dict]:
    """Yield promtool tests in which one cause meets the conditions of several alerts."""
    for names in OUTAGE_ALERTS, OUTAGE_ALERTS[1:]:
        yield case(causes(*names, "NoLeader"), {names[0]}, central=central)
    for leader in "1x60 0", "0 1 " * 60 + "1":
        yield case(
            causes("GroupNotServing") | {ALERTS["GroupNoLeader"][0]: leader}, {"GroupNotServing"}, central=central
        )
    crashes = causes("WorkloadCrashLoop") | {"crash_looping_pods": "2"}
    yield case(crashes, {"WorkloadCrashLoop"}, central=central)
    yield case(causes("Absent", "CallsFail"), {"Absent"}, central=central)
    yield case(causes("NoController", "PodsWithoutPeers"), {"NoController"}, central=central)
    # The series of a group end with the controller, which must not resolve the group's alert.
    ended = {ALERTS["GroupNotServing"][0]: "1x60 stale _", ALERTS["NoController"][0]: "1x60 0"}
    yield case(ended, {"GroupNotServing", "NoController"}, central=central)
    yield case(ended | {ALERTS["NoController"][0]: "1"}, set(), central=central)


@pytest.mark.parametrize("central", [False, True], ids=["one cluster", "two clusters"])
def test_one_cause_pages_once(central, check) -> None:
    check(cases_of_one_page(central=central), "1m")  # Rules see other alerts for five minutes.


def test_failing_calls_page_if_the_pods_come_and_go_or_have_returned(check) -> None:
    patterns = ("3 3 stale " * 40 + "3", f"3x30 stale _x{MINUTES - 49} 3")
    check((case(causes("CallsFail") | {"connections": values}, {"CallsFail"}) for values in patterns), "1m")


def test_certificate_of_ones_own_has_alerts_in_proportion_to_its_lifetime(check) -> None:
    year = {"certificate_lifetime_seconds": str(365 * DAY), "certificate_expires_in_seconds": str(60 * DAY)}
    check([case(year, {"CertificateNotRenewed"})])


def test_installation_without_any_pod_pages_once_unless_another_cluster_has_series(check) -> None:
    gone = {name: None for name in HEALTHY if not name.startswith(("apiserver_", "up"))}
    check([case(gone | causes("CallsFail"), {"Absent"}), case(gone, set(), central=True)], "1m")


def test_first_failure_counts_but_an_old_counter_does_not(check) -> None:
    def cases(series, alert):
        late = f"_x{MINUTES - 17} "
        yield case({series: late + "4"}, {alert})
        yield case({series: "_x30 4"}, set())
        yield case({series: late + "4", "up": late + "1", "build_info": late + "1"}, set())

    names = ("CallsFail", "FailsOpen", "InternalErrors", "Overloaded", "CertificateRefused")
    check((test for name in names for test in cases(ALERTS[name][0], name)), "1m")


@pytest.mark.parametrize(("alert", "series"), [("CallsFail", REJECTED), ("FailsOpen", FAILED_OPEN)])
def test_first_failure_counts_if_only_the_series_of_the_api_server_have_a_cluster(alert, series, check) -> None:
    labeled = series.replace("{", '{cluster="a",')
    first = case({series: None, labeled: f"_x{MINUTES - 17} 4"}, {alert})
    (sample,) = first["promql_expr_test"][0]["exp_samples"]
    sample["labels"] = sample["labels"].replace("{", '{cluster="a",')
    check([first, case({series: None, labeled: "_x30 4"}, set())], "1m")


@pytest.mark.parametrize("series", [REJECTED, FAILED_OPEN])
def test_old_failure_is_not_compared_with_the_scrapes_of_another_cluster(series, check) -> None:
    rarely = {series.replace("{", '{cluster="b",'): "3 _ " * 30, 'up{cluster="b"}': "1 _ " * 30}
    rarely[f'{PREFIX}connections{{cluster="b"}}'] = "1 _ " * 30
    stored_series = [{"series": name, "values": values} for name, values in (rarely | {"up": "1x60"}).items()]
    test = {"expr": 'ALERTS{alertname=~".+(CallsFail|FailsOpen)"}', "eval_time": "55m", "exp_samples": []}
    check([{"interval": "1m", "input_series": stored_series, "promql_expr_test": [test]}], "1m")


@pytest.mark.parametrize(("alert", "series"), [("CallsFail", REJECTED), ("FailsOpen", FAILED_OPEN)])
def test_failures_count_after_the_api_server_has_restarted(alert, series, check) -> None:
    patterns = (f"70x{MINUTES - 17} 4", f"1x{MINUTES - 27} stale _x9 1", f"500x{MINUTES - 37} 1+1x9 1+1x8 1+1x20 22")
    check((case({series: values}, {alert}) for values in patterns), "1m")


@pytest.mark.parametrize(("ours", "chosen", "failures"), [("", "", 3), ("a", "a", 1), ("c", "c", None)])
def test_panel_of_failed_calls_selects_a_cluster_only_if_our_series_have_one(ours, chosen, failures, check) -> None:
    query = next(query for query in queries() if "rejection_count" in query)
    series = {
        REJECTED.replace("{", '{cluster="a",instance="a",'): "0+60x10",
        REJECTED.replace("{", '{cluster="b",instance="b",'): "0+120x10",
        f'{PREFIX}build_info{{cluster="{ours}"}}': "1x10",
    }
    test = {
        "expr": query.replace("$__rate_interval", "5m").replace("$cluster", chosen),
        "eval_time": "10m",
        "exp_samples": [{"labels": '{name="inject.habitat.sh"}', "value": failures}] if failures else [],
    }
    stored_series = [{"series": name, "values": values} for name, values in series.items()]
    check([{"interval": "1m", "input_series": stored_series, "promql_expr_test": [test]}], "1m")


@pytest.mark.usefixtures("programs")
@pytest.mark.parametrize(("days", "renew_days"), [(30, 10), (90, 10), (365, 10), (365, 120), (3, 1), (6, None)])
def test_certificate_raises_no_alert_before_cert_manager_is_late(days, renew_days, check, tmp_path) -> None:
    renew_before = f"{renew_days * 24}h" if renew_days else "null"
    durations = f"certificates.certManager.duration={days * 24}h,certificates.certManager.renewBefore={renew_before}"
    objects = parse(template(f"--set=monitoring.alerts.enabled=true,certificates.mode=certManager,{durations}"))
    (rendered,) = [document["spec"] for document in objects if document["kind"] == "PrometheusRule"]
    (tmp_path / "rules.yaml").write_text(yaml.safe_dump(rendered))

    def with_share_left(share, *firing):
        left = str(int(share * (renew_days or days / 3) * DAY))
        return case(
            {"certificate_lifetime_seconds": str(days * DAY), "certificate_expires_in_seconds": left}, {*firing}
        )

    late = with_share_left(0.7, "CertificateNotRenewed")
    urgent = with_share_left(0.2, "CertificateNotRenewed", "CertificateExpires")
    check([with_share_left(0.99), late, urgent], rule_file=tmp_path / "rules.yaml")


@pytest.mark.usefixtures("programs")
@pytest.mark.parametrize("value", ["duration=240h", "duration=100h", "renewBefore=4m59s"])
def test_durations_that_cert_manager_refuses_are_refused(value) -> None:
    with pytest.raises(HelmError, match="Set renewBefore to about a third of duration"):
        template(f"--set=certificates.mode=certManager,certificates.certManager.{value}")
