"""Feed the demo's page with sample snapshots instead of a cluster."""

from dataclasses import replace
from typing import Any

import orjson

from testbed.demo import scene
from testbed.demo.apply import Outcome
from testbed.demo.client import Stream
from testbed.demo.director import UnavailableError, describe_buttons
from testbed.demo.snapshot import BindView, PodView, Snapshot
from testbed.demo.state import Chapter, Exhibit, State
from testbed.demo.tour.injection import describe_workload

STEPS = ("Getting Kubernetes", "Starting the API server")
EXPORT_LINE = "export KUBECONFIG=kubeconfig"
TOUR = (
    Chapter("Label", [Exhibit("Label it.", command="kubectl label namespace", output=["labeled"])]),
    Chapter("Annotate", [describe_workload(scene.APPLY_COMMAND), Exhibit("It adds:", added={"args": "--peer " * 30})]),
    Chapter("Set a policy", [Exhibit("Set it.", source=["rules: []"])]),
)


def sample_pod(nickname: str, **fields: Any) -> PodView:
    service, letter = nickname.split()
    name = f"demo-{service}-{letter.lower()}"
    defaults = {
        "id": f"habitat-demo/{name}",
        "uid": name,
        "name": name,
        "nickname": nickname,
        "ring": scene.RING,
        "group": f"{service}.default",
        "workload": ("habitat-demo", "Deployment", f"demo-{service}"),
        "node": "node-1",
        "image": f"registry.example.com/demo/{service}:1.0.0",
        "version": "1.0.0",
        "phase": "ready",
        "leads": False,
    }
    return PodView(**defaults | fields)


HEALTHY = Snapshot(
    pods=(
        sample_pod("db A", leads=True),
        sample_pod("db B"),
        sample_pod("web A", binds={"database": BindView(group="db.default")}, greeting="Hello"),
    ),
    images={scene.WEB: "registry.example.com/demo/web:1.0.0", scene.DATABASE: "registry.example.com/demo/db:2.0.0"},
    greeting="Hello",
    ring_agrees=True,
)


def with_pod(snapshot: Snapshot, nickname: str, **fields: Any) -> Snapshot:
    """Return a snapshot in which one pod is changed, or added."""
    pods = {pod.nickname: pod for pod in snapshot.pods}
    pods[nickname] = replace(pods.get(nickname) or sample_pod(nickname), **fields)
    return replace(snapshot, pods=tuple(pods.values()))


class SampleDemo:
    """Stands in for the director, and records what the page requests."""

    def __init__(self) -> None:
        self.state = State(STEPS)
        self.requests: list[str] = []

    def show(self, snapshot: Snapshot = HEALTHY) -> None:
        """Publish a snapshot, in which the client reaches the web pods and the leader unless they are cut off."""
        receivers = {scene.WEB: snapshot.pods_of(scene.WEB), scene.LEADER_SERVICE: filter(None, [snapshot.leader])}
        traffic = [
            Stream(service, service).to_json() | {"served": 1200, "targets": {pod.id: not pod.cut_off for pod in pods}}
            for service, pods in receivers.items()
        ]
        view = {
            "pods": snapshot.pods,
            "hold": snapshot.hold,
            "status": {"errors": snapshot.errors, "settled": not snapshot.errors},
            "traffic": traffic,
            "actions": describe_buttons(snapshot, None),
            "manifest": scene.current_manifest(snapshot.images, snapshot.greeting),
            "policy": scene.POLICY.read_text(),
        }
        self.state.set_view({name: orjson.dumps(part) for name, part in view.items()})
        self.state.set_live(EXPORT_LINE)

    def start_action(self, action_id: str) -> int:
        if self.requests:
            raise UnavailableError("Wait until the last action has finished.")
        self.requests.append(action_id)
        return self.state.start_entry(action_id, "kubectl get pods", scene.RING).id

    def dry_run(self, manifest: str, policy: str) -> Outcome | None:
        unchanged = Outcome(accepted=True, lines=["deployment.apps/demo-web unchanged (server dry run)"])
        return unchanged if policy == scene.POLICY.read_text() else None

    def apply(self, manifest: str, policy: str) -> Outcome:
        self.requests.append(policy)
        return Outcome(
            accepted=True, lines=["Warning: a group of 2 cannot lose a member", "deployment.apps/redis created"]
        )
