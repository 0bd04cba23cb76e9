"""Turn off the leader's node at the worst moment: while one of the two other members has no data yet.

If the members elected the next leader, the empty one could win, and the other would copy it. The outcome is read from
the simulated services, not from the controller.
"""

from __future__ import annotations

import shlex
from collections.abc import Hashable
from dataclasses import dataclass

from testbed.demo import scene
from testbed.demo.snapshot import PodView, Snapshot
from testbed.demo.task import Task, TaskError
from webhook.runtime.findings import join_names

COPY_SECONDS = 10.0

Entries = frozenset[Hashable]


@dataclass(frozen=True, slots=True)
class NodeFailure:
    """The leader whose node dies, and the follower that a new pod replaces just before."""

    leader: PodView
    replaced: PodView

    def perform(self, task: Task) -> None:
        node, old_entries = self.leader.node, _entries_of(task, self.leader)
        with task.nodes.slow_copies(COPY_SECONDS):
            try:
                new = self._start_new_pod(task)
                with task.nodes.turned_off(node):
                    acknowledged = _entries_of(task, self.leader)
                    task.report(_describe_failure(task.latest(), node, new))
                    successor = task.wait_for_new_leader(self.leader)
                    task.wait_until("writes to resume", lambda now: not now.writes_are_failing)
                    task.report(judge(successor, old_entries, acknowledged, _entries_of(task, successor)))
                task.report(f"{node} is turned on again.")
            finally:
                task.run_command(("kubectl", "uncordon", node))
            if not task.is_brief:
                task.wait_until("the copy", lambda now: all(pod.uid != new.uid for pod in _copying(now)))

    def _start_new_pod(self, task: Task) -> PodView:
        """Replace the follower, and return the new pod as soon as it copies."""
        known = {pod.uid for pod in task.latest().pods}

        def new_pods(now: Snapshot) -> list[PodView]:
            return [pod for pod in _copying(now) if pod.uid not in known]

        commands = (
            ("kubectl", "cordon", self.leader.node),
            ("kubectl", "delete", "pod", self.replaced.name, "--wait=false"),
        )
        task.report(f"First, a new pod on another node replaces a follower: {' && '.join(map(shlex.join, commands))}")
        for command in commands:
            task.run_command(command)
        return new_pods(task.wait_until("a new pod to copy", lambda now: bool(new_pods(now))))[0]


def plan(snapshot: Snapshot) -> NodeFailure | None:
    """Return the failure, or None unless a follower with the data would survive it."""
    leader = snapshot.leader
    followers = [pod for pod in snapshot.pods_of(scene.REDIS) if pod.phase == "ready" and not pod.leads]
    if leader is None or len(followers) < 2 or all(pod.node == leader.node for pod in followers):
        return None
    return NodeFailure(leader, next((pod for pod in followers if pod.node == leader.node), followers[0]))


def judge(successor: PodView, old_entries: Entries, acknowledged: Entries, entries: Entries) -> str:
    """Return which entries the new leader has. Raises TaskError if it lacks an old one.

    `acknowledged` are all that the former leader had when its node died.
    """
    described = f"{len(old_entries):,} entries that were written before this action"
    if missing := old_entries - entries:
        raise TaskError(f"{successor.nickname} leads, but lacks {len(missing):,} of the {described}.")
    if lost := acknowledged - entries:
        return f"{successor.nickname} has the {described}, but lacks the last {len(lost):,} from before the failure."
    return f"{successor.nickname} has all {len(acknowledged):,} entries that the former leader had acknowledged."


def _describe_failure(snapshot: Snapshot, node: str, new: PodView) -> str:
    pods = [pod for pod in snapshot.pods if pod.node == node]
    names = join_names([pod.nickname for pod in pods])
    text = f"The simulation turns off {node}, with {names}. {new.nickname} has no data yet."
    if any(pod.node == node for pod in snapshot.pods_of(scene.WEB)):
        text += " Page requests to this node fail, because Kubernetes notices a dead node only after about 50 s."
    return text


def _copying(snapshot: Snapshot) -> list[PodView]:
    return [pod for pod in snapshot.pods_of(scene.REDIS) if pod.phase == "copying"]


def _entries_of(task: Task, pod: PodView) -> Entries:
    process = task.simulated(pod).process
    return task.nodes.call(lambda: frozenset(process.service.entries if process else ()))
