"""Run the live demo: keep its view and its story current, and carry out one action at a time."""

import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import orjson

from testbed.controlplane.client import Cluster
from testbed.demo import scene
from testbed.demo.actions import Action, deploy_scene, list_actions
from testbed.demo.apply import Applier, Outcome, follow_rollout
from testbed.demo.cache import ClusterCache
from testbed.demo.client import REQUESTS_PER_SECOND, Counts, SimulatedClient
from testbed.demo.cluster.roles import Roles
from testbed.demo.cluster.shell import Shell
from testbed.demo.narrator import Narrator
from testbed.demo.snapshot import Observer, Snapshot
from testbed.demo.state import Entry, State
from testbed.demo.task import Task, TaskError
from testbed.simulation.nodes import SupervisorNodes
from testbed.simulation.pod import BROKEN_SUFFIX

REFRESH_SECONDS = 0.2
_AFTERMATH_SECONDS = 5.0
"""Changes within this time after the end of a task still belong to its entry."""

_OTHER_CHANGES = "Other changes in the cluster"
_CLIENT_STARTS = (
    f"A client now sends {REQUESTS_PER_SECOND} page requests and {REQUESTS_PER_SECOND} writes per"
    " second, without retries. The simulated database acknowledges a write only when a follower"
    " has it."
)


class UnavailableError(Exception):
    """A request cannot be carried out now. The message says why."""


class Director:
    """Connects the cluster to the state. `read_picture` returns the dashboard's current picture of the rings."""

    def __init__(
        self,
        state: State,
        cluster: Cluster,
        nodes: SupervisorNodes,
        *,
        cache: ClusterCache,
        shell: Shell,
        roles: Roles,
        read_picture: Callable[[], Mapping[str, bytes]],
    ) -> None:
        self._state, self._cluster, self._nodes, self._shell = state, cluster, nodes, shell
        self._read_picture = read_picture
        self._client = SimulatedClient(nodes, cache)
        self._observer = Observer(nodes, cache, self._client)
        self._narrator = Narrator()
        self._applier = Applier(cluster, shell, roles)
        self._policy = scene.POLICY.read_text()
        self._snapshot = self._before_action = Snapshot()
        self._lock = threading.Lock()
        self._running: tuple[Action, Entry] | None = None
        self._last_activity = 0.0
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._refresh_until_stopped, name="director", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()

    def check(self) -> None:
        """Raise an error if the view is no longer refreshed. The thread has printed the cause."""
        if not self._thread.is_alive():
            raise UnavailableError("the simulation has failed")

    def deploy(self) -> bool:
        """Run the tour, and then start the client. Return whether the scene became healthy."""
        action = deploy_scene(self._applier)
        with self._lock:
            task = self._start_action(action, is_tour=True)
        succeeded = self._perform(action, task)
        self._client.start()
        return succeeded

    def run_action(self, action_id: str) -> Entry:
        """Carry out an action for the terminal, and return its finished entry. Raises UnavailableError."""
        with self._lock:
            action = self._find_action(action_id)
            task = self._start_action(action)
        self._perform(action, replace(task, is_brief=True))
        return task.entry

    def start_action(self, action_id: str) -> int:
        """Start an action in the background, and return the id of its entry. Raises UnavailableError."""
        with self._lock:
            if self._running and self._running[0].id == action_id:  # This is the second half of a double click.
                return self._running[1].id
            action = self._find_action(action_id)
            task = self._start_action(action)
        threading.Thread(target=self._perform, args=(action, task), name=action_id, daemon=True).start()
        return task.entry.id

    def dry_run(self, manifest: str, policy: str) -> Outcome | None:
        return self._applier.dry_run(manifest, policy)

    def apply(self, manifest: str, policy: str) -> Outcome:
        """Apply the editor's texts, and follow the rollout in the background. Raises UnavailableError."""
        with self._lock:
            self._require_idle()
            task = self._start_task("Apply from the editor")
        try:
            outcome = self._applier.apply(task, manifest, policy)
        except TaskError as error:
            self._finish(task, str(error), succeeded=False)
            return Outcome(accepted=False, lines=[str(error)])
        if outcome.accepted:
            threading.Thread(target=self._follow, args=(task, manifest), name="apply", daemon=True).start()
        else:
            self._finish(task, "kubectl has reported an error.", succeeded=False)
        return outcome

    def _require_idle(self) -> None:
        if self._running:
            raise UnavailableError(f'Wait until "{self._running[0].heading}" has finished.')

    def _find_action(self, action_id: str) -> Action:
        self._require_idle()
        action = next((action for action in list_actions(self._snapshot) if action.id == action_id), None)
        if action is None or action.perform is None:
            raise UnavailableError(action.description if action else "This action is not available now.")
        return action

    def _start_action(self, action: Action, *, is_tour: bool = False) -> Task:
        task = self._start_task(action.heading, action.command_line, scene.RING, is_tour=is_tour)
        self._running, self._before_action = (action, task.entry), self._snapshot
        return task

    def _start_task(self, title: str, command: str = "", ring: str = "", *, is_tour: bool = False) -> Task:
        """Open an entry. This closes the previous one, which may still follow the rollout after an Apply."""
        if previous := self._state.latest_entry:
            self._state.finish_entry(previous, "The story continues in the next entry.")
        entry = self._state.start_entry(title, command, ring, is_tour=is_tour)
        return Task(entry, self._state, self._cluster, self._nodes, self._shell, lambda: self._snapshot)

    def _perform(self, action: Action, task: Task) -> bool:
        assert action.perform is not None
        before = self._before_action
        try:
            action.perform(task)
            time.sleep(2 * REFRESH_SECONDS)  # The next snapshot then shows the last step of the action.
            skips_recovery = task.is_brief and action.recovers_slowly
            after = task.wait_until("the ring to recover", lambda now: skips_recovery or has_recovered(before, now))
            task.entry.failed = (after.pages - before.pages).failed + (after.writes - before.writes).failed
            self._finish(task, summarize(before, after) or _CLIENT_STARTS)
        except TaskError as error:
            self._finish(task, str(error), succeeded=False)
        finally:
            self._running = None
        return task.entry.succeeded

    def _follow(self, task: Task, manifest: str) -> None:
        try:
            self._finish(task, follow_rollout(task, manifest))
        except TaskError as error:
            self._finish(task, str(error), succeeded=False)

    def _finish(self, task: Task, result: str, *, succeeded: bool = True) -> None:
        self._last_activity = time.monotonic()
        self._state.finish_entry(task.entry, self._narrator.with_nicknames(result), succeeded=succeeded)

    def _refresh_until_stopped(self) -> None:
        while not self._stopped.wait(REFRESH_SECONDS):
            picture = self._read_picture()
            snapshot = self._observer.take_snapshot(picture)
            self._narrate(snapshot)
            self._snapshot = snapshot
            view = {
                "pods": snapshot.pods,
                "hold": snapshot.hold,
                "status": {"errors": self._narrator.lasting_errors(snapshot), "settled": not snapshot.errors},
                "traffic": snapshot.traffic,
                "actions": self._buttons(snapshot),
                "manifest": scene.current_manifest(snapshot.images, snapshot.greeting),
                "policy": self._policy,
            }
            self._state.set_view({**picture, **{name: orjson.dumps(part) for name, part in view.items()}})

    def _narrate(self, snapshot: Snapshot) -> None:
        """Add what has changed to the latest entry. Changes that no task has caused get an entry of their own."""
        now = time.monotonic()
        changes = list(self._narrator.describe_pods(snapshot))
        consequences = list(self._narrator.describe_consequences(snapshot, now))
        with self._lock:
            entry = self._state.latest_entry
            if entry is None:
                return
            is_over = entry.result and now - self._last_activity > _AFTERMATH_SECONDS
            if changes and is_over:
                entry = self._state.start_entry(_OTHER_CHANGES)
            elif entry.title == _OTHER_CHANGES and not changes and now - self._last_activity > 3 * _AFTERMATH_SECONDS:
                self._state.finish_entry(entry, "The pods have stopped changing.")
            if changes and entry.title == _OTHER_CHANGES:
                self._last_activity = now
        for source, text in changes + consequences:
            self._state.add_line(entry, source, text)
        if lost := (snapshot.writes - self._snapshot.writes).lost:
            self._state.add_loss(entry, lost)

    def _buttons(self, snapshot: Snapshot) -> list[dict[str, Any]]:
        """Describe the buttons. They keep their texts during an action, although their targets change meanwhile."""
        running = self._running
        if running and self._before_action.pods:
            snapshot = self._before_action
        return describe_buttons(snapshot, running[0] if running else None)


def describe_buttons(snapshot: Snapshot, running: Action | None) -> list[dict[str, Any]]:
    return [
        {
            "id": action.id,
            "category": action.category,
            "title": action.title,
            "description": action.description,
            "enabled": action.perform is not None and running is None,
            "running": running is not None and running.id == action.id,
        }
        for action in list_actions(snapshot)
    ]


def has_recovered(before: Snapshot, now: Snapshot) -> bool:
    """Return whether the scene is healthy again for its pods, the Supervisors, the controller, the client and `status`.

    A broken release is ignored, and so are pods that were stuck before the action began.
    """
    ignored = {pod.id for pod in before.pods if pod.phase in ("waiting", "crashing")}
    ignored |= {pod.id for pod in now.pods if pod.version.endswith(BROKEN_SUFFIX)}
    pods = [pod for name in scene.REPLICAS for pod in now.pods_of(name) if pod.id not in ignored]
    errors = [e for e in now.errors if e["ring"] == scene.RING and not ignored.intersection(e["pods"])]
    is_serving = (now.leader is not None or scene.DATABASE not in now.images) and (
        before.is_failing or not now.is_failing
    )
    is_settled = now.ring_agrees and now.former_copies <= before.former_copies
    return all(pod.phase == "ready" for pod in pods) and is_settled and is_serving and not errors


def summarize(before: Snapshot, after: Snapshot) -> str:
    """Return what the client has experienced between two snapshots, or "" if it has not run."""
    pages, writes = after.pages - before.pages, after.writes - before.writes
    if pages == Counts():
        return ""
    return (
        f"Page requests: {pages.served:,} served, {pages.failed:,} failed. "
        f"Writes: {writes.served:,} served, {writes.failed:,} failed, {writes.lost:,} lost."
    )
