"""Test that an Argo Rollout gets the errors and warnings of a Deployment."""

import copy

import pytest

from tests.admission.test_edits import deployment, warnings
from tests.admission.workloads import CASES, as_rollout, review_workload

ROLLING = [name for name, case in CASES.items() if case["kind"] == "Deployment" and "Recreate" not in str(case)]


@pytest.mark.parametrize("name", ROLLING)
def test_rollout_is_judged_like_its_deployment(name):
    expected, actual = (review_workload(manifest).decision for manifest in (CASES[name], as_rollout(CASES[name])))
    assert (actual.problems, actual.warning_codes) == (expected.problems, expected.warning_codes)


def test_rollout_gets_no_advice_to_use_a_strategy_that_argo_lacks():
    case = CASES["a claim in a rolling update"]
    advised = ["Recreate" in str(review_workload(manifest).decision.warnings) for manifest in (case, as_rollout(case))]
    assert advised == [True, False]


@pytest.mark.parametrize("updated", [3, 1])
def test_edit_of_a_rollout_gets_the_warning_of_a_deployment(updated):
    old, new = deployment() | {"status": {"replicas": 3, "updatedReplicas": updated}}, deployment({"group": "other"})
    assert warnings(as_rollout(new), as_rollout(old)) == warnings(new, old) != []


@pytest.mark.parametrize(
    ("strategy", "count"),
    [
        ({"canary": {"maxUnavailable": 3}}, 1),
        ({"canary": {"maxUnavailable": 3, "trafficRouting": {"smi": {}}}}, 0),
        ({"blueGreen": {"maxUnavailable": 3}}, 0),
        ({"canary": "yes"}, 0),
    ],
)
def test_only_a_basic_canary_stops_pods_before_it_has_new_ones(strategy, count):
    assert len(warnings(as_rollout(deployment(), **strategy))) == count


@pytest.mark.parametrize("name", ["invalid annotations", "a time window without times"])
def test_update_by_argo_is_allowed_although_the_rollout_is_invalid(name):
    """Argo writes the whole object back from its Go types, which changes the spec."""
    before = as_rollout(CASES[name])
    after = copy.deepcopy(before)
    after["metadata"]["annotations"]["rollout.argoproj.io/revision"] = "2"
    after["spec"]["template"]["spec"]["containers"][0]["resources"] = {}
    assert review_workload(after).decision.decision == "deny"
    assert review_workload(after, before=before).decision.decision == "allow"
