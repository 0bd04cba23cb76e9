"""A leader group and the webhook while workers are drained, or die. The Supervisors are simulated, and Redis is real.

The tests judge only whether acknowledged writes are kept, and whether pods can be created. The failure detectors of
Kubernetes and of the Supervisors keep their usual timeouts.
"""

import contextlib
import time
from collections.abc import Callable, Iterator

import pytest

from testbed.node import group as example
from testbed.node.cluster import NodeCluster
from testbed.node.group import Group
from testbed.node.installation import DEPLOYMENTS, Installation, installed
from testbed.node.load import running_load
from testbed.node.pods import Manifest, Pods, deployment, pod, temporary_namespace

Report = Callable[[str], None]
TIMEOUT = "--timeout=300s"


@pytest.fixture(scope="module")
def installation(nodes: NodeCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    with installed(nodes, tmp_path_factory.mktemp("installation")) as running:
        yield running


@pytest.fixture
def shop(nodes: NodeCluster, installation: Installation) -> Iterator[Pods]:
    """A namespace that asks for injection. Afterwards, all workers are healthy again."""
    with temporary_namespace(nodes) as name:
        nodes.kubectl("label", "namespace", name, "habitat.sh/injection=enabled")
        try:
            yield Pods(nodes, name)
        finally:
            print(installation.describe())  # pytest shows this only if the test has failed.
            nodes.restore()


def _node(manifest: Manifest) -> str:
    return str(manifest["spec"]["nodeName"])


def _assert_every_member_has_the_data(group: Group) -> None:
    group.wait_until_settled()
    group.write(copies=2)  # Both followers have then received all earlier writes, too.
    lost = {member["metadata"]["name"]: len(group.lost(member)) for member in group.members()}
    assert not any(lost.values()), f"lost of {len(group.acknowledged)} entries: {lost}\n{group.describe()}"


def test_drain_of_each_worker_loses_no_write_and_no_admission(nodes: NodeCluster, shop: Pods, report: Report) -> None:
    group = Group(shop)
    shop.apply(example.manifests())
    leaders = {group.wait_until_settled()[0]["metadata"]["name"]}
    with running_load(nodes, shop.namespace, pod("probe"), per_second=10) as load, group.writing():
        for worker in nodes.workers:
            nodes.kubectl("drain", worker.name, "--delete-emptydir-data", TIMEOUT)
            nodes.kubectl("uncordon", worker.name)
            leaders.add(group.wait_until_settled()[0]["metadata"]["name"])
            group.write(copies=2)
    _assert_every_member_has_the_data(group)
    assert len(leaders) > 1
    assert load.result.failed == []
    report(
        f"three drains: {len(leaders)} leaders in turn kept all {len(group.acknowledged)} acknowledged writes; "
        f"{load.result.admitted} admissions, 0 failed"
    )


@contextlib.contextmanager
def _only_schedulable(nodes: NodeCluster, node: str) -> Iterator[None]:
    others = [worker.name for worker in nodes.workers if worker.name != node]
    nodes.kubectl("cordon", *others)
    try:
        yield
    finally:
        nodes.kubectl("uncordon", *others)


def _gather_on_one_node(nodes: NodeCluster, installation: Installation, group: Group) -> str:
    """Move the leader and a webhook pod to the node of the active controller, and return that node."""
    for role in DEPLOYMENTS:
        installation.wait_for_rollout(role)
    node = _node(installation.active_controller())
    webhooks = installation.pods("admission")
    if node not in map(_node, webhooks.values()):
        with _only_schedulable(nodes, node):
            installation.kubectl("delete", "pod", min(webhooks), TIMEOUT)
            installation.wait_for_rollout("admission")
    leader, *followers = group.wait_until_settled()
    if _node(leader) != node:
        [target] = (member["metadata"]["name"] for member in followers if _node(member) == node)
        installation.cli(
            "switchover", f"deployment/{example.NAME}", f"--namespace={group.pods.namespace}", f"--to={target}"
        )
    assert _node(group.wait_until_settled()[0]) == _node(installation.active_controller()) == node
    assert [_node(webhook) for webhook in installation.pods("admission").values()].count(node) == 1
    return node


def test_death_of_the_node_with_leader_controller_and_webhook_loses_no_write_and_pods_are_created(
    nodes: NodeCluster, installation: Installation, shop: Pods, report: Report
) -> None:
    group = Group(shop)
    manifests = example.manifests()
    [spread] = manifests[0]["spec"]["template"]["spec"]["topologySpreadConstraints"]
    spread |= {"whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": "Honor"}
    shop.apply(manifests)
    worker = nodes.worker(_gather_on_one_node(nodes, installation, group))
    for _ in range(100):
        group.write(copies=2)

    worker.power_off()
    died = time.monotonic()
    # The scheduler does not know yet that the node is dead, and a pod that it put there would wait for five minutes.
    nodes.kubectl("cordon", worker.name)
    shop.apply([deployment(pod("web", ring="web", ring_key="managed"), replicas=2)])
    group.write(copies=1)
    writable = time.monotonic() - died
    # These pods need the remaining webhook, and the standby controller for the key of their ring.
    shop.kubectl("rollout", "status", "deployment/web", TIMEOUT)
    created = time.monotonic() - died
    for web in nodes.get("pods", "-l", "app=web", "-n", shop.namespace)["items"]:
        assert "habitat.sh/injected" in web["metadata"]["annotations"]

    nodes.kubectl("wait", f"node/{worker.name}", "--for=condition=Ready=Unknown", TIMEOUT)
    nodes.restore()  # The former leader returns without its data.
    _assert_every_member_has_the_data(group)
    report(
        f"{worker.name} lost power: writes resumed after {writable:.0f} s, and new pods were Ready after "
        f"{created:.0f} s; after its boot, all members have all {len(group.acknowledged)} acknowledged writes"
    )
