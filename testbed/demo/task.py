"""Give an action the means to change the cluster, to wait for the outcome, and to report both."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from testbed.controlplane.client import Cluster
from testbed.demo.cluster.shell import Shell
from testbed.demo.snapshot import PodView, Snapshot, Workload
from testbed.demo.state import Entry, Source, State
from testbed.simulation.nodes import SupervisorNodes
from testbed.simulation.pod import SupervisorPod

TIMEOUT_SECONDS = 120.0
_POLL_SECONDS = 0.2


class TaskError(Exception):
    """A task has failed, or was interrupted. The message closes its entry in the story."""


@dataclass(frozen=True, slots=True)
class Task:
    """One run of an action, with its entry in the story. `latest` returns the newest snapshot."""

    entry: Entry
    state: State
    cluster: Cluster
    nodes: SupervisorNodes
    shell: Shell
    latest: Callable[[], Snapshot]
    is_brief: bool = False
    """Whether the task belongs to the terminal's story, which does not wait for a slow recovery."""

    def report(self, text: str, source: Source = "you") -> None:
        self.state.add_line(self.entry, source, text)

    def run_command(self, command: Sequence[str]) -> None:
        """Run a command as the user would. Raises TaskError with its message if it fails."""
        completed = self.shell.run(command)
        if completed.returncode:
            raise TaskError((completed.stderr or completed.stdout).strip())

    def wait_until(self, description: str, condition: Callable[[Snapshot], bool]) -> Snapshot:
        """Return the first snapshot that meets a condition. Raises TaskError on a timeout or a closed entry."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not self.entry.result:
            if condition(snapshot := self.latest()):
                return snapshot
            if time.monotonic() > deadline:
                raise TaskError(f"Stopped waiting for {description} after {TIMEOUT_SECONDS:.0f} s.")
            time.sleep(_POLL_SECONDS)
        raise TaskError(self.entry.result)

    def wait_for_new_leader(self, former: PodView) -> PodView:
        """Return the pod that gets the leader label after this one."""
        leader = self.wait_until("a new leader", lambda now: (now.leader or former).uid != former.uid).leader
        assert leader is not None
        return leader

    def simulated(self, pod: PodView) -> SupervisorPod:
        """Return a pod as its node runs it. Raises TaskError if it is gone."""
        if (simulated := self.nodes.pod(pod.uid)) is None:
            raise TaskError(f"{pod.nickname} no longer exists.")
        return simulated

    def is_rolled_out(self, workload: Workload) -> bool:
        """Return whether a Deployment or StatefulSet has only Ready pods of its current template.

        Raises TaskError if the API server refuses its pods.
        """
        namespace, kind, name = workload
        code, stored = self.cluster.request("GET", f"/apis/apps/v1/namespaces/{namespace}/{kind.lower()}s/{name}")
        if code != HTTPStatus.OK:
            raise TaskError(f"The {kind} {name} does not exist.")
        status = stored["status"]
        if status.get("observedGeneration") != stored["metadata"]["generation"]:
            return False
        for condition in status.get("conditions", ()):
            if (condition["type"], condition["status"]) == ("ReplicaFailure", "True"):
                raise TaskError(f"The {kind} {name} cannot create pods: {condition['message']}")
        counts = {status.get(field, 0) for field in ("replicas", "updatedReplicas", "readyReplicas")}
        return counts == {stored["spec"]["replicas"]}
