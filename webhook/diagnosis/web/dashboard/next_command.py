"""Choose the command that the dashboard offers for a pod."""

from collections.abc import Sequence

from webhook.common.commands import Quoted, command
from webhook.common.findings.model import Finding, Trait
from webhook.diagnosis.status.report import PodState, PodStatus
from webhook.diagnosis.status.startup import UnreadyContainer


def next_command(
    status: PodStatus, findings: Sequence[Finding], container: UnreadyContainer | None, program: str
) -> str:
    """Return the command that shows more about a pod. `container` is None if the pod is Ready."""
    pod = status.pod
    if status.state is PodState.NODE_LOST:
        return command("kubectl describe node {}", pod.node)
    if any(Trait.REPAIRED in finding.kind.traits for finding in findings):
        return f"{program} check"
    if status.state is PodState.NOT_INJECTED:
        return command("{} explain {} -n {}", Quoted(program), f"pod/{pod.name}", pod.namespace)
    if status.state is PodState.WAITS_FOR_KEY and pod.ring:
        return command("kubectl describe service {} -n {}", pod.ring.service, pod.ring.namespace)
    started = pod.running_since is not None or pod.has_started
    if status.state is PodState.TERMINATING or not started or (container and container.blocked):
        return command("kubectl describe pod {} -n {}", pod.name, pod.namespace)
    logs = command("kubectl logs {} -n {}", pod.name, pod.namespace)
    if container is None:
        return f"{logs} --tail=50"
    previous = " --previous" if status.state is PodState.RESTARTING and container.restarts else ""
    return command("{} -c {} --tail=50", logs, container.name) + previous
