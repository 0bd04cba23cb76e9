"""Print the parts of the demo's story that only the terminal has."""

import contextlib

from testbed.controlplane.client import WaitError, wait_for
from testbed.demo import peers, scene
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.director import Director
from testbed.demo.session import Session
from testbed.demo.state import Chapter, State
from testbed.demo.terminal import format_table, paint, print_heading, print_line, wrap
from testbed.demo.tour.chapters import Tour
from testbed.demo.tour.injection import describe_injection, describe_workload, web_template
from webhook.diagnosis.web.playground.preview import PreviewRequest, preview
from webhook.diagnosis.web.playground.review import SendReview

_PURPOSE = (
    "habitat-webhook runs plain Kubernetes Deployments under the Chef Habitat Supervisor. You use it in three ways:"
    " label a namespace, annotate a workload, and set a cluster-wide policy."
)
_PEERS_TIMEOUT_SECONDS = 60
_COMMANDS_TO_TRY = (
    ("kubectl habitat status -n {namespace} --watch", "follow the ring"),
    ("kubectl habitat explain -n {namespace} deployment/{database}", "see what was injected, and why"),
    ("kubectl scale -n {namespace} deployment/{database} --replicas=5", "add two followers"),
    ("kubectl logs -n {namespace} deployment/{database}", "read a Supervisor's log"),
)


def preview_injection(send: SendReview) -> Chapter:
    """Return what the real webhook adds to a web pod, on a machine that cannot run a cluster."""
    result = preview(PreviewRequest(scene.MANIFEST.read_text(), default_namespace=DEMO_NAMESPACE), send)
    return Chapter("Annotate a workload", [describe_workload(), describe_injection(web_template(result.text or ""))])


def print_cluster_intro(*, is_own: bool) -> None:
    print_line("\n" + wrap(_PURPOSE))
    print_heading("Start a cluster" if is_own else "Install in your cluster")
    own = (
        "The API server, the webhook and the controller are real. The nodes, the Supervisors, their services and the"
        " client are simulated, so no container runs."
    )
    existing = (
        f"The webhook runs on this machine. It is registered for the namespace {DEMO_NAMESPACE} only, and the"
        " controller can write only there. Both are removed at the end."
    )
    print_line(wrap(own if is_own else existing) + "\n")


def tell_story(director: Director) -> bool:
    """Run the tour and the two actions that are quick enough for a first look. Return whether all have succeeded."""
    if not director.deploy() or not (rollout := director.run_action("roll-out-web")).succeeded:
        return False
    if not (failure := director.run_action("turn-off-node")).succeeded:
        return False
    print_heading("What you have seen")
    _print_item("A label, a few annotations and a policy have turned plain Deployments into a Habitat ring.")
    _print_item(f"The proxy binds to a Service. In a rollout behind it, {_count(rollout.failed, 'request')} failed.")
    _print_item(
        f"When the leader's node died, requests failed for some seconds, until the controller had appointed another"
        f" leader. The database has lost {_count(failure.lost, 'acknowledged write')}."
    )
    return True


def _print_item(text: str) -> None:
    print_line("  - " + wrap(text, " " * 4).strip())


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}s" if number > 1 else f"{number or 'no'} {noun}"


def deploy_without_supervisors(session: Session, state: State) -> bool:
    """Deploy the scene where no Supervisor is simulated, and return whether each pod was given its peers."""
    cluster, sizes = session.target.cluster, {scene.RING_NAME: sum(scene.REPLICAS.values())}
    tour = Tour(cluster, session.shell, state)
    tour.label_namespace()
    tour.annotate_workload()
    tour.mistype_annotation()
    print_heading("The pods get their peers")
    with contextlib.suppress(WaitError):
        wait_for(
            "all pods to have peers",
            lambda: not peers.problems(peers.list_members(cluster, DEMO_NAMESPACE), sizes),
            seconds=_PEERS_TIMEOUT_SECONDS,
        )
    members = peers.list_members(cluster, DEMO_NAMESPACE)
    rows = [("POD", "ADDRESS", "PEERS"), *((pod.name, pod.address, "  ".join(pod.peers)) for pod in members)]
    print_line("\n".join(format_table(rows)))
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
        command = template.format(namespace=DEMO_NAMESPACE, database=scene.DATABASE)
        print_line(f"{command:64}" + paint(f"  # {comment}", "dim"))
    print_line(f"\nPage        {page_address}\nDashboard   {page_address}/dashboard")
    print_line(f"API server  {session.target.cluster.url}\nLogs        {session.directory}")
    print_line("\nCtrl-C stops everything.")
