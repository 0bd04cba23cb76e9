"""`status` notes a blocked drain exactly when the real API server refuses an eviction, and its advice cures that."""

import json
import shlex

import pytest

from testbed.processes.command_line import inject_with_engine, run, template

LONG_AGO = "2020-01-01T00:00:00Z"
APP = {"app": "redis"}


class Group:
    """Pods on a node without a kubelet. The real disruption controller calculates the status of their budgets."""

    def __init__(self, cluster, namespace, readiness, **annotations):
        self.cluster, self.namespace, self.names = cluster, namespace, [f"redis-{n}" for n in range(len(readiness))]
        pod = template(**annotations)
        pod["metadata"]["labels"], pod["spec"]["nodeName"] = APP, f"absent-{namespace}"
        pod["spec"]["terminationGracePeriodSeconds"] = 1
        spec = {"replicas": len(readiness), "podManagementPolicy": "Parallel", "selector": {"matchLabels": APP}}
        metadata = {"name": "redis", "namespace": namespace}
        workload = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata}
        pod = inject_with_engine({"apiVersion": "v1", "kind": "Pod", **pod, "metadata": pod["metadata"] | metadata})
        injected = {"metadata": {key: pod["metadata"][key] for key in ("labels", "annotations")}, "spec": pod["spec"]}
        cluster.apply(json.dumps(workload | {"spec": spec | {"template": injected}}))
        cluster.wait("the pods", lambda: len(cluster.get("pods", "-n", namespace)["items"]) == len(readiness))
        for name, is_ready in zip(self.names, readiness, strict=True):
            condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": LONG_AGO}
            status = json.dumps({"status": {"phase": "Running", "conditions": [condition]}})
            self.kubectl("patch", "pod", name, "--subresource=status", "--type=merge", "-p", status)
        self.kubectl("label", "pod", self.names[0], "habitat.sh/leader=true")

    def kubectl(self, *arguments):
        self.cluster.kubectl("-n", self.namespace, *arguments)

    def add_budgets(self, specs):
        for number, spec in enumerate(specs):
            metadata = {"name": f"budget-{number}", "namespace": self.namespace}
            budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata}
            self.cluster.apply(json.dumps(budget | {"spec": {"selector": {"matchLabels": APP}} | spec}))

    def blocked(self):
        """Return the pods whose eviction is refused, those that `status` names, and its advice."""

        def is_calculated():
            budgets = self.cluster.get("poddisruptionbudgets", "-n", self.namespace)["items"]
            return all(b["status"].get("observedGeneration") == b["metadata"]["generation"] for b in budgets)

        self.cluster.wait("the status of the budgets", is_calculated)
        result = run("status", "-n", self.namespace, "-o", "json", "--kubeconfig", self.cluster.kubeconfig)
        notes = [f for f in json.loads(result.stdout)["rings"][0]["findings"] if f["code"] == "DrainBlocked"]
        named = sorted(pod.partition("/")[2] for note in notes for pod in note["pods"])
        return [name for name in self.names if not self._is_evictable(name)], named, [n["advice"] for n in notes]

    def _is_evictable(self, name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        path = f"/api/v1/namespaces/{self.namespace}/pods/{name}/eviction?dryRun=All"
        return self.cluster.request("POST", path, eviction)[0] == 201


ONE = {"maxUnavailable": 1}
LEADER = {"selector": {"matchLabels": {"habitat.sh/leader": "true"}}}
HEALTHY = (True, True, True)


@pytest.mark.parametrize(
    ("readiness", "budgets", "count"),
    [
        (HEALTHY, [ONE], 0),
        (HEALTHY, [{"maxUnavailable": 0}], 3),
        (HEALTHY, [{"minAvailable": "100%"}], 3),
        (HEALTHY, [ONE | LEADER], 1),
        (HEALTHY, [ONE, {"minAvailable": 0} | LEADER], 1),
        ((True, True, False), [ONE], 2),
        ((False, False, False), [ONE | {"unhealthyPodEvictionPolicy": "AlwaysAllow"}], 0),
    ],
    ids=["healthy", "none unavailable", "all available", "leader label", "two budgets", "one broken", "always allow"],
)
def test_note_names_the_pods_that_cannot_be_evicted(readiness, budgets, count, cluster, namespace):
    group = Group(cluster, namespace, readiness)
    group.add_budgets(budgets)
    refused, named, _ = group.blocked()
    assert (named, len(named)) == (refused, count)


@pytest.mark.parametrize("readiness", [(False,), (False, False, False)], ids=["the only pod", "all pods"])
def test_advice_lets_a_drain_evict_broken_pods(readiness, cluster, namespace):
    group = Group(cluster, namespace, readiness, topology="leader", data_claim="data")
    group.add_budgets([ONE])
    refused, named, [advice] = group.blocked()
    assert refused == named == group.names
    cluster.kubectl(*shlex.split(advice.partition("run: kubectl ")[2]))
    assert group.blocked() == ([], [], [])


def test_advice_does_not_give_up_data_that_is_on_no_claim(cluster, namespace):
    group = Group(cluster, namespace, (False, False, False), topology="leader")
    group.add_budgets([ONE])
    _, _, [advice] = group.blocked()
    assert ("AlwaysAllow" in advice, "would delete it" in advice) == (False, True)
