"""Test that `status` notes a default or a policy that would separate the new pods of a workload from its data."""

import pytest

from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import webhook_deployment

DATABASE = {"topology": "leader", "data_claim": "data"}
POLICY = "{apiVersion: policy.habitat.sh/v1, kind: Policy, rules: [{name: all, defaults: {org: acme}}]}"


def messages(api, pod, defaults, others=()) -> list[str]:
    annotations = {f"default.habitat.sh/{option}": value for option, value in defaults.items()}
    labels = {"habitat.sh/injection": "enabled"}
    api["namespaces/shop"] = {"metadata": {"name": "shop", "labels": labels, "annotations": annotations}}
    api["shop/pods"] = [pod, *others]
    return [f["message"] for f in api.json("status")["findings"] if f["code"] == "DefaultMovesGroup"]


@pytest.mark.parametrize("deployments", [[webhook_deployment()], 403], ids=["administrator", "tenant"])
@pytest.mark.parametrize(("option", "value"), [("org", "acme"), ("ring", "other"), ("ring-key", "none")])
def test_status_names_the_default_that_would_move_a_group(api, deployments, option, value):
    api["deployments"] = deployments
    [message] = messages(api, stored(injected_pod("db", **DATABASE)), {option: value})
    assert f"has changed habitat.sh/{option}, so" in message
    assert messages(api, stored(injected_pod("db", **DATABASE)), {}) == []


def test_status_examines_every_workload_without_a_request_for_each(api):
    api["deployments"] = [webhook_deployment()]
    first, *others = (stored(injected_pod(f"db-{number}", **DATABASE)) for number in range(150))
    assert len(messages(api, first, {"ring": "other"}, others)) == 150
    assert [path for path, _ in api.requests if "/pods/" in path and not path.endswith("/log")] == []


@pytest.mark.parametrize(
    ("options", "defaults"),
    [(DATABASE, {"probes": "startup"}), (DATABASE | {"org": "own"}, {"org": "acme"}), ({}, {"ring": "other"})],
    ids=["another option", "the pod's own value", "no data"],
)
def test_status_ignores_a_default_that_separates_no_data(api, options, defaults):
    api["deployments"] = [webhook_deployment()]
    assert messages(api, stored(injected_pod("db", **options)), defaults) == []


def test_status_reads_the_policy_and_does_not_guess_one_that_it_may_not_read(api):

    api["deployments"] = [webhook_deployment("--policy=/etc/policy.yaml")]
    api["configmaps/rules"] = {"metadata": {}, "data": {"policy.yaml": POLICY}}
    assert len(messages(api, stored(injected_pod("db", **DATABASE)), {})) == 1

    from_policy = stored(injected_pod("db", **DATABASE, org="acme"))
    del from_policy["metadata"]["annotations"]["habitat.sh/org"]
    assert messages(api, from_policy, {}) == []
    api["configmaps/rules"] = 403
    assert messages(api, from_policy, {}) == []
    api["configmaps/rules"] = {"metadata": {}, "data": {"policy.yaml": POLICY.replace("org: acme", "probes: startup")}}
    assert len(messages(api, from_policy, {})) == 1
