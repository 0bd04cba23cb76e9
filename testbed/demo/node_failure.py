"""Turn off the leader's node. The outcome is read from the simulated services, not from the controller."""

from testbed.demo import scene
from testbed.demo.snapshot import PodView, Snapshot
from testbed.demo.task import Task
from webhook.common.text import join_names


def is_survivable(snapshot: Snapshot, leader: PodView) -> bool:
    """Return whether most pods of the database are Ready on other nodes than the leader's."""
    members = snapshot.pods_of(scene.DATABASE)
    return 2 * sum(pod.phase == "ready" and pod.node != leader.node for pod in members) > len(members)


def turn_off(task: Task, leader: PodView) -> None:
    """Keep the leader's node off until another pod acknowledges writes."""
    before = task.latest()
    with task.nodes.turned_off(leader.node):
        task.report(_describe_failure(before, leader.node))
        successor = task.wait_for_new_leader(leader)
        after = task.wait_until("writes to resume", lambda now: not now.writes_are_failing)
        if after.writes.lost == before.writes.lost:
            task.report(f"{successor.nickname} has every write that {leader.nickname} had acknowledged.")
    task.report(f"{leader.node} is turned on again.")


def _describe_failure(snapshot: Snapshot, node: str) -> str:
    names = join_names([pod.nickname for pod in snapshot.pods if pod.node == node and pod.phase != "terminating"])
    text = f"The simulation turns off {node}, with {names}."
    if any(pod.node == node for name in (scene.PROXY, scene.WEB) for pod in snapshot.pods_of(name)):
        text += " Page requests to this node fail, because Kubernetes notices a dead node only after about 50 s."
    return text
