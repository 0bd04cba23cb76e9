"""Print the parts of the demo's story that only the terminal has."""

from __future__ import annotations

import contextlib
import re

from testbed.controlplane.client import WaitError, wait_for
from testbed.demo import peers, scene
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.session import Session
from testbed.demo.terminal import paint, print_command, print_heading, print_line, print_table, wrap
from testbed.installation.manifests import named, parse
from webhook.annotations.keys import PREFIX
from webhook.diagnosis.explain.parts import injected_parts
from webhook.playground.preview import PreviewRequest, preview
from webhook.playground.review import SendReview

ACTIONS = ("change-config", "broken-release", "roll-back", "switchover", "turn-off-node")
"""The actions of `--once`. The others take too long for a first look."""

_PEERS_TIMEOUT_SECONDS = 60
_COMMANDS_TO_TRY = (
    ("kubectl habitat status -n {namespace} --watch", "follow the ring"),
    ("kubectl habitat explain -n {namespace} deployment/{redis}", "see what was injected, and why"),
    ("kubectl scale -n {namespace} deployment/{redis} --replicas=5", "add two followers"),
    ("kubectl logs -n {namespace} deployment/{redis}", "read a Supervisor's log"),
)


def print_injection(send: SendReview) -> None:
    """Show the annotated Deployment of Redis, and what the real webhook adds to its pod."""
    text = scene.MANIFEST.read_text()
    template = named(parse(text), "Deployment", scene.REDIS)["spec"]["template"]
    result = preview(PreviewRequest(text, default_namespace=DEMO_NAMESPACE), send)
    injected = named(parse(result.text or ""), "Deployment", scene.REDIS)["spec"]["template"]
    [container] = template["spec"]["containers"]
    print_heading("What the webhook does")
    print_line(wrap("You add annotations to a plain Deployment whose image contains Habitat:"))
    print_line(f"\n    kind: Deployment\n    metadata: {{name: {scene.REDIS}}}\n    spec:\n      template:")
    print_line("        metadata:\n          annotations:")
    for name, value in template["metadata"]["annotations"].items():
        print_line(paint(f"            {name}: {value}", "bold" if name.startswith(PREFIX) else "plain"))
    print_line(f"        spec:\n          containers: [{{image: {container['image']}}}]\n")
    print_line(
        wrap("The webhook configures each pod to run its service under the Supervisor, Habitat's process manager:")
    )
    print_line()
    for part, items in injected_parts(injected, container["name"]).items():
        if items:
            print_line(paint(f"  + {part:8}{wrap(_summarize_part(part, items), ' ' * 12).strip()}", "green"))
    print_line()
    print_line(wrap("The Supervisors form a ring: a gossip network in which they find each other and elect leaders."))


def _summarize_part(part: str, items: list[str]) -> str:
    """Return arguments and the preStop hook in full, and only the names of everything else."""
    if part in ("args", "preStop"):
        return " ".join(items)
    return ", ".join(re.split(r"[ =:]", item)[0] for item in items)


def print_cluster_intro(*, is_own: bool) -> None:
    print_heading("Start a cluster" if is_own else "Install in your cluster")
    own = (
        "The API server, the webhook and the controller are real. The nodes, the Supervisors, their services and the"
        " client are simulated. The client sends 20 page requests and 20 writes per second, and never retries."
    )
    existing = (
        f"The webhook runs on this machine. It is registered for the namespace {DEMO_NAMESPACE} only, and the"
        " controller can write only there. Both are removed at the end."
    )
    print_line(wrap(own if is_own else existing) + "\n")


def deploy_without_supervisors(session: Session) -> bool:
    """Deploy the scene where no Supervisor is simulated, and return whether each pod was given its peers."""
    cluster, sizes = session.target.cluster, {scene.RING_NAME: sum(scene.REPLICAS.values())}
    print_heading("Deploy a web service and Redis")
    print_command(" ".join((*scene.APPLY_COMMAND, "-n", DEMO_NAMESPACE)))
    cluster.kubectl("apply", "-f", str(scene.MANIFEST), "-n", DEMO_NAMESPACE)
    with contextlib.suppress(WaitError):
        wait_for(
            "all pods to have peers",
            lambda: not peers.problems(peers.list_members(cluster, DEMO_NAMESPACE), sizes),
            seconds=_PEERS_TIMEOUT_SECONDS,
        )
    members = peers.list_members(cluster, DEMO_NAMESPACE)
    print_table([("POD", "ADDRESS", "PEERS"), *((pod.name, pod.address, "  ".join(pod.peers)) for pod in members)])
    problems = peers.problems(members, sizes)
    for problem in problems:
        print_line(paint(f"  ✗ {problem}", "red"))
    if not problems:
        print_line(wrap("Every pod was injected, and has its peers. The images are placeholders, so no service runs."))
    return not problems


def print_next_steps(session: Session, page_address: str) -> None:
    """Show how to use the cluster from a shell while the demo runs."""
    print_heading("Try it")
    print_line(f"{session.shell.export_line}\n")
    for template, comment in _COMMANDS_TO_TRY if session.director else _COMMANDS_TO_TRY[:-1]:
        command = template.format(namespace=DEMO_NAMESPACE, redis=scene.REDIS)
        print_line(f"{command:64}" + paint(f"  # {comment}", "dim"))
    print_line(f"\nPage        {page_address}\nDashboard   {page_address}/dashboard")
    print_line(f"API server  {session.target.cluster.url}\nLogs        {session.directory}")
    print_line("\nCtrl-C stops everything.")
