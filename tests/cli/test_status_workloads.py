"""Test the line that `status` prints for each workload, and the steps that it names for one that fails."""

import re

import pytest

from testbed import ROOT
from tests.cli.test_status_gateways import all_findings
from tests.cli.test_status_services import STARTED, ago, crashes, log, pods, ring_service
from tests.support.kubelet_events import probe_event
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import GroupSummary

COMPLETE = {"replicas": 2, "updatedReplicas": 2, "readyReplicas": 2, "availableReplicas": 2}
ROLLING = COMPLETE | {"updatedReplicas": 1, "readyReplicas": 1}
OVERDUE = ROLLING | {"conditions": [{"type": "Progressing", "reason": "ProgressDeadlineExceeded"}]}
RESTART = "run: kubectl -n shop rollout restart deployment/redis"
UNDO = "run: kubectl rollout undo deployment/redis -n shop"


def workload(status, name="redis", **spec):
    template = {"metadata": {"annotations": {"habitat.sh/service": name}}}
    metadata = {"namespace": "shop", "name": name}
    return {"metadata": metadata, "spec": {"replicas": 2, "template": template} | spec, "status": status}


def row(api):
    return re.split(r"  +", api.run("status").stdout.splitlines()[1])


def old_and_new(image="core/redis:8", **options):
    """Return a Ready pod, and one of the next template that is not Ready."""
    old, new = pods(2, age=900, discovery="none", **options)[0], pods(2, ready=False, discovery="none", **options)[1]
    new["spec"]["containers"][0]["image"] = image
    new["metadata"]["labels"]["pod-template-hash"] = "6e9"
    new["metadata"]["ownerReferences"][0] |= {"name": "redis-6e9", "uid": "next"}
    return [old, new]


def test_workload_has_its_release_ready_pods_restarts_and_leader(api):
    group = pods(2, topology="leader")
    group[1]["metadata"]["labels"]["habitat.sh/leader"] = "true"
    group[0]["status"]["containerStatuses"][0]["restartCount"] = 3
    api.update({"pods": group, "shop/deployments": [workload(COMPLETE)]})
    assert row(api) == ["deployment/redis", "core/redis", "7", "2/2", "3", "redis-1", "complete"]


@pytest.mark.parametrize(
    ("found", "output", "state", "codes"),
    [
        ([workload(ROLLING)], [STARTED], "in progress", []),
        ([workload(ROLLING, paused=True)], [STARTED], "paused", []),
        ([workload(ROLLING)], crashes(3), "stuck", []),
        ([workload(OVERDUE)], crashes(3), "stuck", []),
        ([workload(OVERDUE)], [STARTED], "stuck", ["RolloutStuck"]),
        (403, [STARTED], "in progress", []),
    ],
)
def test_rollout_is_stuck_once_a_new_pod_fails_or_the_deadline_has_passed(api, found, output, state, codes):
    api.update({"pods": old_and_new(), "shop/deployments": found, "log": log(*output), "redis-0/log": log(STARTED)})
    assert (row(api)[2:4], row(api)[-1]) == (["7, 8", "1/2"], state)
    assert [finding["code"] for finding in all_findings(api, "RolloutStuck")] == codes


@pytest.mark.parametrize(("count", "replicas", "is_fine"), [(1, 1, False), (0, 1, False), (0, 0, True)])
def test_workload_without_a_ready_pod_is_not_fine_even_while_it_starts(api, count, replicas, is_fine):
    api.update(pods=pods(count, ready=False, age=1, discovery="none"), deployments=[workload({}, replicas=replicas)])
    result = api.run("status")
    assert (result.exit_code, row(api)[3], "nothing is wrong" in result.stdout) == (0, f"0/{replicas}", is_fine)


def test_workload_that_does_not_use_habitat_is_not_shown(api):
    api.update(deployments=[workload({}, template={})])
    assert api.json("status")["workloads"] == []


def secret(changed_ago):
    written = {"time": ago(changed_ago), "fieldsV1": {"f:data": {}}}
    metadata = {"name": "own", "uid": "1", "creationTimestamp": ago(5000), "managedFields": [written]}
    return {"metadata": metadata, "data": {"user.toml": "YSA9IDE="}}


@pytest.mark.parametrize(
    ("changed_ago", "steps"), [(300, [RESTART, UNDO]), (2000, [UNDO, RESTART]), (None, [UNDO, RESTART])]
)
def test_secret_that_has_changed_since_a_pod_worked_comes_before_the_rollback(api, changed_ago, steps):
    response = secret(changed_ago) if changed_ago else 403
    group = old_and_new("core/redis:8", config_secret="own")
    api.update({"pods": group, "secrets/own": response, "redis-1/log": log(*crashes(3))})
    [finding] = all_findings(api, "ServiceCrashLoop")
    assert re.findall(f"{RESTART}|{UNDO}", finding["advice"]) == steps
    assert "kubectl logs redis-1 -n shop -c redis" in finding["advice"]


def test_ready_pod_that_refuses_connections_is_quoted_with_the_port_that_it_has_opened(api):
    [pod], failure = pods(), "Startup probe failed: the service does not listen on port 6379 yet, but on 9090"
    state = GroupSummary(never_open=NameSample(1, ("redis-0",)))
    api.update(pods=[pod], services=[ring_service(state)], events=[probe_event(pod, failure)])
    assert all_findings(api, "PortsNotOpened")[0]["kubernetes"]["lines"] == [failure]


def test_no_decision_depends_on_the_wording_of_advice():
    """A finding has traits and fields for that."""
    reads_wording = re.compile(
        r"advice\.(starts|ends|remove)|(?<!\bfor \w) in [\w.]*\.advice\b|(search|match)\(.*\.advice"
    )
    sources = (ROOT / "webhook").rglob("*.py")
    assert [path.name for path in sources if reads_wording.search(path.read_text())] == []
