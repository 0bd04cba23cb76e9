"""`habitat-webhook new` keeps what a running workload has on a real API server, or it prints no manifest."""

import copy
import json
import os
import re
import shlex
import tomllib
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from testbed.compatibility.workloads import LINES, builder_for_lines
from testbed.controlplane.client import Cluster
from testbed.controlplane.config import write_kubeconfig
from testbed.processes.command_line import error_message, inject, parse_yaml_stream, run
from testbed.releases import LAST_RELEASE
from testbed.servers.scripted import Request, scripted
from tests.stored import load
from webhook.common.manifests.substitution import DISABLED, MARKER

CLIENT_SIDE, SERVER_SIDE = ("apply", "--openapi-patch=false"), ("apply", "--server-side", "--force-conflicts")
POSTGRESQL = LINES["postgresql13"][:-2]
PASSWORD_SOURCES = {
    "csi": {"driver": "secrets-store.csi.k8s.io", "readOnly": True},
    "projected": {"sources": [{"secret": {"name": "vault"}}]},
    "secret": {"secretName": "vault", "items": [{"key": "admin", "path": "password"}]},
}


@dataclass
class Owner:
    cluster: Cluster
    namespace: str
    builder_url: str

    def kubectl(self, *arguments, **options):
        return self.cluster.kubectl("-n", self.namespace, *arguments, **options)

    def attempt(self, *line, kubeconfig=None):
        connection = ("--kubeconfig", kubeconfig or self.cluster.kubeconfig)
        return run("new", *line, *connection, HAB_BLDR_URL=self.builder_url, NO_PROXY="*", SSL_CERT_FILE=os.devnull)

    def new(self, *line):
        result = self.attempt(*line, "-n", self.namespace)
        assert result.exit_code == 0, result.stderr
        return parse_yaml_stream(result.stdout)

    def send(self, documents, way=CLIENT_SIDE):
        self.kubectl(*way, "--validate=false", "-f", "-", input="\n".join(map(json.dumps, documents)))

    def read(self, document):
        return self.cluster.get(f"{document['kind'].lower()}s", document["metadata"]["name"], "-n", self.namespace)


@pytest.fixture(scope="module")
def builder_url():
    with builder_for_lines() as builder:
        yield builder.url


@pytest.fixture
def owner(cluster, namespace, builder_url):
    return Owner(cluster, namespace, builder_url)


def pod_spec(workload):
    return workload["spec"]["template"]["spec"]


def test_group_with_data_gets_no_manifest_if_the_cluster_is_not_read(owner, tmp_path):
    cluster = owner.cluster
    owner.send(owner.new(*LINES["redis"]))
    with scripted(Request.hang_up) as dropping:
        kubeconfigs = {
            "cannot reach": dropping.kubeconfig(tmp_path / "dropping"),
            "log in again": write_kubeconfig(tmp_path / "expired", url=cluster.url, ca=cluster.ca, token="expired"),
            "may not get StatefulSet": cluster.kubeconfig_for(owner.namespace, "default"),
        }
        for reason, kubeconfig in kubeconfigs.items():
            message = error_message(owner.attempt(*LINES["redis"], "-n", owner.namespace, kubeconfig=kubeconfig))
            assert (reason in message, "--offline" in message) == (True, True), message
            assert owner.attempt(*LINES["web"], kubeconfig=kubeconfig).exit_code == 0


def test_manifest_from_another_namespace_cannot_replace_the_password(owner, tmp_path):
    first = owner.new(*LINES["redis"])
    owner.send(first)
    before = owner.read(first[1])
    with owner.cluster.namespace() as other:
        config = yaml.safe_load(owner.kubectl("config", "view", "--raw", "--minify", "--flatten"))
        config["contexts"][0]["context"]["namespace"] = other
        (tmp_path / "config").write_text(json.dumps(config))
        manifest = owner.attempt(*LINES["redis"], kubeconfig=tmp_path / "config").stdout
        assert "does not match the namespace" in owner.kubectl("apply", "-f", "-", input=manifest, check=False)
    assert owner.read(first[1]) == before


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
def test_resources_in_an_applied_manifest_stay(owner, way):
    documents = owner.new(*LINES["web"])
    pod_spec(documents[0])["containers"][0]["resources"] = {"limits": {"memory": "2Gi"}}
    documents[0]["metadata"]["labels"] = {"team": "shop"}
    owner.send(documents, way)
    before = owner.read(documents[0])
    owner.send(owner.new(*LINES["web"]), way)
    after = owner.read(documents[0])
    assert (after["spec"], after["metadata"].get("labels")) == (before["spec"], {"team": "shop"})


@pytest.mark.parametrize("source", PASSWORD_SOURCES)
def test_password_in_another_kind_of_volume_stays(owner, source):
    workload, _, *others = owner.new(*POSTGRESQL)
    pod_spec(workload)["volumes"][1] = {"name": "passwords", source: PASSWORD_SOURCES[source]}
    owner.send([workload, *others])
    before = owner.read(workload)["spec"]
    again = owner.new(*POSTGRESQL)
    owner.send(again)
    assert owner.read(workload)["spec"] == before
    assert "Secret" not in [document["kind"] for document in again]
    if source != "secret":
        assert "Remove --secret" in error_message(owner.attempt(*POSTGRESQL, "--secret=other", "-n", owner.namespace))


def test_manifest_that_was_injected_by_the_command_line_gets_no_stale_injection(owner):
    first = owner.new(*LINES["web"])
    owner.send(parse_yaml_stream(inject(yaml.safe_dump_all(first)).stdout))
    again = owner.new(*LINES["web"])
    assert again[0]["metadata"].pop("annotations") == {MARKER: DISABLED}
    assert again == first


def test_stateful_set_that_was_deleted_without_its_pods_keeps_its_size(owner):
    documents = owner.new(*LINES["redis"], "--replicas=4")
    owner.send(documents)
    owner.cluster.wait("4 pods", lambda: len(owner.cluster.get("pods", "-n", owner.namespace)["items"]) == 4)
    owner.kubectl("delete", "statefulset", "redis", "--cascade=orphan")
    owner.kubectl("delete", "pod", "redis-3", "--force")  # Its claim stays, as after scaling down.
    assert owner.new(*LINES["redis"])[0]["spec"]["replicas"] == 3


@pytest.mark.parametrize(("name", "flags"), [("redis", ()), ("postgresql13", ("--package-hooks",))])
def test_stateful_set_that_was_deleted_without_its_pods_comes_back_the_same(owner, name, flags):
    def in_force():
        secrets = owner.cluster.get("secrets", "-n", owner.namespace)["items"]
        return owner.read(documents[0])["spec"]["template"], [secret["data"] for secret in secrets]

    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": f"data-{name}-0"}, "spec": spec}
    owner.send([claim])  # Only a group that has data may still have the package's hooks.
    owner.send(documents := owner.new(*LINES[name], "--assume-new", *flags))
    owner.cluster.wait("a pod", lambda: owner.cluster.get("pods", "-n", owner.namespace)["items"])
    before = in_force()
    owner.kubectl("delete", "statefulset", name, "--cascade=orphan")
    owner.send(owner.new(*LINES[name]))
    assert in_force() == before


def settings(owner, workload):
    return owner.read(workload)["spec"]["template"]["metadata"]["annotations"].get("habitat.sh/config", "")


def add_own_setting(owner, workload):
    annotations = {"habitat.sh/config": f"timeout = 300\n{settings(owner, workload)}"}
    patch = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
    owner.kubectl("patch", workload["kind"], workload["metadata"]["name"], "-p", json.dumps(patch))


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
def test_changed_line_changes_only_its_own_settings(owner, way):
    *line, _ = LINES["web"]
    owner.send(owner.new(*line, "--config=workers = 4", "--config=debug = true"), way)
    owner.send(documents := owner.new(*line, "--config=workers = 4"), way)
    add_own_setting(owner, documents[0])
    for values in ({"workers": 4}, {"workers": 5}, {}):
        owner.send(owner.new(*line, *(f"--config={key} = {value}" for key, value in values.items())), way)
        assert tomllib.loads(settings(owner, documents[0])) == {"timeout": 300} | values


@pytest.mark.parametrize("name", LINES)
def test_edited_workload_of_the_last_release_keeps_its_settings(owner, name):
    """tests/stored/test_new_again.py has all releases, and more edits."""
    owner.send(documents := parse_yaml_stream(load(f"workloads/{LAST_RELEASE}.json.xz")[name]))
    add_own_setting(owner, documents[0])
    before = tomllib.loads(settings(owner, documents[0]))
    result = owner.attempt(*LINES[name], "-n", owner.namespace)
    assert "the manifest keeps" not in result.stderr
    owner.send(parse_yaml_stream(result.stdout))
    assert tomllib.loads(settings(owner, documents[0])) == before


def follow(owner, note):
    """Run the command at the end of a note."""
    owner.cluster.kubectl(*shlex.split(note.rpartition(": kubectl ")[2]))


def notes_with(text, result):
    return [note for note in result.stderr.splitlines() if text in note]


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
@pytest.mark.parametrize("is_own", [False, True], ids=["declared port", "own Service"])
def test_service_that_stays_headless_gets_an_address_by_the_steps_of_a_note(cluster, namespace, way, is_own):
    with builder_for_lines() as builder:
        builder.publish("acme/worker/1.0.0/20261102120000", "", "threads = 1")
        owner, line = Owner(cluster, namespace, builder.url), ("acme/worker", "--storage=1Gi", "--force")
        owner.send(documents := owner.new(*line), way)
        if is_own:
            service = documents[1] | {"metadata": {"name": "worker"}, "spec": {"ports": [{"port": 80}]}}
        else:
            builder.publish("acme/worker/1.1.0/20261103120000", "pkg_exposes=(port)", "port = 80", (80,))
            service = owner.new(*line)[1]
        owner.send([service], way)
        assert owner.read(service)["spec"]["clusterIP"] == "None"
        [note] = notes_with("stays headless", owner.attempt(*line, "-n", namespace))
        follow(owner, note)
        owner.send([service], way)
        assert owner.read(service)["spec"]["clusterIP"] != "None"
        assert notes_with("headless", owner.attempt(*line, "-n", namespace)) == []


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
def test_port_that_forwards_stays_and_follows_the_port_of_the_service(owner, way):
    owner.send(documents := owner.new(*LINES["web"]), way)
    owner.kubectl("patch", "service/web", "--type=json", "-p", '[{"op":"add","path":"/spec/ports/0/port","value":80}]')
    for flags, target in (((), 8080), ((), 8080), (("--config=port = 9090",), 9090)):
        owner.send(owner.new(*LINES["web"], *flags), way)
        [port] = owner.read(documents[1])["spec"]["ports"]
        assert (port["port"], port["targetPort"]) == (80, target)


@pytest.mark.parametrize(
    ("reference", "port", "keys"),
    [
        ("service/web", "/spec/ports/0", ["port", "targetPort"]),
        ("deployment/web", "/spec/template/spec/containers/0/ports/0", ["containerPort"]),
    ],
)
def test_port_that_kubectl_would_duplicate_has_a_note_with_the_cure(owner, reference, port, keys):
    def set_number(number):
        patch = [{"op": "add", "path": f"{port}/{key}", "value": number} for key in keys]
        owner.kubectl("patch", reference, "--type=json", "-p", json.dumps(patch))

    owner.send(owner.new(*LINES["web"]))
    set_number(81)
    result = owner.attempt(*LINES["web"], "-n", owner.namespace)
    assert "Duplicate value" in owner.kubectl(*CLIENT_SIDE, "-f", "-", input=result.stdout, check=False)
    [note] = notes_with("refuses", result)
    assert f"change its {' and '.join(keys)} to 8080" in note
    set_number(8080)
    owner.send(parse_yaml_stream(result.stdout))


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE, ("create",)], ids=["client-side", "server-side", "create"])
@pytest.mark.parametrize("name", LINES)
def test_defaults_of_the_api_server_are_no_change(owner, name, way):
    owner.send(owner.new(*LINES[name]), way)
    assert not re.findall(
        "manifest (?:changes|removes|adds|keeps).*", owner.attempt(*LINES[name], "-n", owner.namespace).stderr
    )


def selector_notes(result):
    return "\n".join(notes_with("selector", result))


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
@pytest.mark.parametrize("label", ["color", "rollouts-pod-template-hash"])
def test_selector_label_that_no_manifest_had_stays_out_of_the_saved_manifest(owner, way, label):
    owner.send(first := owner.new(*LINES["web"]), way)
    if label == "color":
        owner.kubectl("set", "selector", "service", "web", "app=web,color=green")
    else:
        owner.kubectl("patch", "service", "web", "-p", json.dumps({"spec": {"selector": {label: "green"}}}))
    result = owner.attempt(*LINES["web"], "-n", owner.namespace)
    assert parse_yaml_stream(result.stdout) == first
    [note] = notes_with("selector", result)
    assert f"lacks {label}=green in the selector of Service web" in note

    owner.kubectl("set", "selector", "service", "web", f"app=web,{label}=blue")
    assert "conflict" in owner.kubectl("apply", "--server-side", "-f", "-", input=result.stdout, check=False)
    owner.send(first, way)
    assert owner.read(first[1])["spec"]["selector"] == {"app": "web"} | ({label: "blue"} if way == CLIENT_SIDE else {})


@pytest.mark.parametrize("way", [CLIENT_SIDE, SERVER_SIDE], ids=["client-side", "server-side"])
def test_selector_label_stays_once_a_manifest_has_had_it(owner, way):
    owner.send(documents := owner.new(*LINES["web"]), way)
    owner.kubectl("set", "selector", "service", "web", "app=web,color=green")
    documents[1]["spec"]["selector"]["color"] = "green"
    owner.send(documents, way)
    result = owner.attempt(*LINES["web"], "-n", owner.namespace)
    assert (parse_yaml_stream(result.stdout), "lacks" in selector_notes(result)) == (documents, False)


@pytest.mark.parametrize("manager", ["kubectl-create", "helm", "helm-controller", "Terraform", "HashiCorp"])
def test_selector_label_of_a_manifest_that_was_sent_without_an_apply_stays(owner, manager):
    documents = owner.new(*LINES["web"])
    documents[1]["spec"]["selector"]["track"] = "stable"
    owner.send(documents, ("create", f"--field-manager={manager}"))
    assert owner.new(*LINES["web"])[1]["spec"]["selector"] == {"app": "web", "track": "stable"}


@pytest.mark.parametrize(
    ("manager", "stays"), [("helm", True), ("Terraform", True), ("HashiCorp", True), ("OpenAPI-Generator", False)]
)
def test_selector_label_stays_after_a_tool_with_manifests_has_taken_over_from_kubectl(owner, manager, stays):
    owner.send(owner.new(*LINES["web"]))
    patch = '{"spec": {"selector": {"track": "stable"}}}'
    owner.kubectl("patch", "service", "web", f"--field-manager={manager}", "--patch", patch)
    assert ("track" in owner.new(*LINES["web"])[1]["spec"]["selector"]) is stays


def test_role_that_a_patch_has_added_to_a_selector_stays(owner):
    owner.send(documents := owner.new(*LINES["redis"]))
    owner.kubectl("set", "selector", "service", "redis", "app=redis,habitat.sh/leader=true")
    index = next(i for i, d in enumerate(documents) if (d["kind"], d["metadata"]["name"]) == ("Service", "redis"))
    assert owner.new(*LINES["redis"])[index]["spec"]["selector"] == {"app": "redis", "habitat.sh/leader": "true"}


def test_selector_label_of_a_manifest_follows_a_switch_and_other_labels_stay_out(owner):
    documents = owner.new(*LINES["web"])
    documents[1]["spec"]["selector"]["color"] = "blue"
    owner.send(documents)
    owner.kubectl("set", "selector", "service", "web", "app=web,color=green,hash=1")
    result = owner.attempt(*LINES["web"], "-n", owner.namespace)
    owner.send(again := parse_yaml_stream(result.stdout))
    assert again[1]["spec"]["selector"] == {"app": "web", "color": "green"}
    assert owner.read(again[1])["spec"]["selector"] == {"app": "web", "color": "green", "hash": "1"}
    assert ("lacks hash=1 in" in selector_notes(result), "changes" in selector_notes(result)) == (True, False)


def test_notes_are_true_after_each_step_of_a_blue_green_release(owner):
    root = Path(__file__).parents[2]
    page, blue = ((root / path).read_text() for path in ("docs/releases.md", "deploy/examples/integrations/blue.yaml"))
    owner.send(parse_yaml_stream(blue) + parse_yaml_stream(blue.replace("blue", "green")))
    steps = re.findall(r"`kubectl ((?:expose deployment web-blue|set selector) .*?)`", page)
    assert len(steps) == 4
    for step in steps:
        owner.kubectl(*step.split())
        result = owner.attempt(*LINES["web"], "-n", owner.namespace)
        service = parse_yaml_stream(result.stdout)[1]
        before = owner.read(service)["spec"]["selector"]
        owner.send(parse_yaml_stream(result.stdout)[:1])
        preview = owner.kubectl(*CLIENT_SIDE, "--dry-run=server", "-o", "json", "-f", "-", input=json.dumps(service))
        assert (service["spec"]["selector"], json.loads(preview)["spec"]["selector"]) == ({"app": "web"}, before)
        assert ("lacks color=" in selector_notes(result), "changes" in selector_notes(result)) == (
            "color" in before,
            False,
        )


FLUX = ("apply", "--server-side", "--field-manager=kustomize-controller")


@pytest.mark.parametrize(
    ("way", "field", "keys"),
    [
        (FLUX, "labels", ["kustomize.toolkit.fluxcd.io/name", "kustomize.toolkit.fluxcd.io/namespace"]),
        (SERVER_SIDE, "labels", ["helm.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/namespace"]),
        (CLIENT_SIDE, "annotations", ["argocd.argoproj.io/tracking-id", "argocd.argoproj.io/installation-id"]),
    ],
    ids=["Kustomization", "HelmRelease", "Argo CD"],
)
def test_tracking_metadata_of_a_gitops_tool_is_neither_kept_nor_named(owner, way, field, keys):
    def send_with(names):
        marked = copy.deepcopy(first)
        for document in marked:
            document["metadata"].setdefault(field, {}).update(dict.fromkeys(names, "shop"))
        owner.send(marked, way)
        return owner.attempt(*LINES["redis"], "-n", owner.namespace)

    first = owner.new(*LINES["redis"])
    result = send_with(keys)
    assert re.findall("manifest (?:changes|removes|adds|keeps).*", result.stderr) == []
    assert parse_yaml_stream(result.stdout) == first
    for own in ("app.kubernetes.io/instance", "kustomize.toolkit.fluxcd.io/prune", "argocd.argoproj.io/sync-wave"):
        notes = send_with([*keys, own]).stderr
        assert f"keeps metadata.{field}.{own} of the running workload" in notes
        assert f"removes metadata.{field}.{own} from Service redis" in notes
