"""Test `habitat-webhook explain`, offline and against a stub API server."""

import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from testbed.installation.webhook_config import shipped
from testbed.manual.page import DOCS
from testbed.processes.command_line import DEPLOYMENT, error_message, policy, run, template, workload
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import FakeApiServer, webhook_deployment
from tests.cli.test_inject import NAMESPACE
from webhook import __version__
from webhook.cli.commands.explain import _is_file
from webhook.cli.output.codes import all_codes
from webhook.common.findings.links import DOCS_URL, reference_link
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import INJECTED
from webhook.diagnosis.explain.resources import resource_for_kind

ENABLED = "--namespace-labels=habitat.sh/injection=enabled"


def offline(text: str, *options: str | Path) -> Result:
    return run("explain", "-f", "-", "--offline", *options, stdin=text)


def explain_json(text: str, *options: str | Path) -> dict[str, Any]:
    """Return the JSON explanation of the only workload."""
    [explanation] = json.loads(offline(text, "-o", "json", *options).stdout)["objects"]
    return dict(explanation)


def deployment(**annotations: str) -> str:
    return json.dumps(workload(template(**annotations)))


def test_explain_lists_injected_parts_and_the_source_of_each_value(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "cel", None)  # a plain installation does not have it
    result = offline(DEPLOYMENT, ENABLED)
    assert result.exit_code == 0, result.stderr
    lines = [" ".join(line.split()) for line in result.stdout.splitlines()]
    assert lines[0] == "Deployment/redis in namespace shop: injected (Injected)"
    assert "sent habitat-webhook/inject.habitat.sh, CREATE pods: all its selectors, rules and conditions match" in lines
    assert any(line.startswith("sent ") and "CREATE deployments: " in line for line in lines)
    assert "service redis annotation of the pod" in lines
    assert "group default built-in default" in lines
    assert "args --peer-watch-file=/habitat/peers" in lines
    assert result.stderr == ""
    assert "namespace shop is assumed to be labeled habitat.sh/injection=enabled" in offline(DEPLOYMENT).stderr


def test_explain_names_args_and_env_as_sources() -> None:
    pod, env = template(), {"name": "HAB_LISTEN_HTTP", "value": "0.0.0.0:9999"}
    pod["spec"]["containers"][0] |= {"args": ["--group=live"], "env": [env]}
    settings = {" ".join(value.values()) for value in explain_json(json.dumps(workload(pod)))["values"]}
    assert {"group live args", "http-port 9999 env", "service redis pod", "topology standalone built-in"} <= settings


@pytest.mark.parametrize(
    ("labels", "annotations", "result", "reason", "deciding"),
    [
        ("", {}, "left alone", "NamespaceNotEnabled", ["namespaceSelector", "matchConditions"]),
        ("disabled", {}, "left alone", "NamespaceDisabled", ["namespaceSelector"] * 2),
        ("enabled", {"inject": "false"}, "left alone", "OptedOut", ["matchConditions", "namespaceSelector"]),
        ("", {"inject": "true"}, "injected", "Injected", ["namespaceSelector", None]),
        ("enabled", {"group": "a b"}, "refused", "Invalid", [None, "namespaceSelector"]),
    ],
)
def test_explain_gives_the_first_reason_that_decides(
    labels: str, annotations: dict[str, str], result: str, reason: str, deciding: list[str | None]
) -> None:
    labels = labels and f"habitat.sh/injection={labels}"
    explanation = explain_json(deployment(**annotations), f"--namespace-labels={labels}")
    assert (explanation["result"], explanation["reason"]) == (result, reason)
    assert [entry["decidedBy"] for entry in explanation["entries"] if entry["resource"] == "pods"] == deciding
    succeeds = result == "injected" or reason == "OptedOut"
    assert offline(deployment(**annotations), f"--namespace-labels={labels}").exit_code == (not succeeds)


@pytest.mark.parametrize(
    ("kind", "api_version", "resource"),
    [("Rollout", "argoproj.io/v1alpha1", "rollouts"), ("Proxy", "a.example/v1", "proxies")],
)
def test_explain_accepts_kinds_of_other_projects(kind: str, api_version: str, resource: str) -> None:
    manifest = json.loads(deployment()) | {"kind": kind, "apiVersion": api_version}
    explanation = explain_json(json.dumps(manifest), ENABLED)
    assert (explanation["result"], explanation["reason"]) == ("injected", "Injected")
    assert resource_for_kind(api_version, kind).plural == resource


def test_explain_shows_the_selector_that_excludes_a_namespace() -> None:
    explanation = explain_json(DEPLOYMENT.replace("namespace: shop", "namespace: kube-system"), ENABLED)
    assert (explanation["result"], explanation["reason"]) == ("left alone", "NamespaceExcluded")
    assert "kubernetes.io/metadata.name notin (kube-system, kube-node-lease, habitat-webhook)" in str(
        explanation["entries"]
    )


def test_explain_lists_every_problem() -> None:
    explanation = explain_json(deployment(group="a b", topology="ring"))
    assert [problem.partition(":")[0] for problem in explanation["problems"]] == [
        "habitat.sh/group",
        "habitat.sh/topology",
    ]
    assert "error: habitat.sh/group" in offline(deployment(group="a b")).stdout


def test_explain_uses_a_namespace_among_the_files() -> None:
    assert explain_json(NAMESPACE.replace("enabled", "disabled") + DEPLOYMENT)["reason"] == "NamespaceDisabled"


def test_explain_distinguishes_workloads_from_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("deploy").mkdir()
    for name in ("deploy/web", "web"):
        Path(name).touch()
    assert list(filter(_is_file, ("deploy/web", "deploy/web.yaml", "web", "-"))) == ["deploy/web.yaml", "web", "-"]


def test_explain_warns_of_a_misplaced_annotation() -> None:
    manifest = json.loads(deployment())
    manifest["metadata"]["annotations"] = manifest["spec"]["template"]["metadata"].pop("annotations")
    explanation = explain_json(json.dumps(manifest), ENABLED)
    assert explanation["reason"] == "NotAnnotated"
    assert (
        explanation["warnings"][0]
        == "habitat.sh/service has no effect on the Deployment itself: move it to the pod template"
    )
    assert offline(json.dumps(manifest)).exit_code == 1
    del manifest["metadata"]["annotations"]
    assert offline(json.dumps(manifest)).exit_code == 0, "it does not ask for the Supervisor"


def test_explain_reads_webhook_configurations_from_a_file(tmp_path: Path) -> None:
    body = shipped()
    for entry in body["webhooks"]:
        entry["objectSelector"] = {"matchLabels": {"team": "web"}}
    (tmp_path / "webhooks.json").write_text(json.dumps(body))
    explanation = explain_json(DEPLOYMENT, ENABLED, "--webhooks", tmp_path / "webhooks.json")
    assert (explanation["result"], explanation["reason"]) == ("left alone", "NotAsked")
    assert explanation["entries"][0]["message"] == "it requires team=web; the Pod has no label team"


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"rules": "all"}, '.rules: "all" is a string; Kubernetes expects a list here'),
        ({"rules": ["all"]}, '.rules[0]: "all" is a string; Kubernetes expects an object here'),
        ({"rules": [{"resources": [5]}]}, ".rules[0].resources[0]: 5 is a number; Kubernetes expects a string here"),
        ({"matchConditions": [{"name": "x"}]}, ".matchConditions[x]: expression is missing; set it to a string"),
        ({"namespaceSelector": 5}, ".namespaceSelector: 5 is a number; Kubernetes expects an object here"),
        ({"clientConfig": {"service": {"name": "x"}}}, ".clientConfig.service: namespace is missing"),
    ],
)
def test_malformed_webhook_configuration_is_refused(tmp_path: Path, changed: dict[str, Any], message: str) -> None:
    body = shipped()
    body["webhooks"][0] |= changed
    file = tmp_path / "webhooks.json"
    file.write_text(json.dumps(body))
    where = f"{file}: {body['kind']}/{body['metadata']['name']}: webhooks[{body['webhooks'][0]['name']}]"
    assert where + message in error_message(offline(DEPLOYMENT, "--webhooks", file))


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    """Add the webhook configuration. tests/diagnosis/explain/test_agreement.py uses a real API server."""
    api["mutatingwebhookconfigurations"] = [shipped()]
    api["namespaces/shop"]["metadata"]["labels"] = {"habitat.sh/injection": "enabled"}
    return api


def test_explain_finds_a_workload_by_each_of_its_names(api: FakeApiServer) -> None:
    api["apis/apps/v1/namespaces/shop/deployments/redis"] = workload(template())
    for words in ("deployment/redis", "deploy/redis", "deployments/redis", "deployment.apps/redis", "deployment redis"):
        [explanation] = api.json("explain", *words.split())["objects"]
        assert (explanation["object"], explanation["result"], explanation["live"]) == (
            "Deployment/redis",
            "injected",
            None,
        )
        assert explanation["namespaceLabels"]["habitat.sh/injection"] == "enabled"
    assert 'Deployment "none" not found in namespace shop' in error_message(api.run("explain", "deployment/none"))


def test_explain_compares_a_pod_with_a_new_injection(api: FakeApiServer) -> None:
    api["pods/web"] = pod = stored(injected_pod("web", group="live"), peers=["10.0.0.2"])
    [explanation] = api.json("explain", "pod/web")["objects"]
    assert (explanation["live"]["sameToday"], explanation["live"]["injected"]["version"]) == (True, __version__)
    assert "--peer-watch-file=/habitat/peers" in explanation["injected"]["args"]
    record = json.loads(pod["metadata"]["annotations"][INJECTED]) | {"version": "0.0.9", "digest": "0" * 16}
    pod["metadata"]["annotations"] |= {INJECTED: json.dumps(record), "habitat.sh/group": "today"}
    live = api.json("explain", "pod/web")["objects"][0]["live"]
    assert (live["sameToday"], live["injected"]["version"], live["injected"]["digest"]) == (False, "0.0.9", "0" * 16)
    assert "/metadata/annotations/habitat.sh~1injected" in live["differs"]
    text = api.run("explain", "pod/web").stdout
    assert "injected by version 0.0.9 into container web, settings 0000000000000000" in text
    assert f"version {__version__} would inject different settings" in text


def test_explain_finds_that_a_pod_slipped_through(api: FakeApiServer) -> None:
    api["pods/redis"] = workload(template(), "Pod", "v1", "")
    [explanation] = api.json("explain", "pod/redis")["objects"]
    assert (explanation["result"], explanation["reason"]) == ("left alone", "SlippedThrough")
    assert explanation["advice"].startswith("Delete the pod, and create it again"), "nothing can restart a bare pod"
    assert (explanation["live"]["injected"], explanation["live"]["sameToday"]) == (None, None)


@pytest.mark.parametrize(
    ("responses", "reason", "note"),
    [
        ({"namespaces/shop": 404}, "NamespaceNotEnabled", "shop does not exist yet and is assumed to have no labels"),
        ({"namespaces/shop": 403}, "NotKnown", "the labels of namespace shop are not known"),
        ({"mutatingwebhookconfigurations": 403, "pods": 403}, "Injected", "so an installation with default settings"),
    ],
)
def test_explain_says_what_it_cannot_read(
    api: FakeApiServer, responses: dict[str, int], reason: str, note: str
) -> None:
    api.update(responses)
    result = api.run("explain", "-", stdin=DEPLOYMENT)
    assert result.exit_code == (reason != "Injected")
    assert f"({reason})\n" in result.stdout
    assert note in result.output


RULES = policy(
    "name: live, match: {namespaceSelector: {matchLabels: {tier: live}}}, force: {channel: stable}",
    "name: no-groups, deny: {group: [forbidden]}",
)


def in_cluster(api: FakeApiServer, *flags: str, **annotations: str) -> tuple[dict[str, Any], set[str]]:
    """Return the explanation of a workload, and its settings with their sources. `flags` are the webhook's."""
    api["deployments"] = [webhook_deployment("--policy=/etc/p.yaml", *flags)]
    api["hab/configmaps/rules"] = {"data": {"p.yaml": RULES}}
    api["namespaces/shop"]["metadata"]["labels"]["tier"] = "live"
    api["namespaces/shop"]["metadata"]["annotations"] = {"default.habitat.sh/group": "ours"}
    api["deployments/redis"] = workload(template(**annotations))
    [explanation] = api.json("explain", "deploy/redis")["objects"]
    return explanation, {" ".join(value.values()) for value in explanation["values"]}


def test_explain_applies_the_defaults_and_the_policy_of_the_cluster(api: FakeApiServer) -> None:
    explanation, settings = in_cluster(api, channel="unstable")
    assert {"group ours namespace shop", "channel stable policy rule live"} <= settings
    assert explanation["rules"] == [{"name": name, "matched": True, "because": None} for name in ("live", "no-groups")]
    denied, _ = in_cluster(api, group="forbidden")
    assert (explanation["result"], denied["result"], denied["reason"]) == ("injected", "refused", "PolicyDenied")


def test_explain_ignores_the_namespace_where_the_webhook_does_not_read_it(api: FakeApiServer) -> None:
    explanation, settings = in_cluster(api, "--namespaces=none")
    assert (explanation["result"], "group default built-in" in settings) == ("injected", True)
    assert "channel" not in str(settings)
    assert "not known" in explanation["rules"][0]["because"]
    api["namespaces/shop"]["metadata"]["labels"]["habitat.sh/injection"] = "disabled"
    assert in_cluster(api, "--namespaces=none")[0]["reason"] == "NamespaceDisabled", "the API server does read it"


@pytest.mark.parametrize(("rings", "keyed"), [("redis--ours.shop\n", False), ("redis--ours.web\n", True), ("", True)])
def test_explain_knows_the_rings_without_a_key(api: FakeApiServer, rings: str, keyed: bool) -> None:
    api["hab/configmaps/keyless"] = {"data": {"rings": rings}} if rings else 404
    assert ("HAB_RING_KEY" in str(in_cluster(api, "--keyless-rings=keyless")[0]["injected"])) is keyed
    assert "HAB_RING_KEY" in str(in_cluster(api)[0]["injected"])


def test_explain_says_that_no_entry_is_for_pods(api: FakeApiServer) -> None:
    api["validatingwebhookconfigurations"] = api.pop("mutatingwebhookconfigurations")
    explanation, _ = in_cluster(api)
    assert (explanation["reason"], explanation["message"]) == ("NotAsked", "There is no webhook entry for pods.")


@pytest.mark.parametrize("options", [(), ("--offline",)])
def test_explain_looks_up_a_code_without_a_cluster(options: tuple[str, ...]) -> None:
    result = run("explain", "boundServiceMissing", *options, KUBECONFIG="/nonexistent")
    kind, words = RingCode.BOUND_SERVICE_MISSING, " ".join(result.stdout.split())
    assert (result.exit_code, words) == (
        0,
        f"{kind.code} {kind.meaning} {kind.advice} {DOCS_URL}/{reference_link(kind)}",
    )
    assert "Did you mean BoundServiceMissing?" in error_message(run("explain", "BoundServiceMising", *options))


def test_explain_knows_every_code_of_the_reference_pages() -> None:
    pages = ("reference/findings.md", "reference/warnings.md", "reference/doctor.md", "reference/check.md")
    text = "".join((DOCS / page).read_text() for page in pages)
    rows = re.findall(r"^\| (?:<a .*?></a>)?`([\w-]+)`", text, re.MULTILINE)
    found = json.loads(run("explain", *rows, "-o", "json").stdout)["codes"]
    assert sorted(entry["code"] for entry in found) == sorted(rows)
    assert not [entry for entry in found if re.search(r"\]\(|\{\w+\}", entry["meaning"] + entry["advice"])]


def test_explain_knows_every_code_that_the_manual_names() -> None:
    words = {word for page in DOCS.rglob("*.md") for word in re.findall(r"`((?:[A-Z][a-z]+){2,})`", page.read_text())}
    of_kubernetes = {"ContainerCreating", "CreateContainerConfigError", "FailedCreate", "FailedDelete", "OnDelete"}
    of_kubernetes |= {"OnFailure", "OrderedReady", "PodLifecycleSleepAction", "ReadWriteOnce", "RollingUpdate"}
    of_kubernetes |= {"ReadWriteMany", "CrashLoopBackOff", "ErrImagePull", "FailedMount", "FailedPreStopHook"}
    of_kubernetes |= {"ErrImageNeverPull", "ImagePullBackOff", "ProgressDeadlineExceeded", "RunContainerError"}
    of_kubernetes |= {"FailedScheduling"}
    other_names = {"HandingOver", "PolicyTest", "FollowRecord", "InjectionRecord", "RingPod", "SupervisorSpec"}
    assert words - {entry.code for entry in all_codes()} - of_kubernetes - other_names == set()


def test_explain_knows_every_code_with_which_a_report_skips_an_object() -> None:
    reports = "".join(path.read_text() for path in (DOCS.parent / "tests").rglob("report.txt"))
    codes = set(re.findall(r"skipped: (\w+):", reports))
    assert "NotAWorkload" in codes
    assert codes - {entry.code for entry in all_codes()} == set()


def test_explain_prefers_a_file_to_a_code(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("injected").write_text(DEPLOYMENT)
    assert run("explain", "injected", "--offline").stdout.startswith("Deployment/redis in namespace shop")
