"""A hazard refuses the request that introduces it, and nothing that runs. test_kubectl.py has a real API server."""

import json

import pytest

from testbed.processes.command_line import inject
from testbed.samples.pods import env, patched
from tests.admission.hazards import EDIT_HAZARDS, HAZARDS, annotated, scaled
from tests.admission.workloads import CASES, SERVICE, postgresql, review_workload, with_debug, with_fields, workload
from webhook.common.findings.hazards import CURES

UNSAFE = CASES["a leader that can lose data"]
SAFE = annotated(UNSAFE, stateless="true")
OWNER = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "name": "web", "uid": "1", "controller": True}


def test_each_hazard_has_a_case():
    assert {hazard.code for hazard in (HAZARDS | EDIT_HAZARDS).values()} == {kind.code for kind in CURES}


@pytest.mark.parametrize(
    ("manifest", "before"),
    [
        (UNSAFE | {"metadata": {"name": "web", "ownerReferences": [OWNER]}}, None),
        (UNSAFE, annotated(UNSAFE, group="not valid")),
        (UNSAFE, SAFE | {"status": {"replicas": 4, "updatedReplicas": 1}}),
        (postgresql(replicas=1), postgresql(replicas=0)),
        (postgresql({"config-secret": "settings"}, replicas=1), None),
        (postgresql({"config-from-env": "synchronous=POD_NAME:boolean"}, replicas=1), None),
        (CASES["a claim in a rolling update"], None),
        (annotated(with_fields(envFrom=[{"secretRef": {"name": "a"}}]), peer="10.0.0.1"), None),
    ],
    ids=["copy", "repair", "undo", "return from 0", "user.toml", "variable", "unknown service", "key in envFrom"],
)
def test_hazard_that_may_run_already_or_is_a_guess_is_a_warning(manifest, before):
    decision = review_workload(manifest, before=before).decision
    assert (decision.decision, {kind.code for kind in CURES}.isdisjoint(decision.warning_codes)) == ("allow", False)


def test_workload_with_one_hazard_cannot_add_another():
    decision = review_workload(annotated(UNSAFE, peer="10.0.0.1"), before=UNSAFE).decision
    assert decision.problems == ("GossipWithoutKey",)


def test_label_of_a_restore_excuses_no_later_edit():
    restored = {"metadata": {"name": "web", "labels": {"velero.io/restore-name": "a"}}}
    assert review_workload(UNSAFE | restored, before=SAFE | restored).decision.decision == "deny"


@pytest.mark.parametrize("hazard", HAZARDS.values(), ids=HAZARDS)
def test_inject_refuses_a_new_workload_but_no_running_one_and_no_pod(hazard):
    refused = inject(text := json.dumps(hazard.unsafe))
    assert (refused.exit_code, refused.stdout) == (1, "")
    assert (hazard.line in refused.stderr, f"add --ignore {hazard.code}" in refused.stderr) == (True, True)
    assert inject(text, "--ignore", hazard.code).exit_code == inject(json.dumps(hazard.cured)).exit_code == 0
    live = annotated(hazard.unsafe, ring="a") | {"metadata": {"name": "web", "uid": "1"}}
    assert inject(json.dumps(live)).exit_code == 0


def test_injected_template_is_judged_like_its_source():
    injected = json.loads(inject(json.dumps(UNSAFE), "--ignore", "LeaderCanLoseData").stdout)
    assert review_workload(injected).decision.problems == ("LeaderCanLoseData",)


def test_string_gives_the_pod_the_same_text_as_no_type():
    templates = (with_debug("false", entry)["spec"]["template"] for entry in ("a=DEBUG", "a=DEBUG:string"))
    assert [env(patched(template)["spec"]["containers"][0])["HAB_WEB"] for template in templates] == [
        '"a" = <DEBUG>'
    ] * 2


def test_two_workloads_that_would_share_a_leader_get_a_warning():
    def report(*others):
        others = (other | {"metadata": {"name": f"other-{n}"}} for n, other in enumerate(others))
        return inject("".join(map(json.dumps, (SAFE, *others))), "--strict", "-o", "report")

    assert report(annotated(SAFE, group="b"), annotated(SAFE, ring="b"), scaled(workload(), 2)).exit_code == 0
    shared = report(SAFE)
    assert (shared.exit_code, shared.stdout.count("LeaderShared: ")) == (1, 2)
    assert "Deployment/other-0 is also in web.default" in shared.stdout


@pytest.mark.parametrize(
    ("metadata", "cure"),
    [
        ({"labels": {"default.habitat.sh/group": "a"}}, "make it an annotation"),
        ({"annotations": {"habitat.sh/group": "a"}}, "write default.habitat.sh/group"),
        ({"annotations": SERVICE}, "habitat.sh/service has no effect on a namespace: set it on the pod template"),
    ],
)
def test_setting_that_a_namespace_ignores_gets_a_warning(metadata, cure):
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", **metadata}}
    result = inject(json.dumps(namespace), "--strict")
    assert (result.exit_code, cure in result.stderr) == (1, True)
