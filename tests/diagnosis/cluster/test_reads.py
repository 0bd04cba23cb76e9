"""Fail each kind of read in turn, for each command that reports on a cluster, and count the reads of a large one."""

import io
import json
from collections import Counter, defaultdict
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest
from urllib3 import HTTPResponse
from urllib3.exceptions import ReadTimeoutError

from testbed.installation.manifests import install
from testbed.samples.ring_pods import injected_pod, stored
from tests.cli.test_status_binds import SERVICE
from tests.cli.test_status_quotes import event
from tests.cli.test_status_services import STARTED, log, pods, ring_service
from tests.diagnosis.cluster.test_leases import DEFAULT, lease
from webhook.cli.commands.dashboard import DashboardWatcher
from webhook.common.kube import client, transport
from webhook.common.kube.paths import resource_of
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis import access, queries
from webhook.diagnosis.cluster import ring_watcher
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader
from webhook.rings.reporting.service_state import GroupSummary

NO_ANSWER = 0


class Faults:
    """Fails some requests, on a clock that only their waits advance."""

    def __init__(self, monkeypatch):
        self.is_failing, self.status, self.now, self.kinds = lambda _kind: False, 0, 0.0, set()
        self._send = transport.send
        clock = SimpleNamespace(monotonic=lambda: self.now, sleep=self.sleep)
        monkeypatch.setattr(transport, "send", self.send)
        monkeypatch.setattr(queries, "time", clock)
        monkeypatch.setattr(client, "time", clock)
        monkeypatch.setattr(client, "boot_clock", clock.monotonic)
        monkeypatch.setattr(access, "_PARALLEL_REVIEWS", 1)  # This clock would add up parallel waits.

    def sleep(self, seconds):
        self.now += seconds

    def send(self, api, method, target, headers, body, timeout):
        kind = method, resource_of(urlsplit(target).path)
        if "watch=true" not in target:
            self.kinds.add(kind)
        if "watch=true" in target or not self.is_failing(kind):
            return self._send(api, method, target, headers, body, timeout)
        if self.status == NO_ANSWER:
            self.sleep(timeout)
            raise ReadTimeoutError(None, target, "Read timed out.")
        content = json.dumps({"kind": "Status", "code": self.status, "message": "it fails"}).encode()
        waits = {"Retry-After": "4"} if self.status == 429 else {}
        return HTTPResponse(io.BytesIO(content), waits, self.status, preload_content=False)


def with_uid(raw):
    return raw | {"metadata": raw["metadata"] | {"uid": raw["metadata"]["name"], "resourceVersion": "1"}}


@pytest.fixture
def busy(api):
    """Give the commands a reason for every kind of read."""
    group = pods(3, topology="leader", config_map="settings", bind="backend:service/web", data_claim="data")
    group[2]["status"] = {"conditions": [], "containerStatuses": [{"name": "redis", "state": {"waiting": {}}}]}
    installed = defaultdict(list)
    for each in install():
        installed[each["kind"]].append(with_uid(each))
    api.update({f"v1/{kind.lower()}s": installed[kind] for kind in installed if kind.endswith("WebhookConfiguration")})
    api.update({"shop/pods": group, "shop/services": [with_uid(ring_service(GroupSummary()))], "services/web": SERVICE})
    api.update({"v1/deployments": installed["Deployment"], DEFAULT: lease(0), "log": log(STARTED)})
    warning = event(group[2], "FailedMount", "no volume") | {"metadata": {"namespace": "shop", "name": "a", "uid": "1"}}
    api.update({"events": [warning], "version": {"gitVersion": "v1.34.0"}})
    api.update({name: {"status": {"allowed": True}} for name in ("subjectaccessreviews", "selfsubjectaccessreviews")})
    api.watches = True
    return api


def run_command(api, *arguments):
    """Return the exit status, and what the command says that it has not checked."""
    result = api.run(*arguments, "-o", "json")
    if result.exit_code == 2:
        return 2, [result.stderr]
    report = json.loads(result.stdout)
    findings = report.get("findings") or report.get("checks") or []
    gaps = [
        each
        for each in findings
        if each["code"] == "RequestFailed" or (each["severity"] != "ok" and "checks" in report)
    ]
    return result.exit_code, [*report.get("unchecked", ()), *report.get("notLookedAt", ()), *gaps]


def run_dashboard(api):
    with open_ring_reader(RingOptions(kubeconfig=api.kubeconfig)) as reader:
        try:
            watcher = DashboardWatcher(reader, "here", "habitat-webhook")
        except CommandError as error:
            return 2, [str(error)]
        try:
            watcher.start()
        finally:
            watcher.stop()
    feed = watcher.feed.follow()
    overview = json.loads([next(feed), next(feed)][1].removeprefix(b"data: "))["overview"]
    failures = [finding for finding in overview["findings"] if finding["code"] == "RequestFailed"]
    return int(bool(failures)), [*overview["unchecked"], *failures]


COMMANDS = {
    "status": lambda api: run_command(api, "status"),
    "doctor": lambda api: run_command(api, "doctor", "-n", "shop"),
    "check": lambda api: run_command(api, "check", "--try-in", "shop"),
    "dashboard": run_dashboard,
}


@pytest.mark.parametrize("status", [403, 429, 500, NO_ANSWER])
@pytest.mark.parametrize("command", COMMANDS)
def test_failed_read_is_reported_and_the_command_ends_within_a_minute(busy, command, status, monkeypatch):
    faults = Faults(monkeypatch)
    faults.status, (_, usual_gaps) = status, COMMANDS[command](busy)
    kinds = sorted(faults.kinds)
    assert len(kinds) >= 10
    if (command, status) == ("doctor", 403):
        kinds.remove(("POST", "pods"))  # It needs the test pod only to judge the pods of another build.
    essential = (
        {("GET", "pods"), ("GET", "services"), ("GET", "events")} if command == "dashboard" else {("GET", "pods")}
    )
    all_optional = lambda kind: kind not in essential | {("GET", "services"), ("GET", "version")}  # noqa: E731
    for name, faults.is_failing in {"all": all_optional, **{kind: kind.__eq__ for kind in kinds}}.items():
        faults.now = 0.0
        exit_status, gaps = COMMANDS[command](busy)
        assert [gap for gap in gaps if gap not in usual_gaps], name
        assert (status == 403 or exit_status != 0, faults.now < 60) == (True, True), name


@pytest.mark.parametrize(("status", "exit_code"), [(403, 0), (429, 1), (500, 1)])
def test_only_a_missing_permission_leaves_the_exit_status_as_it_is(api, status, exit_code):
    api.update({"pods": pods(discovery="none", config_map="settings"), "configmaps/settings": status})
    result = api.run("status")
    assert (result.exit_code, "configmaps" in result.stdout) == (exit_code, True)
    assert not result.stdout.endswith("nothing is wrong\n")


def test_dashboard_gives_up_if_a_list_never_ends(busy, monkeypatch):
    assert ring_watcher._SYNC_TIMEOUT_SECONDS < 60
    monkeypatch.setattr(ring_watcher, "_SYNC_TIMEOUT_SECONDS", 0.1)
    with open_ring_reader(RingOptions(kubeconfig=busy.kubeconfig)) as reader:
        watcher = DashboardWatcher(reader, "here", "habitat-webhook")
        busy["shop/pods"] = 500
        with pytest.raises(CommandError, match="did not list everything"):
            watcher.start()
        watcher.stop()


def fill(api, count):
    """Give each namespace a pod with a ConfigMap and a bind to another namespace. The last one lacks both."""
    names = [f"team-{number:03}" for number in range(count)]
    api["pods"] = [
        stored(injected_pod("web", name, config_map="settings", bind=f"backend:service/db.data-{name}"), "10.0.0.1")
        for name in names
    ]
    api["configmaps"] = [
        {"metadata": {"namespace": n, "name": "settings"}, "data": {"user.toml": ""}} for n in names[:-1]
    ]
    api["services"] = [SERVICE | {"metadata": {"namespace": f"data-{name}", "name": "db"}} for name in names[:-1]]
    api["events"] = []
    api.calls.clear()
    return names[-1]


def test_fault_in_the_last_namespace_is_found_with_as_many_requests_as_in_a_small_cluster(api):
    requests = []
    for count in (20, 520):
        last = fill(api, count)
        codes = {
            finding["code"]
            for ring in api.json("status", "-A")["rings"]
            if ring["namespace"] == last
            for finding in ring["findings"]
        }
        assert codes >= {"ConfigurationMissing", "BoundServiceMissing"}
        requests.append(Counter(call for call in api.calls if " pods " not in call))  # Only pods need several pages.
    assert requests[0] == requests[1]


def test_objects_are_read_one_by_one_for_a_user_who_may_not_list_them(api):
    last = fill(api, 20)
    api.objects["configmaps"] = {f"{raw['metadata']['namespace']}/settings": raw for raw in api["configmaps"]}
    api["configmaps"] = 403
    report = api.json("status", "-A")
    missing = [
        ring["namespace"] for ring in report["rings"] for f in ring["findings"] if f["code"] == "ConfigurationMissing"
    ]
    assert (missing, "configmaps" in [each["subject"] for each in report["unchecked"]]) == ([last], False)


def test_next_report_reads_nothing_again_within_seconds(api):
    fill(api, 20)
    with open_ring_reader(RingOptions(kubeconfig=api.kubeconfig, all_namespaces=True)) as reader:
        objects = reader.read()
        first = reader.report(objects)
        api.calls.clear()
        assert (reader.report(objects).unchecked, api.calls) == (first.unchecked, [])
