"""`status` notes a budget with which the real API server evicts too few or too many pods, and its advice cures that."""

import json
import shlex

import pytest

from testbed.processes.command_line import inject_into_default_ring, run, template

LONG_AGO = "2020-01-01T00:00:00Z"
APP = {"app": "redis"}


class Group:
    """Pods on a node without a kubelet. The real disruption controller calculates the status of their budgets."""

    def __init__(self, cluster, namespace, readiness, kind="StatefulSet", **annotations):
        self.cluster, self.namespace = cluster, namespace
        key = {"metadata": {"name": "habitat-ring-default-key"}}  # Without it, the pods only wait.
        cluster.administer("POST", f"/api/v1/namespaces/{namespace}/secrets", key)
        pod = template(**annotations)
        pod["metadata"]["labels"], pod["spec"]["nodeName"] = APP, f"absent-{namespace}"
        pod["spec"]["terminationGracePeriodSeconds"] = 1
        spec = {"replicas": len(readiness), "selector": {"matchLabels": APP}}
        spec |= {"podManagementPolicy": "Parallel"} if kind == "StatefulSet" else {}
        metadata = {"name": "redis", "namespace": namespace}
        workload = {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata}
        pod = inject_into_default_ring(
            {"apiVersion": "v1", "kind": "Pod", **pod, "metadata": pod["metadata"] | metadata}
        )
        injected = {"metadata": {key: pod["metadata"][key] for key in ("labels", "annotations")}, "spec": pod["spec"]}
        cluster.apply(json.dumps(workload | {"spec": spec | {"template": injected}}))
        self.set_readiness(readiness)
        self.patch_pod(self.names[0], {"metadata": {"labels": {"habitat.sh/leader": "true"}}})

    def set_readiness(self, readiness):
        self.cluster.wait("the pods", lambda: len(self.pods()) == len(readiness))
        self.names = sorted(self.pods())
        for name, is_ready in zip(self.names, readiness, strict=True):
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": LONG_AGO}
            self.patch_pod(f"{name}/status", {"status": {"phase": "Running", "conditions": [condition]}})

    def patch_pod(self, path, changes):
        self.cluster.patch(f"/api/v1/namespaces/{self.namespace}/pods/{path}", changes)

    def kubectl(self, *arguments):
        self.cluster.kubectl("-n", self.namespace, *arguments)

    def add_budgets(self, specs):
        for number, spec in enumerate(specs):
            metadata = {"name": f"budget-{number}", "namespace": self.namespace}
            budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata}
            self.cluster.apply(json.dumps(budget | {"spec": {"selector": {"matchLabels": APP}} | spec}))

    def pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.cluster.get("pods", "-n", self.namespace)["items"]}

    def notes(self, code):
        def is_calculated():
            budgets = self.cluster.get("poddisruptionbudgets", "-n", self.namespace)["items"]
            return all(b["status"].get("observedGeneration") == b["metadata"]["generation"] for b in budgets)

        self.cluster.wait("the status of the budgets", is_calculated)
        result = run("status", "-n", self.namespace, "-o", "json", "--kubeconfig", self.cluster.kubeconfig)
        return [finding for finding in json.loads(result.stdout)["rings"][0]["findings"] if finding["code"] == code]

    def blocked(self):
        """Return the pods whose eviction is refused, those that `status` names, and its advice."""
        notes = self.notes("DrainBlocked")
        named = sorted(pod.partition("/")[2] for note in notes for pod in note["pods"])
        return [name for name in self.names if not self.evict(name)], named, [n["advice"] for n in notes]

    def evict(self, name, query="?dryRun=All"):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        path = f"/api/v1/namespaces/{self.namespace}/pods/{name}/eviction{query}"
        return self.cluster.request("POST", path, eviction)[0] == 201

    def follow(self, advice):
        self.cluster.kubectl(*shlex.split(advice.rpartition(": kubectl ")[2]))


ONE = {"maxUnavailable": 1}
LEADER = {"selector": {"matchLabels": {"habitat.sh/leader": "true"}}}
HEALTHY, BROKEN = (True, True, True), (False, False, False)
ALWAYS = {"unhealthyPodEvictionPolicy": "AlwaysAllow"}
WITH_DATA = {"topology": "leader", "data_claim": "data"}
UNSCHEDULABLE = {
    "spec": {
        "updateStrategy": {"type": "OnDelete", "rollingUpdate": None},
        "template": {"spec": {"nodeName": None, "schedulerName": "absent"}},
    }
}
WEAK = "WeakDisruptionBudget"


@pytest.mark.parametrize(
    ("readiness", "budgets", "count"),
    [
        (HEALTHY, [ONE], 0),
        (HEALTHY, [{"maxUnavailable": 0}], 3),
        (HEALTHY, [{"minAvailable": "100%"}], 3),
        (HEALTHY, [ONE | LEADER], 1),
        (HEALTHY, [ONE, {"minAvailable": 0} | LEADER], 1),
        ((True, True, False), [ONE], 2),
        (BROKEN, [ONE | ALWAYS], 0),
    ],
    ids=["healthy", "none unavailable", "all available", "leader label", "two budgets", "one broken", "always allow"],
)
def test_note_names_the_pods_that_cannot_be_evicted(readiness, budgets, count, cluster, namespace):
    group = Group(cluster, namespace, readiness)
    group.add_budgets(budgets)
    refused, named, _ = group.blocked()
    assert (named, len(named)) == (refused, count)


@pytest.mark.parametrize(
    ("readiness", "options"),
    [((False,), WITH_DATA), (BROKEN, {"data_claim": "data"}), (BROKEN, {"topology": "leader", "stateless": "true"})],
    ids=["the only pod", "no leader", "stateless"],
)
def test_advice_lets_a_drain_evict_broken_pods_that_need_no_majority(readiness, options, cluster, namespace):
    group = Group(cluster, namespace, readiness, **options)
    group.add_budgets([ONE])
    refused, named, [advice] = group.blocked()
    assert refused == named == group.names
    group.follow(advice)
    assert (group.blocked(), group.notes(WEAK)) == (([], [], []), [])


def test_advice_for_a_broken_group_lets_the_drain_finish_and_leaves_its_budget_alone(cluster, namespace):
    group, node = Group(cluster, namespace, BROKEN, **WITH_DATA), f"absent-{namespace}"
    group.add_budgets([ONE])
    refused, named, [advice] = group.blocked()
    assert (refused, named, "AlwaysAllow" in advice) == (group.names, group.names, False)
    # Replacements stay Pending, as they do while no other node takes them.
    group.kubectl("patch", "statefulset", "redis", "-p", json.dumps(UNSCHEDULABLE))
    cluster.apply(json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": node}}))
    try:
        drain = ("drain", node, "--delete-emptydir-data")
        assert "disruption budget" in cluster.kubectl(*drain, "--timeout=1s", check=False)
        group.follow(f"{advice} --wait=false")
        # No kubelet confirms that the containers have stopped. The garbage collector may have removed the pods already.
        terminating = [name for name, pod in group.pods().items() if "deletionTimestamp" in pod["metadata"]]
        for name in terminating:
            group.kubectl("delete", "pod", "--force", "--ignore-not-found", name)
        assert "drained" in cluster.kubectl(*drain, "--timeout=10s")
    finally:
        cluster.kubectl("delete", "node", node)


def test_advice_does_not_give_up_data_that_is_on_no_claim(cluster, namespace):
    group = Group(cluster, namespace, BROKEN, topology="leader")
    group.add_budgets([ONE])
    _, _, [advice] = group.blocked()
    assert ("AlwaysAllow" in advice, "would delete it" in advice, ": kubectl" in advice) == (False, True, False)
    assert "If you accept that loss" in advice


@pytest.mark.parametrize("size", [2, 3])
def test_advice_keeps_drains_from_evicting_followers_that_are_not_ready(size, cluster, namespace):
    group = Group(cluster, namespace, [True] * size, **WITH_DATA)
    group.add_budgets([ONE | ALWAYS])
    [note] = group.notes(WEAK)
    group.set_readiness([False] * size)
    before = group.pods()
    assert all(map(group.evict, group.names))
    group.follow(note["advice"])
    assert (group.notes(WEAK), group.pods()) == ([], before)
    cluster.wait("the refusals", lambda: not any(map(group.evict, group.names)))


@pytest.mark.parametrize(
    ("size", "budget"),
    [
        (2, {"minAvailable": 0}),
        (3, {"minAvailable": 0} | ALWAYS),
        (3, {"minAvailable": 1}),
        (3, {"maxUnavailable": "50%"}),
        (4, {"maxUnavailable": 2}),
    ],
    ids=str,
)
def test_advice_keeps_drains_from_evicting_the_majority(size, budget, cluster, namespace):
    group = Group(cluster, namespace, [True] * size, **WITH_DATA)
    group.add_budgets([budget])
    [note] = group.notes(WEAK)
    group.follow(note["advice"])
    assert group.notes(WEAK) == []
    assert [group.evict(name, query="") for name in group.names] == [True] + [False] * (size - 1)


def test_advice_for_pods_without_a_workload_still_lets_a_drain_evict_one(cluster, namespace):
    group = Group(cluster, namespace, HEALTHY, **WITH_DATA)
    group.kubectl("delete", "statefulset", "redis", "--cascade=orphan")
    group.add_budgets([{"minAvailable": 0}])
    [note] = group.notes(WEAK)
    group.follow(note["advice"])
    assert group.notes(WEAK) == []
    assert [group.evict(name, query="") for name in group.names] == [True, False, False]


@pytest.mark.parametrize(
    ("size", "budget"),
    [(1, ONE | ALWAYS), (2, ONE), (3, ONE), (3, {"minAvailable": 2}), (5, {"maxUnavailable": 2})],
    ids=str,
)
def test_budget_that_keeps_a_majority_gets_no_note_while_pods_are_missing(size, budget, cluster, namespace):
    group = Group(cluster, namespace, [True] * size, **WITH_DATA)
    group.add_budgets([budget])
    assert group.notes(WEAK) == []
    while len(group.names) > 1:
        group.kubectl("delete", "pod", group.names.pop(), "--wait=false")
        assert group.notes(WEAK) == []


@pytest.mark.parametrize(("size", "budget"), [(1, ONE | ALWAYS), (2, ONE), (3, ONE)], ids=str)
def test_budget_from_new_gets_no_note_while_a_rollout_has_added_a_pod(size, budget, cluster, namespace):
    group = Group(cluster, namespace, [True] * size, kind="Deployment", topology="leader")
    group.kubectl("rollout", "restart", "deployment/redis")
    cluster.wait("the new pod", lambda: len(group.pods()) == size + 1)
    group.kubectl("rollout", "pause", "deployment/redis")
    group.set_readiness([True] * (size + 1))
    group.add_budgets([budget])
    assert (group.notes(WEAK), len(group.pods())) == ([], size + 1)
