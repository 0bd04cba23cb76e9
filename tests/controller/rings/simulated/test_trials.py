"""Test leader labels, `status`, Events, and metrics with a real controller and API server, and simulated Supervisors.

The trials run in parallel, because they mostly wait. tests/controller/rings/test_model.py has more, in virtual time.
"""

import contextlib
import json
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from typing import Any

import pytest

from testbed.controlplane.client import KubectlError
from testbed.processes.command_line import run
from testbed.processes.controller import ControllerProcess
from testbed.rings import trials
from testbed.rings.installation import deployment
from testbed.rings.observing import admin_request, pod_watch_events, requests, resource_version, wait_for_event
from testbed.rings.simulated import Simulated
from testbed.rings.trials import Ring
from testbed.simulation.nodes import BLOCKED
from testbed.simulation.pod import BEHAVIOR
from webhook.inject.membership import FOLLOWER_LABEL, LEADER_LABEL
from webhook.rings.core.pods import DELETION_COST, LEADS
from webhook.rings.core.service import LEADER_RECORDS
from webhook.rings.leaders import record
from webhook.rings.leaders.effects.labels import LEADER_COST

_STDOUT = threading.Lock()


def labeled_pods(ring: Ring) -> list[str]:
    return [pod["metadata"]["name"] for pod in ring.rings.pods(ring.namespace, f"{LEADER_LABEL}={LEADS}")]


def wait_for_labeled_leader(ring: Ring) -> str:
    """Wait until the elected leader has the label, and return its name."""

    def attempt() -> str:
        leader = trials.leader(ring).name
        return leader if labeled_pods(ring) == [leader] else ""

    return str(ring.rings.wait("the leader to have its label", attempt, seconds=trials.TIMEOUT))


def wait_for_another_leader(ring: Ring, before: str) -> None:
    ring.rings.wait("another leader", lambda: labeled_pods(ring) not in ([], [before]), seconds=trials.TIMEOUT)


def wait_for_roles(ring: Ring) -> str:
    """Wait until the leader and both followers have their labels, and return the leader's name."""

    def roles_are_complete() -> bool:
        followers = {pod["metadata"]["name"] for pod in ring.rings.pods(ring.namespace, f"{FOLLOWER_LABEL}=true")}
        return len(followers) == 2 and len(followers | set(labeled_pods(ring))) == 3

    ring.rings.wait("a leader and two followers", roles_are_complete, seconds=trials.TIMEOUT)
    return wait_for_labeled_leader(ring)


def label_holders(ring: Ring, since: str) -> list[str]:
    """Return the pods that have had the leader label, in order. Assert that two never had it at once."""
    current: set[str] = set()
    history: list[str] = []
    for event in pod_watch_events(ring.rings, ring.namespace, since):
        metadata = event["object"]["metadata"]
        name = metadata["name"]
        has_label = event["type"] != "DELETED" and metadata.get("labels", {}).get(LEADER_LABEL) == LEADS
        current = current | {name} if has_label else current - {name}
        assert len(current) < 2, f"several pods have the label: {current}"
        if has_label and history[-1:] != [name]:
            history.append(name)
    return history


def label_moves_when_the_leader_is_killed(ring: Ring) -> None:
    since = resource_version(ring.rings, ring.namespace)
    assert ring.start(3, topology="leader", **{"gateway-auth": "managed"}).healed
    before = wait_for_labeled_leader(ring)
    cost = ring.rings.cluster.get("pod", before, f"--namespace={ring.namespace}")["metadata"]["annotations"]
    assert cost[DELETION_COST] == LEADER_COST
    ring.nodes.kill(next(pod for pod in ring.pods() if pod.name == before))
    wait_for_another_leader(ring, before)
    wait_for_event(
        ring.rings, ring.namespace, "LeaderElected", "Service", note=f"after {before}, whose container has ended."
    )
    assert ring.settle(3).problems == ()
    assert wait_for_labeled_leader(ring) == label_holders(ring, since)[-1]


def start_with_pre_stop_hook(ring: Ring) -> None:
    """Start a group whose injected hook sleeps long enough for a handover, also on a busy machine."""
    body = deployment(ring.namespace, ring.name, 3, ring=ring.name, topology="leader", pre_stop_sleep="30")
    body["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 45
    ring.rings.cluster.apply(json.dumps(body))
    assert ring.settle(3).healed
    wait_for_roles(ring)


def leader_hands_over_when_its_pod_is_evicted(ring: Ring) -> None:
    """Evict the leader's pod, as `kubectl drain` does."""
    start_with_pre_stop_hook(ring)
    before, since = wait_for_labeled_leader(ring), resource_version(ring.rings, ring.namespace)
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": before}}
    admin_request(
        ring.rings, "POST", f"/api/v1/namespaces/{ring.namespace}/pods/{before}/eviction", eviction, expected=201
    )
    wait_for_another_leader(ring, before)
    assert ring.settle(3).healed
    assert label_holders(ring, since)[0] == before
    wait_for_event(
        ring.rings, ring.namespace, "LeaderHandedOver", "Service", note=f"after {before}, whose pod is being deleted"
    )


def label_is_not_doubled_when_a_policy_refuses_to_take_it_from_the_old_leader(ring: Ring) -> None:
    """A ValidatingAdmissionPolicy answers with 422, as a failed `test` of a JSON Patch does."""
    start_with_pre_stop_hook(ring)
    before, since = wait_for_labeled_leader(ring), resource_version(ring.rings, ring.namespace)
    kubectl, api = ring.rings.cluster.kubectl, "admissionregistration.k8s.io/v1"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["pods"]}
    check = {"expression": f"object.metadata.name != '{before}'", "message": "this pod lacks a team"}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [check]}
    binding = {"policyName": ring.namespace, "validationActions": ["Deny"]}
    for kind, spec in (("ValidatingAdmissionPolicy", policy), ("ValidatingAdmissionPolicyBinding", binding)):
        ring.rings.cluster.apply(
            json.dumps({"apiVersion": api, "kind": kind, "metadata": {"name": ring.namespace}, "spec": spec})
        )

    def is_enforced() -> bool:
        try:
            kubectl("label", "pod", before, f"--namespace={ring.namespace}", "tried=yes", "--dry-run=server")
        except KubectlError:
            return True
        return False

    ring.rings.wait("the policy to be enforced", is_enforced)
    kubectl("delete", "pod", before, f"--namespace={ring.namespace}", "--wait=false")
    wait_for_event(ring.rings, ring.namespace, "PodUpdateDenied", "ReplicaSet", note="this pod lacks a team")
    wait_for_another_leader(ring, before)
    assert label_holders(ring, since)[0] == before


def release_that_exits_is_never_ready_and_gets_an_event(ring: Ring) -> None:
    assert ring.start(2).healed
    old = ring.pods()
    ring.rings.patch_template(
        ring.namespace, ring.name, {"metadata": {"annotations": {BEHAVIOR: '{"exits_after": 0}'}}}
    )
    wait_for_event(
        ring.rings, ring.namespace, "ServiceCrashLoop", "ReplicaSet", note="the run hook of redis.default has exited"
    )
    assert [pod for pod in ring.pods() if pod.status.ready] == old


def status(ring: Ring) -> dict[str, Any]:
    kubeconfig = str(ring.rings.cluster.kubeconfig)
    with _STDOUT:
        result = run("status", "--kubeconfig", kubeconfig, "-n", ring.namespace, "-o", "json")
    rings = json.loads(result.stdout)["rings"]
    return next(dict(entry) for entry in rings if entry["name"] == ring.name)


def error_codes(ring: Ring) -> set[str]:
    """Return the codes of the ring's errors. Its pods have no port, volume or budget, so there are always notes."""
    return {finding["code"] for finding in status(ring)["findings"] if finding["severity"] == "error"}


def service_annotations(ring: Ring) -> dict[str, str]:
    service = ring.rings.cluster.get("service", f"habitat-ring-{ring.name}", f"--namespace={ring.namespace}")
    return service["metadata"].get("annotations", {})


def has_final_record(annotations: Mapping[str, str]) -> bool:
    """Return whether a group of three has finished starting. The fields arrive in any order, over several rounds."""
    records = record.from_text(annotations.get(LEADER_RECORDS, "")).values()
    fields = [(group.phase, len(group.in_sync), group.voters, group.changing_since) for group in records]
    return fields == [(record.Phase.LEADING, 3, 3, 0)]


def whole_ring_has_its_leader_in_status_and_costs_no_more_requests(ring: Ring) -> None:
    assert ring.start(3, topology="leader").problems == ()

    def status_is_complete() -> bool:
        gossip = status(ring)["gossip"]
        return bool(gossip and gossip["members"] == 3 and [group for group in gossip["leaders"] if group["pod"]])

    wait_for_labeled_leader(ring)
    ring.rings.wait("status to know three members and their leader", status_is_complete, seconds=trials.TIMEOUT)
    ring.rings.wait(
        "the group's final record", lambda: has_final_record(service_annotations(ring)), seconds=trials.TIMEOUT
    )
    assert error_codes(ring) == set()
    annotations, written = service_annotations(ring), len(requests(ring.rings, ring.namespace, "update", "services"))
    time.sleep(20)  # more than a sweep
    assert service_annotations(ring) == annotations
    assert len(requests(ring.rings, ring.namespace, "update", "services")) == written


def split_ring_is_in_status_and_an_event_says_when_it_is_whole_again(ring: Ring) -> None:
    assert ring.start(4, topology="leader").healed
    pods = ring.pods()
    with ring.nodes.cut(pods[:2], pods[2:]):
        ring.rings.wait("status to report the split", lambda: "RingSplit" in error_codes(ring), seconds=trials.TIMEOUT)
    assert ring.settle(4).problems == ()
    assert "is whole again" in wait_for_event(ring.rings, ring.namespace, "RingHealed", "Service")["note"]
    ring.rings.wait("status to report no error", lambda: not error_codes(ring), seconds=trials.TIMEOUT)


def blocked_ring_forms_by_its_lists_and_is_reported(ring: Ring) -> None:
    body = deployment(ring.namespace, ring.name, 2, ring=ring.name)
    body["spec"]["template"]["metadata"]["annotations"][BLOCKED] = ""
    ring.rings.cluster.apply(json.dumps(body))
    assert ring.settle(2).problems == ()
    for kind in ("Service", "ReplicaSet"):
        assert "docs/rings.md" in wait_for_event(ring.rings, ring.namespace, "ControllerBlocked", kind)["note"]
    assert "ControllerBlocked" in error_codes(ring)


def statefulset_starts_pod_by_pod_and_scales_down_to_one(ring: Ring) -> None:
    """Kubernetes creates the second pod when the first is ready, and a Supervisor alone has no quorum."""
    for replicas in (2, 1):
        body = deployment(ring.namespace, ring.name, replicas, ring=ring.name, topology="leader")
        body["spec"]["serviceName"] = ring.name
        ring.rings.cluster.apply(json.dumps(body | {"kind": "StatefulSet"}))
        assert ring.settle(replicas).problems == ()


TRIALS = (
    label_moves_when_the_leader_is_killed,
    leader_hands_over_when_its_pod_is_evicted,
    label_is_not_doubled_when_a_policy_refuses_to_take_it_from_the_old_leader,
    release_that_exits_is_never_ready_and_gets_an_event,
    whole_ring_has_its_leader_in_status_and_costs_no_more_requests,
    split_ring_is_in_status_and_an_event_says_when_it_is_whole_again,
    blocked_ring_forms_by_its_lists_and_is_reported,
    statefulset_starts_pod_by_pod_and_scales_down_to_one,
)
PARALLEL_TRIALS = 4
"""With more, the API server responds slowly, and handovers time out."""
Trial = Callable[[Ring], None]
Runs = Mapping[Trial, tuple[Ring, Future[None]]]


@pytest.fixture(scope="module")
def runs(installation: Simulated, healer: ControllerProcess) -> Iterator[Runs]:
    """Run all trials, and yield the ring and the outcome of each."""
    rings, nodes = installation
    with contextlib.ExitStack() as stack:
        ring_by_trial = {trial: Ring(rings, nodes, stack.enter_context(rings.namespace()), "redis") for trial in TRIALS}
        with ThreadPoolExecutor(PARALLEL_TRIALS) as pool:
            outcomes = {trial: (ring, pool.submit(trial, ring)) for trial, ring in ring_by_trial.items()}
        yield outcomes


@pytest.mark.parametrize("trial", TRIALS)
def test_trial(runs: Runs, trial: Trial) -> None:
    runs[trial][1].result()


@pytest.mark.usefixtures("runs")
def test_metrics_count_probes_and_unreachable_rings(healer: ControllerProcess) -> None:
    assert healer.metric("gossip_questions_total", result="answered") > 0
    assert healer.metric("gossip_questions_total", result="unreachable") > 0
    assert healer.metric("silent_rings", reason="unreachable") > 0


def test_rings_have_keys_of_their_own_and_stay_apart_after_a_node_reboot(runs: Runs) -> None:
    """Every pod restarts with the former address of another pod, usually one of another ring."""
    broken = (blocked_ring_forms_by_its_lists_and_is_reported, release_that_exits_is_never_ready_and_gets_an_event)
    rings = [ring for trial, (ring, _) in runs.items() if trial not in broken]
    keys = {pod.process.key for ring in rings for pod in ring.pods() if pod.process}
    assert len(keys - {None}) == len(keys) == len(rings)
    assert trials.reboot(rings).problems == ()


@pytest.fixture
def ring(installation: Simulated, healer: ControllerProcess) -> Iterator[Ring]:
    rings, nodes = installation
    with rings.namespace() as namespace:
        yield Ring(rings, nodes, namespace, "redis")


def test_consumer_in_an_old_ring_waits_for_its_service_and_gets_it(ring: Ring) -> None:
    """The ring has 1,000 former members, and a leader group that fails over in it.

    This is not one of the parallel trials, because its large reports delay all simulated Supervisors.
    """
    assert ring.start(3, topology="leader").healed
    ring.make_old(1000)
    consumer = replace(ring, name="shop")
    ring.rings.deploy(ring.namespace, consumer.name, 1, ring=ring.name, bind="db:service/db, all:redis.default")
    wait_for_event(ring.rings, ring.namespace, "ManyFormerMembers", "Service")
    wait_for_event(ring.rings, ring.namespace, "BoundServiceMissing", "Service", note="the Service db of the bind db")
    service = {"metadata": {"name": "db"}, "spec": {"selector": {"app": ring.name}, "ports": [{"port": 6379}]}}
    created = admin_request(ring.rings, "POST", f"/api/v1/namespaces/{ring.namespace}/services", service, expected=201)

    def has_binds() -> bool:
        db, group = (ring.nodes.call(consumer.pods()[0].process.bind, name) for name in ("db", "all"))
        return bool(db and group and len(group.members) == 3 and db.leader.sys["ip"] == created["spec"]["clusterIP"])

    ring.rings.wait("the consumer's binds", has_binds, seconds=trials.TIMEOUT)
    before = wait_for_labeled_leader(ring)
    ring.nodes.kill(next(pod for pod in ring.pods() if pod.name == before))
    wait_for_another_leader(ring, before)
