"""Test what a user sees when applying a workload, with the real kubectl and a real API server.

The output is compared with the files in texts/. `pytest tests/admission --update` rewrites them.
"""

import copy
import json
import re
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.webhook_config import VALIDATING, registration
from testbed.processes.server import WebhookServer
from tests.admission.hazards import EDIT_HAZARDS, HAZARDS, scaled
from tests.admission.workloads import (
    CASES,
    EDITS,
    INVALID,
    LEADER,
    ORIGINALS,
    SERVICE,
    as_rollout,
    review_workload,
    stateful_set,
    workload,
)
from webhook.admission.workloads import ALL_CHECKS
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.warning import MAX_WARNING_LENGTH
from webhook.inject.annotations.context import EngineSettings

TEXTS = Path(__file__).parent / "texts"
NOT_LABELED, DISABLED = "not labeled", "disabled"


@dataclass(frozen=True, slots=True)
class Environment:
    """The shipped webhook configuration for workloads, active in three namespaces that are keyed by their label."""

    cluster: Cluster
    server: WebhookServer
    namespaces: dict[str, str]

    def kubectl(self, *arguments: str, document: Any = None, namespace: str = "enabled") -> tuple[int, str]:
        """Return kubectl's exit code and output, with the random name of the namespace replaced."""
        text = None if document is None else json.dumps(document)
        result = self.cluster.run_kubectl(*arguments, "-n", self.namespaces[namespace], input=text)
        output = (result.stderr + result.stdout).replace(self.namespaces[namespace], "shop").replace(DOCS_URL, "DOCS")
        return result.returncode, output

    def dry_run(self, document: Any, *, namespace: str = "enabled") -> tuple[int, str]:
        return self.kubectl("apply", "--dry-run=server", "-f", "-", document=document, namespace=namespace)

    def reviews(self) -> float:
        return sum(self.server.metric("workload_reviews_total", result=r) for r in ("denied", "warned", "silent"))


@pytest.fixture(scope="module")
def env(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Environment]:
    directory = tmp_path_factory.mktemp("advise")
    run = f"r{uuid.uuid4().hex[:8]}"
    label = "habitat.sh/injection"
    with (
        cluster.namespace(labels={"run": run, label: "enabled"}) as enabled,
        cluster.namespace(labels={"run": run}) as unlabeled,
        cluster.namespace(labels={"run": run, label: "disabled"}) as disabled,
        WebhookServer(directory, f"--kubeconfig={cluster.kubeconfig}") as server,
    ):
        server.wait_ready()
        ca = server.files.ca.read_bytes()
        configuration = registration(server.url, ca, kind=VALIDATING, name=f"habitat-{run}")
        for webhook in configuration["webhooks"]:
            webhook["namespaceSelector"]["matchExpressions"].append({"key": "run", "operator": "In", "values": [run]})
        cluster.apply(json.dumps(configuration))
        environment = Environment(cluster, server, {"enabled": enabled, NOT_LABELED: unlabeled, DISABLED: disabled})
        try:
            cluster.wait("the webhook to be called", lambda: environment.dry_run(CASES["invalid annotations"])[0] != 0)
            yield environment
        finally:
            cluster.kubectl("delete", "validatingwebhookconfiguration", f"habitat-{run}")


@pytest.fixture(scope="module")
def assert_golden(request: pytest.FixtureRequest) -> Callable[[str, str], None]:
    """Return a function that compares a text with the golden file of a given name."""

    def compare(name: str, text: str) -> None:
        path = TEXTS / f"{name.replace(' ', '-')}.txt"
        if request.config.getoption("--update"):
            TEXTS.mkdir(exist_ok=True)
            path.write_text(text)
        assert path.is_file(), f"{path.name} is new: run pytest tests/admission --update, and read what it wrote"
        assert text == path.read_text()

    return compare


@pytest.mark.parametrize("name", CASES)
def test_kubectl_apply_prints_problems_and_warnings(
    env: Environment, assert_golden: Callable[[str, str], None], name: str
) -> None:
    code, output = env.dry_run(CASES[name])
    assert_golden(name, output)
    assert (code != 0) is ("is invalid" in output)


@pytest.mark.parametrize("name", EDITS)
def test_kubectl_apply_warns_about_an_edit_that_loses_data(
    env: Environment, assert_golden: Callable[[str, str], None], name: str
) -> None:
    original, edited = ORIGINALS.get(name) or stateful_set(), EDITS[name]
    try:
        assert env.kubectl("apply", "-f", "-", document=original) == (0, "statefulset.apps/web created\n")
        assert "Warning" not in env.dry_run(original | {"spec": original["spec"] | {"replicas": 5}})[1]
        preview = env.dry_run(edited)
        code, output = env.kubectl("apply", "-f", "-", document=edited)
        assert (preview[0], preview[1].replace(" (server dry run)", "")) == (code, output)
        assert_golden(name, output)
    finally:
        env.kubectl("delete", "statefulset/web")


@pytest.mark.parametrize("name", HAZARDS | EDIT_HAZARDS)
def test_hazard_is_refused_until_its_line_is_added(env: Environment, name: str) -> None:
    hazard = (HAZARDS | EDIT_HAZARDS)[name]
    refusals = [env.dry_run(hazard.unsafe)] if name in HAZARDS else []
    try:
        assert env.kubectl("apply", "-f", "-", document=hazard.safe)[0] == 0
        for code, output in (*refusals, env.dry_run(hazard.unsafe)):
            assert (code, f"{hazard.code}: " in output, hazard.line in output) == (1, True, True), output
        assert env.dry_run(hazard.cured)[0] == 0
    finally:
        env.kubectl("delete", "-f", "-", document=hazard.safe)


@pytest.mark.parametrize("case", HAZARDS)
def test_workload_with_a_hazard_is_restored_released_and_scaled(env: Environment, case: str) -> None:
    manifest = copy.deepcopy(HAZARDS[case].unsafe)
    name = f"{manifest['kind']}/web"
    manifest["metadata"]["labels"] = {"velero.io/restore-name": "backup-1"}
    try:
        assert env.kubectl("create", "-f", "-", document=manifest)[0] == 0
        manifest["metadata"]["labels"] = None
        manifest["spec"]["template"]["spec"]["containers"][0]["image"] += "@sha256:" + "0" * 64
        for document in (manifest, scaled(manifest, 5), scaled(manifest, 0), manifest):
            code, output = env.kubectl("patch", name, "--type=merge", f"--patch={json.dumps(document)}")
            assert code == 0, output
        assert env.kubectl("rollout", "restart", name)[0] == 0
    finally:
        env.kubectl("delete", "-f", "-", document=manifest)


def test_unlabeled_namespace_gets_a_warning(env: Environment, assert_golden: Callable[[str, str], None]) -> None:
    code, output = env.dry_run(workload(), namespace=NOT_LABELED)
    assert code == 0
    assert_golden("a namespace without a label", output)


def test_workload_that_needs_more_than_is_installed_gets_warnings(assert_golden: Callable[[str, str], None]) -> None:
    everything = EngineSettings(shared_rings=frozenset({"shared.infra"}))
    small = replace(
        everything, watch_namespaces=frozenset({"shop", "data"}), talks_to_supervisors=False, watches_config_maps=False
    )
    binds = "a:service/web, b:service/db.data, c:service/db.infra"
    options = {"habitat.sh/bind": binds, "habitat.sh/config-map": "web", "habitat.sh/ring": "shared.infra"}
    needy = [workload(annotations=LEADER, replicas=3), workload(annotations=SERVICE | options)]
    texts = [text for manifest in needy for text in review_workload(manifest, settings=small).decision.warnings]
    assert_golden("a small installation", "".join(f"Warning: {text}\n" for text in texts))
    for manifest, settings in ((workload(), small), *((manifest, everything) for manifest in needy)):
        assert review_workload(manifest, settings=settings).decision.warnings == ()


def test_pod_template_is_reviewed(env: Environment) -> None:
    """An Argo Rollout can take its pods from one."""
    template = {"apiVersion": "v1", "kind": "PodTemplate", "metadata": {"name": "web"}}
    code, output = env.dry_run(template | {"template": workload(annotations=INVALID)["spec"]["template"]})
    assert (code, "habitat.sh/topology" in output) == (1, True)
    assert env.dry_run(template | {"template": workload()["spec"]["template"]})[0] == 0


def test_invalid_workload_is_accepted_if_it_is_not_injected(env: Environment) -> None:
    code, output = env.dry_run(CASES["invalid annotations"], namespace=NOT_LABELED)
    assert (code, output.count("Warning:")) == (0, 1)
    before = env.reviews()
    assert env.dry_run(CASES["invalid annotations"], namespace=DISABLED) == (
        0,
        "deployment.apps/web created (server dry run)\n",
    )
    assert env.reviews() == before, "the webhook was called for a disabled namespace"


# Which requests call the webhook


def calls_webhook(env: Environment, document: Any, *command: str) -> bool:
    """Run kubectl, and return whether the webhook was called. It must not be called more than once."""
    before = env.reviews()
    code, output = env.kubectl(*command, document=document)
    assert code == 0, output
    assert env.reviews() - before in (0, 1)
    return env.reviews() > before


def test_unannotated_object_costs_no_call(env: Environment) -> None:
    bare = workload(annotations={})
    del bare["spec"]["template"]["metadata"]["annotations"], bare["metadata"]["annotations"]
    others = workload(annotations={"example.com/a": "b"}, own={"habitat.example.com/c": "d"})
    dry_run = ("apply", "--dry-run=server", "-f", "-")
    for document in (bare, others):
        for kind in ("Deployment", "CronJob"):
            manifest = workload(kind, {}) if kind == "CronJob" else document
            assert not calls_webhook(env, manifest, *dry_run)
    assert calls_webhook(env, workload(annotations={}, own={"habitat.sh/group": "a"}), *dry_run)
    inner = workload("CronJob", {})
    inner["spec"]["jobTemplate"]["metadata"] = {"annotations": SERVICE}
    assert calls_webhook(env, inner, *dry_run)


@pytest.mark.parametrize(
    ("api_version", "kind", "checked"), [("batch/v1", "CronJob", False), ("keda.sh/v1alpha1", "ScaledJob", True)]
)
def test_job_is_reviewed_unless_its_owner_was(env: Environment, api_version: str, kind: str, *, checked: bool) -> None:
    owned = workload("Job", SERVICE)
    owner = {"apiVersion": api_version, "kind": kind, "name": "importer", "uid": str(uuid.uuid4()), "controller": True}
    owned["metadata"]["ownerReferences"] = [owner]
    assert calls_webhook(env, owned, "apply", "--dry-run=server", "-f", "-") is checked


def test_argo_rollout_is_reviewed_instead_of_its_replica_sets(env: Environment) -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "rollouts.argoproj.io"},
        "spec": {
            "group": "argoproj.io",
            "scope": "Namespaced",
            "names": {"kind": "Rollout", "plural": "rollouts"},
            "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}],
        },
    }
    rollout, child = as_rollout(workload(own=SERVICE, annotations=INVALID)), workload("ReplicaSet", INVALID)
    with env.cluster.temporary(definition):
        env.cluster.wait("the refusal", lambda: "habitat.sh/topology" in env.dry_run(rollout)[1])
        assert env.dry_run(rollout)[0] == 1
        rollout["spec"]["workloadRef"] = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
        assert env.dry_run(rollout)[0] == 0
    owner = {"apiVersion": rollout["apiVersion"], "kind": "Rollout", "name": "web", "uid": "1", "controller": True}
    child["metadata"]["ownerReferences"] = [owner]
    assert env.dry_run(child)[0] == 0


def test_scaling_status_labels_and_the_children_of_a_workload_cost_no_call(env: Environment) -> None:
    before = env.reviews()
    env.kubectl("apply", "-f", "-", document=workload(replicas=1))
    env.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
    assert env.reviews() == before + 1, "its ReplicaSet or its status was reviewed"
    assert not calls_webhook(env, None, "scale", "deployment/web", "--replicas=2")
    assert not calls_webhook(env, None, "label", "deployment/web", "team=a")
    assert not calls_webhook(env, None, "annotate", "deployment/web", "example.com/by=a")
    assert not calls_webhook(
        env, None, "patch", "deployment/web", "-p", '{"metadata": {"finalizers": ["example.com/x"]}}'
    )
    assert calls_webhook(env, None, "annotate", "deployment/web", "habitat.sh/group=blue")
    assert not calls_webhook(env, None, "annotate", "deployment/web", "example.com/by=b", "--overwrite")
    assert calls_webhook(env, None, "set", "image", "deployment/web", "web=another")
    env.kubectl("delete", "deployment", "web", "--wait=false")
    assert not calls_webhook(
        env, None, "patch", "deployment/web", "-p", '{"metadata": {"finalizers": []}}', "--type=merge"
    )


def test_jobs_of_a_cron_job_are_not_reviewed(env: Environment) -> None:
    assert calls_webhook(env, workload("CronJob"), "apply", "-f", "-")
    job = workload("Job")
    metadata = env.cluster.get("cronjob", "web", "-n", env.namespaces["enabled"])["metadata"]
    owner = {"apiVersion": "batch/v1", "kind": "CronJob", "name": "web", "uid": metadata["uid"], "controller": True}
    job["metadata"] = {"name": "web-now", "ownerReferences": [owner]}
    assert not calls_webhook(env, job, "apply", "-f", "-")
    del job["metadata"]["ownerReferences"]
    job["metadata"]["name"] = "web-by-hand"
    assert calls_webhook(env, job, "apply", "-f", "-")


# Changes to a workload that is already invalid


def test_invalid_workload_can_be_changed_and_fixed_but_not_made_worse(
    env: Environment, assert_golden: Callable[[str, str], None]
) -> None:
    manifest = workload(annotations=INVALID)
    manifest["metadata"]["name"] = "bad"
    # Create it while the namespace has no label, as if it were older than the webhook.
    env.cluster.kubectl("label", "namespace", env.namespaces["enabled"], "habitat.sh/injection-", "--overwrite")
    try:
        env.cluster.wait(
            "the workload to be accepted", lambda: env.kubectl("apply", "-f", "-", document=manifest)[0] == 0
        )
    finally:
        label = ("habitat.sh/injection=enabled", "--overwrite")
        env.cluster.kubectl("label", "namespace", env.namespaces["enabled"], *label)
    env.cluster.wait("the label to take effect", lambda: env.dry_run(CASES["invalid annotations"])[0] != 0)

    code, output = env.kubectl("set", "image", "deployment/bad", "web=another")
    assert code == 0
    assert_golden("a repair", output)
    assert env.kubectl("patch", "deployment", "bad", "-p", '{"spec": {"replicas": 0}}')[0] == 0
    partial_fix = {"spec": {"template": {"metadata": {"annotations": {"habitat.sh/group": "blue"}}}}}
    assert env.kubectl("patch", "deployment", "bad", "-p", json.dumps(partial_fix))[0] == 0
    worse = {"spec": {"template": {"metadata": {"annotations": {"habitat.sh/gossip-port": "0"}}}}}
    code, output = env.kubectl("patch", "deployment", "bad", "-p", json.dumps(worse))
    assert code != 0
    assert "habitat.sh/gossip-port" in output
    assert "habitat.sh/topology" in output, "all of its problems are reported"
    complete_fix = {"spec": {"template": {"metadata": {"annotations": {"habitat.sh/topology": "standalone"}}}}}
    code, output = env.kubectl("patch", "deployment", "bad", "-p", json.dumps(complete_fix))
    assert (code, "Warning" in output) == (0, False)


def test_every_review_is_counted_and_logged_with_its_codes(env: Environment) -> None:
    warned = env.server.metric("workload_warnings_total", code="FirstPodWaits")
    count = env.server.metric("review_duration_seconds_count", endpoint="validate")
    env.dry_run(workload(annotations=LEADER | {"habitat.sh/ring-key": "ours"}, replicas=1))
    assert env.server.metric("workload_warnings_total", code="FirstPodWaits") == warned + 1
    assert env.server.metric("review_duration_seconds_count", endpoint="validate") == count + 1
    line = [line for line in env.server.lines() if line["message"] == "workload review"][-1]
    assert (line["owner"], line["operation"], line["decision"]) == ("Deployment/web", "CREATE", "allow")
    assert (line["cautions"], line["dry_run"]) == (["FirstPodWaits", "LeaderWithOwnKey"], True)


# The golden files


def test_no_golden_file_is_stale() -> None:
    files = {path.stem for path in TEXTS.iterdir()}
    others = ("a namespace without a label", "a repair", "a small installation")
    assert files == {name.replace(" ", "-") for name in (*CASES, *EDITS, *others)}


def test_golden_files_cover_every_declared_warning() -> None:
    output = "\n".join(path.read_text() for path in TEXTS.iterdir())
    for check in ALL_CHECKS:
        pattern = re.sub(r"\\\{\w+\\\}", ".*", re.escape(check.meaning))
        assert re.search(rf"^Warning: {pattern}$|{check.code}: {pattern}\. ", output, re.MULTILINE), check.code


def test_no_warning_exceeds_the_recommended_length() -> None:
    lines = [line for path in TEXTS.iterdir() for line in path.read_text().splitlines() if line.startswith("Warning: ")]
    assert lines
    assert all(len(line) - len("Warning: ") <= MAX_WARNING_LENGTH for line in lines)
