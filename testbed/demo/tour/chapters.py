"""Run the chapters of the tour on a real API server. Each raises TaskError if the result is not what its text says."""

import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed import ROOT
from testbed.controlplane.client import Cluster
from testbed.demo import scene
from testbed.demo.cluster.install import POLICY_CONFIG_MAP
from testbed.demo.cluster.shell import Shell
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.state import Chapter, Exhibit, State
from testbed.demo.task import TIMEOUT_SECONDS, TaskError
from testbed.demo.terminal import format_table
from testbed.demo.tour.injection import describe_injection, describe_workload
from webhook.common.names.keys import PEERS
from webhook.common.names.rings import Ring
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import LEADS

_FOLDER = Path(__file__).resolve().parent.relative_to(ROOT)
_LINK = re.compile(r" \(https://\S+\)")


@dataclass(frozen=True, slots=True)
class Tour:
    """Adds one chapter to the state with each call."""

    cluster: Cluster
    shell: Shell
    state: State

    def label_namespace(self) -> None:
        exhibit = self._run(
            "The label turns the webhook on for the annotated pods of a namespace. Other pods stay as they are.",
            f"kubectl label namespace {DEMO_NAMESPACE} habitat.sh/injection=enabled",
        )
        self.state.add_chapter(Chapter("1. Label a namespace", [exhibit]))

    def annotate_workload(self) -> None:
        """Deploy the scene, and show the first web pod that has its peers."""
        self._run("", scene.APPLY_COMMAND)

        def pods_with_peers() -> list[dict[str, Any]]:
            return [pod for pod in self._pods({"app": scene.WEB}) if pod["metadata"]["annotations"].get(PEERS)]

        pod, *_ = self.cluster.wait("a web pod to get its peers", pods_with_peers, seconds=TIMEOUT_SECONDS)
        exhibits = [describe_workload(scene.APPLY_COMMAND), describe_injection(pod)]
        self.state.add_chapter(Chapter("2. Annotate a workload", exhibits))

    def list_members(self, nicknames: Mapping[str, str]) -> None:
        """Show the pods that the ring's Service selects. It has no endpoints here, because these cannot be loopback."""
        name = Ring(DEMO_NAMESPACE, scene.RING_NAME).service
        selector = self.cluster.get(f"service/{name}", "-n", DEMO_NAMESPACE)["spec"]["selector"]
        rows = sorted(
            (nicknames[pod.uid], pod.name, pod.address, pod.node, "leader" if pod.leader_label == LEADS else "")
            for pod in map(ring_pod, self._pods(selector))
        )
        exhibit = Exhibit(
            "The file also has a proxy and a database. All Supervisors form a ring, in which they gossip and elect"
            f" leaders. The controller's headless Service {name} selects these pods:",
            output=format_table(rows),
        )
        self.state.add_chapter(Chapter("3. The pods find each other", [exhibit]))

    def mistype_annotation(self) -> None:
        exhibit = self._expect_refusal(
            "An annotation with a mistyped value is refused before any pod starts:", "typo.yaml"
        )
        self.state.add_chapter(Chapter("4. A mistake is caught", [exhibit]))

    def show_policy(self) -> None:
        """Show the policy, which is in force already, and a refusal."""
        text = scene.POLICY.read_text()
        rules = Exhibit(
            f"The ConfigMap {POLICY_CONFIG_MAP} has rules for all namespaces. The demo has set this one first:",
            source=text[text.index("rules:") :].splitlines(),
        )
        refusal = self._expect_refusal("A workload that breaks the rule is refused:", "unstable.yaml")
        self.state.add_chapter(Chapter("5. Set a cluster-wide policy", [rules, refusal]))

    def _run(self, text: str, command: str) -> Exhibit:
        completed = self.shell.run(shlex.split(command))
        if completed.returncode:
            raise TaskError(f"`{command}` had an unexpected result: {completed.stdout}{completed.stderr}")
        return Exhibit(text, command=command, output=completed.stdout.splitlines())

    def _expect_refusal(self, text: str, file: str) -> Exhibit:
        command = f"kubectl apply -f {_FOLDER / file}"
        completed = self.shell.run(shlex.split(command))
        if not completed.returncode or "habitat.sh/" not in completed.stderr:
            raise TaskError(f"The webhook did not refuse `{command}`: {completed.stdout}{completed.stderr}")
        return Exhibit(text, command=command, output=_LINK.sub("", completed.stderr).splitlines())

    def _pods(self, labels: Mapping[str, str]) -> list[dict[str, Any]]:
        selector = ",".join(f"{name}={value}" for name, value in labels.items())
        return list(self.cluster.get("pods", "-n", DEMO_NAMESPACE, "-l", selector)["items"])
