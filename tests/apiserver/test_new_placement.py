"""The real scheduler and StatefulSet controller place, create, and replace the pods of `habitat-webhook new`."""

import json
from collections import Counter
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from testbed.processes.admission import wait_for_pods
from testbed.processes.command_line import parse_yaml_stream, run
from testbed.servers.builder import fake_builder

ZONE = "topology.kubernetes.io/zone"


def leader_group(namespace, *options):
    with fake_builder() as builder:
        builder.publish("core/redis/8.2.1/20261102120000", "pkg_exposes=(port)", "port = 6379", (6379,))
        arguments = (
            "core/redis",
            "-n",
            namespace,
            "--topology",
            "leader",
            "--offline",
            "--assume-new",
            "--storage=none",
            *options,
        )
        result = run("new", *arguments, HAB_BLDR_URL=builder.url, NO_PROXY="*")
    assert result.exit_code == 0, result.stderr
    return parse_yaml_stream(result.stdout)[0]


def node(name, pool, zone, cpus):
    labels = {"kubernetes.io/hostname": name, "pool": pool} | ({ZONE: f"{pool}-{zone}"} if zone else {})
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": labels},
        "spec": {"taints": [{"key": "pool", "effect": "NoSchedule"}]},
        "status": {"allocatable": {"cpu": str(cpus), "memory": f"{cpus}Gi", "pods": "10"}},
    }


@pytest.mark.parametrize("zones", ["aaabc", ["", "", ""]], ids=["zones", "no zones"])
def test_leader_group_is_spread_over_nodes_and_zones(zones, cluster, namespace) -> None:
    """Without the manifest's preferences, the scheduler would choose the large nodes."""
    sizes = [64, 64, 64, 2, 2] if any(zones) else [64, 2, 2]
    zone_by_node = {f"{namespace}-{index}": zone for index, zone in enumerate(zones)}
    nodes = [node(name, namespace, zone, cpus) for (name, zone), cpus in zip(zone_by_node.items(), sizes, strict=True)]
    workload = leader_group(namespace)
    spec = workload["spec"]["template"]["spec"]
    spec |= {"nodeSelector": {"pool": namespace}, "tolerations": [{"operator": "Exists"}]}
    spec["containers"][0]["resources"] = {"requests": {"cpu": "500m", "memory": "512Mi"}}

    def placement():
        names = [pod["spec"].get("nodeName") for pod in wait_for_pods(cluster, namespace, 3)]
        return all(names) and names

    with cluster.temporary(*nodes, workload):
        names = cluster.wait("three scheduled pods", placement)
    assert max(Counter(zone_by_node[name] or name for name in names).values()) == 1


class StatefulSet:
    """A StatefulSet whose pods reach no kubelet, so that the test decides when they are Ready or gone."""

    def __init__(self, cluster, namespace, changes) -> None:
        self.cluster, self.namespace = cluster, namespace
        workload = leader_group(namespace, "--storage", "1Gi")
        workload["spec"] |= changes
        # Every 20 s, the garbage collector fails each terminating pod without a node. For the pods of a missing node,
        # it waits 40 s first (kubernetes/kubernetes, pkg/controller/podgc/gc_controller.go).
        workload["spec"]["template"]["spec"] |= {"nodeName": f"absent-{namespace}", "terminationGracePeriodSeconds": 0}
        workload["spec"]["template"]["metadata"]["finalizers"] = ["example.com/terminating"]
        cluster.apply(json.dumps(workload))

    def kubectl(self, *arguments):
        self.cluster.kubectl("-n", self.namespace, *arguments)

    def pods(self):
        items = self.cluster.get("pods", "-n", self.namespace)["items"]
        return {int(pod["metadata"]["name"].rpartition("-")[2]): pod["metadata"] for pod in items}

    def set_ready(self, ordinal, ready):
        self.cluster.wait(f"pod {ordinal}", lambda: ordinal in self.pods())
        since = f"{datetime.now(UTC) - timedelta(minutes=1):%Y-%m-%dT%H:%M:%SZ}"
        status = {
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": since}],
        }
        self.kubectl("patch", "pod", f"redis-{ordinal}", "--subresource=status", "-p", json.dumps({"status": status}))

    def wait_for_status(self, **expected):
        """Wait for the controller, which writes the status after it has created and deleted pods."""

        def matches():
            status = self.cluster.get("statefulset", "redis", "-n", self.namespace)["status"]
            return all(status.get(name, 0) == value for name, value in expected.items())

        self.cluster.wait(f"the status {expected}", matches)

    def close(self):
        self.kubectl("delete", "statefulset", "redis", "--wait=false")
        for pod in self.pods().values():
            self.kubectl("patch", "pod", pod["name"], "--type=merge", "-p", '{"metadata": {"finalizers": null}}')


ORDERED, ON_DELETE = {"podManagementPolicy": "OrderedReady"}, {"updateStrategy": {"type": "OnDelete"}}


@pytest.mark.parametrize(
    ("changes", "created", "deleted_before_1_37", "deleted_from_1_37"),
    [({}, 3, {2}, {0, 1, 2}), (ORDERED, 1, {2}, {2}), (ON_DELETE, 3, set(), set())],
    ids=["as printed", "OrderedReady", "OnDelete"],
)
def test_stateful_set_creates_and_deletes_pods_as_the_manual_says(
    changes, created, deleted_before_1_37, deleted_from_1_37, cluster, namespace
) -> None:
    """See docs/leaders.md."""
    with closing(StatefulSet(cluster, namespace, changes)) as group:
        group.wait_for_status(observedGeneration=1, replicas=created)
        assert len(group.pods()) == created
        for ordinal in range(3):
            group.set_ready(ordinal, True)
        group.wait_for_status(availableReplicas=3)

        group.kubectl("rollout", "restart", "statefulset/redis")
        group.wait_for_status(observedGeneration=2)
        for ordinal in (1, 0):  # The handover makes the other members not Ready.
            group.set_ready(ordinal, False)
        group.wait_for_status(readyReplicas=1)
        deleted = {ordinal for ordinal, pod in group.pods().items() if "deletionTimestamp" in pod}
    assert deleted == (deleted_from_1_37 if cluster.minor_version >= 37 else deleted_before_1_37)
