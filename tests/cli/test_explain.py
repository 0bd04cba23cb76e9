"""`habitat-webhook explain`: without a cluster, and of what is in one."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from tests.cli.api import Api
from tests.cli.running import DEPLOYMENT, failure, run, template, workload
from tests.support.ring_pods import injected_pod, stored
from tests.support.webhook_config import shipped
from webhook import __version__
from webhook.annotations.options import INJECTED
from webhook.cli.explain import _is_file
from webhook.diagnosis.explain.resources import of_kind

ENABLED = "--namespace-labels=habitat.sh/injection=enabled"


def offline(text: str, *options: str | Path) -> Result:
    return run("explain", "-f", "-", "--offline", *options, stdin=text)


def said(text: str, *options: str | Path) -> dict[str, Any]:
    """What is said of the only workload."""
    [found] = json.loads(offline(text, "-o", "json", *options).stdout)["objects"]
    return dict(found)


def deployment(**annotations: str) -> str:
    return json.dumps(workload(template(**annotations)))


def test_explain_lists_injected_parts_and_the_source_of_each_value(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "cel", None)  # a plain installation does not have it
    result = offline(DEPLOYMENT, ENABLED)
    assert result.exit_code == 0, result.stderr
    lines = [" ".join(line.split()) for line in result.stdout.splitlines()]
    assert lines[0] == "Deployment/redis in namespace shop: injected (Injected)"
    assert "sent habitat-webhook/inject.habitat.sh, CREATE pods: all its selectors, rules and conditions hold" in lines
    assert "service redis annotation of the pod" in lines
    assert "group default built-in default" in lines
    assert "args --peer-watch-file=/habitat/peers" in lines
    assert result.stderr == ""
    assert "namespace shop is assumed to be labeled habitat.sh/injection=enabled" in offline(DEPLOYMENT).stderr


def test_args_and_env_say_values_too() -> None:
    made = json.loads(deployment())
    made["spec"]["template"]["spec"]["containers"][0] |= {
        "args": ["--group=live"],
        "env": [{"name": "HAB_LISTEN_HTTP", "value": "0.0.0.0:9999"}],
    }
    sources = {v["option"]: (v["value"], v["source"]) for v in said(json.dumps(made))["values"]}
    assert sources["group"] == ("live", "args")
    assert sources["http-port"] == ("9999", "env")
    assert sources["service"] == ("redis", "pod")
    assert sources["topology"] == ("standalone", "built-in")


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
def test_first_reason_decides(
    labels: str, annotations: dict[str, str], result: str, reason: str, deciding: list[str | None]
) -> None:
    labels = labels and f"habitat.sh/injection={labels}"
    found = said(deployment(**annotations), f"--namespace-labels={labels}")
    assert (found["result"], found["reason"]) == (result, reason)
    assert [entry["decidedBy"] for entry in found["entries"] if entry["resource"] == "pods"] == deciding
    right = result == "injected" or reason == "OptedOut"
    assert offline(deployment(**annotations), f"--namespace-labels={labels}").exit_code == (not right)


def test_entry_for_workloads_is_told_of_the_workload() -> None:
    [entry] = [e for e in said(DEPLOYMENT, ENABLED)["entries"] if e["kind"] == "ValidatingWebhookConfiguration"]
    assert (entry["operation"], entry["resource"], entry["match"]) == ("CREATE", "deployments", "sent")


@pytest.mark.parametrize(
    ("kind", "api_version", "resource"),
    [("Rollout", "argoproj.io/v1alpha1", "rollouts"), ("Proxy", "a.example/v1", "proxies")],
)
def test_workload_of_another_project_is_explained_as_its_pods_are(kind: str, api_version: str, resource: str) -> None:
    made = json.loads(deployment()) | {"kind": kind, "apiVersion": api_version}
    found = said(json.dumps(made), ENABLED)
    assert (found["result"], found["reason"]) == ("injected", "Injected")
    assert of_kind(api_version, kind).plural == resource


def test_excluded_namespace() -> None:
    found = said(DEPLOYMENT.replace("namespace: shop", "namespace: kube-system"), ENABLED)
    assert (found["result"], found["reason"]) == ("left alone", "NamespaceExcluded")
    assert "kubernetes.io/metadata.name notin (kube-system, kube-node-lease, habitat-webhook)" in str(found["entries"])


def test_every_problem_is_listed_with_its_link() -> None:
    found = said(deployment(group="a b", topology="ring"))
    assert [problem.partition(":")[0] for problem in found["problems"]] == ["habitat.sh/group", "habitat.sh/topology"]
    assert "error: habitat.sh/group" in offline(deployment(group="a b")).stdout


def test_namespace_among_the_files_says_its_own_labels() -> None:
    namespace = (
        "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {habitat.sh/injection: disabled}}\n"
    )
    assert said(DEPLOYMENT + namespace)["reason"] == "NamespaceDisabled"


def test_names_of_workloads_and_files_are_told_apart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "deploy").mkdir()
    (tmp_path / "deploy" / "web").write_text(DEPLOYMENT)
    (tmp_path / "deploy" / "web.yaml").write_text(DEPLOYMENT)
    (tmp_path / "web").write_text(DEPLOYMENT)
    for word, meant in (("deploy/web", "name"), ("deploy/web.yaml", "file"), ("web", "file"), ("-", "file")):
        assert (_is_file(word), word) == (meant == "file", word)


def test_annotation_on_the_workload_itself_is_warned_about() -> None:
    made = json.loads(deployment())
    made["metadata"]["annotations"] = made["spec"]["template"]["metadata"].pop("annotations")
    found = said(json.dumps(made), ENABLED)
    assert found["reason"] == "NotAnnotated"
    assert found["warnings"][0] == "habitat.sh/service does nothing in metadata.annotations of the Deployment"
    assert offline(json.dumps(made)).exit_code == 1
    del made["metadata"]["annotations"]
    assert offline(json.dumps(made)).exit_code == 0, "it does not ask for the Supervisor"


def test_webhook_configurations_of_a_file(tmp_path: Path) -> None:
    body = shipped()
    for entry in body["webhooks"]:
        entry["objectSelector"] = {"matchLabels": {"team": "web"}}
    (tmp_path / "webhooks.json").write_text(json.dumps(body))
    found = said(DEPLOYMENT, ENABLED, "--webhooks", tmp_path / "webhooks.json")
    assert (found["result"], found["reason"]) == ("left alone", "NotAsked")
    assert found["entries"][0]["message"] == "it wants team=web; the Pod has no label team"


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
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_malformed_webhook_configuration_is_refused(tmp_path: Path, changed: dict[str, Any], message: str) -> None:
    body = shipped()
    body["webhooks"][0] |= changed
    file = tmp_path / "webhooks.json"
    file.write_text(json.dumps(body))
    result = offline(DEPLOYMENT, "--webhooks", file)
    assert result.exit_code == 2
    where = f"{file}: {body['kind']}/{body['metadata']['name']}: webhooks[{body['webhooks'][0]['name']}]"
    assert where + message in result.stderr


@pytest.fixture
def api(api: Api) -> Api:
    """With the webhook configuration. tests/diagnosis/explain/test_agreement.py has a real API server."""
    api["mutatingwebhookconfigurations"] = [shipped()]
    api["namespaces/shop"]["metadata"]["labels"] = {"habitat.sh/injection": "enabled"}
    return api


def test_explain_finds_a_workload_by_each_of_its_names(api: Api) -> None:
    api["apis/apps/v1/namespaces/shop/deployments/redis"] = workload(template())
    for words in ("deployment/redis", "deploy/redis", "deployments/redis", "deployment.apps/redis", "deployment redis"):
        [found] = api.json("explain", *words.split())["objects"]
        assert (found["object"], found["result"], found["live"]) == ("Deployment/redis", "injected", None)
        assert found["namespaceLabels"]["habitat.sh/injection"] == "enabled"
    assert "has no Deployment none; -n names another one" in failure(api.run("explain", "deployment/none"))


def test_explain_compares_a_pod_with_a_new_injection(api: Api) -> None:
    api["pods/web"] = pod = stored(injected_pod("web", group="live"), peers=["10.0.0.2"])
    [found] = api.json("explain", "pod/web")["objects"]
    assert (found["live"]["sameToday"], found["live"]["injected"]["version"]) == (True, __version__)
    assert "--peer-watch-file=/habitat/peers" in found["injected"]["args"]
    record = json.loads(pod["metadata"]["annotations"][INJECTED]) | {"version": "0.0.9", "digest": "0" * 16}
    pod["metadata"]["annotations"] |= {INJECTED: json.dumps(record), "habitat.sh/group": "today"}
    live = api.json("explain", "pod/web")["objects"][0]["live"]
    assert (live["sameToday"], live["injected"]["version"], live["injected"]["digest"]) == (False, "0.0.9", "0" * 16)
    assert "/metadata/annotations/habitat.sh~1injected" in live["differs"]
    text = api.run("explain", "pod/web").stdout
    assert "injected by version 0.0.9 into container web, settings 0000000000000000" in text
    assert f"version {__version__} would inject other settings" in text


def test_explain_finds_that_a_pod_slipped_through(api: Api) -> None:
    api["pods/redis"] = workload(template(), "Pod", "v1", "")
    [found] = api.json("explain", "pod/redis")["objects"]
    assert (found["result"], found["reason"]) == ("left alone", "SlippedThrough")
    assert found["advice"].startswith("Delete the pod, and create it again"), "nothing can restart a bare pod"
    assert (found["live"]["injected"], found["live"]["sameToday"]) == (None, None)


@pytest.mark.parametrize(
    ("answers", "reason", "note"),
    [
        ({"namespaces/shop": 404}, "NamespaceNotEnabled", "shop does not exist yet and is assumed to have no labels"),
        ({"namespaces/shop": 403}, "NotKnown", "the labels of namespace shop are not known"),
        ({"mutatingwebhookconfigurations": 403}, "Injected", "so an installation with default settings"),
    ],
)
def test_explain_says_what_it_cannot_read(api: Api, answers: dict[str, int], reason: str, note: str) -> None:
    api.update(answers)
    result = api.run("explain", "-", stdin=DEPLOYMENT)
    assert result.exit_code == (reason != "Injected")
    assert f"({reason})\n" in result.stdout
    assert note in result.output
