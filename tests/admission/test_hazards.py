"""A hazard refuses the request that introduces it, and nothing that runs. test_kubectl.py has a real API server."""

import json

import pytest

from testbed.processes.command_line import inject
from testbed.samples.pods import env, patched
from tests.admission.hazards import EDIT_HAZARDS, HAZARDS, annotated, scaled
from tests.admission.test_edits import DATA_FOLDER, mounted, with_container
from tests.admission.workloads import (
    CASES,
    SERVICE,
    postgresql,
    review_workload,
    stateful_set,
    with_debug,
    with_fields,
    workload,
)
from webhook.common.findings.hazards import CURES
from webhook.diagnosis.before_apply import REFUSED_IF_NEW

UNSAFE = CASES["a leader that can lose data"]
SAFE = annotated(UNSAFE, stateless="true")
OWNER = {"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "name": "web", "uid": "1", "controller": True}
PINGED = HAZARDS["any readiness command"]


def mysql(image):
    return with_container(stateful_set({"service": "mysql"}), image=image)


def test_each_hazard_has_a_case():
    assert {hazard.code for hazard in (HAZARDS | EDIT_HAZARDS).values()} == {kind.code for kind in CURES}


@pytest.mark.parametrize(
    ("manifest", "before"),
    [
        (UNSAFE | {"metadata": {"name": "web", "ownerReferences": [OWNER]}}, None),
        (UNSAFE, annotated(UNSAFE, group="not valid")),
        (UNSAFE, SAFE | {"status": {"replicas": 4, "updatedReplicas": 1}}),
        (UNSAFE, annotated(UNSAFE, inject="false")),
        (PINGED.unsafe, PINGED.cured),
        (mysql("example.com/core/mysql"), mysql("example.com/database")),
        (mounted(DATA_FOLDER, subPath="service"), mounted(DATA_FOLDER)),
        (postgresql(replicas=1), postgresql(replicas=0)),
        (postgresql({"config-secret": "settings"}, replicas=1), None),
        (postgresql({"config-from-env": "synchronous=POD_NAME:boolean"}, replicas=1), None),
        (CASES["a claim in a rolling update"], None),
        (annotated(with_fields(envFrom=[{"secretRef": {"name": "a"}}]), peer="10.0.0.1"), None),
    ],
    ids=[
        "copy",
        "repair",
        "undo",
        "off switch",
        "rollback",
        "image",
        "subPath",
        "return from 0",
        "user.toml",
        "variable",
        "unknown service",
        "key in envFrom",
    ],
)
def test_hazard_that_may_run_already_or_is_a_guess_is_a_warning(manifest, before):
    decision = review_workload(manifest, before=before).decision
    assert (decision.decision, {kind.code for kind in CURES}.isdisjoint(decision.warning_codes)) == ("allow", False)


def test_workload_with_one_hazard_cannot_add_another():
    decision = review_workload(annotated(UNSAFE, peer="10.0.0.1"), before=UNSAFE).decision
    assert decision.problems == ("GossipWithoutKey",)


def test_group_with_an_undeclared_command_cannot_drop_it():
    dropped = with_container(PINGED.unsafe, readinessProbe=None)
    assert review_workload(dropped, before=PINGED.unsafe).decision.problems == ("LeaderCanLoseData",)


def test_label_of_a_restore_excuses_no_later_edit():
    restored = {"metadata": {"name": "web", "labels": {"velero.io/restore-name": "a"}}}
    assert review_workload(UNSAFE | restored, before=SAFE | restored).decision.decision == "deny"


@pytest.mark.parametrize("hazard", HAZARDS.values(), ids=HAZARDS)
def test_inject_names_the_line_and_fails_only_with_strict(hazard):
    lenient, strict = inject(text := json.dumps(hazard.unsafe)), inject(text, "--strict")
    assert (lenient.exit_code, strict.exit_code, strict.stdout) == (0, 1, "")
    assert (hazard.line in strict.stderr, REFUSED_IF_NEW in strict.stderr) == (True, True)
    live = annotated(hazard.unsafe, ring="a") | {"metadata": {"name": "web", "uid": "1"}}
    assert not any(REFUSED_IF_NEW in inject(json.dumps(each)).stderr for each in (live, hazard.cured))


def test_injected_template_is_judged_like_its_source():
    injected = json.loads(inject(json.dumps(UNSAFE)).stdout)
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
