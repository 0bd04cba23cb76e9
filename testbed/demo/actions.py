"""Define what the user can do to the scene. Each action is a real command, or a failure in the simulation."""

import json
import shlex
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal

from testbed.demo import client, node_failure, scene
from testbed.demo.apply import Applier
from testbed.demo.bind_changes import BindChanges
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.snapshot import PodView, Snapshot
from testbed.demo.task import Task
from testbed.demo.tour.chapters import Tour
from testbed.simulation.pod import BROKEN_SUFFIX

CUT_AFTER_FAILOVER_SECONDS = 3
GREETINGS = ("Hello", "Bonjour", "Hola", "Ciao")
_NO_LEADER = "Needs a leader and a Ready follower."

Command = tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Action:
    """A button, and what it does to the scene as it is now."""

    id: str
    category: Literal["change", "break"]
    title: str
    description: str
    """A sentence that names the target. For an action that is not available, it says what is missing."""
    heading: str = ""
    """The title of its entry in the story."""
    commands: tuple[Command, ...] = ()
    perform: Callable[[Task], None] | None = None
    """Carries the action out, and returns when it has taken effect. It is None if the action is not available."""
    recovers_slowly: bool = False
    """The terminal's story does not wait for the ring to recover, so such an action must be its last one."""

    @property
    def command_line(self) -> str:
        return " && ".join(map(shlex.join, self.commands))


def list_actions(snapshot: Snapshot) -> list[Action]:
    """Return all actions, in the order of their buttons."""
    factories = (
        *(_roll_out_web, _roll_out_broken, _change_config, _switch_over, _roll_out),
        *(_kill_leader, _cut_network, _delete_pod, _drain_node, _turn_off_node),
    )
    return [factory(snapshot) for factory in factories]


def deploy_scene(applier: Applier) -> Action:
    """Return the action with which the demo begins. It deploys the scene in the course of the tour."""

    def perform(task: Task) -> None:
        tour = Tour(task.cluster, task.shell, task.state)
        applier.apply_policy(task, scene.POLICY.read_text())
        tour.label_namespace()
        tour.annotate_workload()
        for deployment in scene.REPLICAS:
            _wait_for_rollout(task, deployment)
        pods = task.wait_until("a leader", lambda now: now.leader is not None).pods
        tour.list_members({pod.uid: pod.nickname for pod in pods})
        tour.mistype_annotation()
        tour.show_policy()

    return Action(
        id="deploy",
        category="change",
        title="",
        description="",
        heading="Deploy a proxy, a web service, and a database",
        perform=perform,
    )


def _roll_out_web(snapshot: Snapshot) -> Action:
    action = Action(id="roll-out-web", category="change", title="Roll out web", description=f"Needs {scene.WEB}.")
    if scene.WEB not in snapshot.images:
        return action
    image = next_version(snapshot.images[scene.WEB].removesuffix(BROKEN_SUFFIX))
    version, command = image.rpartition(":")[2], _set_image(scene.WEB, image)
    old_pods = {pod.uid for pod in snapshot.pods_of(scene.WEB)}

    def perform(task: Task) -> None:
        changes = BindChanges(task.latest())

        def are_replaced(now: Snapshot) -> bool:
            changes.observe(now)
            return old_pods.isdisjoint(pod.uid for pod in now.pods)

        task.run_command(command)
        task.wait_until("the old pods to go", are_replaced)
        _wait_for_rollout(task, scene.WEB)
        for sentence in changes.describe():
            task.report(sentence, "cluster")

    description = "The proxy keeps serving while the web pods are replaced."
    heading = f"Roll out web {version}, to which the proxy binds"
    return replace(action, description=description, heading=heading, commands=(command,), perform=perform)


def _roll_out_broken(snapshot: Snapshot) -> Action:
    image = snapshot.images.get(scene.WEB, "")
    if image.endswith(BROKEN_SUFFIX):
        return _roll_back(snapshot)
    action = Action(
        id="broken-release", category="change", title="Roll out a broken release", description=f"Needs {scene.WEB}."
    )
    if not image:
        return action
    command = _set_image(scene.WEB, next_version(image) + BROKEN_SUFFIX)

    def has_failed(now: Snapshot) -> bool:
        crashing = {pod.id for pod in now.pods_of(scene.WEB) if pod.phase == "crashing"}
        return any(crashing.intersection(error["pods"]) for error in now.errors)

    def perform(task: Task) -> None:
        task.run_command(command)
        workload = (DEMO_NAMESPACE, "Deployment", scene.WEB)
        task.wait_until("the release to fail", lambda now: task.is_rolled_out(workload) or has_failed(now))
        task.report("The rollout has stopped, and the old pods keep serving.", "cluster")

    description = "The next version of web crashes, so its rollout stops."
    heading = "Roll out a broken release of web"
    return replace(action, description=description, heading=heading, commands=(command,), perform=perform)


def _roll_back(snapshot: Snapshot) -> Action:
    """Return to the image that serves. `kubectl rollout undo` would return to a revision that may be broken, too."""
    serving = (pod.image for pod in snapshot.pods_of(scene.WEB) if not pod.image.endswith(BROKEN_SUFFIX))
    command = _set_image(scene.WEB, next(serving, snapshot.images[scene.WEB].removesuffix(BROKEN_SUFFIX)))
    return Action(
        id="roll-back",
        category="change",
        title="Roll back",
        description="Remove the broken release of web.",
        heading="Roll back web",
        commands=(command,),
        perform=lambda task: _run_rollout(task, command, scene.WEB),
    )


def _change_config(snapshot: Snapshot) -> Action:
    action = Action(
        id="change-config",
        category="change",
        title="Change the configuration",
        description=f"Needs a greeting in the ConfigMap {scene.WEB}.",
    )
    if not snapshot.greeting:
        return action
    if snapshot.images.get(scene.WEB, BROKEN_SUFFIX).endswith(BROKEN_SUFFIX):
        return replace(action, description="Needs a release of web that works.")
    position = GREETINGS.index(snapshot.greeting) if snapshot.greeting in GREETINGS else -1
    greeting = GREETINGS[(position + 1) % len(GREETINGS)]
    patch = json.dumps({"data": {"user.toml": f'greeting = "{greeting}"\n'}}, separators=(",", ":"))
    command = ("kubectl", "patch", "configmap", scene.WEB, "-p", patch)
    restart = ("kubectl", "rollout", "restart", f"deployment/{scene.WEB}")

    def perform(task: Task) -> None:
        task.run_command(command)
        _run_rollout(task, restart, scene.WEB)

    description = f'A rollout replaces the web pods by pods that say "{greeting}".'
    heading = "Change the configuration of web"
    return replace(action, description=description, heading=heading, commands=(command, restart), perform=perform)


def _switch_over(snapshot: Snapshot) -> Action:
    action = Action(id="switchover", category="change", title="Switch the leader over", description=_NO_LEADER)
    leader, follower = _leader_and_follower(snapshot)
    if not leader or not follower:
        return action
    command = ("habitat-webhook", "switchover", f"deployment/{scene.DATABASE}", "--to", follower.name)

    def perform(task: Task) -> None:
        task.run_command(command)
        task.wait_for_new_leader(leader)

    description = f"{leader.nickname} hands over to {follower.nickname}. Requests fail briefly."
    heading = f"Switch over from {leader.nickname} to {follower.nickname}"
    return replace(action, description=description, heading=heading, commands=(command,), perform=perform)


def _roll_out(snapshot: Snapshot) -> Action:
    action = Action(
        id="roll-out", category="change", title="Roll out the database", description=f"Needs {scene.DATABASE}."
    )
    if scene.DATABASE not in snapshot.images:
        return action
    image = next_version(snapshot.images[scene.DATABASE].removesuffix(BROKEN_SUFFIX))
    version, command = image.rpartition(":")[2], _set_image(scene.DATABASE, image)
    return replace(
        action,
        description=f"db {version} replaces one pod at a time, the leader last.",
        heading=f"Roll out db {version}",
        commands=(command,),
        perform=lambda task: _run_rollout(task, command, scene.DATABASE),
    )


def _kill_leader(snapshot: Snapshot) -> Action:
    action = Action(id="kill-leader", category="break", title="Kill the leader", description=_NO_LEADER)
    leader, follower = _leader_and_follower(snapshot)
    if not leader or not follower:
        return action

    def perform(task: Task) -> None:
        task.nodes.kill(task.simulated(leader))
        task.report(f"The Supervisor of {leader.nickname} is killed.")
        task.wait_for_new_leader(leader)

    description = f"{leader.nickname} crashes, and a follower takes over."
    return replace(action, description=description, heading=f"Kill the leader, {leader.nickname}", perform=perform)


def _cut_network(snapshot: Snapshot) -> Action:
    action = Action(id="cut-network", category="break", title="Cut the network", description=_NO_LEADER)
    leader, follower = _leader_and_follower(snapshot)
    if not leader or not follower:
        return action

    def perform(task: Task) -> None:
        others = filter(None, (task.nodes.pod(pod.uid) for pod in snapshot.pods if pod.uid != leader.uid))
        sides = [task.simulated(leader).address], [client.ADDRESS, *(pod.address for pod in others)]
        restore = task.nodes.call(task.nodes.network.cut, *sides)
        task.report(
            f"Neither the client nor the other pods can reach {leader.nickname}. The controller still can. It appoints"
            f" the next leader after the members have noticed that {leader.nickname} is alone."
        )
        try:
            task.wait_for_new_leader(leader)
            time.sleep(CUT_AFTER_FAILOVER_SECONDS)
        finally:
            task.nodes.call(restore)
        task.report(f"The network is restored. The controller brings {leader.nickname} back into the ring.")

    description = f"Isolate the leader, {leader.nickname}, until another pod leads."
    return replace(action, description=description, heading=f"Cut {leader.nickname} off the network", perform=perform)


def _delete_pod(snapshot: Snapshot) -> Action:
    action = Action(id="delete-pod", category="break", title="Delete a pod", description="Needs a Ready web pod.")
    pod = next((pod for pod in snapshot.pods_of(scene.WEB) if pod.phase == "ready"), None)
    if not pod:
        return action
    command = ("kubectl", "delete", "pod", pod.name)

    def perform(task: Task) -> None:
        task.run_command(command)
        task.wait_until("the pod to go", lambda now: all(other.uid != pod.uid for other in now.pods))

    description = f"{pod.nickname} leaves its Service, and is replaced."
    return replace(
        action, description=description, heading=f"Delete {pod.nickname}", commands=(command,), perform=perform
    )


def _drain_node(snapshot: Snapshot) -> Action:
    action = Action(id="drain-node", category="break", title="Drain a node", description=_NO_LEADER)
    leader, follower = _leader_and_follower(snapshot)
    if not leader or not follower:
        return action
    flags = ("--force", "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=90s")
    drain, uncordon = ("kubectl", "drain", leader.node, *flags), ("kubectl", "uncordon", leader.node)

    def perform(task: Task) -> None:
        try:
            task.run_command(drain)
        finally:
            task.run_command(uncordon)
        task.wait_for_new_leader(leader)

    description = f"Evict all pods of {leader.node}, where {leader.nickname} leads."
    heading = f"Drain {leader.node}"
    return replace(action, description=description, heading=heading, commands=(drain, uncordon), perform=perform)


def _turn_off_node(snapshot: Snapshot) -> Action:
    missing = "Needs a leader and two Ready followers on other nodes."
    action = Action(id="turn-off-node", category="break", title="Turn off a node", description=missing)
    leader = snapshot.leader
    if leader is None or not node_failure.is_survivable(snapshot, leader):
        return action
    return replace(
        action,
        description=f"{leader.node} dies with the leader, {leader.nickname}.",
        heading=f"Turn off the leader's node, {leader.node}",
        perform=lambda task: node_failure.turn_off(task, leader),
        recovers_slowly=True,
    )


def next_version(image: str) -> str:
    """Return an image with the next tag, such as 4.0.15 after 4.0.14. Simulated nodes pull no images."""
    name, _, tag = image.partition("@")[0].rpartition(":")
    if not name or "/" in tag:
        return f"{image.partition('@')[0]}:2"
    version, dash, release = tag.partition("-")
    start, dot, number = version.rpartition(".")
    return f"{name}:{start}{dot}{int(number) + 1}{dash}{release}" if number.isdigit() else f"{name}:{tag}.1"


def _set_image(deployment: str, image: str) -> Command:
    return "kubectl", "set", "image", f"deployment/{deployment}", f"{deployment.removeprefix('demo-')}={image}"


def _leader_and_follower(snapshot: Snapshot) -> tuple[PodView | None, PodView | None]:
    followers = (pod for pod in snapshot.pods_of(scene.DATABASE) if pod.phase == "ready" and not pod.leads)
    return snapshot.leader, next(followers, None)


def _run_rollout(task: Task, command: Command, deployment: str) -> None:
    task.run_command(command)
    _wait_for_rollout(task, deployment)


def _wait_for_rollout(task: Task, deployment: str) -> None:
    task.wait_until("the rollout", lambda _: task.is_rolled_out((DEMO_NAMESPACE, "Deployment", deployment)))
