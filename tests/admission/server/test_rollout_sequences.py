"""The rollout guard against the real StatefulSet controller, in sequences of releases, undos, pauses, and scaling.

The test acts as the owner and as the kubelets. It judges each of the guard's decisions by what the owner has asked for,
and never reads a revision. `KUBERNETES=1.37` selects a controller that deletes pods in another order.
"""

import json
import random
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from wsgiref.types import WSGIEnvironment

import pytest
from werkzeug.serving import make_server

from testbed.controlplane.client import Cluster
from testbed.installation.tls import CertificateFiles
from testbed.installation.webhook_config import VALIDATING, registration
from tests.admission.server.unscheduled_group import UnscheduledGroup
from tests.admission.stateful_sets import timestamp
from tests.support.searches import tries
from webhook.admission.rollouts import OUTAGE_SECONDS
from webhook.admission.server import rollout_guard
from webhook.admission.server.app import create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.common.kube.client import Client
from webhook.common.runtime.log import Log

WEIGHTS = {"release": 3, "undo": 3, "pause": 1, "on_delete": 1, "resume": 3, "scale_up": 1, "scale_down": 1}
WEIGHTS |= {"evict": 2, "start": 1, "become_ready": 4, "become_available": 2, "hand_over": 1, "fail": 2}
REPEATED_DELETION = "release become_ready evict hand_over become_ready age_last"
"""These steps make each release of the controller repeat its request for db-1, because db-0 has just become Ready."""

SEQUENCES = {
    "undo in an outage": "release become_ready fail undo",
    "pause during a repeated deletion": f"{REPEATED_DELETION} pause",
    "undo during a repeated deletion": f"{REPEATED_DELETION} undo",
} | {
    f"seed {seed}": " ".join(["release", *random.Random(seed).choices(list(WEIGHTS), list(WEIGHTS.values()), k=14)])
    for seed in range(tries(quick=2, ci=2, thorough=60))
}


@dataclass(frozen=True)
class Pod:
    uid: str
    release: str
    ready: bool
    since: str


class Story:
    """A StatefulSet, the steps that change it, and the judgment of its deletions."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        self.cluster, self.group = cluster, UnscheduledGroup(cluster, namespace, min_ready_seconds=10)
        self.lock = threading.Lock()
        """Keeps a step from running between a decision and its judgment."""
        self.history: list[str] = []
        self.releases, self.replicas, self.partition = [""], 3, 0
        self.before_release: set[str] = set()
        self.served: set[str] = set()
        self.repairs: set[str] = set()

    def pods(self) -> dict[int, Pod]:
        pods = {}
        for raw in self.cluster.administer("GET", self.group.pods)["items"]:
            if "deletionTimestamp" in raw["metadata"]:  # The API server asks the guard again before it removes the pod.
                continue
            metadata, (ready,) = raw["metadata"], raw["status"].get("conditions", [{}])
            release, since = metadata.get("annotations", {}).get("release", ""), ready.get("lastTransitionTime", "")
            pods[_ordinal(metadata["name"])] = Pod(metadata["uid"], release, ready.get("status") == "True", since)
        return pods

    def run(self, step: str) -> None:
        with self.lock:
            self.history.append(step)
            self.repairs = set()
            getattr(self, step)()
        time.sleep(0.2)  # No verdict depends on this pause. It lets the controller see more of the states.
        self.cluster.wait(f"the controller, after {self.history}", self._is_observed)

    def _is_observed(self) -> bool:
        found = self.cluster.administer("GET", self.group.path)
        return bool(found["status"].get("observedGeneration") == found["metadata"]["generation"])

    def converges(self) -> bool:
        """Make all pods available, and return whether they have the latest release."""
        self.run("become_available")
        return [(pod.release, pod.ready) for pod in self.pods().values()] == [(self.releases[-1], True)] * self.replicas

    def fault(self, ordinal: int, *, allowed: bool) -> str:
        """Return what is wrong with a decision, or ""."""
        pods = self.pods()
        if (target := pods.get(ordinal)) is None:
            return ""
        if ordinal >= self.replicas or (target.uid in self.repairs and ordinal >= self.partition):
            return "" if allowed else "a repair or scaling down is held"
        if not allowed:
            return ""
        if ordinal < self.partition or target.release == self.releases[-1]:
            return "the owner wants to keep the pod"
        others = [pods.get(other) for other in range(self.partition, self.replicas) if other != ordinal]
        is_replacing = any(pod is None or self._is_starting(pod) for pod in others)
        is_broken = target.uid not in self.served or _in_outage(target, pods)
        return "two pods are replaced at once" if is_replacing and not is_broken else ""

    def _is_starting(self, pod: Pod) -> bool:
        return pod.release == self.releases[-1] and pod.uid not in self.before_release and not pod.ready

    def release(self) -> None:
        self._set_release(str(len(self.history)))

    def undo(self) -> None:
        pods, (good, bad) = self.pods(), self.releases[-2:]
        outdated = [pod for pod in pods.values() if pod.release != good]
        if all(pod.release == bad and _in_outage(pod, pods) for pod in outdated):
            self.repairs = {pod.uid for pod in outdated}
        self._set_release(good)

    def pause(self) -> None:
        self._set_strategy(2, type="RollingUpdate", rollingUpdate={"partition": 2})

    def on_delete(self) -> None:
        self._set_strategy(99, type="OnDelete", rollingUpdate=None)

    def resume(self) -> None:
        self._set_strategy(0, type="RollingUpdate", rollingUpdate={"partition": 0})

    def scale_up(self) -> None:
        self._scale(self.replicas + 1)

    def scale_down(self) -> None:
        self._scale(max(2, self.replicas - 1))

    def evict(self) -> None:
        self.cluster.request("DELETE", f"{self.group.pods}/db-0")

    def start(self) -> None:
        self._report({n: pod for n, pod in self.pods().items() if not pod.since}, ready=False, seconds_ago=0)

    def become_ready(self) -> None:
        self._report({n: pod for n, pod in self.pods().items() if not pod.ready}, ready=True, seconds_ago=0)

    def become_available(self) -> None:
        self._report(self.pods(), ready=True, seconds_ago=60)

    def age_last(self) -> None:
        self._report(dict([max(self.pods().items())]), ready=True, seconds_ago=60)

    def hand_over(self) -> None:
        self._report({n: pod for n, pod in self.pods().items() if pod.ready}, ready=False, seconds_ago=0)

    def fail(self) -> None:
        self._report(self.pods(), ready=False, seconds_ago=45)

    def _set_release(self, release: str) -> None:
        self.releases.append(release)
        self.before_release = {pod.uid for pod in self.pods().values()}
        annotations = {"release": release} if release else None
        self.group.patch(self.group.path, {"spec": {"template": {"metadata": {"annotations": annotations}}}})

    def _set_strategy(self, partition: int, **strategy: Any) -> None:
        self.partition = partition
        self.group.patch(self.group.path, {"spec": {"updateStrategy": strategy}})

    def _scale(self, replicas: int) -> None:
        self.replicas = replicas
        self.group.patch(self.group.path, {"spec": {"replicas": replicas}})

    def _report(self, pods: dict[int, Pod], *, ready: bool, seconds_ago: int) -> None:
        for ordinal, pod in pods.items():
            if ready:
                self.served.add(pod.uid)
            self.group.set_ready(ordinal, str(ready), seconds_ago, uid=pod.uid, served=pod.uid in self.served)


def _ordinal(name: str) -> int:
    return int(name.removeprefix("db-"))


def _in_outage(pod: Pod, pods: dict[int, Pod]) -> bool:
    return pod.since <= timestamp(time.time() - OUTAGE_SECONDS) and not any(other.ready for other in pods.values())


class JudgedGuard(rollout_guard.RolloutGuard):
    """Adds each decision and its judgment to the history of a story."""

    def __init__(self, client: Client, story: Story) -> None:
        super().__init__(client, ServeMetrics(), Log("error"))
        self.story = story
        self.is_registered = False
        self.faults: list[str] = []

    def review(self, body: bytes, environ: WSGIEnvironment) -> bytes:
        with self.story.lock:
            encoded = super().review(body, environ)
            request, response = json.loads(body)["request"], json.loads(encoded)["response"]
            self.is_registered = True
            if not request["dryRun"]:
                fault = self.story.fault(_ordinal(request["name"]), allowed=response["allowed"])
                decision = response.get("status", {}).get("message", "deleted")
                self.story.history.append(f"  {request['name']}: {decision} {fault.upper()}")
                self.faults += [fault] if fault else []
            return encoded


@pytest.fixture
def guard(cluster: Cluster, namespace: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[JudgedGuard]:
    story, files = Story(cluster, namespace), CertificateFiles(tmp_path)
    files.issue()
    cluster.wait("the first pods", story.converges)
    with closing(Client.connect(cluster.kubeconfig)) as client, ExitStack() as cleanup:
        guard, tls = JudgedGuard(client, story), (str(files.certificate), str(files.key))
        cleanup.callback(guard.stop)
        server = make_server("127.0.0.1", 0, create_app(guard=guard), threaded=True, ssl_context=tls)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        cleanup.callback(server.shutdown)
        url, ca = f"https://127.0.0.1:{server.port}", files.ca.read_bytes()
        configuration = registration(url, ca, kind=VALIDATING, name=namespace, namespaces=[namespace])
        # On a busy machine, a slow review must not fail open.
        monkeypatch.setattr(rollout_guard, "DEADLINE_SECONDS", 30)
        for webhook in configuration["webhooks"]:
            webhook["timeoutSeconds"] = 30
        with cluster.temporary(configuration):
            cluster.wait("the guard", lambda: story.group.refusal(0) or guard.is_registered)
            yield guard


@pytest.mark.parametrize("steps", SEQUENCES.values(), ids=SEQUENCES)
def test_guard_follows_the_owner_and_lets_the_rollout_complete(guard: JudgedGuard, steps: str) -> None:
    story = guard.story
    for step in (*steps.split(), "resume"):
        story.run(step)
    story.cluster.wait(f"the rollout to complete after {steps}", story.converges)
    print("\n".join(story.history))
    assert not guard.faults
    assert any("deleted" in line for line in story.history)
